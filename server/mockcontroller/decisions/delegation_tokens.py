"""How a controller without delegation.token.secret.key answers the apis of delegation tokens. It keeps none."""

from __future__ import annotations

from typing import NamedTuple

from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.exchange.requests import RequestContext


class TokenRejection(NamedTuple):
    """An error code, and what stands in place of all times."""

    error_code: int
    time_ms: int


def reject_token_request(context: RequestContext) -> TokenRejection:
    """DELEGATION_TOKEN_REQUEST_NOT_ALLOWED (64) on a PLAINTEXT listener, as nobody is known there.

    For a client of a broker it is DELEGATION_TOKEN_AUTH_DISABLED (61).
    """
    if context.client.forwarded:
        return TokenRejection(int(ErrorCode.DELEGATION_TOKEN_AUTH_DISABLED), 0)
    return TokenRejection(int(ErrorCode.DELEGATION_TOKEN_REQUEST_NOT_ALLOWED), -1)
