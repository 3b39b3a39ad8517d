"""The state of a cluster, normalized so that equal client actions give equal states."""

from __future__ import annotations

import json
import re
from collections import Counter
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from itertools import chain
from typing import TYPE_CHECKING, Any, NamedTuple

import trio

from kafkaproto.protocol.levels import CONTROLLER_REGISTRATION_LEVEL
from kafkaproto.sets import SchemaSet
from mockcontroller.broker_role.registration import build_next_batch
from mockcontroller.failure_points.placement import Placement
from mockcontroller.metadata.image import Image
from mockcontroller.metadata.record_versions import record_version

if TYPE_CHECKING:
    from mockcontroller.exchange.received import ReceivedRequest
    from mockcontroller.node.cluster import Cluster

SETTLED_WITHIN_S = 10.0
"""A leader that was killed is missed after two seconds. What takes longer than this never comes."""

_DRAWN = re.compile("(epoch|offset|timestamp)$|^(incarnationid|id)$", re.IGNORECASE)
"""Fields with a time, an offset, an epoch or a random id."""
_OFFSET_FIELDS = ("groupId", "topicId", "partition", "offset", "metadata")
_ADDRESSES = frozenset({"endPoints", "endpoints"})
_NODE_IDS = frozenset({"controllerId", "voterId", "brokerId"})
_LEADERSHIP = frozenset(
    {"leader", "isr", "leaderRecoveryState", "eligibleLeaderReplicas", "lastKnownElr", "fenced", "inControlledShutdown"}
)
"""Fields that change by themselves when a broker dies."""
_IDENTIFYING = frozenset({"topicId", "partition", "offset", "resourceName", "name", "entity", "key", "mechanism"})
"""Fields that tell records of one type apart, besides the first. None of them is secret."""


class Record(NamedTuple):
    """A record of a snapshot: its type, and its fields with their values as JSON."""

    name: str
    fields: tuple[tuple[str, str], ...]

    def __str__(self) -> str:
        """Its type, and the fields that identify it."""
        about = [*self.fields[:1], *(field for field in self.fields[1:] if field[0] in _IDENTIFYING)]
        return " ".join([self.name, *(f"{name.removesuffix('Id')}={value}" for name, value in about)])


State = Counter[Record]
"""The records of a snapshot, the voters among them, in no order."""


def omit_partitions(state: State, partitions: Iterable[tuple[str, int]]) -> State:
    """The state without the PartitionRecords of these topics and indexes."""
    keys = {(("partitionId", str(index)), ("topicId", json.dumps(topic))) for topic, index in partitions}
    return Counter({record: count for record, count in state.items() if record.fields[:2] not in keys})


async def wait_until_idle(cluster: Cluster) -> None:
    """Return once there is a leader, the log is committed and all running nodes are registered."""
    await _wait_until(cluster, lambda: _is_settled(cluster), SETTLED_WITHIN_S)


async def wait_until_fenced(cluster: Cluster) -> None:
    """Return once the brokers of killed nodes are fenced, so that their partitions have new leaders."""

    def are_fenced() -> bool:
        brokers = cluster.state.committed.brokers
        return all(brokers[node_id].fenced for node_id in cluster.raft.dead if node_id in brokers)

    session_timeout_s = cluster.plan.nodes[0].values["broker_session_timeout_ms"] / 1000
    await _wait_until(cluster, are_fenced, SETTLED_WITHIN_S + session_timeout_s)


async def _wait_until(cluster: Cluster, condition: Callable[[], bool], seconds: float) -> None:
    with trio.move_on_after(seconds):
        while not condition():
            changed = trio.Event()
            cluster.changes.call_at_next(changed.set)
            await changed.wait()


def _is_settled(cluster: Cluster) -> bool:
    nodes = cluster.nodes
    leader = nodes.get(cluster.active_id)
    if leader is None or not leader.controller.state.is_active:
        return not any(node.controller.state.may_lead for node in nodes.values())
    if cluster.raft.broker_state.endpoints and build_next_batch(leader.controller.state):
        return False
    image = leader.controller.state.committed
    return cluster.raft.high_watermark == cluster.raft.log.end_offset and (
        not image.features.at_least(CONTROLLER_REGISTRATION_LEVEL)
        or all(
            node_id in image.registrations
            and image.registrations[node_id].incarnation_id == node.controller.state.incarnation_id
            for node_id, node in nodes.items()
        )
    )


def capture_state(cluster: Cluster, base: Image | None = None, requests: Iterable[ReceivedRequest] = ()) -> State:
    """The committed state, without epochs, log offsets, times and random ids.

    With ``base`` it is the difference from that image, in which removed records have negative counts. Groups and
    their offsets are in no image, so they are always included. Partitions that ``base`` lacks have only a replication
    factor, unless the client's ``requests`` assigned their replicas.
    """
    image, own = cluster.state.committed, {node.node_id for node in cluster.plan.nodes}
    placement = Placement(image, base or image, requests)
    base = base or Image()
    state = _count_records(image, base, own, placement)
    state.subtract(_count_records(base, image, own, Placement(base, base, ())))
    state.update(_list_group_records(cluster))
    return Counter({record: count for record, count in state.items() if count})


def _list_group_records(cluster: Cluster) -> Iterator[Record]:
    topics = cluster.state.committed.topics
    for group_id, group in cluster.raft.broker_state.group_offsets.items():
        yield Record("Group", (("groupId", json.dumps(group_id)),))
        for topic_id in filter(topics.__contains__, group):
            for index, (offset, _, metadata) in group[topic_id].items():
                values = map(json.dumps, (group_id, topics[topic_id], index, offset, metadata))
                yield Record("CommittedOffset", tuple(zip(_OFFSET_FIELDS, values, strict=True)))


def _count_records(image: Image, other: Image, own: Collection[int], placement: Placement) -> State:
    level = image.features.metadata_version or 0
    codec = SchemaSet.bundled("static-configs")
    messages = chain(image.quorum.records(level), image.unshared_records(other))
    records = [
        (record.NAME, placement.normalize(record, codec.to_json(record, record_version(record, level))))
        for record in messages
    ]
    topics = {str(data["topicId"]): str(data["name"]) for name, data in records if name == "TopicRecord"}
    return Counter(Record(name, tuple(_fields(data, topics, own))) for name, data in records)


def _fields(data: Mapping[str, Any], topics: Mapping[str, str], own: Collection[int]) -> Iterator[tuple[str, str]]:
    for name, value in _plain(data, own).items():
        yield name, json.dumps(topics.get(value, value) if name == "topicId" else value)


def _plain(data: Any, own: Collection[int]) -> Any:
    if isinstance(data, list):
        return [_plain(entry, own) for entry in data]
    if not isinstance(data, dict):
        return data
    is_own = any(data.get(key) in own for key in _NODE_IDS)
    return {
        name: _plain(value, own)
        for name, value in data.items()
        if not (_DRAWN.search(name) or (is_own and name in _ADDRESSES))
    }


class Comparison:
    """Compares states without what differs between two runs in which the client did the same, such as its own salts.

    Of a record that differs, it leaves out the fields that do. The record is known by the fields before them.
    """

    def __init__(self, one: State, other: State) -> None:
        """Both are states after such a run."""
        self._left_out: set[tuple[str, tuple[tuple[str, str], ...], str]] = set()
        for first, second in zip(sorted((one - other).elements()), sorted((other - one).elements()), strict=False):
            if first.name != second.name:
                break
            same: list[tuple[str, str]] = []
            for field, value in first.fields:
                if (field, value) in second.fields:
                    same.append((field, value))
                elif same or value.startswith('"'):
                    # A name may be drawn too. But where the first field is a number, this is about something else.
                    self._left_out.add((first.name, tuple(same), field))

    def same(self, one: State, other: State, *, killed: bool = False) -> bool:
        """Whether the states are equal. Partition leadership is ignored if a node was ``killed``."""
        return self._view(one, killed) == self._view(other, killed)

    def difference(self, found: State, wanted: State, *, killed: bool = False) -> list[str]:
        """The different, the unexpected and the missing records, as lines of text."""
        actual, other = self._view(found, killed), self._view(wanted, killed)
        surplus, missing = sorted((actual - other).elements()), sorted((other - actual).elements())
        return list(_describe_difference(surplus, missing))

    def _view(self, state: State, killed: bool) -> State:
        view = State()
        for record, count in state.items():
            view[self._reduced(record, killed)] += count
        return view

    def _reduced(self, record: Record, killed: bool) -> Record:
        kept: list[tuple[str, str]] = []
        for field, value in record.fields:
            if (record.name, tuple(kept), field) not in self._left_out and not (killed and field in _LEADERSHIP):
                kept.append((field, value))
        return Record(record.name, tuple(kept))


def _describe_difference(surplus: Sequence[Record], missing: Sequence[Record]) -> Iterator[str]:
    """A record that is identified once on each side is the same one with other values."""
    found, wanted = Counter(map(str, surplus)), Counter(map(str, missing))
    counterparts = {str(record): record for record in missing if found[str(record)] == wanted[str(record)] == 1}
    for record in surplus:
        if str(record) in counterparts:
            yield f"different: {record}: {'; '.join(_describe_fields(record, counterparts[str(record)]))}"
        else:
            yield f"unexpected: {record}"
    yield from (f"missing: {record}" for record in missing if str(record) not in counterparts)


def _describe_fields(found: Record, wanted: Record) -> Iterator[str]:
    actual, expected = dict(found.fields), dict(wanted.fields)
    for name in actual | expected:
        values = actual.get(name, "absent"), expected.get(name, "absent")
        if values[0] != values[1]:
            # A string may be a password or a key.
            has_string = any('"' in value for value in values)
            yield f"{name} differs" if has_string else f"{name} is {values[0]}, expected {values[1]}"
