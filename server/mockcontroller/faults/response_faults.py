"""Faults in responses: truncation, corruption and throttling."""

from __future__ import annotations

import copy
from typing import TYPE_CHECKING

from kafkaproto.protocol.frames import LENGTH_BYTES, with_length
from mockcontroller.exchange.requests import FaultyResponse, Reply

if TYPE_CHECKING:
    from kafkaproto.messages.base import Message
    from mockcontroller.faults.fault import Fault

_CORRELATION_ID_ENDS = LENGTH_BYTES + 4
"""Earlier bytes stay intact, so that the client can match the response to its request."""


def apply_response_fault(reply: Reply, fault: Fault) -> Reply:
    """The response as the fault alters it."""
    drop, throttled, corrupt, truncate = (fault[name] for name in ("drop", "throttle_time_ms", "corrupt", "truncate"))
    if (drop, throttled, corrupt, truncate) == (None,) * 4:
        return reply

    def spoil(frame: bytes) -> bytes:
        if drop in ("before", "after"):
            return b""
        start, rest = frame[:_CORRELATION_ID_ENDS], frame[_CORRELATION_ID_ENDS:]
        if corrupt is not None:
            rest = bytes(byte ^ 0xFF for byte in rest[:corrupt]) + rest[corrupt:]
        if truncate is not None:
            rest = rest[:-truncate]
        frame = with_length((start + rest)[LENGTH_BYTES:])
        return frame[: len(frame) // 2] if drop == "within" else frame

    body = reply.body if throttled is None else _throttled(reply.body, reply.version, throttled)
    reason = "" if drop is None else f"a fault: drop={drop}"
    mute_s = 0.0 if throttled is None else throttled / 1000
    return FaultyResponse(body, reply.version, reply.records, reply.forwarded, spoil, reason, mute_s)


def _throttled(body: Message, version: int, milliseconds: int) -> Message:
    """The response with that throttle time, if its version has the field."""
    schema = body.schema()
    fields = [
        field
        for field in schema.struct(body.NAME).fields
        if field.name == "ThrottleTimeMs" and version in field.versions
    ]
    if not fields:
        return body
    reported = copy.copy(body)
    reported.throttle_time_ms = milliseconds  # type: ignore[attr-defined]
    return reported
