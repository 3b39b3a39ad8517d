"""Sends the same seeded requests to a real 4.4.0 controller and a vanilla mock, and compares the responses (F1)."""

from __future__ import annotations

import copy
import random
from collections.abc import Callable
from typing import Any, NamedTuple

from kafkaproto.messages import (
    AllocateProducerIdsRequest,
    ApiVersionsRequest,
    BrokerHeartbeatRequest,
    BrokerRegistrationRequest,
    UnregisterBrokerRequest,
    UpdateFeaturesRequest,
)
from kafkaproto.messages.base import Message
from kafkaproto.messages.broker_registration_request import Feature as BrokerFeature
from kafkaproto.messages.update_features_request import FeatureUpdateKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.releases import DECOMMISSION_MARKER
from mockcontroller.testing.plugin import MakeMockController

from .feature_requests import RANGES_4_0, RANGES_4_4, STALE, Client, build_uuid, open_client, register
from .real_kafka import CLUSTER_ID, RealController

UNREGISTERED_EPOCHS = (-1, -1)
"""The epochs that a broker sends to the real controller and to the mock before it has registered."""


class Request(NamedTuple):
    body: Message
    version: int


def test_f1_feature_and_broker_responses_match_real_controller(
    make_real_controller: Callable[..., RealController], make_mock_controller: MakeMockController, seed: int
) -> None:
    """Error texts and broker epochs are not compared.

    Epochs are offsets, which a real leader's no-op records shift. For that reason no heartbeat uses an exact offset.
    """
    rng = random.Random(seed)
    real = make_real_controller("4.4.0", metadata_version="3.9")
    mock = make_mock_controller(behaviour="vanilla", metadata_version="3.9", cluster_id=CLUSTER_ID)
    real_and_mock_epochs: dict[int, tuple[int, int]] = {}
    for node in (real, mock):
        register(node, STALE, RANGES_4_0)
    with open_client(real.host, real.port) as real_client, open_client(mock.host, mock.port) as mock_client:
        for request_index in range(250):
            request, version = _draw_request(rng)
            real_request = mock_request = request
            if isinstance(request, BrokerHeartbeatRequest | AllocateProducerIdsRequest):
                real_epoch, mock_epoch = real_and_mock_epochs.get(request.broker_id, UNREGISTERED_EPOCHS)
                real_request = _with_epoch(request, real_epoch)
                mock_request = _with_epoch(request, mock_epoch)

            expected = real_client.request(real_request, version)
            actual = mock_client.request(mock_request, version)

            assert _normalize(actual) == _normalize(expected), (request_index, request, actual, expected)
            if isinstance(request, BrokerRegistrationRequest) and expected["errorCode"] == ErrorCode.NONE:
                real_and_mock_epochs[request.broker_id] = (expected["brokerEpoch"], actual["brokerEpoch"])
        assert _read_finalized_levels(mock_client) == _read_finalized_levels(real_client)


def _normalize(response: dict[str, Any]) -> dict[str, Any]:
    fields = {name: value for name, value in response.items() if name != "brokerEpoch"}
    if "errorMessage" in fields:
        fields["errorMessage"] = bool(fields["errorMessage"])
    return fields


def _read_finalized_levels(client: Client) -> dict[str, int]:
    request = ApiVersionsRequest(client_software_name="t", client_software_version="1")
    response = client.request(request, version=4)
    return {feature["name"]: feature["maxVersionLevel"] for feature in response["finalizedFeatures"]}


def _with_epoch(
    request: BrokerHeartbeatRequest | AllocateProducerIdsRequest, epoch: int
) -> BrokerHeartbeatRequest | AllocateProducerIdsRequest:
    """Copy a request, adding the broker's actual epoch to the drawn deviation."""
    adjusted = copy.copy(request)
    adjusted.broker_epoch = epoch + request.broker_epoch
    return adjusted


def _draw_request(rng: random.Random) -> Request:
    """Draw a request. A value is repeated in a list to make it more likely."""
    weights = {"update": 6, "register": 3, "heartbeat": 5, "unregister": 1, "producer ids": 1}
    (kind,) = rng.choices(list(weights), list(weights.values()))
    broker_id = rng.randrange(3)
    if kind == "update":
        return _draw_feature_update(rng)
    if kind == "register":
        return Request(_draw_registration(rng, broker_id), version=4)
    if kind == "heartbeat":
        return Request(_draw_heartbeat(rng, broker_id), version=2)
    if kind == "unregister":
        return Request(UnregisterBrokerRequest(broker_id=broker_id), version=0)
    return Request(AllocateProducerIdsRequest(broker_id=broker_id, broker_epoch=rng.choice([0, 0, 1])), version=0)


def _draw_feature_update(rng: random.Random) -> Request:
    names = [*RANGES_4_4, "nope.version", DECOMMISSION_MARKER]
    updates = [
        FeatureUpdateKey(
            feature=name,
            max_version_level=_draw_level(rng, name),
            # 0 is invalid, 1 an upgrade, 2 a safe downgrade and 3 an unsafe one.
            upgrade_type=rng.choice([0, 1, 1, 1, 2, 3]),
        )
        for name in rng.sample(names, rng.choice([0, 1, 1, 1, 2, 3]))
    ]
    version = rng.choice([1, 2, 2])
    return Request(UpdateFeaturesRequest(feature_updates=updates, validate_only=rng.random() < 0.5), version)


def _draw_registration(rng: random.Random, broker_id: int) -> BrokerRegistrationRequest:
    """Draw a registration, sometimes with an unusual or missing feature, or a directory that another broker uses."""
    ranges = dict(rng.choice([RANGES_4_4, RANGES_4_4, RANGES_4_0]))
    if rng.random() < 0.3:
        ranges[rng.choice([*ranges, "nope.version"])] = (rng.randrange(3), rng.randrange(30))
    if rng.random() < 0.1:
        ranges.pop(rng.choice(list(ranges)))
    own_directory = build_uuid(1000 + broker_id)
    shared_directory = build_uuid(1005)
    directory_count = rng.choice([1, 1, 1, 2])
    directories = [rng.choice([own_directory] * 3 + [shared_directory]) for _ in range(directory_count)]
    return BrokerRegistrationRequest(
        broker_id=broker_id,
        cluster_id=rng.choice([CLUSTER_ID] * 9 + ["other"]),
        incarnation_id=build_uuid(broker_id * 10 + rng.randrange(2)),
        is_migrating_zk_broker=rng.random() < 0.05,
        log_dirs=directories,
        features=[
            BrokerFeature(name=name, min_supported_version=low, max_supported_version=high)
            for name, (low, high) in ranges.items()
        ],
    )


def _draw_heartbeat(rng: random.Random, broker_id: int) -> BrokerHeartbeatRequest:
    caught_up_offset = 2**40
    return BrokerHeartbeatRequest(
        broker_id=broker_id,
        broker_epoch=rng.choice([0, 0, 0, 0, 1]),
        current_metadata_offset=rng.choice([0, caught_up_offset, caught_up_offset]),
        want_fence=rng.random() < 0.3,
        want_shut_down=rng.random() < 0.1,
    )


def _draw_level(rng: random.Random, name: str) -> int:
    if name == "metadata.version":
        return rng.choice([6, 15, 18, 20, 21, 21, 22, 23, 25, 29, 33, 34])
    return rng.choice([-1, 0, 0, 1, 1, 1, 2, 3])
