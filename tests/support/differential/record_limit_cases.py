"""The requests at both sides of the limit of 10,000 records, with the errors that Kafka gives them.

A case yields exchanges, which are sent in order. Each case has its own topics and brokers, so that all can share one
real cluster. Partitions that are written have an assignment, which keeps them off a real broker.
"""

from collections import Counter
from collections.abc import Mapping
from typing import NamedTuple

from kafkaproto import messages
from kafkaproto.common.constants import ConfigResourceType
from kafkaproto.messages import alter_configs_request as legacy_configs
from kafkaproto.messages import incremental_alter_configs_request as configs
from kafkaproto.messages.alter_partition_reassignments_request import ReassignablePartition, ReassignableTopic
from kafkaproto.messages.alter_user_scram_credentials_request import ScramCredentialDeletion, ScramCredentialUpsertion
from kafkaproto.messages.base import Message
from kafkaproto.messages.create_partitions_request import CreatePartitionsAssignment, CreatePartitionsTopic
from kafkaproto.messages.create_topics_request import CreatableReplicaAssignment, CreatableTopic, CreatableTopicConfig
from kafkaproto.messages.elect_leaders_request import TopicPartitions
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.releases import is_since
from tests.support.differential.steps import build_broker_registration, build_heartbeat, fixed_step

LIMIT = 10_000
BROKER_IDS = (0, 1, 2, 3)
"""The first holds the topics with one replica, and the case of UnregisterBroker has the last."""

OK = ErrorCode.NONE
REJECTED = ErrorCode.POLICY_VIOLATION
FAILED = ErrorCode.UNKNOWN_SERVER_ERROR
UNKNOWN = ErrorCode.UNKNOWN_TOPIC_OR_PARTITION

_TIMEOUT_MS = 60_000
_MIN_ISR = "min.insync.replicas"
_VERSIONS = {
    # Later versions list all configs of each new topic.
    messages.CreateTopicsRequest: 4,
    messages.CreatePartitionsRequest: 3,
    messages.DeleteTopicsRequest: 5,
    messages.IncrementalAlterConfigsRequest: 1,
    messages.AlterConfigsRequest: 2,
    messages.ElectLeadersRequest: 2,
}


class Exchange(NamedTuple):
    """A request, and how often its response has each error code, at any level."""

    what: str
    request: Message
    errors: Mapping[ErrorCode, int]

    def check(self, side):
        """Send the request to a side, and assert that the response has the expected errors."""
        response = side.send(fixed_step(_VERSIONS.get(type(self.request), 0), self.request))
        errors = Counter(_iter_error_codes(response))
        assert errors == self.errors, f"{side.name}: {self.request.NAME}: {self.what}: {errors}"


def _iter_error_codes(value):
    if isinstance(value, dict):
        if "errorCode" in value:
            yield ErrorCode(value["errorCode"])
        value = list(value.values())
    if isinstance(value, list):
        for item in value:
            yield from _iter_error_codes(item)


def register_brokers(side):
    """Register and unfence the brokers of the cases at a controller listener."""
    for broker_id in BROKER_IDS:
        for step in (build_broker_registration(broker_id), build_heartbeat(broker_id)):
            response = side.send(step)
            assert response["errorCode"] == OK, f"{side.name}: broker {broker_id}: {response}"
            side.update_view(step, response)


def _build_topic(name, partitions=1, values=None):
    entries = [CreatableTopicConfig(name=key, value=value) for key, value in (values or {}).items()]
    return CreatableTopic(name=name, num_partitions=partitions, replication_factor=1, configs=entries)


def _build_assigned_topic(name, partitions=1, replicas=(0,)):
    assignments = [
        CreatableReplicaAssignment(partition_index=index, broker_ids=list(replicas)) for index in range(partitions)
    ]
    return CreatableTopic(name=name, num_partitions=-1, replication_factor=-1, assignments=assignments)


def _create(*topics, validate_only=False):
    return messages.CreateTopicsRequest(topics=list(topics), validate_only=validate_only, timeout_ms=_TIMEOUT_MS)


def _prepare(*topics):
    return Exchange("the topics of the case", _create(*topics), {OK: len(topics)})


def _grow(*counts, validate_only=False):
    """Build a CreatePartitions request from pairs of a topic's name and its new count."""
    topics = [CreatePartitionsTopic(name=name, count=count, assignments=None) for name, count in counts]
    return messages.CreatePartitionsRequest(topics=topics, validate_only=validate_only, timeout_ms=_TIMEOUT_MS)


def _grow_on_first_broker(*counts):
    """Build the same request for topics that have one partition, with an assignment of the new ones."""
    request = _grow(*counts)
    for topic in request.topics:
        topic.assignments = [CreatePartitionsAssignment(broker_ids=[0])] * (topic.count - 1)
    return request


def _expect_partitions(name, count):
    """Yield the exchanges that succeed only if a topic has exactly this many partitions."""
    what = f"{name} has {count} partitions"
    yield Exchange(what, _grow((name, count), validate_only=True), {ErrorCode.INVALID_PARTITIONS: 1})
    yield Exchange(what, _grow((name, count + 1), validate_only=True), {OK: 1})


def _delete(*names):
    return messages.DeleteTopicsRequest(topic_names=list(names), timeout_ms=_TIMEOUT_MS)


def _reassign(counts, replicas):
    """Build the request that gives new replicas to the first partitions of each topic, or cancels for ``None``."""
    topics = [
        ReassignableTopic(
            name=name,
            partitions=[ReassignablePartition(partition_index=index, replicas=replicas) for index in range(count)],
        )
        for name, count in counts.items()
    ]
    return messages.AlterPartitionReassignmentsRequest(topics=topics, timeout_ms=_TIMEOUT_MS)


def _elect(counts):
    topics = [TopicPartitions(topic=name, partitions=list(range(count))) for name, count in counts.items()]
    return messages.ElectLeadersRequest(topic_partitions=topics, timeout_ms=_TIMEOUT_MS)


def _has_elr(release):
    """Return whether a new cluster has eligible leader replicas, and so a ClearElrRecord for min.insync.replicas."""
    return is_since(release, "4.1")


def create_topics_counts_topics_and_partitions(_release):
    yield Exchange("one topic at the limit", _create(_build_topic("a", LIMIT - 1), validate_only=True), {OK: 1})
    yield Exchange("one topic beyond it", _create(_build_topic("a", LIMIT), validate_only=True), {REJECTED: 1})
    topics = [_build_topic(f"a{number}") for number in range(6_000)]
    yield Exchange("many topics at the limit", _create(*topics[:5_000], validate_only=True), {OK: 5_000})
    yield Exchange("one more", _create(*topics[:5_001]), {REJECTED: 5_001})
    yield Exchange("6,000 topics", _create(*topics), {REJECTED: 6_000})
    invalid = [_build_topic("twice"), _build_topic("twice"), _build_topic("b!", partitions=0)]
    yield Exchange("invalid topics get the same error", _create(_build_topic("a", LIMIT), *invalid), {REJECTED: 4})
    yield Exchange("nothing was written", _delete("a", "a0"), {UNKNOWN: 2})
    yield Exchange(
        "an invalid topic has no records",
        _create(_build_topic("a", LIMIT - 1), _build_topic("b!"), validate_only=True),
        {OK: 1, ErrorCode.INVALID_TOPIC_EXCEPTION: 1},
    )
    yield Exchange(
        "its partitions still count", _create(_build_topic("a", LIMIT - 1), _build_topic("b!", 2)), {REJECTED: 2}
    )


def create_topics_counts_configs(release):
    def validate(partitions, config_name):
        return _create(_build_topic("c", partitions, {config_name: "1"}), validate_only=True)

    yield Exchange("a config at the limit", validate(LIMIT - 2, "retention.ms"), {OK: 1})
    yield Exchange("a config beyond it", validate(LIMIT - 1, "retention.ms"), {REJECTED: 1})
    error = REJECTED if _has_elr(release) else OK
    yield Exchange("a ClearElrRecord at the limit", validate(LIMIT - 3, _MIN_ISR), {OK: 1})
    yield Exchange("a ClearElrRecord beyond it", validate(LIMIT - 2, _MIN_ISR), {error: 1})
    values = dict.fromkeys((_MIN_ISR, "retention.ms", "retention.bytes", "segment.ms", "flush.ms"), "1")
    topics = [_build_topic(f"c{number}", values=values) for number in range(1_400)]
    yield Exchange("1,400 topics with 5 configs", _create(*topics, validate_only=True), {error: 1_400})


def create_partitions_counts_new_partitions(release):
    yield _prepare(*map(_build_assigned_topic, "pqrs"))
    fails_as_a_whole = is_since(release, "4.4")
    error = REJECTED if fails_as_a_whole else FAILED
    yield Exchange("at the limit", _grow(("p", LIMIT + 1), validate_only=True), {OK: 1})
    yield Exchange("beyond it", _grow(("p", LIMIT + 2), validate_only=True), {error: 1})
    yield Exchange("far beyond it", _grow(("p", 100_000), validate_only=True), {error: 1})
    yield Exchange(
        "an unknown topic and a decrease add nothing",
        _grow(("absent", 2 * LIMIT), ("p", LIMIT + 1), ("q", -5), validate_only=True),
        {UNKNOWN: 1, OK: 1, ErrorCode.INVALID_PARTITIONS: 1},
    )
    yield Exchange(
        "the sum is beyond the limit",
        _grow_on_first_broker(("absent", 2), ("p", 6_001), ("q", 4_002), ("r", 2)),
        {REJECTED: 4} if fails_as_a_whole else {UNKNOWN: 1, OK: 1, FAILED: 2},
    )
    yield from _expect_partitions("q", 1 if fails_as_a_whole else 4_001)
    yield from _expect_partitions("r", 1)
    yield Exchange("a write at the limit", _grow_on_first_broker(("s", LIMIT + 1)), {OK: 1})
    yield from _expect_partitions("s", LIMIT + 1)
    yield Exchange("the end of the case", _delete(*"pqrs"), {OK: 4})


def create_partitions_counts_topics(_release):
    counts = [(f"absent{number}", 2) for number in range(LIMIT + 1)]
    yield Exchange("at the limit", _grow(*counts[:LIMIT]), {UNKNOWN: LIMIT})
    yield Exchange("beyond it", _grow(*counts), {REJECTED: LIMIT + 1})


def config_changes_count_clear_elr_records(release):
    names = [f"m{number}" for number in range(LIMIT // 2 + 1)]
    yield _prepare(*map(_build_assigned_topic, names[1:]))
    yield _prepare(_build_assigned_topic(names[0]))
    for module, request_type in (
        (configs, messages.IncrementalAlterConfigsRequest),
        (legacy_configs, messages.AlterConfigsRequest),
    ):
        changes = [module.AlterableConfig(name=_MIN_ISR, value="1")]
        resources = [
            module.AlterConfigsResource(resource_type=ConfigResourceType.TOPIC, resource_name=name, configs=changes)
            for name in names
        ]
        yield Exchange("at the limit", request_type(resources=resources[1:], validate_only=True), {OK: LIMIT // 2})
        error = REJECTED if _has_elr(release) else OK
        yield Exchange("beyond it", request_type(resources=resources, validate_only=True), {error: len(names)})
    yield Exchange("the end of the case", _delete(*names), {OK: len(names)})


def delete_topics_deletes_what_fits(_release):
    names = [f"d{number}" for number in range(LIMIT + 1)]
    for start in range(0, len(names), LIMIT // 2):
        yield _prepare(*map(_build_assigned_topic, names[start : start + LIMIT // 2]))
    yield Exchange("beyond the limit", _delete(*names, "absent"), {OK: LIMIT, FAILED: 1, UNKNOWN: 1})
    yield Exchange("one topic is left", _delete(*names), {OK: 1, UNKNOWN: LIMIT})


def reassignments_change_what_fits(_release):
    counts = {"x": LIMIT - 1, "y": 2}
    for name, count in counts.items():
        yield _prepare(_build_assigned_topic(name, count))
    # Each of these responses also has a top-level code, which is NONE.
    yield Exchange("beyond the limit", _reassign({**counts, "absent": 1}, [1]), {OK: 1 + LIMIT, FAILED: 1, UNKNOWN: 1})
    yield Exchange(
        "the last partition is unchanged, and does not count",
        _reassign(counts, None),
        {OK: 1 + LIMIT, ErrorCode.NO_REASSIGNMENT_IN_PROGRESS: 1},
    )
    yield Exchange("the end of the case", _delete(*counts), {OK: 2})


def elect_leaders_counts_changed_leaders(_release):
    """Exactly 10,000 elections are left out: Kafka writes them, but then fails the request and resigns."""
    counts = {"e": LIMIT - 1, "f": 2}
    for name, count in counts.items():
        yield _prepare(_build_assigned_topic(name, count, replicas=(1, 2)))
        yield Exchange("other preferred leaders", _reassign({name: count}, [2, 1]), {OK: 1 + count})
    yield Exchange("beyond the limit", _elect(counts), {REJECTED: 1 + LIMIT + 1})
    all_partitions = messages.ElectLeadersRequest(topic_partitions=None, timeout_ms=_TIMEOUT_MS)
    yield Exchange("all partitions", all_partitions, {REJECTED: 1})
    yield Exchange("two elections", _elect({"f": 2}), {OK: 1 + 2})
    yield Exchange("those no longer count", _elect(counts), {OK: 1 + LIMIT - 1, ErrorCode.ELECTION_NOT_NEEDED: 2})
    yield Exchange("the end of the case", _delete(*counts), {OK: 2})


def unregister_broker_counts_changed_partitions(_release):
    """Exactly 9,999 partitions are left out: Kafka writes their changes, but then fails the request and resigns."""
    request = messages.UnregisterBrokerRequest(broker_id=3)
    yield _prepare(_build_assigned_topic("u", LIMIT - 2, replicas=(3, 1)))
    yield _prepare(_build_assigned_topic("v", 2, replicas=(1, 3)))
    yield Exchange("beyond the limit", request, {REJECTED: 1})
    yield Exchange("fewer partitions", _delete("v"), {OK: 1})
    yield Exchange("within the limit", request, {OK: 1})
    yield Exchange("the end of the case", _delete("u"), {OK: 1})


def scram_credentials_fail_as_a_whole(_release):
    def upsert(names):
        upsertions = [
            ScramCredentialUpsertion(name=name, mechanism=1, iterations=4096, salt=b"salt", salted_password=b"secret")
            for name in names
        ]
        return messages.AlterUserScramCredentialsRequest(upsertions=upsertions)

    names = [f"user{number}" for number in range(LIMIT)]
    yield Exchange("at the limit", upsert(names), {OK: LIMIT})
    request = upsert(["another"])
    request.deletions = [ScramCredentialDeletion(name=name, mechanism=1) for name in names]
    yield Exchange("beyond it", request, {FAILED: LIMIT + 1})


CASES = (
    create_topics_counts_topics_and_partitions,
    create_topics_counts_configs,
    create_partitions_counts_new_partitions,
    create_partitions_counts_topics,
    config_changes_count_clear_elr_records,
    delete_topics_deletes_what_fits,
    reassignments_change_what_fits,
    elect_leaders_counts_changed_leaders,
    unregister_broker_counts_changed_partitions,
    # This case is last, because a real controller resigns after it.
    scram_credentials_fail_as_a_whole,
)
