"""Generates random requests about empty partitions, log directories and groups without members.

A request is filled by walking its schema. Each field takes a value from the pool for its name, or keeps its default if
it has no pool. Pools mix valid and invalid values, and repeat the more likely ones.
"""

import random
import uuid
from dataclasses import dataclass

from kafkaproto import messages
from kafkaproto.schema.model import ArrayType
from tests.interop.differential.data_plane_phases import TOPICS
from tests.support.differential.steps import NO_EPOCH, Step, View

APIS = (
    "Fetch", "ListOffsets", "DeleteRecords", "DescribeProducers", "OffsetForLeaderEpoch", "DescribeLogDirs",
    "AlterReplicaLogDirs", "FindCoordinator", "OffsetCommit", "OffsetFetch", "OffsetDelete", "ListGroups",
    "DescribeGroups", "DeleteGroups", "LeaveGroup", "ConsumerGroupDescribe", "ShareGroupDescribe",
    "StreamsGroupDescribe", "DescribeTransactions", "ListTransactions",
)  # fmt: skip

_UNKNOWN_TOPIC_ID = uuid.UUID(int=99 << 70)
"""An arbitrary id that no topic has."""
_GROUPS = ["g0", "g0", "g1", "g1", "g2", "", "hidden", "visible"]
"""ACLs restrict the last two, as they do the topics of the same names."""

# Values with a special meaning in the protocol.
_CONSUMER_REPLICA_ID = -1
_DEBUGGING_REPLICA_ID = -2
_GROUP_KEY = 0
_TRANSACTION_KEY = 1
_LATEST = -1
_EARLIEST = -2
_OTHER_SPECIAL_TIMESTAMPS = (-3, -4, -5, -6)  # max timestamp, earliest local, latest tiered, pending upload
_INVALID_TIMESTAMP = -7
_UNKNOWN_BROKER_ID = 7

_POOLS = {
    **dict.fromkeys(["name", "topic", "topic_id"], (*TOPICS, "plain", "plain", "unknown", "a b")),
    # Only partitions 0 and 1 exist.
    **dict.fromkeys(["partition", "partitions", "partition_index", "partition_indexes"], (0, 0, 0, 1, 1, 7, -1)),
    **dict.fromkeys(["group_id", "groups", "group_ids", "groups_names"], _GROUPS),
    **dict.fromkeys(["key", "coordinator_keys", "transactional_ids"], _GROUPS),
    # A partition's leader epoch is 0, or 1 after a reassignment.
    **dict.fromkeys(["current_leader_epoch", "last_fetched_epoch"], (NO_EPOCH,) * 4 + (0, 0, 1, -2)),
    **dict.fromkeys(["leader_epoch", "committed_leader_epoch"], (NO_EPOCH, 0, 1, -2)),
    # Every log starts and ends at offset 0.
    **dict.fromkeys(["offset", "fetch_offset", "committed_offset"], (0, 0, 0, -1, -2, 5)),
    **dict.fromkeys(["generation_id_or_member_epoch", "member_epoch"], (NO_EPOCH,) * 6 + (0, 3)),
    **dict.fromkeys(["include_authorized_operations", "require_stable"], (False, True)),
    **dict.fromkeys(
        ["states_filter", "state_filters"], ("Empty", "empty", " EMPTY ", "Stable", "Ongoing", "Dead", "nope")
    ),
    "timestamp": [_LATEST] * 2
    + [_EARLIEST] * 2
    + [*_OTHER_SPECIAL_TIMESTAMPS, _INVALID_TIMESTAMP, 0, 1_700_000_000_000],
    "replica_id": [_CONSUMER_REPLICA_ID] * 8 + [_DEBUGGING_REPLICA_ID, _UNKNOWN_BROKER_ID],
    "isolation_level": [0, 1],
    "min_bytes": [0, 1],
    "key_type": [_GROUP_KEY, _GROUP_KEY, _TRANSACTION_KEY],
    "max_wait_ms": [0, 5],
    "timeout_ms": [0, 1000],
    "partition_max_bytes": [0, 1000],
    # Usually a fetch without a session, and sometimes one in an unknown session.
    "session_id": [0, 0, 9],
    "session_epoch": [NO_EPOCH] * 6 + [3],
    # A longer value is rejected, but creates a group that a real broker shows only after its next write.
    "committed_metadata": [None, "", "é", "x" * 4096],
    "member_id": ["", "", "", "m"],
    "group_instance_id": [None, None, None, "i"],
    "types_filter": ["classic", "Classic", "consumer", "nope"],
    "transactional_id_pattern": [None, "", "a.*"],
    "path": ["/nope", "relative", "{log_dir}", "{log_dir}"],
}


@dataclass
class BrokerView(View):
    """The state of one broker, with the path of its log directory, which differs between the sides."""

    log_dir: str = ""


def draw_steps(rng, served_versions):
    """Draw one request for every served version of every API, in random order."""
    steps = []
    for name in APIS:
        request_type = getattr(messages, f"{name}Request")
        schema = request_type.schema()
        versions = [version for version in served_versions.get(schema.api_key, ()) if version in schema.valid_versions]
        steps += [_build_step(request_type, version, seed=rng.random()) for version in versions]
    rng.shuffle(steps)
    return steps


def _build_step(request_type, version, seed):
    """Build a step that fills the request from the pools. The seed makes both sides draw the same values."""

    def build_request(view):
        return _RequestBuilder(request_type, version, view, random.Random(seed)).draw_request()

    return Step(version, build_request)


class _RequestBuilder:
    """Draws one request, with the topic ids and the log directory of one side."""

    def __init__(self, request_type, version, view, rng):
        self._request_type = request_type
        self._schema = request_type.schema()
        self._version = version
        self._view = view
        self._rng = rng

    def draw_request(self):
        return self._draw_struct(self._request_type, self._request_type.NAME)

    def _draw_struct(self, struct_type, name):
        struct = struct_type()
        for field in self._schema.struct(name).fields:
            has_candidates = field.attribute in _POOLS or self._schema.struct_of(field)
            if self._version in field.versions and has_candidates:
                draw = self._draw_array if isinstance(field.type, ArrayType) else self._draw_value
                setattr(struct, field.attribute, draw(field))
        return struct

    def _draw_array(self, field):
        if self._version in field.nullable and self._rng.random() < 0.3:
            return None
        length = self._rng.choice([0, 1, 1, 1, 2, 2, 3])
        items = [self._draw_value(field) for _ in range(length)]
        # Real brokers merge duplicates in ways that depend on their hash maps.
        distinct = list({_identify(item): item for item in items}.values())
        # Two directories could name the same partition, which is also a duplicate.
        return distinct[:1] if field.name == "Dirs" else distinct

    def _draw_value(self, field):
        if child := self._schema.struct_of(field):
            return self._draw_struct(self._request_type.STRUCTS[child.name], child.name)
        value = self._rng.choice(_POOLS[field.attribute])
        if field.attribute == "topic_id":
            return self._view.topic_ids.get(value, _UNKNOWN_TOPIC_ID)
        if field.attribute == "path":
            return value.format(log_dir=self._view.log_dir)
        return value


def _identify(item):
    """Return the key by which two array items count as duplicates."""
    is_struct = hasattr(item, "FIELDS")
    if not is_struct:
        return item
    # A struct's first field names its topic, partition or group. Newer versions name a topic by its id instead.
    key_field = item.FIELDS[0]
    return getattr(item, key_field), getattr(item, "topic_id", None)
