"""Builds raw request and response frames without the codec."""

from __future__ import annotations

from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.frames import LENGTH_BYTES

_ANY_CONTROLLER_ID = 9990


def build_frame(payload: str | bytes) -> bytes:
    """Prefix a payload, given as hex or bytes, with its length."""
    data = bytes.fromhex(payload) if isinstance(payload, str) else payload
    return len(data).to_bytes(LENGTH_BYTES, "big") + data


def build_unregister(controller_id: int, correlation_id: int = 7) -> bytes:
    """Build an UnregisterController v0 frame with the client id ``raw``, without using the codec."""
    api_key = ApiKey.UNREGISTER_CONTROLLER.to_bytes(2, "big")
    version = b"\x00\x00"
    client_id = b"\x00\x03raw"
    no_tags = b"\x00"
    header = api_key + version + correlation_id.to_bytes(4, "big", signed=True) + client_id + no_tags
    body = controller_id.to_bytes(4, "big", signed=True) + no_tags
    return build_frame(header + body)


def build_response(correlation_id: int) -> bytes:
    """Build a successful response: correlation id, tags, throttle time, error code, empty message and tags."""
    return build_frame(correlation_id.to_bytes(4, "big", signed=True) + bytes.fromhex("00 00000000 0000 01 00"))


def build_requests(*correlation_ids: int) -> bytes:
    """Build pipelined UnregisterController requests, one for each correlation id."""
    return b"".join(
        build_unregister(controller_id=_ANY_CONTROLLER_ID, correlation_id=correlation_id)
        for correlation_id in correlation_ids
    )


def build_responses(*correlation_ids: int) -> bytes:
    """Build the successful responses to the requests of `build_requests`."""
    return b"".join(map(build_response, correlation_ids))
