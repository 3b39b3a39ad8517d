"""Sample traffic that a capture sees on several routes."""

from kafkaproto.captures.capture import read_capture
from kafkaproto.protocol.addresses import Address
from tests.unit.captures.builders import number_packets
from tests.unit.captures.conversations import BUNDLED, build_conversation, pair_frames

FRAMES = build_conversation(3)
PAIRS = pair_frames(FRAMES)
SERVICE = Address("10.96.0.1", 9094)
MASQUERADED = Address("192.0.2.1", 1025)


def read_ip_packets(packets):
    return read_capture(BUNDLED, number_packets(packets))
