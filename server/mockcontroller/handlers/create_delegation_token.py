"""CreateDelegationToken, key 38, versions 1–3, both listeners. KIP-48, KIP-373.

The request is always rejected, as it is by a controller without a token secret key. The response still names the
requester and the owner.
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
    """Reject the request, since the mock issues no delegation tokens."""
    request = context.request.body
    assert isinstance(request, CreateDelegationTokenRequest)
    code, time_ms = reject_token_request(context)

    requester_type, _, requester_name = context.client.principal.partition(":")
    if request.owner_principal_name:
        owner_type = request.owner_principal_type or ""
        owner_name = request.owner_principal_name
    else:
        owner_type = requester_type
        owner_name = requester_name

    response = CreateDelegationTokenResponse(
        error_code=code,
        issue_timestamp_ms=time_ms,
        expiry_timestamp_ms=time_ms,
        max_timestamp_ms=time_ms,
        principal_type=owner_type,
        principal_name=owner_name,
    )
    if context.request.api_version >= FIRST_VERSION_WITH_REQUESTER:
        response.token_requester_principal_type = requester_type
        response.token_requester_principal_name = requester_name
    return ReadResult(response)
