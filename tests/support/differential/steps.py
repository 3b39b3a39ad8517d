"""Defines a step, which is one request to both sides of a comparison: a real node and the mock.

Some values differ between the sides, such as broker epochs and directory ids. A step takes them from each side's
`View`, so that the two requests have the same meaning. The functions here build valid steps, and send nothing.
"""

from __future__ import annotations

import uuid
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field

from kafkaproto.messages import (
    BrokerHeartbeatRequest,
    BrokerRegistrationRequest,
    ControllerRegistrationRequest,
    CreateTopicsRequest,
    DeleteTopicsRequest,
    UpdateFeaturesRequest,
    broker_registration_request,
    controller_registration_request,
)
from kafkaproto.messages.base import Message
from kafkaproto.messages.create_topics_request import CreatableReplicaAssignment, CreatableTopic
from kafkaproto.messages.update_features_request import FeatureUpdateKey
from kafkaproto.protocol.releases import release_facts
from tests.support.releases import NEWEST_RELEASE

FeatureRanges = Mapping[str, tuple[int, int]]
"""The lowest and the highest supported level of each feature."""
RANGES: Mapping[str, FeatureRanges] = {
    release: release_facts(release).feature_ranges() for release in ("4.0", "4.2", NEWEST_RELEASE)
}
NODE_ID = 3000
"""The id of the node under test, on both sides."""
NO_EPOCH = -1
NO_DIRECTORY = uuid.UUID(int=0)
FAR_AHEAD = 2**40
"""A metadata offset beyond any log, with which a broker counts as caught up."""
UNKNOWN_TOPIC_ID = uuid.UUID(int=99 << 70 | 7)
"""An arbitrary id that no topic has."""

_UUID_HIGH_BITS = uuid.UUID("80000000-0000-4000-0000-000000000000").int
# Broker ids may be negative or huge, so they are reduced to one of these slots before UUIDs are derived from them.
_BROKER_SLOTS = 100
_FIRST_DIRECTORY_NUMBER = 1000


@dataclass(slots=True)
class View:
    """The state of one side, according to its responses."""

    cluster_id: str
    directory_id: uuid.UUID = NO_DIRECTORY
    """The node's voter directory id, which is zero in a static quorum."""
    brokers: dict[int, int] = field(default_factory=dict)
    """The epoch of the latest registration, by broker id."""
    topics: set[str] = field(default_factory=set)
    """The names of the existing topics."""
    topic_ids: dict[str, uuid.UUID] = field(default_factory=dict)
    """The latest id of each topic name, including those of deleted topics."""
    has_deleted_topics: bool = False

    def get_broker_epoch(self, broker_id: int) -> int:
        return self.brokers.get(broker_id, NO_EPOCH)


@dataclass(frozen=True, slots=True)
class Step:
    """One request. If ``sent_as`` is set, the header claims that version instead of the encoded one."""

    version: int
    message: Callable[[View], Message]
    sent_as: int | None = None


def fixed_step(version: int, message: Message) -> Step:
    """Build a step whose request is the same for both sides."""
    return Step(version, message=lambda _view: message)


def build_uuid(number: int) -> uuid.UUID:
    """Build a reproducible UUID outside the range that Kafka reserves."""
    return uuid.UUID(int=_UUID_HIGH_BITS | number)


def build_incarnation_id(broker_id: int, *, restarts: int = 0) -> uuid.UUID:
    return build_uuid(restarts * _BROKER_SLOTS + broker_id % _BROKER_SLOTS)


def build_directory_id(broker_id: int) -> uuid.UUID:
    return build_uuid(_FIRST_DIRECTORY_NUMBER + broker_id % _BROKER_SLOTS)


def build_broker_registration(broker_id: int) -> Step:
    """Build the registration of a 4.4 broker with one log directory."""

    def build_request(view: View) -> Message:
        return BrokerRegistrationRequest(
            broker_id=broker_id,
            cluster_id=view.cluster_id,
            incarnation_id=build_incarnation_id(broker_id),
            listeners=[broker_registration_request.Listener(name="PLAINTEXT", host="127.0.0.1", port=1)],
            features=[
                broker_registration_request.Feature(name=name, min_supported_version=low, max_supported_version=high)
                for name, (low, high) in RANGES[NEWEST_RELEASE].items()
            ],
            log_dirs=[build_directory_id(broker_id)],
        )

    return Step(version=4, message=build_request)


def build_heartbeat(broker_id: int, *, fence: bool = False) -> Step:
    """Build the heartbeat that unfences a broker, or fences it with ``fence``."""

    def build_request(view: View) -> Message:
        epoch = view.get_broker_epoch(broker_id)
        return BrokerHeartbeatRequest(
            broker_id=broker_id, broker_epoch=epoch, current_metadata_offset=FAR_AHEAD, want_fence=fence
        )

    return Step(version=1, message=build_request)


def build_controller_registration(controller_id: int, *, ranges: FeatureRanges = RANGES[NEWEST_RELEASE]) -> Step:
    features = [
        controller_registration_request.Feature(name=name, min_supported_version=low, max_supported_version=high)
        for name, (low, high) in ranges.items()
    ]
    listener = controller_registration_request.Listener(name="CONTROLLER", host="127.0.0.1", port=1)
    request = ControllerRegistrationRequest(controller_id=controller_id, listeners=[listener], features=features)
    return fixed_step(version=0, message=request)


def build_feature_update(levels: Mapping[str, int], *, validate_only: bool = False) -> Step:
    updates = [FeatureUpdateKey(feature=name, max_version_level=level) for name, level in levels.items()]
    return fixed_step(version=2, message=UpdateFeaturesRequest(feature_updates=updates, validate_only=validate_only))


def build_topic_creation(name: str, broker_id: int) -> Step:
    """Build the creation of a topic with one partition, whose only replica is on this broker."""
    assignment = CreatableReplicaAssignment(partition_index=0, broker_ids=[broker_id])
    topic = CreatableTopic(name=name, num_partitions=-1, replication_factor=-1, assignments=[assignment])
    return fixed_step(version=7, message=CreateTopicsRequest(topics=[topic]))


def build_topic_deletion(*names: str) -> Step:
    return fixed_step(version=5, message=DeleteTopicsRequest(topic_names=list(names), timeout_ms=30_000))
