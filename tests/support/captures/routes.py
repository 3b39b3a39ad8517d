"""A sample conversation, for tests that capture it on several routes, such as before and after NAT."""

from kafkaproto.captures.capture import read_capture
from kafkaproto.protocol.addresses import Address
from tests.support.captures.builders import number_packets
from tests.support.captures.conversations import BUNDLED, build_conversation, list_frame_pairs, pair_frames

FRAMES = build_conversation(exchange_count=3)
"""Alternating request and response frames."""
PAIRS = pair_frames(FRAMES)
NO_RESPONSE = b""
"""Takes the server's turn in a list of frames, so that the client sends twice in a row."""

# The indexes of the second exchange in ``FRAMES``.
REQUEST_2_FRAME = 2
RESPONSE_2_FRAME = 3

SERVICE = Address("10.96.0.1", 9094)
"""The server's address before destination NAT."""
MASQUERADED = Address("192.0.2.1", 1025)
"""The client's address after source NAT."""


def read_ip_packets(packets):
    """Read raw IP packets as a capture."""
    return read_capture(BUNDLED, number_packets(packets))


def list_by_client(capture):
    """Return the pairs of request and response frames by client address."""
    pairs_by_client = {}
    for (dialogue, _), pair in zip(capture.exchanges, list_frame_pairs(capture), strict=True):
        pairs_by_client.setdefault(dialogue.client, []).append(pair)
    return pairs_by_client


def change_frame(index):
    """Return a copy of ``FRAMES`` in which one frame ends differently, both as a list and in pairs."""
    ending = b"\7\0"  # another last byte of the last field, and no tagged fields
    frames = list(FRAMES)
    frames[index] = frames[index][: -len(ending)] + ending
    return frames, pair_frames(frames)
