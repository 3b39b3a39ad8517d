"""Single Fetch requests for the metadata partition (KIP-595).

The requests need CLUSTER_ACTION permission, and work at every metadata.version. They carry no replica id, so the quorum
doesn't list their sender.
"""

from __future__ import annotations

from typing import NamedTuple

from kafkaproto.client.connection import Connection, check
from kafkaproto.client.errors import AdminError, NoLeaderError, ProtocolError, UnsupportedByServerError
from kafkaproto.common.constants import METADATA_TOPIC, METADATA_TOPIC_ID
from kafkaproto.messages import FetchRequest, FetchResponse
from kafkaproto.messages.fetch_request import FetchPartition, FetchTopic
from kafkaproto.messages.fetch_response import PartitionData
from kafkaproto.protocol.addresses import Address
from kafkaproto.protocol.error_codes import ErrorCode

NO_EPOCH = 0
"""An epoch before the first one. A node rejects it at once, and returns the current leader and epoch."""


class ReportedLeader(NamedTuple):
    """The leader as a controller reports it.

    Only Fetch returns the ``epoch``. Before Kafka 3.9, Fetch returns no ``address``.
    """

    node_id: int
    address: Address | None
    epoch: int = NO_EPOCH


async def send_fetch(
    connection: Connection,
    deadline: float,
    *,
    epoch: int = NO_EPOCH,
    offset: int = 0,
    last_epoch: int = 0,
    max_wait_ms: int = 0,
    max_bytes: int = 1,
    cluster_id: str | None = None,
) -> FetchResponse:
    """Send Fetch once, and raise ``AdminError`` for a top-level error.

    With the default arguments the response has no records, and only reports the leader.
    """
    partition = FetchPartition(current_leader_epoch=epoch, fetch_offset=offset, last_fetched_epoch=last_epoch)
    topic = FetchTopic(topic=METADATA_TOPIC, topic_id=METADATA_TOPIC_ID, partitions=[partition])
    request = FetchRequest(cluster_id=cluster_id, max_wait_ms=max_wait_ms, max_bytes=max_bytes, topics=[topic])
    response = await connection.read(request, FetchResponse, deadline)
    check_log_permission("Fetch", response.error_code, connection)
    check("Fetch", response.error_code, message=None, connection=connection)
    return response


def get_partition(response: FetchResponse, connection: Connection) -> PartitionData:
    """Return the only partition of a response. Raises ``ProtocolError`` unless there is exactly one."""
    partitions = []
    for topic in response.responses:
        partitions.extend(topic.partitions)
    if len(partitions) != 1:
        raise ProtocolError(connection.address, f"Fetch has {len(partitions)} partitions instead of 1")
    return partitions[0]


async def read_leader(connection: Connection, deadline: float) -> ReportedLeader:
    """Ask a controller for the current leader. Raises ``NotReadyError`` if it knows of no leader."""
    response = await send_fetch(connection, deadline)
    leader = get_partition(response, connection).current_leader
    if leader.leader_id < 0:
        raise NoLeaderError(connection.address, "no controller leads")
    addresses = {endpoint.node_id: Address(endpoint.host, endpoint.port) for endpoint in response.node_endpoints}
    return ReportedLeader(leader.leader_id, addresses.get(leader.leader_id), leader.leader_epoch)


async def confirm_cluster_id(connection: Connection, cluster_id: str, deadline: float) -> bool | None:
    """Return whether the connected controller has this cluster id, or ``None`` if it does not reveal that."""
    try:
        await send_fetch(connection, deadline, cluster_id=cluster_id)
    except UnsupportedByServerError:
        return None
    except AdminError as error:
        if error.code == ErrorCode.INCONSISTENT_CLUSTER_ID:
            return False
        if error.retriable:
            raise
        return None
    return True


def check_log_permission(api: str, code: int, connection: Connection) -> None:
    """Raise an ``AdminError`` that names the missing permission if ``code`` denies access to the log.

    The response itself does not name the permission.
    """
    if code == ErrorCode.CLUSTER_AUTHORIZATION_FAILED:
        reason = "reading the metadata log needs the permission CLUSTER_ACTION on the cluster"
        raise AdminError(api, code, reason, connection.address)
