"""The exceptions to the comparison of controllers. Every run exercises each entry, so none can become obsolete.

`AVOIDED` requests are skipped, because they would leave the two sides in different states. `make differential` sends
each example on its own and checks its effect. `ALLOWED_DIFFERENCES` are sent, and may differ only as described.

Some requests are never generated:

- UpdateRaftVoter, because the only voter is the leader, which crashes on it. The interop tests cover this API.
- AddRaftVoter with a reachable endpoint, because the new voter would have to replicate the log.
- Timeouts that are short enough to race.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from enum import Enum, auto

from kafkaproto.constants import SecurityProtocol
from kafkaproto.messages import (
    AddRaftVoterRequest,
    BrokerHeartbeatRequest,
    BrokerRegistrationRequest,
    ControllerRegistrationRequest,
    CreateTopicsRequest,
    DeleteTopicsRequest,
    UpdateFeaturesRequest,
)
from kafkaproto.messages import add_raft_voter_request as add
from kafkaproto.messages import controller_registration_request as controller
from kafkaproto.messages.base import Message
from kafkaproto.messages.create_topics_request import CreatableReplicaAssignment, CreatableTopic
from kafkaproto.messages.update_features_request import FeatureUpdateKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.releases import KRAFT_VERSION, METADATA_VERSION
from mockcontroller.decisions.features.validation import Cause, Rejection
from tests.differential.answers import Response, extract_mentions
from tests.differential.steps import (
    FAR_AHEAD,
    NO_DIRECTORY,
    RANGES,
    Step,
    View,
    build_uuid,
    register_broker,
    send_heartbeat,
)

_MIN_METADATA_VERSION = 7
_BLOCKING_IDS = (4, 5, 6)


class Effect(Enum):
    """The effect of an avoided request on a real controller."""

    RESIGNS = auto()
    CRASHES = auto()
    HANGS = auto()
    RAISES_KRAFT_VERSION = auto()
    DIFFERS_LATER = auto()
    """The response matches the mock's, but later responses do not."""


@dataclass(frozen=True, slots=True)
class AvoidedRequest:
    """A kind of request that the comparison skips."""

    name: str
    reason: str
    effect: Effect
    matches: Callable[[Message, View], bool]
    example: Step
    """A request of this kind, for a cluster at kraft.version 0."""
    before: Sequence[Step] = ()
    """The steps that prepare the cluster for the example."""
    then: Sequence[Step] = ()
    """The steps after the example that reveal its effect."""
    same_response: bool = True
    """If false, only the real controller responds to the example with UNKNOWN_SERVER_ERROR."""


@dataclass(frozen=True, slots=True)
class Difference:
    """Two different responses to one request. For UpdateFeatures, ``obstacles`` has all of the mock's rejections."""

    message: Message
    real: Response
    mock: Response
    obstacles: Sequence[Rejection] = ()


@dataclass(frozen=True, slots=True)
class AllowedDifference:
    """A difference that ``matches`` recognizes. The ``example`` steps produce it from any initial state."""

    name: str
    reason: str
    matches: Callable[[Difference], bool]
    example: Sequence[Step]


def _has_unrecordable_endpoint(message: Message, _view: View) -> bool:
    if not isinstance(message, BrokerRegistrationRequest | ControllerRegistrationRequest):
        return False
    protocols = set(SecurityProtocol)
    return any(
        not listener.host or not listener.port or listener.security_protocol not in protocols
        for listener in message.listeners
    )


def _has_nameless_listener(message: Message, _view: View) -> bool:
    return isinstance(message, BrokerRegistrationRequest) and any(not listener.name for listener in message.listeners)


def _has_incomplete_voter_endpoint(message: Message, _view: View) -> bool:
    if not isinstance(message, AddRaftVoterRequest):
        return False
    return any(not listener.name or not listener.host for listener in message.listeners)


def _raises_kraft_version_among_others(message: Message, view: View) -> bool:
    if not isinstance(message, UpdateFeaturesRequest) or message.validate_only or view.directory_id != NO_DIRECTORY:
        return False
    features = [update.feature for update in message.feature_updates]
    return len(features) > 1 and KRAFT_VERSION in features


def update_features(*levels: tuple[str, int]) -> Step:
    def build_request(_view: View) -> Message:
        updates = [FeatureUpdateKey(feature=name, max_version_level=level) for name, level in levels]
        return UpdateFeaturesRequest(feature_updates=updates)

    return Step(version=2, message=build_request)


def _register_controller(controller_id: int, *, port: int = 1, highest: int | None = None) -> Step:
    """Register a 4.4 controller, optionally limited to metadata.version ``highest``."""
    ranges = dict(RANGES["4.4"])
    if highest is not None:
        ranges[METADATA_VERSION] = (_MIN_METADATA_VERSION, highest)
    features = [
        controller.Feature(name=name, min_supported_version=low, max_supported_version=high)
        for name, (low, high) in ranges.items()
    ]
    listener = controller.Listener(name="CONTROLLER", host="127.0.0.1", port=port)

    def build_request(_view: View) -> Message:
        return ControllerRegistrationRequest(controller_id=controller_id, listeners=[listener], features=features)

    return Step(version=0, message=build_request)


def _has_negative_broker_id(message: Message, _view: View) -> bool:
    return isinstance(message, BrokerRegistrationRequest) and message.broker_id < 0


def _loses_a_directory(message: Message, view: View) -> bool:
    return isinstance(message, BrokerHeartbeatRequest) and bool(message.offline_log_dirs) and view.has_deleted_topics


def _report_offline_directory(view: View) -> Message:
    """Build a heartbeat in which broker 5 reports the directory from `register_broker` as offline."""
    return BrokerHeartbeatRequest(
        broker_id=5,
        broker_epoch=view.brokers.get(5, -1),
        current_metadata_offset=FAR_AHEAD,
        offline_log_dirs=[build_uuid(1005)],
    )


def _delete_topic(_view: View) -> Message:
    return DeleteTopicsRequest(topic_names=["t"], timeout_ms=30_000)


def create_topic(name: str, broker_id: int) -> Step:
    assignment = CreatableReplicaAssignment(partition_index=0, broker_ids=[broker_id])
    topic = CreatableTopic(name=name, num_partitions=-1, replication_factor=-1, assignments=[assignment])
    return Step(version=7, message=lambda _view: CreateTopicsRequest(topics=[topic]))


def _create_unassigned_topic(_view: View) -> Message:
    topic = CreatableTopic(name="placed", num_partitions=1, replication_factor=1)
    return CreateTopicsRequest(topics=[topic])


def _add_nameless_voter(_view: View) -> Message:
    listeners = [add.Listener(host="127.0.0.1", port=1)]
    return AddRaftVoterRequest(
        cluster_id=None, voter_id=93, voter_directory_id=build_uuid(93), timeout_ms=100, listeners=listeners
    )


UNREACHABLE_VOTER = AvoidedRequest(
    name="a voter's endpoint without a name or a host",
    reason="a real leader's raft thread fails, and the process exits without a response",
    effect=Effect.CRASHES,
    matches=_has_incomplete_voter_endpoint,
    example=Step(version=1, message=_add_nameless_voter),
)

AVOIDED: Sequence[AvoidedRequest] = (
    AvoidedRequest(
        name="kraft.version raised among other features",
        reason="a real controller raises it even if a later update is rejected, while the mock applies all or none",
        effect=Effect.RAISES_KRAFT_VERSION,
        matches=_raises_kraft_version_among_others,
        example=update_features((KRAFT_VERSION, 1), (METADATA_VERSION, 6)),
    ),
    AvoidedRequest(
        name="an endpoint that no record can hold",
        reason="both return UNKNOWN_SERVER_ERROR, but a real controller fails while writing the record, and resigns",
        effect=Effect.RESIGNS,
        matches=_has_unrecordable_endpoint,
        example=_register_controller(93, port=0),
    ),
    UNREACHABLE_VOTER,
    AvoidedRequest(
        name="a broker with a negative id",
        reason="both register it, but a real controller loops forever when it places replicas on that broker alone",
        effect=Effect.HANGS,
        matches=_has_negative_broker_id,
        example=register_broker(-1),
        then=(send_heartbeat(-1), Step(version=7, message=_create_unassigned_topic)),
    ),
    AvoidedRequest(
        name="a directory offline after a topic was deleted",
        reason="if the broker was fenced during the deletion, a real controller still finds the partitions "
        "in the directory, returns UNKNOWN_SERVER_ERROR, and resigns",
        effect=Effect.RESIGNS,
        matches=_loses_a_directory,
        example=Step(version=1, message=_report_offline_directory),
        before=(
            register_broker(5),
            send_heartbeat(5),
            create_topic("t", broker_id=5),
            send_heartbeat(5, fence=True),
            Step(version=5, message=_delete_topic),
            send_heartbeat(5),
        ),
        same_response=False,
    ),
    # This entry must stay last, because the real node cannot restart after its example.
    AvoidedRequest(
        name="a broker's listener without a name",
        reason="the mock accepts it, while a real controller writes it and then crashes on every replay",
        effect=Effect.CRASHES,
        matches=_has_nameless_listener,
        example=register_broker(93, listener=""),
    ),
)


def _names_another_node(difference: Difference) -> bool:
    """Match rejections that name different nodes, provided that the mock also found the real controller's node."""
    if not difference.obstacles or difference.obstacles[0].cause not in (Cause.BROKER, Cause.CONTROLLER):
        return False
    first = difference.obstacles[0]
    if collect_error_codes(difference) != {ErrorCode.INVALID_UPDATE_VERSION}:
        return False
    similar = [other for other in difference.obstacles if other.update == first.update and other.cause == first.cause]
    real_mentions = extract_mentions(difference.real)
    return any(real_mentions <= extract_mentions({"errorMessage": obstacle.text}) for obstacle in similar)


def collect_error_codes(difference: Difference) -> set[int | None]:
    """Return both sides' top-level error codes, with None for a side that sent no code."""
    return {
        None if isinstance(response, str) else response.get("errorCode")
        for response in (difference.real, difference.mock)
    }


ALLOWED_DIFFERENCES: Sequence[AllowedDifference] = (
    AllowedDifference(
        name="which of several nodes is named",
        reason="a real controller names the first node in hash order, and the mock the node with the lowest id",
        matches=_names_another_node,
        example=[
            # Each supports a different maximum, all below the requested level.
            *(_register_controller(node_id, highest=21 + node_id) for node_id in _BLOCKING_IDS),
            update_features((METADATA_VERSION, 33)),
            *(_register_controller(node_id) for node_id in _BLOCKING_IDS),
        ],
    ),
)
