"""Hides the secret config values that a server's error message repeats."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterable, Sequence
from typing import Protocol

from kafkaproto.common.constants import ConfigResourceType


class _Failure(Protocol):
    error_message: str | None


def select_secret_names(names: Iterable[str], resource_type: ConfigResourceType) -> set[str]:
    """Return the names of the sensitive and unknown configs among these."""
    from kafkaproto.schema.secrets import is_open

    return {name for name in names if not is_open(name, resource_type)}


def redact_values(text: str, values: Iterable[str | None]) -> str:
    """Redact the secret values that a server's error message repeats."""
    from kafkaproto.schema.secrets import HIDDEN

    secrets = {value for value in values if value and value in text}
    # A value may be a prefix of another, so the longest is hidden first.
    for secret in sorted(secrets, key=len, reverse=True):
        # Only whole words are hidden, since a short value may also be part of an unrelated word.
        text = re.sub(rf"(?<!\w){re.escape(secret)}(?!\w)", HIDDEN, text)
    return text


def redact_messages(failures: Sequence[_Failure], secrets: Iterable[Iterable[str | None]]) -> None:
    """Redact the error messages of a response's items, in place. ``secrets`` has the secret values of each item.

    An error of the whole request is repeated for each item, and may quote a config of any of them.
    """
    secrets_by_message: defaultdict[str, set[str | None]] = defaultdict(set)
    for failure, values in zip(failures, secrets, strict=True):
        secrets_by_message[failure.error_message or ""].update(values)
    redacted = {message: redact_values(message, values) for message, values in secrets_by_message.items()}
    for failure in failures:
        failure.error_message = redacted[failure.error_message or ""]
