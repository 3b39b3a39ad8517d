"""Forwards one request to a real broker, and its response to the client.

Both travel as their original bytes unless a fault replaces them, so the proxy loses nothing that the codec ignores.
"""

from __future__ import annotations

from collections.abc import Callable

from kafkaproto.messages import ProduceRequest
from kafkaproto.messages.base import Message
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.frames import LENGTH_BYTES, Request, detect_response_version, peek
from kafkaproto.removed_versions import api_versions, schemas_for
from kafkaproto.sets import SchemaSet
from mockcontroller.exchange.requests import Client, NoResponse, Reply, RequestContext
from mockcontroller.listener.connection import read_unknown_api_versions
from mockcontroller.proxy.broker_connection import BrokerConnection

# The position of the API version in a request frame: an int16 after the length and the int16 API key.
_VERSION_START = LENGTH_BYTES + 2
_VERSION_END = _VERSION_START + 2

_UNSUPPORTED_VERSION_BYTES = (2**15 - 1).to_bytes(2, "big")
"""The highest possible API version, which no broker supports."""

_FIRST_FLEXIBLE_API_VERSIONS = 3


class BrokerExchange:
    """One request and its response, as the `Responder` through which faults reach a real broker.

    ``on_response`` gets the request and the broker's own response, before a fault alters it. The constructor raises
    ``KafkaProtoError`` if ``frame`` cannot be decoded.
    """

    def __init__(
        self,
        node_id: int,
        broker: BrokerConnection,
        client: Client,
        frame: bytes,
        on_response: Callable[[Request, Message], None],
        schema_set: SchemaSet,
    ) -> None:
        self.node_id = node_id
        self._broker = broker
        self._request_frame = frame
        self._on_response = on_response
        self._response: Message | None = None
        self._response_frame = b""

        api_key, version = peek(frame)
        # A broker of Kafka 3.9 still serves the versions that 4.0 removed.
        self.schema_set = schemas_for(schema_set, api_key, version)
        is_api_versions = api_key == ApiKey.API_VERSIONS
        is_unknown_api_versions = is_api_versions and version not in api_versions(self.schema_set, api_key)
        if is_unknown_api_versions:
            request = read_unknown_api_versions(self.schema_set, frame)
        else:
            request = self.schema_set.decode_request(frame)
        self.context = RequestContext(request, client, is_unknown_api_versions)

    @property
    def expects_response(self) -> bool:
        """Whether the client expects a response, which it does except for Produce with acks=0."""
        body = self.context.request.body
        return body.NAME != ProduceRequest.NAME or body.acks != 0  # type: ignore[attr-defined]

    async def answer(self, context: RequestContext) -> Reply:
        """Forward the request, which a fault may have replaced, and return the response. Raises `BrokerGoneError`."""
        request = context.request
        await self._broker.send(self._encode_request(context))
        if not self.expects_response:
            response_class = self.schema_set.response(request.api_key)
            return NoResponse(response_class(), request.api_version)

        frame = await self._broker.receive()
        version = detect_response_version(frame, request.api_key, request.api_version)
        response = self.schema_set.decode_response(frame, request.api_key, version).body
        self._response = response
        self._response_frame = frame
        self._on_response(request, response)
        return Reply(response, version)

    def is_from_broker(self, reply: Reply) -> bool:
        """Return whether the response is the broker's own, which no fault has replaced or edited."""
        return reply.body is self._response

    def encode_response(self, reply: Reply) -> bytes:
        """Return the frame for the client: the broker's original bytes, unless a fault changed the response."""
        if self.is_from_broker(reply):
            return self._response_frame
        correlation_id = self.context.request.correlation_id
        return self.schema_set.encode_response(reply.body, reply.version, correlation_id=correlation_id)

    def _encode_request(self, context: RequestContext) -> bytes:
        request = context.request
        if context.unsupported_version and not self.context.unsupported_version:
            # A fault asks for UNSUPPORTED_VERSION. Only the broker knows the range that belongs in that response.
            frame = self.schema_set.encode_request(
                request.body,
                _FIRST_FLEXIBLE_API_VERSIONS,
                correlation_id=request.correlation_id,
                client_id=request.client_id,
            )
            return frame[:_VERSION_START] + _UNSUPPORTED_VERSION_BYTES + frame[_VERSION_END:]
        if request is self.context.request:
            return self._request_frame
        return self.schema_set.reencode_request(request)
