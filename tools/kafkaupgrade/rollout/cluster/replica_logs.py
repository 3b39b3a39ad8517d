"""Asks one broker where its replicas' logs begin, and which records its retention keeps.

The number of requests does not depend on that of the partitions.
"""

from __future__ import annotations

import time
from collections.abc import Awaitable, Callable, Collection, Iterable, Mapping
from functools import partial
from typing import NamedTuple, TypedDict, TypeVar

from kafkaproto.client import ClientError
from kafkaproto.client.connection import Connection
from kafkaproto.client.errors import error_name
from kafkaproto.common.constants import DEBUGGING_REPLICA_ID
from kafkaproto.config.node_listeners import split_list
from kafkaproto.messages.describe_configs_response import DescribeConfigsResult
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaupgrade.checks.patch_conditions import RETENTION_BYTES, TIERED_TOPIC
from kafkaupgrade.facts.cluster import ClusterFacts
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.inspection.broker_partitions import describe_topics
from kafkaupgrade.inspection.list_offsets import CONSUMER_ID, EARLIEST, MAX_TIMESTAMP, list_offsets
from kafkaupgrade.inspection.log_directories import read_directories
from kafkaupgrade.rollout.cluster.access import ClusterAccess
from kafkaupgrade.rollout.cluster.partition_requests import PartitionKey, explain_offset_error, group_by_topic

_Key = TypeVar("_Key")
_Value = TypeVar("_Value")

LEADER_HAS_MOVED = Unknown(explain_offset_error(ErrorCode.NOT_LEADER_OR_FOLLOWER))
_POLICY = "cleanup.policy"
_RETENTION_MS = "retention.ms"
_OMITTED = Unknown("the broker's response omits it")


class RecordPosition(TypedDict):
    """A record's offset, and a time in milliseconds that is not after its timestamp. Both are -1 if there is none."""

    offset: int
    timestamp: int


class Retention(NamedTuple):
    """What one broker deletes of a topic. A limit is ``None`` if it does not apply."""

    max_age_ms: int | None
    max_bytes: int | None
    is_compacted: bool
    permits_deletion: bool
    """Whether DeleteRecords works, which needs the policy ``delete``."""


def find_cutoff(max_age_ms: int, ahead_s: float) -> int:
    """Return the timestamp of the oldest record that will not have expired after ``ahead_s``."""
    # To ListOffsets, a negative timestamp means something else.
    return max(0, int((time.time() + ahead_s) * 1000) - max_age_ms)


class ReplicaLogs:
    """The replicas of one broker. Each result has every requested key, with an `Unknown` for what cannot be read."""

    def __init__(self, access: ClusterAccess, facts: ClusterFacts, node_id: int) -> None:
        self._access = access
        self._node_id = node_id
        broker = facts.brokers.get(node_id)
        self._address = None if broker is None else broker.address

    async def read_first_offsets(
        self, keys: Collection[PartitionKey], *, as_leader: bool = False
    ) -> dict[PartitionKey, int | Unknown]:
        """Return the log start offsets. ``as_leader`` also proves that the broker leads these partitions."""
        replica_id = CONSUMER_ID if as_leader else DEBUGGING_REPLICA_ID
        positions = await self._look_up(keys, EARLIEST, replica_id)
        return {key: found if isinstance(found, Unknown) else found["offset"] for key, found in positions.items()}

    async def find_records(
        self, keys: Collection[PartitionKey], cutoffs: Mapping[str, int]
    ) -> dict[PartitionKey, RecordPosition | Unknown]:
        """Return the first record of each partition that is not older than the cutoff of its topic.

        Kafka searches only the first segment with such a record, even if DeleteRecords has passed all of it. It then
        finds nothing until its next retention check. So the newest timestamp must confirm that all records are older.
        """
        positions = await self._look_up(keys, cutoffs)
        empty_keys = [key for key, found in positions.items() if not isinstance(found, Unknown) and found["offset"] < 0]
        # What is known of the timestamp of the first record, where that may have to be kept.
        least_timestamps = {}
        for key, newest in (await self._look_up(empty_keys, MAX_TIMESTAMP)).items():
            if isinstance(newest, Unknown):
                positions[key] = newest
            elif newest["timestamp"] < 0:
                # The records have no timestamps, or retention has just deleted all of them.
                least_timestamps[key] = 0
            elif newest["timestamp"] >= cutoffs[key.topic]:
                least_timestamps[key] = cutoffs[key.topic]
        for key, offset in (await self.read_first_offsets(least_timestamps)).items():
            if isinstance(offset, Unknown):
                positions[key] = offset
            else:
                positions[key] = RecordPosition(offset=offset, timestamp=least_timestamps[key])
        return positions

    async def read_retentions(self, topics: Collection[str]) -> dict[str, Retention | Unknown]:
        """Return the effective retention, which may come from this broker's own defaults."""

        async def read(connection: Connection, deadline: float) -> dict[str, Retention | Unknown]:
            names = [_POLICY, _RETENTION_MS, RETENTION_BYTES, TIERED_TOPIC]
            results = await describe_topics(connection, sorted(topics), names, deadline)
            return {result.resource_name: _parse_retention(result) for result in results}

        return await self._ask(topics, read)

    async def read_sizes(self, keys: Collection[PartitionKey]) -> dict[PartitionKey, int | Unknown]:
        """Return the sizes in bytes."""

        async def read(connection: Connection, deadline: float) -> Mapping[PartitionKey, int | Unknown]:
            directories = await read_directories(connection, deadline, with_replicas=True)
            if isinstance(directories, Unknown):
                return dict.fromkeys(keys, directories)
            return {PartitionKey(*key): size for key, size in directories.sizes.items()}

        return await self._ask(keys, read)

    async def _look_up(
        self, keys: Collection[PartitionKey], timestamp: int | Mapping[str, int], replica_id: int = DEBUGGING_REPLICA_ID
    ) -> dict[PartitionKey, RecordPosition | Unknown]:
        return await self._ask(keys, partial(_list_positions, keys, timestamp, replica_id))

    async def _ask(
        self, keys: Collection[_Key], read: Callable[[Connection, float], Awaitable[Mapping[_Key, _Value | Unknown]]]
    ) -> dict[_Key, _Value | Unknown]:
        if not keys:
            return {}
        if self._address is None:
            return dict.fromkeys(keys, Unknown(f"broker {self._node_id} cannot be asked from here"))
        try:
            async with self._access.connect(self._address) as (connection, deadline):
                results = await read(connection, deadline)
        except ClientError as error:
            return dict.fromkeys(keys, Unknown(str(error)))
        return {key: results.get(key, _OMITTED) for key in keys}


async def _list_positions(
    keys: Iterable[PartitionKey],
    timestamp: int | Mapping[str, int],
    replica_id: int,
    connection: Connection,
    deadline: float,
) -> dict[PartitionKey, RecordPosition | Unknown]:
    response = await list_offsets(connection, group_by_topic(keys), timestamp, deadline, replica_id=replica_id)
    positions: dict[PartitionKey, RecordPosition | Unknown] = {}
    for topic in response.topics:
        for result in topic.partitions:
            key = PartitionKey(topic.name, result.partition_index)
            if result.error_code:
                positions[key] = Unknown(explain_offset_error(result.error_code))
            else:
                positions[key] = RecordPosition(offset=result.offset, timestamp=result.timestamp)
    return positions


def _parse_retention(result: DescribeConfigsResult) -> Retention | Unknown:
    if result.error_code == ErrorCode.TOPIC_AUTHORIZATION_FAILED:
        return Unknown("its retention needs DESCRIBE_CONFIGS permission on the topic")
    if result.error_code:
        return Unknown(f"DescribeConfigs returned {error_name(result.error_code)}")
    values = {config.name: config.value or "" for config in result.configs}
    if values.get(TIERED_TOPIC, "").lower() == "true":
        return Unknown("the retention of a tiered topic also counts remote segments")
    try:
        policies = split_list(values[_POLICY])
        max_age_ms, max_bytes = int(values[_RETENTION_MS]), int(values[RETENTION_BYTES])
    except (KeyError, ValueError):
        return Unknown("the broker has not described its retention")
    deletes = "delete" in policies
    return Retention(
        max_age_ms=max_age_ms if deletes and max_age_ms >= 0 else None,
        max_bytes=max_bytes if deletes and max_bytes >= 0 else None,
        is_compacted="compact" in policies,
        permits_deletion=deletes,
    )
