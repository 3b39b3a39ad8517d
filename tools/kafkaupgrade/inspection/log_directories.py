"""Asks brokers for the state of their log directories.

Only a broker itself names a failed directory. Below metadata.version 3.7-IV2 it does not report the failure to the
controller, so the replicas on that directory may stay in their ISRs, and may even lead.
"""

from __future__ import annotations

from collections.abc import Mapping, MutableMapping
from dataclasses import dataclass, replace
from weakref import WeakKeyDictionary

from kafkaproto.client.address_book import BROKER
from kafkaproto.client.concurrency import gather
from kafkaproto.client.connection import Connection, check
from kafkaproto.client.discovery import Discovery
from kafkaproto.client.errors import ClientError
from kafkaproto.common.constants import METADATA_TOPIC
from kafkaproto.messages import DescribeLogDirsRequest, DescribeLogDirsResponse
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaupgrade.facts.cluster import ClusterFacts
from kafkaupgrade.facts.partitions import OnlineReplicas
from kafkaupgrade.facts.roles import DIRECTORIES_DENIED
from kafkaupgrade.facts.service import Volume
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.inspection.observations import Responses
from kafkaupgrade.inspection.probing import explain_failure

Placement = dict[str, dict[str, list[int]]]
"""The partition indexes of a broker's replicas, by the path of their log directory and by topic."""


@dataclass(frozen=True, slots=True)
class LogDirectories:
    """One broker's description of its log directories."""

    failed_paths: tuple[str, ...]
    volumes: tuple[Volume, ...]
    online_replicas: frozenset[tuple[str, int]]
    """The topic and partition index of each replica in the other directories, if the replicas were requested."""
    placement: Placement
    """Where those replicas are."""
    sizes: Mapping[tuple[str, int], int]
    """Their sizes in bytes."""

    @property
    def topics(self) -> frozenset[str]:
        """The topics of the online replicas."""
        return frozenset(topic for topic, _ in self.online_replicas)


DirectoriesByBroker = Mapping[int, LogDirectories | Unknown]


async def read_directories(connection: Connection, deadline: float, *, with_replicas: bool) -> LogDirectories | Unknown:
    """Describe a broker's log directories. Raises ``ClientError``, except if the permission is denied."""
    request = DescribeLogDirsRequest(topics=None if with_replicas else [])
    response = await connection.read(request, DescribeLogDirsResponse, deadline)
    # Before version 3, a broker rejects the request by returning no directory.
    is_silently_denied = not response.error_code and not response.results
    if response.error_code == ErrorCode.CLUSTER_AUTHORIZATION_FAILED or is_silently_denied:
        return DIRECTORIES_DENIED
    check("DescribeLogDirs", response.error_code, message=None, connection=connection)

    failed_paths = []
    volumes = []
    sizes: dict[tuple[str, int], int] = {}
    placement: Placement = {}
    for directory in response.results:
        # Besides KAFKA_STORAGE_ERROR, a broker returns UNKNOWN_SERVER_ERROR for a directory that it cannot access.
        if directory.error_code:
            failed_paths.append(directory.log_dir)
            continue
        # A broker returns -1 for a size that it cannot measure.
        if directory.total_bytes > 0 and directory.usable_bytes >= 0:
            volumes.append(Volume(directory.log_dir, directory.total_bytes, directory.usable_bytes))
        placement[directory.log_dir] = {}
        for topic in directory.topics:
            if topic.name != METADATA_TOPIC:
                # A future replica is an unfinished copy from another directory.
                replicas = [partition for partition in topic.partitions if not partition.is_future_key]
                sizes.update({(topic.name, replica.partition_index): replica.partition_size for replica in replicas})
                placement[directory.log_dir][topic.name] = [replica.partition_index for replica in replicas]
    return LogDirectories(tuple(sorted(failed_paths)), tuple(sorted(volumes)), frozenset(sizes), placement, sizes)


class DirectoryReader:
    """Looks for failed directories without downloading every replica in each inspection.

    The replicas are requested once per failure. To be safe, one that is created later counts as failed.
    """

    def __init__(self) -> None:
        self._with_replicas: MutableMapping[Connection, LogDirectories] = WeakKeyDictionary()

    async def ask(self, discovery: Discovery, responses: Responses) -> DirectoriesByBroker:
        """Ask the brokers that responded to a probe. Those that did not keep the reason of their failure."""

        async def ask_broker(node_id: int) -> LogDirectories | Unknown:
            deadline = discovery.pool.make_node_deadline()
            try:
                connection = await discovery.connect(responses.probes[node_id].address, deadline)
                return await self._read(connection, deadline)
            except ClientError as error:
                return explain_failure(BROKER, error)

        directories = await gather(ask_broker, responses.probes)
        return {**responses.failures, **dict(zip(responses.probes, directories, strict=True))}

    async def _read(self, connection: Connection, deadline: float) -> LogDirectories | Unknown:
        summary = await read_directories(connection, deadline, with_replicas=False)
        if isinstance(summary, Unknown) or not summary.failed_paths:
            return summary
        known = self._with_replicas.get(connection)
        if known is not None and known.failed_paths == summary.failed_paths:
            return replace(known, volumes=summary.volumes)

        # If the second request fails, the failure has still been seen, and no replica is known to be online.
        try:
            details = await read_directories(connection, deadline, with_replicas=True)
        except ClientError:
            return summary
        if isinstance(details, Unknown) or not details.failed_paths:
            return summary
        self._with_replicas[connection] = details
        return details


def select_online_replicas(directories: DirectoriesByBroker) -> OnlineReplicas:
    """Return the remaining replicas of each broker that has a failed directory."""
    return {
        node_id: described.online_replicas
        for node_id, described in directories.items()
        if not isinstance(described, Unknown) and described.failed_paths
    }


def add_directories(facts: ClusterFacts, directories: DirectoriesByBroker) -> ClusterFacts:
    """Return the facts with the failed directories and the volumes of each broker that was asked."""
    brokers = []
    for node_id in directories.keys() & facts.brokers.keys():
        described = directories[node_id]
        broker = facts.brokers[node_id]
        if isinstance(described, Unknown):
            brokers.append(replace(broker, failed_directories=described))
        else:
            brokers.append(replace(broker, failed_directories=described.failed_paths, volumes=described.volumes))
    return facts.with_brokers(*brokers)
