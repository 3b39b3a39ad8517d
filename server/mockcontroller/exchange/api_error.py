"""How a decision refuses a part of a request: an error code, and a text for people."""

from __future__ import annotations

from kafkaproto.protocol.error_codes import ErrorCode

TEXT_MAX = 8_000
"""The most characters that a refusal may have. In UTF-8 they fit in a string of the protocol, whatever they are."""

Refusal = tuple[ErrorCode, str | None]


class ApiError(Exception):
    """One thing that a request asks for is refused. The others may be done.

    Where a real controller gives no text, there is none.
    """

    def __init__(self, code: ErrorCode, text: str | None = None) -> None:
        # A value may be as long as a string of the protocol can be, and the answer is one too.
        if text is not None and len(text) > TEXT_MAX:
            text = text[:TEXT_MAX] + "…"
        self.refusal: Refusal = (code, text)
        super().__init__(text)
