"""Builds and sends the registrations and heartbeats of brokers."""

from __future__ import annotations

import random
import uuid
from typing import NamedTuple

from kafkaproto.messages import (
    BrokerHeartbeatRequest,
    BrokerHeartbeatResponse,
    BrokerRegistrationRequest,
    BrokerRegistrationResponse,
)
from kafkaproto.messages.broker_registration_request import Feature, Listener
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.releases import release_facts
from tests.support.mocks.controller_harness import Peer

Ranges = dict[str, tuple[int, int]]
"""The minimum and maximum level of each feature."""

RANGES_4_4: Ranges = release_facts("4.4").feature_ranges()
CLUSTER_ID = "zbYBjy6jQsecZuWVTQWD4g"
CLUSTER_OPTIONS = {"cluster_id": CLUSTER_ID}
"""The options of a controller that accepts these brokers."""
HUGE_OFFSET = 2**40
"""An offset beyond the end of every test's log."""

_random = random.Random(62)


class HeartbeatResult(NamedTuple):
    """The fields of a BrokerHeartbeat response."""

    error_code: int
    is_caught_up: bool
    is_fenced: bool
    should_shut_down: bool


CATCHING_UP = HeartbeatResult(ErrorCode.NONE, is_caught_up=False, is_fenced=True, should_shut_down=False)
FENCED = HeartbeatResult(ErrorCode.NONE, is_caught_up=True, is_fenced=True, should_shut_down=False)
UNFENCED = HeartbeatResult(ErrorCode.NONE, is_caught_up=True, is_fenced=False, should_shut_down=False)
SHUT_DOWN = HeartbeatResult(ErrorCode.NONE, is_caught_up=True, is_fenced=True, should_shut_down=True)


def draw_uuid() -> uuid.UUID:
    """Return a new UUID from a seeded sequence."""
    return uuid.UUID(int=_random.getrandbits(128))


def build_broker_registration(
    broker_id: int = 1, ranges: Ranges = RANGES_4_4, **fields: object
) -> BrokerRegistrationRequest:
    """Build the registration of a new broker incarnation. ``fields`` override those of the request."""
    default_fields = {
        "cluster_id": CLUSTER_ID,
        "incarnation_id": draw_uuid(),
        "log_dirs": [draw_uuid()],
        "listeners": [Listener(name="PLAINTEXT", host="b.example", port=9092)],
    }
    features = [
        Feature(name=name, min_supported_version=low, max_supported_version=high)
        for name, (low, high) in ranges.items()
    ]
    return BrokerRegistrationRequest(broker_id=broker_id, features=features, **(default_fields | fields))


async def register_broker(peer: Peer, body: BrokerRegistrationRequest, version: int = 4) -> tuple[int, int]:
    """Send a registration, and return the error code and the broker epoch."""
    response = await peer.send(BrokerRegistrationResponse, body, version)
    return response.error_code, response.broker_epoch


async def send_heartbeat(
    peer: Peer, broker_id: int, epoch: int, offset: int = HUGE_OFFSET, **fields: object
) -> HeartbeatResult:
    """Send a heartbeat of a broker that has read the log up to ``offset``. ``fields`` are those of the request."""
    body = BrokerHeartbeatRequest(broker_id=broker_id, broker_epoch=epoch, current_metadata_offset=offset, **fields)
    response = await peer.send(BrokerHeartbeatResponse, body, version=2)
    return HeartbeatResult(response.error_code, response.is_caught_up, response.is_fenced, response.should_shut_down)
