"""The error for one item of a request: an error code and a message."""

from __future__ import annotations

from kafkaproto.protocol.error_codes import ErrorCode

TEXT_MAX = 8_000
"""The longest error message, in characters. Its UTF-8 always fits a protocol string."""

Rejection = tuple[ErrorCode, str | None]
"""An error code and its message, as a value."""


def shorten_message(text: str) -> str:
    """Truncate an error message, since a value that it quotes may itself be as long as a protocol string."""
    return text if len(text) <= TEXT_MAX else text[:TEXT_MAX] + "…"


class ApiError(Exception):
    """Rejects one item of a request, while the other items may succeed.

    ``text`` is the error message, which is truncated to ``TEXT_MAX`` characters. It is ``None`` where a real controller
    sends no message.
    """

    def __init__(self, code: ErrorCode, text: str | None = None) -> None:
        if text is not None:
            text = shorten_message(text)
        self.code = code
        self.text = text
        super().__init__(text)

    @property
    def rejection(self) -> Rejection:
        """The error code and the message."""
        return self.code, self.text
