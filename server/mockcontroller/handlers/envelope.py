"""Envelope, key 58, version 0, controller listener. KIP-590.

A broker forwards the request of a client, which is handled as if the client had sent it. Errors, in this order:

1. CLUSTER_AUTHORIZATION_FAILED (31) without CLUSTER_ACTION.
2. PRINCIPAL_DESERIALIZATION_FAILURE (97) if the principal cannot be decoded.
3. INVALID_REQUEST (42) if the client address is not a valid IP address.
4. UNSUPPORTED_VERSION (35) if the header of the inner request cannot be decoded.
5. INVALID_REQUEST (42) for an API that brokers do not forward, including Envelope itself.
6. UNSUPPORTED_VERSION (35) if the inner request has an unsupported version or cannot be decoded.
7. NOT_CONTROLLER (41) if the inner response contains it, or DescribeQuorum's NOT_LEADER_OR_FOLLOWER (6). The broker
   then finds the new controller.
"""

from __future__ import annotations

import ipaddress
import logging
from contextlib import suppress

from kafkaproto.errors import KafkaProtoError
from kafkaproto.messages import DefaultPrincipalData, EnvelopeRequest, EnvelopeResponse
from kafkaproto.messages.base import Message
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.frames import LENGTH_BYTES, Request, peek, with_length
from kafkaproto.protocol.prefixes import decode_versioned
from kafkaproto.sets import SchemaSet
from mockcontroller.broker_role.forwarding import EMPTY_VERSION_RANGE, FORWARDED, is_not_leader_response
from mockcontroller.decisions.results import ControllerResult, ForwardedRequest
from mockcontroller.exchange.api_error import ApiError
from mockcontroller.exchange.error_messages import fit_error_messages
from mockcontroller.exchange.requests import RequestContext, format_api
from mockcontroller.handlers.registry import USUAL_OPERATIONS, decides_itself, handler_of
from mockcontroller.options.api_versions import explain_missing_version
from mockcontroller.state.node import NodeState

_log = logging.getLogger("mockcontroller.controller")


@decides_itself(ApiKey.ENVELOPE, left_out="custom principal serialization")
def envelope(node: NodeState, context: RequestContext) -> ControllerResult | ForwardedRequest:
    """Unwrap the request, and wrap its response."""
    result = _unwrap(node, context)
    if not isinstance(result, ForwardedRequest):
        _warn_of_missing_version(node, context)
    return result


def _warn_of_missing_version(node: NodeState, context: RequestContext) -> None:
    outer = context.request.body
    assert isinstance(outer, EnvelopeRequest)
    with suppress(KafkaProtoError):
        key, version = peek(with_length(outer.request_data))
        reason = explain_missing_version(node.facts, "controller", key, version)
        if reason is not None and key in FORWARDED:
            _log.warning("the forwarded %s version %d is not supported; %s", format_api(key), version, reason)


def _unwrap(node: NodeState, context: RequestContext) -> ControllerResult | ForwardedRequest:
    outer = context.request.body
    assert isinstance(outer, EnvelopeRequest)
    try:
        principal = _decode_principal(node, outer.request_principal)
        host = _decode_host(outer.client_host_address)
        request = _decode_request(node, outer.request_data)
    except ApiError as error:
        return ControllerResult.reject(EnvelopeResponse(error_code=int(error.code)))

    client = context.client._replace(principal=principal, host=host, forwarded=True)
    return describe_enveloped(node.schema_set, RequestContext(request, client))


def describe_enveloped(schema_set: SchemaSet, inner: RequestContext) -> ForwardedRequest:
    """Return the request from inside an Envelope, with the function that puts its response into the Envelope's."""

    def wrap(body: Message, version: int) -> Message:
        if is_not_leader_response(body):
            return EnvelopeResponse(error_code=int(ErrorCode.NOT_CONTROLLER))
        fit_error_messages(body)
        frame = schema_set.encode_response(body, version, correlation_id=inner.request.correlation_id)
        return EnvelopeResponse(response_data=frame[LENGTH_BYTES:])

    return ForwardedRequest(inner, wrap)


def find_forwarded(node: NodeState, context: RequestContext) -> ForwardedRequest | None:
    """Return the request inside an Envelope, or ``None`` for another API or an Envelope that would be rejected."""
    if not isinstance(context.request.body, EnvelopeRequest):
        return None
    if not node.permits(context, USUAL_OPERATIONS[ApiKey.ENVELOPE], quietly=True):
        return None
    result = _unwrap(node, context)
    return result if isinstance(result, ForwardedRequest) else None


def _decode_principal(node: NodeState, data: bytes | None) -> str:
    try:
        principal = decode_versioned(node.schema_set, DefaultPrincipalData, data or b"").message
    except KafkaProtoError as error:
        raise ApiError(ErrorCode.PRINCIPAL_DESERIALIZATION_FAILURE) from error
    assert isinstance(principal, DefaultPrincipalData)
    return f"{principal.type}:{principal.name}"


def _decode_host(data: bytes) -> str:
    try:
        return str(ipaddress.ip_address(data))
    except ValueError as error:
        raise ApiError(ErrorCode.INVALID_REQUEST) from error


def _decode_request(node: NodeState, data: bytes) -> Request:
    """Decode the inner request, or raise ``ApiError`` if it is malformed or may not be forwarded."""
    frame = with_length(data)
    try:
        key, version = peek(frame)
        _validate_header(node, frame, key, version)
        if key not in FORWARDED:
            raise ApiError(ErrorCode.INVALID_REQUEST)
        lowest, highest = node.gates["controller"].get(key, EMPTY_VERSION_RANGE)
        if not lowest <= version <= highest:
            raise ApiError(ErrorCode.UNSUPPORTED_VERSION)
        request = node.schema_set.decode_request(frame)
    except KafkaProtoError as error:
        raise ApiError(ErrorCode.UNSUPPORTED_VERSION) from error

    # Kafka makes these checks while parsing, so a request that fails them counts as undecodable.
    handler = handler_of(key)
    if handler is not None and handler.refuses_at_once is not None and handler.refuses_at_once(request.body):
        raise ApiError(ErrorCode.UNSUPPORTED_VERSION)
    return request


def _validate_header(node: NodeState, frame: bytes, key: int, version: int) -> None:
    """Raise ``KafkaProtoError`` if the request header cannot be decoded."""
    api = node.facts.apis.get(key)
    if api is not None:
        # The header of a removed version is decoded like that of the oldest remaining version.
        version = max(version, api.min)
    node.schema_set.decode_request_header(frame, node.schema_set.request_header_version(key, version))
