"""The state of a cluster, normalized so that equal client actions give equal states.

A *run* is one execution of the client under test. A *form* is a record, or a part of one, in Kafka's JSON encoding.
"""

from __future__ import annotations

import json
import re
from collections import Counter
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from itertools import chain
from typing import TYPE_CHECKING, Any, NamedTuple

import trio

from everyfault.admin.placement import Placement
from kafkaproto.kraft.metadata.image import Image
from kafkaproto.kraft.metadata.record_versions import record_version
from kafkaproto.protocol.levels import CONTROLLER_REGISTRATION_LEVEL
from kafkaproto.sets import SchemaSet
from mockcontroller.broker_role.registration import build_next_batch
from mockcontroller.state.raft import NO_LEADER

if TYPE_CHECKING:
    from mockcontroller.exchange.received import ReceivedRequest
    from mockcontroller.node.cluster import Cluster

SETTLED_WITHIN_S = 10.0
"""The seconds to wait for an idle cluster, in addition to the fetch timeout after which a killed leader is replaced."""

_VOLATILE_FIELD = re.compile("(epoch|offset|timestamp)$|^(incarnationid|id)$", re.IGNORECASE)
"""Fields with a time, an offset, an epoch or a random id."""
_OFFSET_FIELDS = ("groupId", "topicId", "partition", "offset", "metadata")
_ADDRESS_FIELDS = frozenset({"endPoints", "endpoints"})
_NODE_ID_FIELDS = frozenset({"controllerId", "voterId", "brokerId"})
_LEADERSHIP_FIELDS = frozenset(
    {"leader", "isr", "leaderRecoveryState", "eligibleLeaderReplicas", "lastKnownElr", "fenced", "inControlledShutdown"}
)
"""Fields that change by themselves when a broker dies."""
_IDENTIFYING_FIELDS = frozenset(
    {"topicId", "partition", "offset", "resourceName", "name", "entity", "key", "mechanism"}
)
"""The fields that identify a metadata record, together with the record's first field. None of them is secret."""


class Record(NamedTuple):
    """A record of a snapshot: its type, and its fields with their values as JSON."""

    name: str
    fields: tuple[tuple[str, str], ...]

    def __str__(self) -> str:
        """Format the record's type, and the fields that identify it."""
        parts = [self.name]
        for position, (name, value) in enumerate(self.fields):
            if position == 0 or name in _IDENTIFYING_FIELDS:
                parts.append(f"{name.removesuffix('Id')}={value}")
        return " ".join(parts)


State = Counter[Record]
"""The state of a cluster: the records of a metadata snapshot, including the record of the voters, in no order."""


def omit_partitions(state: State, partitions: Iterable[tuple[str, int]]) -> State:
    """Return the state without the PartitionRecords of these topics and indexes."""
    # The partition index and the topic are the first two fields of a PartitionRecord.
    keys = {(("partitionId", str(index)), ("topicId", json.dumps(topic))) for topic, index in partitions}
    return Counter({record: count for record, count in state.items() if record.fields[:2] not in keys})


async def wait_until_idle(cluster: Cluster) -> None:
    """Wait until there is a leader, the log is committed and all running nodes are registered.

    The wait also ends if no node can be elected. Raises `TimeoutError` if the cluster is still changing after the fetch
    timeout plus `SETTLED_WITHIN_S`, since its state would then say nothing about the client.
    """
    await _wait_until(cluster, lambda: _is_settled(cluster), SETTLED_WITHIN_S)


async def wait_until_fenced(cluster: Cluster) -> None:
    """Wait until the brokers of killed nodes are fenced, so that their partitions have new leaders.

    Raises `TimeoutError` like `wait_until_idle`, but waits longer by the broker session timeout.
    """

    def are_fenced() -> bool:
        brokers = cluster.state.committed.brokers
        killed = (brokers[node_id] for node_id in cluster.raft.dead if node_id in brokers)
        # A broker that was copied from another cluster's metadata may have the id of a killed node, but is never
        # fenced.
        return all(broker.fenced for broker in killed if cluster.state.is_own(broker))

    session_timeout_s = cluster.plan.nodes[0].values["broker_session_timeout_ms"] / 1000
    await _wait_until(cluster, are_fenced, SETTLED_WITHIN_S + session_timeout_s)


async def _wait_until(cluster: Cluster, condition: Callable[[], bool], seconds: float) -> None:
    seconds += cluster.plan.nodes[0].fetch_timeout_s
    with trio.move_on_after(seconds):
        while not condition():
            changed = trio.Event()
            cluster.changes.call_at_next(changed.set)
            await changed.wait()
    if not condition() and not _is_blocked(cluster):
        raise TimeoutError(f"the mock cluster did not settle within {seconds:g} s, so the client cannot be judged")


def _is_blocked(cluster: Cluster) -> bool:
    """Return whether the quorum cannot commit any further record.

    The committed state is then final and can be judged, although the cluster has not finished its changes.
    """
    raft = cluster.raft
    if raft.leader_id == NO_LEADER:
        return not any(node.controller.state.may_lead for node in cluster.nodes.values())
    # A voter that never started writes nothing. Records that stay uncommitted are held by a fault.
    return raft.leader is None or raft.high_watermark < raft.log.end_offset


def _is_settled(cluster: Cluster) -> bool:
    """Return whether the cluster has stopped changing by itself."""
    nodes = cluster.nodes
    leader = nodes.get(cluster.active_id)
    if leader is None or not leader.controller.state.is_active:
        # If no node can be elected, nothing changes any more.
        return not any(node.controller.state.may_lead for node in nodes.values())
    has_mock_brokers = bool(cluster.raft.broker_state.endpoints)
    has_pending_broker_changes = has_mock_brokers and bool(build_next_batch(leader.controller.state))
    if has_pending_broker_changes:
        return False
    if cluster.raft.high_watermark != cluster.raft.log.end_offset:
        return False
    return _are_controllers_registered(cluster, leader.controller.state.committed)


def _are_controllers_registered(cluster: Cluster, image: Image) -> bool:
    """Return whether each running controller has registered its incarnation, if the metadata.version supports that."""
    if not image.features.at_least(CONTROLLER_REGISTRATION_LEVEL):
        return True
    for node_id, node in cluster.nodes.items():
        if not node.config.is_controller:
            continue
        registration = image.registrations.get(node_id)
        if registration is None or registration.incarnation_id != node.controller.state.incarnation_id:
            return False
    return True


def capture_state(cluster: Cluster, base: Image | None = None, requests: Iterable[ReceivedRequest] = ()) -> State:
    """Return the committed state of the cluster, without epochs, log offsets, times and random ids.

    If ``base`` is given, the result is the difference from that metadata image, and removed records have negative
    counts. Groups and their offsets are not part of an image, so they are always included.

    A partition that ``base`` lacks is described by its replication factor instead of its replicas, since the
    controller's choice can vary. The replicas are kept if one of the client's ``requests`` has assigned them.
    """
    image = cluster.state.committed
    mock_ids = {node.node_id for node in cluster.plan.nodes}
    placement = Placement(image, base or image, requests)
    base = base or Image()
    state = _count_records(image, base, mock_ids, placement)
    state.subtract(_count_records(base, image, mock_ids, Placement(base, base, requests=())))
    state.update(_list_group_records(cluster))
    return Counter({record: count for record, count in state.items() if count})


def _list_group_records(cluster: Cluster) -> Iterator[Record]:
    """Yield a record for each group, and for each offset that it has committed in a topic that still exists."""
    topics = cluster.state.committed.topics
    for group_id, group in cluster.raft.broker_state.group_offsets.items():
        yield Record("Group", (("groupId", json.dumps(group_id)),))
        existing_topic_ids = (topic_id for topic_id in group if topic_id in topics)
        for topic_id in existing_topic_ids:
            for index, (offset, _, metadata) in group[topic_id].items():
                values = map(json.dumps, (group_id, topics[topic_id], index, offset, metadata))
                yield Record("CommittedOffset", tuple(zip(_OFFSET_FIELDS, values, strict=True)))


def _count_records(image: Image, other: Image, mock_ids: Collection[int], placement: Placement) -> State:
    """Count the normalized records of ``image``, except those of the sections that it shares with ``other``."""
    level = image.features.metadata_version or 0
    codec = SchemaSet.bundled("static-configs")
    forms = []
    for message in chain(image.quorum.records(level), image.unshared_records(other)):
        form = codec.to_json(message, record_version(message, level))
        form = placement.normalize(message, form)
        forms.append((message.NAME, _drop_volatile_fields(form, mock_ids)))
    topic_names = {form["topicId"]: form["name"] for record_type, form in forms if record_type == "TopicRecord"}
    return Counter(_build_record(record_type, form, topic_names) for record_type, form in forms)


def _build_record(record_type: str, form: Mapping[str, Any], topic_names: Mapping[str, str]) -> Record:
    fields = []
    for name, value in form.items():
        if name == "topicId":
            # A topic gets another random id in each run.
            value = topic_names.get(value, value)
        fields.append((name, json.dumps(value)))
    return Record(record_type, tuple(fields))


def _drop_volatile_fields(form: Any, mock_ids: Collection[int]) -> Any:
    """Return a JSON form without the fields that differ between runs, which include the ports of the mock's nodes."""
    if isinstance(form, list):
        return [_drop_volatile_fields(element, mock_ids) for element in form]
    if not isinstance(form, dict):
        return form
    is_mock_node = any(form.get(name) in mock_ids for name in _NODE_ID_FIELDS)
    stable_fields = {}
    for name, value in form.items():
        is_mock_address = is_mock_node and name in _ADDRESS_FIELDS
        if not is_mock_address and not _VOLATILE_FIELD.search(name):
            stable_fields[name] = _drop_volatile_fields(value, mock_ids)
    return stable_fields


class _FieldLocation(NamedTuple):
    """Identifies one field of one record across runs.

    The record is identified by its type, and by the preceding fields whose values are the same in each run.
    """

    record_type: str
    preceding_fields: tuple[tuple[str, str], ...]
    name: str


class Comparison:
    """Compares states, ignoring the fields that a client sets differently in each run, such as its salts."""

    def __init__(self, first_run: State, second_run: State) -> None:
        """Learn the fields to ignore from the states after two runs without faults."""
        self._ignored_fields: set[_FieldLocation] = set()
        for first, second in zip(
            _list_surplus(first_run, second_run), _list_surplus(second_run, first_run), strict=False
        ):
            if first.name != second.name:
                # The sorted records no longer pair up, so the states differ in more than field values.
                break
            self._ignore_differences(first, second)

    def _ignore_differences(self, first: Record, second: Record) -> None:
        """Ignore from now on the fields that differ between two runs' versions of the same record."""
        equal_fields: list[tuple[str, str]] = []
        for name, value in first.fields:
            is_string = value.startswith('"')
            if (name, value) in second.fields:
                equal_fields.append((name, value))
            elif equal_fields or is_string:
                # If the first field differs and is a string, it may be a random name, and is ignored. If it is a
                # number, the two records describe different objects, so the difference counts.
                self._ignored_fields.add(_FieldLocation(first.name, tuple(equal_fields), name))

    def are_equal(self, actual: State, other: State, *, killed: bool = False) -> bool:
        """Whether the states are equal. Partition leadership is ignored if a node was ``killed``."""
        return self._mask_state(actual, killed) == self._mask_state(other, killed)

    def difference(self, found: State, wanted: State, *, killed: bool = False) -> list[str]:
        """Describe the different, the unexpected and the missing records, one per line."""
        actual = self._mask_state(found, killed)
        expected = self._mask_state(wanted, killed)
        surplus = _list_surplus(actual, expected)
        missing = _list_surplus(expected, actual)
        return list(_describe_difference(surplus, missing))

    def _mask_state(self, state: State, killed: bool) -> State:
        masked = State()
        for record, count in state.items():
            masked[self._mask_record(record, killed)] += count
        return masked

    def _mask_record(self, record: Record, killed: bool) -> Record:
        compared_fields: list[tuple[str, str]] = []
        for name, value in record.fields:
            if killed and name in _LEADERSHIP_FIELDS:
                continue
            if _FieldLocation(record.name, tuple(compared_fields), name) not in self._ignored_fields:
                compared_fields.append((name, value))
        return Record(record.name, tuple(compared_fields))


def _list_surplus(state: State, other: State) -> list[Record]:
    """Return the records that ``state`` has and ``other`` lacks, sorted."""
    return sorted((state - other).elements())


def _describe_difference(surplus: Sequence[Record], missing: Sequence[Record]) -> Iterator[str]:
    """Yield a line for each unexpected (``surplus``) record and for each missing record.

    If exactly one surplus record and one missing record have the same identifying fields, they are reported together as
    one record that is different.
    """
    surplus_counts = Counter(map(str, surplus))
    missing_counts = Counter(map(str, missing))
    counterparts = {}
    for record in missing:
        identity = str(record)
        if surplus_counts[identity] == 1 and missing_counts[identity] == 1:
            counterparts[identity] = record
    for record in surplus:
        counterpart = counterparts.get(str(record))
        if counterpart is None:
            yield f"unexpected: {record}"
        else:
            yield f"different: {record}: {'; '.join(_describe_fields(record, counterpart))}"
    for record in missing:
        if str(record) not in counterparts:
            yield f"missing: {record}"


def _describe_fields(actual: Record, expected: Record) -> Iterator[str]:
    actual_fields = dict(actual.fields)
    expected_fields = dict(expected.fields)
    for name in actual_fields | expected_fields:
        actual_value = actual_fields.get(name, "absent")
        expected_value = expected_fields.get(name, "absent")
        if actual_value == expected_value:
            continue
        if '"' in actual_value or '"' in expected_value:
            # A string may be a password or a key.
            yield f"{name} differs"
        else:
            yield f"{name} is {actual_value}, expected {expected_value}"
