"""Wraps requests in an Envelope."""

from __future__ import annotations

import kafkaproto
from kafkaproto.messages import EnvelopeRequest
from kafkaproto.messages.base import Message
from kafkaproto.protocol.frames import LENGTH_BYTES

PRINCIPAL = b"\0\0\x05User\x06alice\0\0"
"""``User:alice`` as Kafka serializes a principal."""


def build_envelope(message: Message, version: int = 0, **fields: object) -> EnvelopeRequest:
    """Wrap a request of alice, with correlation id 3, as a broker does. ``fields`` override those of the Envelope."""
    frame = kafkaproto.encode_request(message, version, correlation_id=3, client_id="c")
    default_fields = {
        "request_data": frame[LENGTH_BYTES:],
        "request_principal": PRINCIPAL,
        "client_host_address": bytes([10, 0, 0, 7]),
    }
    return EnvelopeRequest(**(default_fields | fields))
