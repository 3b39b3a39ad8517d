"""Envelope, key 58, version 0, controller listener. KIP-590.

A broker forwards the request of a client, which is handled as if the client had sent it. Errors, in this order:

1. CLUSTER_AUTHORIZATION_FAILED (31) without CLUSTER_ACTION.
2. PRINCIPAL_DESERIALIZATION_FAILURE (97) for a principal that can't be read.
3. INVALID_REQUEST (42) for an address of the client that can't be one.
4. UNSUPPORTED_VERSION (35) for a request without a header that can be read.
5. INVALID_REQUEST (42) for a request that brokers don't forward, another Envelope among them.
6. UNSUPPORTED_VERSION (35) for a request that can't be read, or of an unsupported version.
7. NOT_CONTROLLER (41) if the inner response contains it. The broker then finds the new controller.
"""

from __future__ import annotations

import ipaddress

from kafkaproto.errors import KafkaProtoError
from kafkaproto.messages import DefaultPrincipalData, EnvelopeRequest, EnvelopeResponse
from kafkaproto.messages.base import Message
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.error_fields import errors_of
from kafkaproto.protocol.frames import LENGTH_BYTES, Request, peek, with_length
from kafkaproto.protocol.prefixes import decode_versioned
from mockcontroller.broker_role.forwarding import FORWARDED
from mockcontroller.decisions.results import ControllerResult, ForwardedRequest
from mockcontroller.exchange.api_error import ApiError
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.registry import USUAL_OPERATIONS, decides_itself, handler_of
from mockcontroller.state.node import NodeState


@decides_itself(ApiKey.ENVELOPE, left_out="custom principal serialization")
def envelope(node: NodeState, context: RequestContext) -> ControllerResult | ForwardedRequest:
    """Unwrap the request, and wrap its response."""
    outer = context.request.body
    assert isinstance(outer, EnvelopeRequest)
    try:
        principal, host = _principal(node, outer.request_principal), _host(outer.client_host_address)
        request = _request(node, outer.request_data)
    except ApiError as error:
        return ControllerResult.reject(EnvelopeResponse(error_code=int(error.code)))

    def wrap(body: Message, version: int) -> Message:
        if ErrorCode.NOT_CONTROLLER in errors_of(body):
            return EnvelopeResponse(error_code=int(ErrorCode.NOT_CONTROLLER))
        frame = node.schema_set.encode_response(body, version, correlation_id=request.correlation_id)
        return EnvelopeResponse(response_data=frame[LENGTH_BYTES:])

    client = context.client._replace(principal=principal, host=host, forwarded=True)
    return ForwardedRequest(RequestContext(request, client), wrap)


def find_forwarded(node: NodeState, context: RequestContext) -> ForwardedRequest | None:
    """The request inside an Envelope. ``None`` for another API, and for an Envelope that would be rejected."""
    if not isinstance(context.request.body, EnvelopeRequest):
        return None
    if not node.permits(context, USUAL_OPERATIONS[ApiKey.ENVELOPE], quietly=True):
        return None
    result = envelope(node, context)
    return result if isinstance(result, ForwardedRequest) else None


def _principal(node: NodeState, data: bytes | None) -> str:
    try:
        found = decode_versioned(node.schema_set, DefaultPrincipalData, data or b"").message
    except KafkaProtoError as error:
        raise ApiError(ErrorCode.PRINCIPAL_DESERIALIZATION_FAILURE) from error
    assert isinstance(found, DefaultPrincipalData)
    return f"{found.type}:{found.name}"


def _host(data: bytes) -> str:
    try:
        return str(ipaddress.ip_address(data))
    except ValueError as error:
        raise ApiError(ErrorCode.INVALID_REQUEST) from error


def _request(node: NodeState, data: bytes) -> Request:
    frame = with_length(data)
    try:
        key, version = peek(frame)
        api = node.facts.apis.get(key)
        # The header of a version that no longer exists is read as that of the first one that does.
        known = version if api is None else max(version, api.min)
        node.schema_set.decode_request_header(frame, node.schema_set.request_header_version(key, known))
        if key not in FORWARDED:
            raise ApiError(ErrorCode.INVALID_REQUEST)
        lowest, highest = node.gates["controller"].get(key, (0, -1))
        if not lowest <= version <= highest:
            raise ApiError(ErrorCode.UNSUPPORTED_VERSION)
        request = node.schema_set.decode_request(frame)
    except KafkaProtoError as error:
        raise ApiError(ErrorCode.UNSUPPORTED_VERSION) from error
    handler = handler_of(key)
    if handler is not None and handler.refuses_at_once is not None and handler.refuses_at_once(request.body):
        raise ApiError(ErrorCode.UNSUPPORTED_VERSION)
    return request
