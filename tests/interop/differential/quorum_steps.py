"""Generates random requests about the controller quorum: its API versions, features, endpoints and voters.

Value lists mix valid and invalid values, and repeat the more likely ones. A generator returns a function if its request
depends on a side's `View`, as for the voter's directory id.
"""

import random
import uuid
from collections.abc import Callable
from typing import Literal

from kafkaproto.common.constants import BROKER_ENDPOINTS, CONTROLLER_ENDPOINTS, METADATA_TOPIC, UpgradeType
from kafkaproto.messages import (
    AddRaftVoterRequest,
    ApiVersionsRequest,
    DescribeClusterRequest,
    DescribeQuorumRequest,
    RemoveRaftVoterRequest,
    UpdateFeaturesRequest,
    add_raft_voter_request,
    describe_quorum_request,
)
from kafkaproto.messages.base import Message
from kafkaproto.messages.update_features_request import FeatureUpdateKey
from kafkaproto.protocol.releases import METADATA_VERSION
from tests.interop.differential.registration_steps import FEATURE_NAMES, INT16_MAX, draw_controller_id, draw_endpoints
from tests.support.differential.steps import NO_DIRECTORY, NODE_ID, View, build_uuid

_VALID_SOFTWARE = ("test", "a-1.0", "4.4.0")
_SOFTWARE = (*_VALID_SOFTWARE, "", "-a", "a b", "é", "a" * 300)
INVALID_ENDPOINT_TYPES = (0, 3, -1)
_ENDPOINT_TYPES = (CONTROLLER_ENDPOINTS,) * 4 + (BROKER_ENDPOINTS, *INVALID_ENDPOINT_TYPES)
_INVALID_UPGRADE_TYPES = (0, 4, -1)
_UPGRADE_TYPES = (
    (UpgradeType.UPGRADE,) * 4
    + (UpgradeType.SAFE_DOWNGRADE,) * 2
    + (UpgradeType.UNSAFE_DOWNGRADE,) * 2
    + _INVALID_UPGRADE_TYPES
)
_METADATA_LEVELS = (
    *(30, 31, 32, 33) * 2,  # Kafka 4.3 and 4.4
    34,  # one above the range of 4.4
    *(29, 25, 21, 20, 14, 7),  # older levels, down to the lowest that 4.4 supports
    *(6, 0, -1, INT16_MAX),  # outside the range of 4.4
)
_OTHER_FEATURE_LEVELS = (-1, 0, 0, 0, 1, 1, 1, 2, 2, 3, INT16_MAX)
_NO_NODE_ID = -1
_OTHER_NODE_IDS = (5, -2)
_UNKNOWN_DIRECTORY = build_uuid(77)


def _resolve_cluster_id(view: View, kind: Literal["own", "other", "empty", "null"]) -> str | None:
    return {"own": view.cluster_id, "other": "other", "empty": "", "null": None}[kind]


def _resolve_directory_id(view: View, kind: Literal["own", "unknown", "zero"]) -> uuid.UUID:
    return {"own": view.directory_id, "unknown": _UNKNOWN_DIRECTORY, "zero": NO_DIRECTORY}[kind]


def _draw_software(rng: random.Random) -> str:
    return rng.choice(_VALID_SOFTWARE if rng.random() < 0.7 else _SOFTWARE)


def draw_api_versions(rng: random.Random, version: int) -> Message | Callable[[View], Message]:
    request = ApiVersionsRequest()
    if version >= 3:
        request.client_software_name = _draw_software(rng)
        request.client_software_version = _draw_software(rng)
    if version < 5 or rng.random() < 0.4:
        return request
    # From version 5, a client may name the node and the cluster that it expects.
    node_id = rng.choice([NODE_ID, NODE_ID, _NO_NODE_ID, *_OTHER_NODE_IDS])
    cluster_kind = rng.choice(["own", "own", "null", "empty", "other"])

    def build_request(view: View) -> Message:
        request.node_id = node_id
        request.cluster_id = _resolve_cluster_id(view, cluster_kind)
        return request

    return build_request


def draw_describe_quorum(rng: random.Random, _version: int) -> Message:
    def build_topic(name: str, indexes: list[int]) -> describe_quorum_request.TopicData:
        partitions = [describe_quorum_request.PartitionData(partition_index=index) for index in indexes]
        return describe_quorum_request.TopicData(topic_name=name, partitions=partitions)

    if rng.random() >= 0.4:
        return DescribeQuorumRequest(topics=[build_topic(METADATA_TOPIC, indexes=[0])])
    topics = []
    for partition_count in rng.choice([[], [0], [1], [2], [1, 1]]):
        name = rng.choice([METADATA_TOPIC, "foo", ""])
        indexes = [rng.choice([0, 0, 1, -1]) for _ in range(partition_count)]
        topics.append(build_topic(name, indexes))
    return DescribeQuorumRequest(topics=topics)


def draw_update_features(rng: random.Random, version: int) -> Message:
    names = rng.sample(FEATURE_NAMES, rng.choice([0, 1, 1, 1, 1, 2, 3, len(FEATURE_NAMES)]))
    if names and rng.random() < 0.05:
        names.append(rng.choice(names))
    updates = [FeatureUpdateKey(feature=name, max_version_level=_draw_level(rng, name)) for name in names]
    for update in updates:
        if version == 0:
            update.allow_downgrade = rng.random() < 0.3
        else:
            update.upgrade_type = rng.choice(_UPGRADE_TYPES)
    return UpdateFeaturesRequest(feature_updates=updates, validate_only=version > 0 and rng.random() < 0.4)


def _draw_level(rng: random.Random, name: str) -> int:
    return rng.choice(_METADATA_LEVELS if name == METADATA_VERSION else _OTHER_FEATURE_LEVELS)


def draw_describe_cluster(rng: random.Random, version: int) -> Message:
    return DescribeClusterRequest(
        include_cluster_authorized_operations=rng.random() < 0.4,
        endpoint_type=rng.choice(_ENDPOINT_TYPES) if version >= 1 else BROKER_ENDPOINTS,
        include_fenced_brokers=version >= 2 and rng.random() < 0.5,
    )


def draw_add_raft_voter(rng: random.Random, version: int) -> Callable[[View], Message]:
    cluster_kind = rng.choice(["own", "own", "null", "null", "other", "empty"])
    directory_kind = rng.choice(["own", "zero", "unknown", "unknown"])
    request = AddRaftVoterRequest(
        timeout_ms=rng.choice([100, 50, 300, 0, -1]),
        voter_id=draw_controller_id(rng),
        # The endpoint is unreachable, because a voter that is really added would have to replicate the log.
        listeners=[
            add_raft_voter_request.Listener(name=endpoint.name, host="127.0.0.1", port=1)
            for endpoint in draw_endpoints(rng)
        ],
        ack_when_committed=version == 0 or rng.random() < 0.5,
    )

    def build_request(view: View) -> Message:
        request.cluster_id = _resolve_cluster_id(view, cluster_kind)
        request.voter_directory_id = _resolve_directory_id(view, directory_kind)
        return request

    return build_request


def draw_remove_raft_voter(rng: random.Random, _version: int) -> Callable[[View], Message]:
    cluster_kind = rng.choice(["own", "null", "null", "other", "empty"])
    directory_kind = rng.choice(["own", "own", "zero", "unknown"])
    voter_id = rng.choice([NODE_ID, draw_controller_id(rng)])

    def build_request(view: View) -> Message:
        return RemoveRaftVoterRequest(
            cluster_id=_resolve_cluster_id(view, cluster_kind),
            voter_id=voter_id,
            voter_directory_id=_resolve_directory_id(view, directory_kind),
        )

    return build_request
