"""Delegation token errors of a controller without delegation.token.secret.key. The mock issues no tokens."""

from __future__ import annotations

from typing import NamedTuple

from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.exchange.requests import RequestContext


class TokenRejection(NamedTuple):
    """An error code, and the placeholder for all timestamps."""

    error_code: int
    time_ms: int


def reject_token_request(context: RequestContext) -> TokenRejection:
    """DELEGATION_TOKEN_REQUEST_NOT_ALLOWED (64) on a PLAINTEXT listener, where clients are anonymous.

    For a client of a broker it is DELEGATION_TOKEN_AUTH_DISABLED (61).
    """
    if context.client.forwarded:
        return TokenRejection(int(ErrorCode.DELEGATION_TOKEN_AUTH_DISABLED), 0)
    return TokenRejection(int(ErrorCode.DELEGATION_TOKEN_REQUEST_NOT_ALLOWED), -1)
