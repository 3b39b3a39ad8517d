"""SaslAuthenticate, key 36, versions 0–2, both listeners. KIP-152, KIP-368.

The response is always ILLEGAL_SASL_STATE (34). The listener handles authentication, so only unexpected requests arrive
here: on a listener without SASL, or from a client that need not re-authenticate.
"""

from __future__ import annotations

from kafkaproto.messages import SaslAuthenticateResponse
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.decisions.results import ReadResult
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.registry import reads
from mockcontroller.state.node import NodeState


@reads(ApiKey.SASL_AUTHENTICATE)
@reads(ApiKey.SASL_AUTHENTICATE, listener="broker")
def sasl_authenticate(node: NodeState, context: RequestContext) -> ReadResult:
    """Reject a request that arrives outside of an authentication exchange."""
    message = "no SASL authentication is in progress"
    return ReadResult(SaslAuthenticateResponse(error_code=int(ErrorCode.ILLEGAL_SASL_STATE), error_message=message))
