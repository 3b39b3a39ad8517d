"""Sample traffic that a capture sees on several routes."""

from kafkaproto.captures.capture import read_capture
from kafkaproto.protocol.addresses import Address
from tests.unit.captures.builders import (
    captured,
)
from tests.unit.captures.conversations import BUNDLED, talk

FRAMES = talk(3)
PAIRS = list(zip(FRAMES[::2], FRAMES[1::2], strict=True))
SERVICE = Address("10.96.0.1", 9094)
MASQUERADED = Address("192.0.2.1", 1025)


def read(packets):
    return read_capture(BUNDLED, captured(packets))
