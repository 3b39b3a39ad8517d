"""Generates random admin requests for a controller.

Each generator is named after its API. Value lists mix valid and invalid values, and repeat the more likely ones. Ids
come from small pools, so that requests affect each other. Values that differ between the sides, such as broker epochs
and directory ids, are filled in from each side's `View`, so that the two requests have the same meaning.
"""

from __future__ import annotations

import random
import uuid
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field

from kafkaproto import UnknownTag
from kafkaproto.constants import SecurityProtocol, UpgradeType
from kafkaproto.messages import (
    AddRaftVoterRequest,
    ApiVersionsRequest,
    BrokerHeartbeatRequest,
    BrokerRegistrationRequest,
    ControllerRegistrationRequest,
    DescribeClusterRequest,
    DescribeQuorumRequest,
    RemoveRaftVoterRequest,
    UnregisterBrokerRequest,
    UnregisterControllerRequest,
    UpdateFeaturesRequest,
    add_raft_voter_request,
    broker_registration_request,
    controller_registration_request,
    describe_quorum_request,
)
from kafkaproto.messages.base import Message
from kafkaproto.messages.update_features_request import FeatureUpdateKey
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.releases import DECOMMISSION_MARKER, METADATA_VERSION, release_facts
from tests.differential import config_steps, user_steps
from tests.interop.kafka_frames import BROKER_ENDPOINT, CONTROLLER_ENDPOINT

FACTS = release_facts("4.4")
RANGES: Mapping[str, Mapping[str, tuple[int, int]]] = {
    release: release_facts(release).feature_ranges() for release in ("4.0", "4.2", "4.4")
}
FEATURE_NAMES = (*RANGES["4.4"], "nope.version", DECOMMISSION_MARKER)
NODE_ID = 3000
INT32_MAX = 2**31 - 1
NO_DIRECTORY = uuid.UUID(int=0)
FAR_AHEAD = 2**40
"""A metadata offset beyond any log, with which a broker counts as caught up."""

_LISTENERS = ("CONTROLLER",) * 8 + ("PLAINTEXT", "controller", "é", "")
_HOSTS = ("127.0.0.1",) * 8 + ("localhost", "::1", "kein.host", "日本", "")
_PORTS = (1,) * 8 + (9092, 65535, 0)
_VALID_SOFTWARE = ("test", "a-1.0", "4.4.0")
_SOFTWARE = (*_VALID_SOFTWARE, "", "-a", "a b", "é", "a" * 300)
_CLUSTERS = ("", "other", "a" * 40)
_PROTOCOLS = (SecurityProtocol.PLAINTEXT, SecurityProtocol.PLAINTEXT, *SecurityProtocol)
_ENDPOINT_TYPES = (CONTROLLER_ENDPOINT,) * 4 + (BROKER_ENDPOINT, 0, 3, -1)
_UPGRADE_TYPES = (
    (UpgradeType.UPGRADE,) * 4 + (UpgradeType.SAFE_DOWNGRADE,) * 2 + (UpgradeType.UNSAFE_DOWNGRADE,) * 2 + (0, 4, -1)
)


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


@dataclass(frozen=True, slots=True)
class Step:
    """One request. If ``sent_as`` is set, the header claims that version instead of the encoded one."""

    version: int
    message: Callable[[View], Message]
    sent_as: int | None = None


RequestGenerator = Callable[[random.Random, int], Message | Callable[[View], Message]]
"""Draws a request at a version, or a function that completes the request from a view."""


def fixed_step(version: int, message: Message) -> Step:
    """Build a step whose request is the same for both sides."""
    return Step(version, _ignore_view(message))


def random_step(
    rng: random.Random, api_key: int, generators: Mapping[int, RequestGenerator] | None = None, release: str = "4.4"
) -> Step:
    """Draw a request for an API, sometimes with an unsupported version or with unknown tagged fields."""
    facts = release_facts(release).apis[api_key]
    version = rng.randint(FACTS.apis[api_key].min, facts.max)
    generate = (generators or GENERATORS)[api_key]
    request = generate(rng, version)
    message = request if callable(request) else _ignore_view(request)
    if rng.random() < 0.03:
        return Step(version, message, sent_as=rng.choice([facts.max + 1, -1, 99]))
    if rng.random() < 0.03:
        message = _with_unknown_tags(rng, message, version)
    return Step(version, message)


def _ignore_view(message: Message) -> Callable[[View], Message]:
    return lambda _view: message


def _with_unknown_tags(
    rng: random.Random, build_message: Callable[[View], Message], version: int
) -> Callable[[View], Message]:
    tags = [UnknownTag(tag, bytes(rng.randrange(4))) for tag in sorted(rng.sample(range(40, 90), 2))]

    def build_request(view: View) -> Message:
        message = build_message(view)
        if version in message.schema().flexible_versions:
            message.unknown_tagged_fields = tags
        return message

    return build_request


def build_uuid(number: int) -> uuid.UUID:
    """Build a reproducible UUID outside the range that Kafka reserves."""
    return uuid.UUID(int=(4 << 76) | (1 << 127) | number)


def register_broker(broker_id: int, *, listener: str = "PLAINTEXT") -> Step:
    """Build a valid broker registration."""

    def build_request(view: View) -> Message:
        return BrokerRegistrationRequest(
            broker_id=broker_id,
            cluster_id=view.cluster_id,
            incarnation_id=build_uuid(broker_id % 100),
            listeners=[broker_registration_request.Listener(name=listener, host="127.0.0.1", port=1)],
            features=[
                broker_registration_request.Feature(name=name, min_supported_version=low, max_supported_version=high)
                for name, low, high in _list_full_ranges()
            ],
            log_dirs=[build_uuid(1000 + broker_id % 100)],
        )

    return Step(version=4, message=build_request)


def send_heartbeat(broker_id: int, *, fence: bool = False) -> Step:
    """Build the heartbeat that unfences a broker, or fences it with ``fence``."""

    def build_request(view: View) -> Message:
        epoch = view.brokers.get(broker_id, -1)
        return BrokerHeartbeatRequest(
            broker_id=broker_id, broker_epoch=epoch, current_metadata_offset=FAR_AHEAD, want_fence=fence
        )

    return Step(version=1, message=build_request)


def _draw_broker_id(rng: random.Random) -> int:
    return rng.choice([0, 1, 2, 0, 1, 2, 0, 1, 2, 7, 9990, -1, INT32_MAX, NODE_ID])


def _draw_controller_id(rng: random.Random) -> int:
    return rng.choice([9990, 9991, 9992, 9990, 9991, 9992, 0, 1, -1, INT32_MAX, NODE_ID])


def _draw_ranges(rng: random.Random) -> list[tuple[str, int, int]]:
    """Draw a release's feature ranges, sometimes with one that is missing, unusual or duplicated."""
    ranges = dict(rng.choice([RANGES["4.4"], RANGES["4.4"], RANGES["4.2"], RANGES["4.0"], {}]))
    if rng.random() < 0.25:
        low, high = rng.choice([(0, 1), (1, 1), (0, 32767), (2, 1), (-1, 3), (7, 33), (7, 21), (0, 0)])
        ranges[rng.choice(FEATURE_NAMES)] = (low, high)
    if ranges and rng.random() < 0.1:
        ranges.pop(rng.choice(list(ranges)))
    features = [(name, low, high) for name, (low, high) in ranges.items()]
    if features and rng.random() < 0.05:
        name, low, high = rng.choice(features)
        features.append((name, low, max(low, high - 1)))
    return features


def _draw_endpoints(rng: random.Random) -> list[tuple[str, str, int]]:
    return [
        (rng.choice(_LISTENERS), rng.choice(_HOSTS), rng.choice(_PORTS))
        for _ in range(rng.choice([0, 1, 1, 1, 1, 2, 3]))
    ]


def _draw_software(rng: random.Random) -> str:
    return rng.choice(_VALID_SOFTWARE if rng.random() < 0.7 else _SOFTWARE)


def _resolve_cluster_id(view: View, choice: str) -> str | None:
    """Translate "own" and "null". Any other choice is a literal cluster id."""
    return {"own": view.cluster_id, "null": None}.get(choice, choice)


def _api_versions(rng: random.Random, version: int) -> Message | Callable[[View], Message]:
    request = ApiVersionsRequest()
    if version >= 3:
        request.client_software_name = _draw_software(rng)
        request.client_software_version = _draw_software(rng)
    if version < 5 or rng.random() < 0.4:
        return request
    node_id = rng.choice([NODE_ID, NODE_ID, -1, 5, -2])
    cluster_choice = rng.choice(["own", "own", "null", "", "other"])

    def build_request(view: View) -> Message:
        request.node_id = node_id
        request.cluster_id = _resolve_cluster_id(view, cluster_choice)
        return request

    return build_request


def _describe_quorum(rng: random.Random, _version: int) -> Message:
    def build_topic(name: str, indexes: list[int]) -> describe_quorum_request.TopicData:
        partitions = [describe_quorum_request.PartitionData(partition_index=index) for index in indexes]
        return describe_quorum_request.TopicData(topic_name=name, partitions=partitions)

    if rng.random() >= 0.4:
        return DescribeQuorumRequest(topics=[build_topic("__cluster_metadata", [0])])
    topics = []
    for partition_count in rng.choice([[], [0], [1], [2], [1, 1]]):
        name = rng.choice(["__cluster_metadata", "foo", ""])
        indexes = [rng.choice([0, 0, 1, -1]) for _ in range(partition_count)]
        topics.append(build_topic(name, indexes))
    return DescribeQuorumRequest(topics=topics)


def _update_features(rng: random.Random, version: int) -> Message:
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
    if name == METADATA_VERSION:
        return rng.choice([30, 31, 32, 33, 30, 31, 32, 33, 34, 29, 25, 21, 20, 14, 7, 6, 0, -1, 32767])
    return rng.choice([-1, 0, 0, 0, 1, 1, 1, 2, 2, 3, 32767])


def _describe_cluster(rng: random.Random, version: int) -> Message:
    return DescribeClusterRequest(
        include_cluster_authorized_operations=rng.random() < 0.4,
        endpoint_type=rng.choice(_ENDPOINT_TYPES) if version >= 1 else BROKER_ENDPOINT,
        include_fenced_brokers=version >= 2 and rng.random() < 0.5,
    )


def _draw_log_dirs(rng: random.Random, broker_id: int) -> list[uuid.UUID]:
    """Usually draw the broker's own directory, and sometimes that of broker 0 or 5, or a new or reserved id."""
    numbers = [1000 + rng.choice([broker_id % 100] * 6 + [0, 5]) for _ in range(rng.choice([1, 1, 1, 2]))]
    log_dirs = [build_uuid(number) for number in numbers]
    if rng.random() < 0.1:
        unusual = [build_uuid(2000 + rng.randrange(3)), uuid.UUID(int=rng.choice([0, 1, 99, 100]))]
        return rng.sample([*unusual, *log_dirs], rng.randrange(3))
    return log_dirs


def _broker_registration(rng: random.Random, version: int) -> Callable[[View], Message]:
    broker_id = _draw_broker_id(rng)
    # Usually the incarnation of `register_broker`, and sometimes one of two others.
    incarnation = build_uuid(rng.choice([0, 0, 0, 1, 2]) * 100 + broker_id % 100)
    previous_epoch = rng.choice([None, None, -1, 0, 5])
    cluster = rng.choice(_CLUSTERS) if rng.random() < 0.05 else None
    request = BrokerRegistrationRequest(
        broker_id=broker_id,
        incarnation_id=incarnation,
        listeners=[
            broker_registration_request.Listener(
                name=name, host=host, port=port, security_protocol=rng.choice(_PROTOCOLS)
            )
            for name, host, port in _draw_endpoints(rng)
        ],
        features=[
            broker_registration_request.Feature(name=name, min_supported_version=low, max_supported_version=high)
            for name, low, high in (_draw_ranges(rng) if rng.random() < 0.4 else _list_full_ranges())
        ],
        rack=rng.choice([None, "", "rack"]),
        is_migrating_zk_broker=version >= 1 and rng.random() < 0.05,
    )
    if version >= 2:
        request.log_dirs = _draw_log_dirs(rng, broker_id)

    def build_request(view: View) -> Message:
        request.cluster_id = view.cluster_id if cluster is None else cluster
        if version >= 3:
            actual_epoch = view.brokers.get(broker_id, -1)
            request.previous_broker_epoch = actual_epoch if previous_epoch is None else previous_epoch
        return request

    return build_request


def _list_full_ranges() -> list[tuple[str, int, int]]:
    return [(name, low, high) for name, (low, high) in RANGES["4.4"].items()]


def _broker_heartbeat(rng: random.Random, version: int) -> Callable[[View], Message]:
    broker_id = _draw_broker_id(rng)
    epoch_error = rng.choice([0] * 8 + [1, -1])
    offset_from_epoch = rng.choice([-1, 0, None, None, None])
    request = BrokerHeartbeatRequest(broker_id=broker_id, want_fence=rng.random() < 0.3)
    shut_down = rng.random() < 0.15
    directories = [build_uuid(1000 + broker_id % 100), build_uuid(1000), build_uuid(1005), NO_DIRECTORY]
    if version >= 1 and rng.random() < 0.2:
        request.offline_log_dirs = rng.sample(directories, rng.randrange(3))
    if version >= 2 and rng.random() < 0.3:
        request.cordoned_log_dirs = rng.choice([None, rng.sample(directories, rng.randrange(3))])

    def build_request(view: View) -> Message:
        epoch = view.brokers.get(broker_id, -1)
        # A partition leader must wait before it shuts down, and the two sides may choose different leaders.
        request.want_shut_down = shut_down and not view.topics
        request.broker_epoch = epoch + epoch_error
        request.current_metadata_offset = FAR_AHEAD if offset_from_epoch is None else epoch + offset_from_epoch
        return request

    return build_request


def _unregister_broker(rng: random.Random, _version: int) -> Message:
    return UnregisterBrokerRequest(broker_id=_draw_broker_id(rng))


def _controller_registration(rng: random.Random, _version: int) -> Message:
    controller_id = _draw_controller_id(rng)
    return ControllerRegistrationRequest(
        controller_id=controller_id,
        incarnation_id=rng.choice([build_uuid(controller_id % 10000), build_uuid(20000), NO_DIRECTORY]),
        zk_migration_ready=rng.random() < 0.2,
        listeners=[
            controller_registration_request.Listener(
                name=name, host=host, port=port, security_protocol=rng.choice(_PROTOCOLS)
            )
            for name, host, port in _draw_endpoints(rng)
        ],
        features=[
            controller_registration_request.Feature(name=name, min_supported_version=low, max_supported_version=high)
            for name, low, high in (_draw_ranges(rng) if rng.random() < 0.7 else _list_full_ranges())
        ],
    )


def _resolve_directory_id(view: View, kind: str) -> uuid.UUID:
    """Translate "own" and "none". Any other kind is a directory that no node has."""
    return {"own": view.directory_id, "none": NO_DIRECTORY}.get(kind, build_uuid(77))


def _add_raft_voter(rng: random.Random, version: int) -> Callable[[View], Message]:
    cluster = rng.choice(["own", "own", "null", "null", "other", ""])
    directory = rng.choice(["own", "none", "x", "x"])
    request = AddRaftVoterRequest(
        timeout_ms=rng.choice([100, 50, 300, 0, -1]),
        voter_id=_draw_controller_id(rng),
        # The endpoint is unreachable, because a voter that is really added would have to replicate the log.
        listeners=[
            add_raft_voter_request.Listener(name=name, host="127.0.0.1", port=1) for name, _, _ in _draw_endpoints(rng)
        ],
        ack_when_committed=version == 0 or rng.random() < 0.5,
    )

    def build_request(view: View) -> Message:
        request.cluster_id = _resolve_cluster_id(view, cluster)
        request.voter_directory_id = _resolve_directory_id(view, directory)
        return request

    return build_request


def _remove_raft_voter(rng: random.Random, _version: int) -> Callable[[View], Message]:
    cluster = rng.choice(["own", "null", "null", "other", ""])
    directory = rng.choice(["own", "own", "none", "x"])
    voter_id = rng.choice([NODE_ID, _draw_controller_id(rng)])

    def build_request(view: View) -> Message:
        return RemoveRaftVoterRequest(
            cluster_id=_resolve_cluster_id(view, cluster),
            voter_id=voter_id,
            voter_directory_id=_resolve_directory_id(view, directory),
        )

    return build_request


def _unregister_controller(rng: random.Random, _version: int) -> Message:
    return UnregisterControllerRequest(controller_id=_draw_controller_id(rng))


GENERATORS: Mapping[int, RequestGenerator] = {
    ApiKey.CREATE_TOPICS: config_steps.create_topics,
    ApiKey.DELETE_TOPICS: config_steps.delete_topics,
    ApiKey.DESCRIBE_CONFIGS: config_steps.describe_configs,
    ApiKey.ALTER_CONFIGS: config_steps.alter_configs,
    ApiKey.SASL_AUTHENTICATE: user_steps.sasl_authenticate,
    ApiKey.CREATE_DELEGATION_TOKEN: user_steps.create_delegation_token,
    ApiKey.RENEW_DELEGATION_TOKEN: user_steps.renew_delegation_token,
    ApiKey.EXPIRE_DELEGATION_TOKEN: user_steps.expire_delegation_token,
    ApiKey.DESCRIBE_DELEGATION_TOKEN: user_steps.describe_delegation_token,
    ApiKey.INCREMENTAL_ALTER_CONFIGS: config_steps.incremental_alter_configs,
    ApiKey.ALTER_CLIENT_QUOTAS: user_steps.alter_client_quotas,
    ApiKey.DESCRIBE_USER_SCRAM_CREDENTIALS: user_steps.describe_user_scram_credentials,
    ApiKey.ALTER_USER_SCRAM_CREDENTIALS: user_steps.alter_user_scram_credentials,
    ApiKey.ENVELOPE: user_steps.envelope,
    ApiKey.API_VERSIONS: _api_versions,
    ApiKey.DESCRIBE_QUORUM: _describe_quorum,
    ApiKey.UPDATE_FEATURES: _update_features,
    ApiKey.DESCRIBE_CLUSTER: _describe_cluster,
    ApiKey.BROKER_REGISTRATION: _broker_registration,
    ApiKey.BROKER_HEARTBEAT: _broker_heartbeat,
    ApiKey.UNREGISTER_BROKER: _unregister_broker,
    ApiKey.CONTROLLER_REGISTRATION: _controller_registration,
    ApiKey.ADD_RAFT_VOTER: _add_raft_voter,
    ApiKey.REMOVE_RAFT_VOTER: _remove_raft_voter,
    ApiKey.UNREGISTER_CONTROLLER: _unregister_controller,
}

WEIGHTS: Mapping[int, int] = {
    ApiKey.API_VERSIONS: 5,
    ApiKey.CREATE_TOPICS: 8,
    ApiKey.DELETE_TOPICS: 4,
    ApiKey.DESCRIBE_CONFIGS: 8,
    ApiKey.ALTER_CONFIGS: 6,
    ApiKey.INCREMENTAL_ALTER_CONFIGS: 12,
    ApiKey.DESCRIBE_QUORUM: 4,
    ApiKey.UPDATE_FEATURES: 12,
    ApiKey.DESCRIBE_CLUSTER: 6,
    ApiKey.BROKER_REGISTRATION: 8,
    ApiKey.BROKER_HEARTBEAT: 8,
    ApiKey.UNREGISTER_BROKER: 3,
    ApiKey.CONTROLLER_REGISTRATION: 6,
    ApiKey.ADD_RAFT_VOTER: 2,
    ApiKey.REMOVE_RAFT_VOTER: 2,
    ApiKey.UNREGISTER_CONTROLLER: 7,
    ApiKey.SASL_AUTHENTICATE: 1,
    ApiKey.CREATE_DELEGATION_TOKEN: 1,
    ApiKey.RENEW_DELEGATION_TOKEN: 1,
    ApiKey.EXPIRE_DELEGATION_TOKEN: 1,
    ApiKey.DESCRIBE_DELEGATION_TOKEN: 1,
    ApiKey.ALTER_CLIENT_QUOTAS: 6,
    ApiKey.DESCRIBE_USER_SCRAM_CREDENTIALS: 1,
    ApiKey.ALTER_USER_SCRAM_CREDENTIALS: 6,
    ApiKey.ENVELOPE: 8,
}
"""The relative frequency of each API. Writes are more frequent than reads."""
