"""Faults in responses: truncation, corruption and throttling."""

from __future__ import annotations

import copy
from typing import TYPE_CHECKING

from kafkaproto.protocol.frames import LENGTH_BYTES, with_length
from mockcontroller.exchange.requests import FaultyResponse, Reply
from mockcontroller.faults.failures import attribute_failure

if TYPE_CHECKING:
    from kafkaproto.messages.base import Message
    from mockcontroller.faults.fault import Fault

_CORRELATION_ID_END = LENGTH_BYTES + 4
"""Earlier bytes stay intact, so that the client can match the response to its request."""

_RESPONSE_ACTIONS = ("drop", "throttle_time_ms", "corrupt", "truncate")


def apply_response_fault(reply: Reply, fault: Fault) -> Reply:
    """Return the response as the fault alters it."""
    if all(fault[action] is None for action in _RESPONSE_ACTIONS):
        return reply
    if isinstance(reply, FaultyResponse) and reply.reason:
        # The connection closes anyway, and a fault must not turn that into a response.
        return reply
    body = reply.body
    mute_s = 0.0
    throttle_time_ms = fault["throttle_time_ms"]
    if throttle_time_ms is not None:
        body = _add_throttle_time(body, reply.version, throttle_time_ms)
        mute_s = throttle_time_ms / 1000
    close_reason = "" if fault["drop"] is None else f"a fault: drop={fault['drop']}"

    def spoil(frame: bytes) -> bytes:
        with attribute_failure(fault):
            return _alter_frame(fault, frame)

    return FaultyResponse(
        body,
        reply.version,
        records=reply.records,
        forwarded=reply.forwarded,
        spoil=spoil,
        reason=close_reason,
        mute_s=mute_s,
        unmuted=fault.removed,
    )


def _alter_frame(fault: Fault, frame: bytes) -> bytes:
    """Return the bytes that are sent in place of a response frame."""
    if fault["drop"] in ("before", "after"):
        return b""
    correlation_id = frame[LENGTH_BYTES:_CORRELATION_ID_END]
    payload = frame[_CORRELATION_ID_END:]
    if (corrupt_bytes := fault["corrupt"]) is not None:
        inverted = bytes(byte ^ 0xFF for byte in payload[:corrupt_bytes])
        payload = inverted + payload[corrupt_bytes:]
    if (truncated_bytes := fault["truncate"]) is not None:
        payload = payload[:-truncated_bytes]
    altered = with_length(correlation_id + payload)
    if fault["drop"] == "within":
        return altered[: len(altered) // 2]
    return altered


def _add_throttle_time(body: Message, version: int, milliseconds: int) -> Message:
    """Return the response with that throttle time, if its version has the field."""
    fields = body.schema().struct(body.NAME).fields
    if not any(field.name == "ThrottleTimeMs" and version in field.versions for field in fields):
        return body
    throttled = copy.copy(body)
    throttled.throttle_time_ms = milliseconds  # type: ignore[attr-defined]
    return throttled
