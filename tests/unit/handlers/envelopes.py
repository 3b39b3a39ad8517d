"""Wraps requests in an Envelope."""

from __future__ import annotations

from typing import Any

import kafkaproto
from kafkaproto.messages import (
    EnvelopeRequest,
)
from kafkaproto.messages.base import Message
from kafkaproto.protocol.frames import LENGTH_BYTES

PRINCIPAL = b"\0\0\x05User\x06alice\0\0"


def wrapped(message: Message, version: int = 0, **more: Any) -> EnvelopeRequest:
    data = kafkaproto.encode_request(message, version, correlation_id=3, client_id="c")[LENGTH_BYTES:]
    return EnvelopeRequest(
        **{"request_data": data, "request_principal": PRINCIPAL, "client_host_address": bytes([10, 0, 0, 7]), **more}
    )
