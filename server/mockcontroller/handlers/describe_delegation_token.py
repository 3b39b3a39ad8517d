"""DescribeDelegationToken, key 41, versions 1–3, both listeners.

Controllers advertise this API but always return UNKNOWN_SERVER_ERROR (-1). Brokers reject it.
"""

from __future__ import annotations

from kafkaproto.messages import DescribeDelegationTokenResponse
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.decisions.delegation_tokens import reject_token_request
from mockcontroller.decisions.results import ReadResult
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.registry import reads
from mockcontroller.state.node import NodeState


@reads(ApiKey.DESCRIBE_DELEGATION_TOKEN, listener="broker")
def refuse_to_describe(node: NodeState, context: RequestContext) -> ReadResult:
    """Reject the request on a broker listener, since the mock issues no delegation tokens."""
    return ReadResult(DescribeDelegationTokenResponse(error_code=reject_token_request(context).error_code))


@reads(ApiKey.DESCRIBE_DELEGATION_TOKEN)
def describe_delegation_token(node: NodeState, context: RequestContext) -> ReadResult:
    """Return UNKNOWN_SERVER_ERROR (-1), as a real controller does."""
    return ReadResult(DescribeDelegationTokenResponse(error_code=int(ErrorCode.UNKNOWN_SERVER_ERROR)))
