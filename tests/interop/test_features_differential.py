"""Sends the same random feature and broker requests to a real 4.4.0 controller and to a mock of unpatched Kafka.

Covers F1 of docs/dev/requirements.md. In the lists that values are drawn from, a value is repeated to make it more
likely.
"""

from __future__ import annotations

import copy
import random
from collections.abc import Callable
from typing import Any, NamedTuple

from kafkaproto.common.constants import UpgradeType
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
from tests.support.real_kafka.feature_requests import (
    NEWEST_RANGES,
    RANGES_4_0,
    STALE,
    Client,
    build_uuid,
    open_client,
    register,
)
from tests.support.real_kafka.nodes import CLUSTER_ID, RealController
from tests.support.releases import NEWEST

REQUEST_COUNT = 250
BROKER_COUNT = 3
UNREGISTERED_EPOCH = -1
FIRST_DIRECTORY_NUMBER = 1000
SHARED_DIRECTORY_NUMBER = 1005
INVALID_UPGRADE_TYPE = 0
UPGRADE_TYPES = [
    INVALID_UPGRADE_TYPE,
    *[UpgradeType.UPGRADE] * 3,
    UpgradeType.SAFE_DOWNGRADE,
    UpgradeType.UNSAFE_DOWNGRADE,
]
METADATA_LEVELS = [6, 15, 18, 20, 21, 21, 22, 23, 25, 29, 33, 34]
"""The clusters start at 21 (3.9). Kafka 4.4 supports 7 to 33, and the stale 4.0 controller up to 25."""
OTHER_FEATURE_LEVELS = [-1, 0, 0, 1, 1, 1, 2, 3]


class Request(NamedTuple):
    body: Message
    version: int
    epoch_deviation: int = 0
    """Added to the broker's current epoch. Any value but 0 makes the request's epoch invalid."""


class EpochTrackingClient:
    """Sends requests to one controller, and fills in the broker epochs that this controller assigned."""

    def __init__(self, client: Client) -> None:
        self._client = client
        self._epochs: dict[int, int] = {}

    def send(self, request: Request) -> dict[str, Any]:
        body = copy.copy(request.body)
        if isinstance(body, BrokerHeartbeatRequest | AllocateProducerIdsRequest):
            body.broker_epoch = self._epochs.get(body.broker_id, UNREGISTERED_EPOCH) + request.epoch_deviation
        response = self._client.request(body, request.version)
        if isinstance(body, BrokerRegistrationRequest) and response["errorCode"] == ErrorCode.NONE:
            self._epochs[body.broker_id] = response["brokerEpoch"]
        return response


def test_feature_and_broker_responses_match_real_controller(
    make_real_controller: Callable[..., RealController], make_mock_controller: MakeMockController, seed: int
) -> None:
    """Error texts and broker epochs are not compared.

    Epochs are offsets, which a real leader's no-op records shift. For that reason no heartbeat uses an exact offset.
    """
    rng = random.Random(seed)
    real = make_real_controller(NEWEST, metadata_version="3.9")
    mock = make_mock_controller(behaviour="vanilla", metadata_version="3.9", cluster_id=CLUSTER_ID)
    for node in (real, mock):
        register(node, STALE, RANGES_4_0)
    with open_client(real.host, real.port) as real_client, open_client(mock.host, mock.port) as mock_client:
        real_sender = EpochTrackingClient(real_client)
        mock_sender = EpochTrackingClient(mock_client)
        for request_index in range(REQUEST_COUNT):
            request = _draw_request(rng)
            expected = real_sender.send(request)
            actual = mock_sender.send(request)
            assert _normalize(actual) == _normalize(expected), (request_index, request, actual, expected)
        assert _read_finalized_levels(mock_client) == _read_finalized_levels(real_client)


def _normalize(response: dict[str, Any]) -> dict[str, Any]:
    """Drop the broker epoch, and keep only whether there is an error message."""
    fields = {name: value for name, value in response.items() if name != "brokerEpoch"}
    if "errorMessage" in fields:
        fields["errorMessage"] = bool(fields["errorMessage"])
    return fields


def _read_finalized_levels(client: Client) -> dict[str, int]:
    request = ApiVersionsRequest(client_software_name="t", client_software_version="1")
    response = client.request(request, version=4)
    return {feature["name"]: feature["maxVersionLevel"] for feature in response["finalizedFeatures"]}


def _draw_request(rng: random.Random) -> Request:
    weights = {"update": 6, "register": 3, "heartbeat": 5, "unregister": 1, "producer ids": 1}
    (kind,) = rng.choices(list(weights), list(weights.values()))
    broker_id = rng.randrange(BROKER_COUNT)
    if kind == "update":
        return _draw_feature_update(rng)
    if kind == "register":
        return Request(_draw_registration(rng, broker_id), version=4)
    if kind == "heartbeat":
        return _draw_heartbeat(rng, broker_id)
    if kind == "unregister":
        return Request(UnregisterBrokerRequest(broker_id=broker_id), version=0)
    return Request(AllocateProducerIdsRequest(broker_id=broker_id), version=0, epoch_deviation=rng.choice([0, 0, 1]))


def _draw_feature_update(rng: random.Random) -> Request:
    names = [*NEWEST_RANGES, "nope.version", DECOMMISSION_MARKER]
    update_count = rng.choice([0, 1, 1, 1, 2, 3])
    updates = [
        FeatureUpdateKey(
            feature=name,
            max_version_level=_draw_level(rng, name),
            upgrade_type=int(rng.choice(UPGRADE_TYPES)),
        )
        for name in rng.sample(names, update_count)
    ]
    version = rng.choice([1, 2, 2])
    return Request(UpdateFeaturesRequest(feature_updates=updates, validate_only=rng.random() < 0.5), version)


def _draw_registration(rng: random.Random, broker_id: int) -> BrokerRegistrationRequest:
    """Draw a registration, sometimes with an unusual or missing feature, or a directory that another broker uses."""
    ranges = dict(rng.choice([NEWEST_RANGES, NEWEST_RANGES, RANGES_4_0]))
    if rng.random() < 0.3:
        unusual_range = (rng.randrange(3), rng.randrange(30))
        feature = rng.choice([*ranges, "nope.version"])
        ranges[feature] = unusual_range
    if rng.random() < 0.1:
        ranges.pop(rng.choice(list(ranges)))
    own_directory = build_uuid(FIRST_DIRECTORY_NUMBER + broker_id)
    shared_directory = build_uuid(SHARED_DIRECTORY_NUMBER)
    directory_count = rng.choice([1, 1, 1, 2])
    directories = [rng.choice([own_directory] * 3 + [shared_directory]) for _ in range(directory_count)]
    return BrokerRegistrationRequest(
        broker_id=broker_id,
        cluster_id=rng.choice([CLUSTER_ID] * 9 + ["other"]),
        # Each broker has two incarnations, so a registration is either a repeat or a restart.
        incarnation_id=build_uuid(broker_id * 10 + rng.randrange(2)),
        is_migrating_zk_broker=rng.random() < 0.05,
        log_dirs=directories,
        features=[
            BrokerFeature(name=name, min_supported_version=low, max_supported_version=high)
            for name, (low, high) in ranges.items()
        ],
    )


def _draw_heartbeat(rng: random.Random, broker_id: int) -> Request:
    caught_up_offset = 2**40
    epoch_deviation = rng.choice([0, 0, 0, 0, 1])
    body = BrokerHeartbeatRequest(
        broker_id=broker_id,
        current_metadata_offset=rng.choice([0, caught_up_offset, caught_up_offset]),
        want_fence=rng.random() < 0.3,
        want_shut_down=rng.random() < 0.1,
    )
    return Request(body, version=2, epoch_deviation=epoch_deviation)


def _draw_level(rng: random.Random, name: str) -> int:
    if name == "metadata.version":
        return rng.choice(METADATA_LEVELS)
    return rng.choice(OTHER_FEATURE_LEVELS)
