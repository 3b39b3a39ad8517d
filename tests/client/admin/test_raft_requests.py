"""Tests how the client interprets responses to Fetch, FetchSnapshot and DescribeQuorum."""

import pytest

from kafkaproto.client import AdminError, ErrorCode, ProtocolError, UnsupportedByServerError
from kafkaproto.client.observer import Fetched, MetadataObserver, SnapshotGoneError
from kafkaproto.client.quorum import describe_metadata_quorum
from kafkaproto.client.quorum_info import RUNNING_MS
from kafkaproto.client.raft_fetch import confirm_cluster_id
from kafkaproto.messages import DescribeQuorumResponse, FetchResponse, FetchSnapshotResponse, fetch_response
from kafkaproto.messages.describe_quorum_response import ReplicaState
from kafkaproto.messages.fetch_snapshot_response import PartitionSnapshot, TopicSnapshot
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.records.snapshot import SnapshotId
from tests.support.client.scripted import CLUSTER_ID
from tests.support.client.scripted_cluster import (
    BROKER_ID,
    DENIED,
    LEADER,
    NO_DEADLINE,
    NOW_MS,
    THIRD,
    THIRD_ID,
    build_fetch_response,
)

SNAPSHOT = SnapshotId(end_offset=0, epoch=0)


@pytest.fixture
def observer(cluster):
    return cluster.make_client(LEADER, client_class=MetadataObserver)


@pytest.mark.parametrize(
    ("response", "error_class", "message"),
    [
        (FetchResponse(error_code=DENIED), AdminError, "needs the permission CLUSTER_ACTION"),
        (FetchResponse(), ProtocolError, "0 partitions instead of 1"),
        (build_fetch_response(error_code=ErrorCode.FENCED_LEADER_EPOCH), AdminError, "FENCED_LEADER_EPOCH"),
        (build_fetch_response(diverging_epoch=fetch_response.EpochEndOffset(epoch=0)), ProtocolError, "diverges"),
    ],
)
async def test_failed_fetch_reports_its_cause(cluster, observer, response, error_class, message):
    cluster.script(LEADER, ApiKey.FETCH, response)
    with pytest.raises(error_class, match=message):
        await observer.fetch(offset=0, last_epoch=0)


async def test_fetch_of_an_empty_log_returns_no_records(observer):
    assert await observer.fetch(offset=0, last_epoch=0) == Fetched(b"", high_watermark=0)


async def test_fetch_reports_a_snapshot_at_offset_zero(cluster, observer):
    snapshot_id = fetch_response.SnapshotId(end_offset=0, epoch=0)
    cluster.script(LEADER, ApiKey.FETCH, build_fetch_response(snapshot_id=snapshot_id))
    fetched = await observer.fetch(offset=0, last_epoch=0)
    assert fetched.snapshot == SNAPSHOT


async def test_fetch_from_a_broker_is_rejected(cluster, observer):
    cluster.add_node(BROKER_ID, LEADER)
    with pytest.raises(UnsupportedByServerError, match="belongs in --bootstrap-server"):
        await observer.fetch(offset=0, last_epoch=0)


async def test_denied_snapshot_names_the_permission(cluster, observer):
    cluster.script(LEADER, ApiKey.FETCH_SNAPSHOT, FetchSnapshotResponse(error_code=DENIED))
    with pytest.raises(AdminError, match="CLUSTER_ACTION"):
        await observer.fetch_snapshot(SNAPSHOT, position=0)


@pytest.mark.parametrize("partitions", [[], [PartitionSnapshot(unaligned_records=b"")]])
async def test_snapshot_without_data_counts_as_gone(cluster, observer, partitions):
    cluster.script(LEADER, ApiKey.FETCH_SNAPSHOT, FetchSnapshotResponse(topics=[TopicSnapshot(partitions=partitions)]))
    with pytest.raises(SnapshotGoneError):
        await observer.fetch_snapshot(SNAPSHOT, position=0)


async def test_cluster_id_check_raises_a_retriable_error(cluster):
    cluster.script(LEADER, ApiKey.FETCH, FetchResponse(error_code=ErrorCode.REQUEST_TIMED_OUT))
    connection = await cluster.open_connection(LEADER)
    with pytest.raises(AdminError, match="REQUEST_TIMED_OUT"):
        await confirm_cluster_id(connection, CLUSTER_ID, NO_DEADLINE)


async def test_quorum_without_a_partition_is_invalid(cluster, observer):
    cluster.script(LEADER, ApiKey.DESCRIBE_QUORUM, DescribeQuorumResponse())
    with pytest.raises(ProtocolError, match="0 partitions instead of 1"):
        await describe_metadata_quorum(observer.router)


async def test_quorum_lists_the_address_of_the_leader_first(cluster, observer):
    cluster.leader_id = THIRD_ID
    quorum = await describe_metadata_quorum(observer.router)
    assert quorum.listeners()["CONTROLLER"][0] == THIRD


@pytest.mark.parametrize(("age_ms", "is_fetching"), [(RUNNING_MS - 1, True), (RUNNING_MS, False), (NOW_MS, False)])
async def test_node_counts_as_fetching_only_after_a_recent_fetch(cluster, observer, age_ms, is_fetching):
    cluster.observers = [ReplicaState(replica_id=BROKER_ID, last_fetch_timestamp=NOW_MS - age_ms)]
    quorum = await describe_metadata_quorum(observer.router)
    assert quorum.find_fetch_age_ms(BROKER_ID) == age_ms
    assert quorum.is_fetching(BROKER_ID) is is_fetching
