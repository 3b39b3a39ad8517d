"""Delegation token errors of a controller without delegation.token.secret.key. The mock issues no tokens."""

from __future__ import annotations

from typing import NamedTuple

from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.exchange.requests import RequestContext


class TokenRejection(NamedTuple):
    """The error code of a token response, and the placeholder for all its timestamps."""

    error_code: int
    time_ms: int


def reject_token_request(context: RequestContext) -> TokenRejection:
    """Return the error for any delegation token request.

    A request that a broker forwarded gets DELEGATION_TOKEN_AUTH_DISABLED (61). A direct request gets
    DELEGATION_TOKEN_REQUEST_NOT_ALLOWED (64), as on a PLAINTEXT listener, where clients are anonymous.
    """
    if context.client.forwarded:
        return TokenRejection(int(ErrorCode.DELEGATION_TOKEN_AUTH_DISABLED), time_ms=0)
    return TokenRejection(int(ErrorCode.DELEGATION_TOKEN_REQUEST_NOT_ALLOWED), time_ms=-1)
