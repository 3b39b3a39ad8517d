"""CreateDelegationToken, key 38, versions 1–3, both listeners. KIP-48, KIP-373.

Always rejected, as by a controller without a token key. The response names the requester and the owner.
"""

from __future__ import annotations

from kafkaproto.messages import CreateDelegationTokenRequest, CreateDelegationTokenResponse
from kafkaproto.protocol.api_keys import ApiKey
from mockcontroller.decisions.delegation_tokens import reject_token_request
from mockcontroller.decisions.results import ReadResult
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.registry import reads
from mockcontroller.state.node import NodeState

FIRST_VERSION_WITH_REQUESTER = 3


@reads(ApiKey.CREATE_DELEGATION_TOKEN, left_out="delegation.token.secret.key, without which there are no tokens")
@reads(ApiKey.CREATE_DELEGATION_TOKEN, listener="broker")
def create_delegation_token(node: NodeState, context: RequestContext) -> ReadResult:
    """Reject the request."""
    request = context.request.body
    assert isinstance(request, CreateDelegationTokenRequest)
    code, time_ms = reject_token_request(context)
    kind, _, name = context.client.principal.partition(":")
    response = CreateDelegationTokenResponse(
        error_code=code,
        issue_timestamp_ms=time_ms,
        expiry_timestamp_ms=time_ms,
        max_timestamp_ms=time_ms,
        principal_type=(request.owner_principal_type or "") if request.owner_principal_name else kind,
        principal_name=request.owner_principal_name or name,
    )
    if context.request.api_version >= FIRST_VERSION_WITH_REQUESTER:
        response.token_requester_principal_type, response.token_requester_principal_name = kind, name
    return ReadResult(response)
