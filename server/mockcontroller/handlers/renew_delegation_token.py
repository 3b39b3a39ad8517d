"""RenewDelegationToken, key 39, versions 1–2, both listeners. KIP-48.

The request is always rejected, as it is by a controller without a token secret key.
"""

from __future__ import annotations

from kafkaproto.messages import RenewDelegationTokenResponse
from kafkaproto.protocol.api_keys import ApiKey
from mockcontroller.decisions.delegation_tokens import reject_token_request
from mockcontroller.decisions.results import ReadResult
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.registry import reads
from mockcontroller.state.node import NodeState


@reads(ApiKey.RENEW_DELEGATION_TOKEN, left_out="delegation.token.secret.key, without which there are no tokens")
@reads(ApiKey.RENEW_DELEGATION_TOKEN, listener="broker")
def renew_delegation_token(node: NodeState, context: RequestContext) -> ReadResult:
    """Reject the request, since the mock issues no delegation tokens."""
    code, time_ms = reject_token_request(context)
    return ReadResult(RenewDelegationTokenResponse(error_code=code, expiry_timestamp_ms=time_ms))
