"""SaslHandshake, key 17, versions 0–1, both listeners.

The response is always ILLEGAL_SASL_STATE (34) with no mechanisms. The listener handles authentication, so only
unexpected handshakes arrive here.
"""

from __future__ import annotations

from kafkaproto.messages import SaslHandshakeResponse
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.decisions.results import ReadResult
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.registry import reads
from mockcontroller.state.node import NodeState


@reads(ApiKey.SASL_HANDSHAKE)
@reads(ApiKey.SASL_HANDSHAKE, listener="broker")
def sasl_handshake(node: NodeState, context: RequestContext) -> ReadResult:
    """Reject a handshake that the listener did not expect."""
    return ReadResult(SaslHandshakeResponse(error_code=ErrorCode.ILLEGAL_SASL_STATE))
