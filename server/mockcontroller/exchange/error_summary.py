"""Summarizes the errors of a response, for the log and the request history."""

from __future__ import annotations

from kafkaproto.messages.base import Message
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.error_fields import (
    ERROR_CODE,
    errors_of,
    fields_with_errors,
)

_ERROR_NAMES = {code.value: code.name for code in ErrorCode}

_HAS_SINGLE_CODE: dict[type[Message], bool] = {}
"""Caches ``_has_single_error_code`` by response type. mypy rejects a message class as a key of ``functools.cache``."""


def summarize_errors(response: Message) -> str:
    """Return the comma-separated names of the errors in a response, or ``NONE``, for a log line."""
    response_type = type(response)
    has_single_code = _HAS_SINGLE_CODE.get(response_type)
    if has_single_code is None:
        has_single_code = _has_single_error_code(response_type)
        _HAS_SINGLE_CODE[response_type] = has_single_code

    # Most responses have only a top-level error code, and need no search.
    if has_single_code:
        return _format_error_code(response.error_code)  # type: ignore[attr-defined]
    return ",".join(_format_error_code(code) for code in errors_of(response)) or ErrorCode.NONE.name


def _format_error_code(code: int) -> str:
    return _ERROR_NAMES.get(code) or str(code)


def _has_single_error_code(response_type: type[Message]) -> bool:
    """Return whether the top-level error code is the only error code of this response type."""
    error_fields = fields_with_errors(response_type.schema(), response_type.NAME)
    return [field.name for field in error_fields] == [ERROR_CODE]
