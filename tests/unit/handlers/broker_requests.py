"""Builds and sends the registrations and heartbeats of brokers."""

from __future__ import annotations

import random
import uuid

from kafkaproto.messages import (
    BrokerHeartbeatRequest,
    BrokerHeartbeatResponse,
    BrokerRegistrationRequest,
    BrokerRegistrationResponse,
)
from kafkaproto.messages.broker_registration_request import Feature, Listener
from kafkaproto.protocol.releases import release_facts
from tests.unit.controller.harness import Peer

Ranges = dict[str, tuple[int, int]]
OF_4_4: Ranges = release_facts("4.4").feature_ranges()
CLUSTER_ID = "zbYBjy6jQsecZuWVTQWD4g"
FAR = 2**40
HERE = {"cluster_id": CLUSTER_ID}

_source = random.Random(62)


def some_id() -> uuid.UUID:
    return uuid.UUID(int=_source.getrandbits(128))


def request(broker_id: int = 1, ranges: Ranges = OF_4_4, **more: object) -> BrokerRegistrationRequest:
    fields: dict[str, object] = {
        "cluster_id": CLUSTER_ID,
        "incarnation_id": some_id(),
        "log_dirs": [some_id()],
        "listeners": [Listener(name="PLAINTEXT", host="b.example", port=9092)],
        **more,
    }
    features = [
        Feature(name=name, min_supported_version=low, max_supported_version=high)
        for name, (low, high) in ranges.items()
    ]
    return BrokerRegistrationRequest(broker_id=broker_id, features=features, **fields)  # type: ignore[arg-type]


async def register(peer: Peer, body: BrokerRegistrationRequest, version: int = 4) -> tuple[int, int]:
    """Error code and broker epoch."""
    response = await peer.ask(BrokerRegistrationResponse, body, version)
    return response.error_code, response.broker_epoch


async def beat(
    peer: Peer, broker_id: int, epoch: int, offset: int = FAR, **more: object
) -> tuple[int, bool, bool, bool]:
    """Error code, caught up, fenced, shall shut down."""
    body = BrokerHeartbeatRequest(
        broker_id=broker_id,
        broker_epoch=epoch,
        current_metadata_offset=offset,
        **more,  # type: ignore[arg-type]
    )
    answer = await peer.ask(BrokerHeartbeatResponse, body, 2)
    return answer.error_code, answer.is_caught_up, answer.is_fenced, answer.should_shut_down


WAITS, READS, SERVES, GOES = (
    (0, False, True, False),
    (0, True, True, False),
    (0, True, False, False),
    (0, True, True, True),
)
