"""Decides what pasted bytes are. Unlike packets, they have no direction, and logs often omit their length prefix."""

from __future__ import annotations

from collections.abc import Sequence

from kafkaproto.captures.conversations import Exchange, is_exact_request, is_request, may_be_request
from kafkaproto.captures.flows import MIN_RESPONSE_BYTES, RESPONSE_CORRELATION_ID
from kafkaproto.captures.frames import Frame, take_first_frame
from kafkaproto.captures.proxy_protocol import SIGNATURES
from kafkaproto.captures.response_detection import (
    detect_responses,
    is_disguised_response,
    is_evident_response,
    is_plausible_response,
)
from kafkaproto.protocol.frames import LENGTH_BYTES, with_length
from kafkaproto.sets import SchemaSet


def classify_block(schemas: SchemaSet, block: bytes, correlation_ids: set[bytes]) -> tuple[bytes, bool]:
    """Return the block with its length prefix, and whether it comes from a client. Stronger evidence comes first.

    ``correlation_ids`` are those of the requests in earlier blocks.
    """
    if block.startswith(SIGNATURES):
        return block, True

    framed = with_length(block)
    for candidate in (block, framed):
        if is_exact_request(schemas, candidate):
            return candidate, True
        if is_request(schemas, candidate):
            return candidate, not is_disguised_response(schemas, take_first_frame(candidate))

    # A correlation id passes for a length, but then the lengths rarely add up.
    if not _has_whole_frames(block) and is_evident_response(schemas, framed):
        return framed, False

    first_frame_size = LENGTH_BYTES + int.from_bytes(block[:LENGTH_BYTES])
    if any(detect_responses(schemas, block[:first_frame_size])):
        # No frame is empty, so before a length of zero the first length may really be a correlation id.
        precedes_zeros = block.startswith(bytes(LENGTH_BYTES), first_frame_size)
        if precedes_zeros and is_plausible_response(schemas, framed):
            return framed, False
        return block, False
    # An added length always fits, so the evidence must come from the values or from a matching request.
    is_awaited = framed[RESPONSE_CORRELATION_ID] in correlation_ids
    if is_plausible_response(schemas, framed) or (is_awaited and any(detect_responses(schemas, framed))):
        return framed, False
    return block, may_be_request(schemas, block)


def _has_whole_frames(block: bytes) -> bool:
    """Return whether the lengths add up, apart from a few last bytes such as a line break."""
    offset = 0
    while offset + LENGTH_BYTES <= len(block):
        frame_size = LENGTH_BYTES + int.from_bytes(block[offset : offset + LENGTH_BYTES])
        if frame_size < MIN_RESPONSE_BYTES:
            return False
        offset += frame_size
    return offset <= len(block)


def drop_chance_frames(schemas: SchemaSet, exchanges: Sequence[Exchange]) -> tuple[list[Exchange], int]:
    """Return the exchanges without the frames that nothing shows to be responses, and the size of those frames."""
    unmatched = [exchange.response for exchange in exchanges if exchange.response and not exchange.request]
    has_requests = len(unmatched) < len(exchanges)
    # A single frame is not listed, so its reader decides what it is.
    keeps_unmatched = has_requests or len(unmatched) < 2 or _starts_with_responses(schemas, unmatched)

    kept = []
    dropped_bytes = 0
    for exchange in exchanges:
        frame = None if exchange.request else exchange.response
        if frame is None or (keeps_unmatched and frame.size >= MIN_RESPONSE_BYTES):
            kept.append(exchange)
        else:
            dropped_bytes += len(frame.data)
    return kept, dropped_bytes


def _starts_with_responses(schemas: SchemaSet, frames: Sequence[Frame]) -> bool:
    """Return whether frames without requests are responses. Any bytes that begin with zeros split into frames."""
    # Lengths that add up are evidence even for an unknown API. The dump may end within a later frame.
    has_two_complete_frames = not frames[1].missing
    if has_two_complete_frames and all(frame.size >= MIN_RESPONSE_BYTES for frame in frames):
        return True
    return is_plausible_response(schemas, frames[0].data)
