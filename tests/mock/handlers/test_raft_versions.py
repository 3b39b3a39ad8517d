"""Every advertised version of the Raft APIs returns its errors, at a leader and at a follower.

Each response is encoded and decoded, so a field that its version lacks fails the test.
"""

from __future__ import annotations

import uuid

import pytest

from kafkaproto import messages
from kafkaproto.common.constants import METADATA_TOPIC
from kafkaproto.messages import describe_quorum_request, fetch_snapshot_request
from kafkaproto.messages.base import Message
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from tests.mock.controller.fetching import build_fetch_request, decode_batches
from tests.mock.controller.quorums import running_quorum
from tests.mock.handlers.election_requests import build_begin_epoch, build_end_epoch, build_vote
from tests.support.mocks.controller_harness import running_controller

LEADER = 1
FOLLOWER = 2
PAST_EPOCH = 0
EPOCH = 1
FUTURE_EPOCH = 2
MAX_EPOCH = 2**31 - 1
NO_REPLICA = -1
FETCH_ERROR_CODE_VERSION = 7
FETCH_TOPIC_ID_VERSION = 13
FIRST_VERSION_WITH_ENDPOINTS = {
    ApiKey.FETCH: 17,
    ApiKey.VOTE: 1,
    ApiKey.BEGIN_QUORUM_EPOCH: 1,
    ApiKey.END_QUORUM_EPOCH: 1,
}


def build_fetch_snapshot(epoch):
    partition = fetch_snapshot_request.PartitionSnapshot(current_leader_epoch=epoch)
    topic = fetch_snapshot_request.TopicSnapshot(name=METADATA_TOPIC, partitions=[partition])
    return messages.FetchSnapshotRequest(topics=[topic])


def build_describe_quorum(topic_name=METADATA_TOPIC):
    partition = describe_quorum_request.PartitionData()
    topic = describe_quorum_request.TopicData(topic_name=topic_name, partitions=[partition])
    return messages.DescribeQuorumRequest(topics=[topic])


REQUEST_BUILDERS = {
    ApiKey.FETCH: lambda epoch: build_fetch_request(epoch, replica_id=NO_REPLICA),
    ApiKey.FETCH_SNAPSHOT: build_fetch_snapshot,
    ApiKey.VOTE: lambda epoch: build_vote(candidate_id=3, epoch=epoch),
    ApiKey.BEGIN_QUORUM_EPOCH: lambda epoch: build_begin_epoch(leader_id=3, epoch=epoch),
    ApiKey.END_QUORUM_EPOCH: lambda epoch: build_end_epoch(LEADER, epoch),
}


@pytest.fixture(params=["3.9", "4.4"])
async def quorum(request):
    nodes = ",".join(f"{node_id}={request.param}" for node_id in (1, 2, 3))
    async with running_quorum(nodes) as started:
        yield started


@pytest.fixture(params=[LEADER, FOLLOWER], ids=["leader", "follower"])
def peer(request, quorum):
    return quorum[request.param]


async def list_versions(peer, api):
    response = await peer.api_versions()
    (advertised,) = [entry for entry in response.api_keys if entry.api_key == api]
    return range(advertised.min_version, advertised.max_version + 1)


async def send_in_each_version(peer, request):
    """Return the responses by version. Fetch without topic ids never reaches the log, and has its own test."""
    api = request.schema().api_key
    versions = await list_versions(peer, api)
    if api == ApiKey.FETCH:
        versions = range(FETCH_TOPIC_ID_VERSION, versions.stop)
    assert len(versions) > 1
    return {version: await peer.send(Message, request, version) for version in versions}


def assert_partition_error(api, responses, error):
    """Each response has the error and names the leader, with its endpoint in the versions where Kafka sends it."""
    for version, response in responses.items():
        if api == ApiKey.FETCH:
            (partition,) = response.responses[0].partitions
            leader = partition.current_leader
        else:
            (partition,) = response.topics[0].partitions
            leader = partition
        assert response.error_code == ErrorCode.NONE, version
        assert partition.error_code == error, version
        assert leader.leader_id == LEADER, version
        assert leader.leader_epoch == EPOCH, version
        # The harness names each host after its node id.
        expected_hosts = ["node-1"] if version >= FIRST_VERSION_WITH_ENDPOINTS[api] else []
        assert [endpoint.host for endpoint in response.node_endpoints] == expected_hosts, version


@pytest.mark.parametrize(
    ("api", "epoch", "error"),
    [
        (ApiKey.FETCH, PAST_EPOCH, ErrorCode.FENCED_LEADER_EPOCH),
        (ApiKey.FETCH, FUTURE_EPOCH, ErrorCode.UNKNOWN_LEADER_EPOCH),
        (ApiKey.FETCH, -1, ErrorCode.INVALID_REQUEST),
        (ApiKey.VOTE, PAST_EPOCH, ErrorCode.FENCED_LEADER_EPOCH),
        pytest.param(ApiKey.VOTE, MAX_EPOCH, ErrorCode.INVALID_REQUEST, id="vote for the last possible epoch"),
        (ApiKey.BEGIN_QUORUM_EPOCH, PAST_EPOCH, ErrorCode.FENCED_LEADER_EPOCH),
        pytest.param(ApiKey.BEGIN_QUORUM_EPOCH, EPOCH, ErrorCode.INVALID_REQUEST, id="second leader in one epoch"),
        (ApiKey.END_QUORUM_EPOCH, PAST_EPOCH, ErrorCode.FENCED_LEADER_EPOCH),
        (ApiKey.END_QUORUM_EPOCH, FUTURE_EPOCH, ErrorCode.UNKNOWN_LEADER_EPOCH),
    ],
)
async def test_an_epoch_error_names_the_leader(peer, api, epoch, error):
    responses = await send_in_each_version(peer, REQUEST_BUILDERS[api](epoch))
    assert_partition_error(api, responses, error)


async def test_follower_rejects_fetch_and_names_the_leader(quorum):
    responses = await send_in_each_version(quorum[FOLLOWER], build_fetch_request(EPOCH, replica_id=NO_REPLICA))
    assert_partition_error(ApiKey.FETCH, responses, ErrorCode.NOT_LEADER_OR_FOLLOWER)


async def test_leader_responds_to_fetch_with_records(quorum):
    responses = await send_in_each_version(quorum[LEADER], build_fetch_request(EPOCH, replica_id=NO_REPLICA))
    assert_partition_error(ApiKey.FETCH, responses, ErrorCode.NONE)
    assert all(decode_batches(response.responses[0].partitions[0]) for response in responses.values())


@pytest.mark.parametrize("excess", [0, 1], ids=["long poll", "diverging log"])
async def test_a_fetch_without_records_names_the_leader(quorum, autojump_clock, excess):
    end = quorum.active.controller.log.end_offset
    request = build_fetch_request(EPOCH, end + excess, EPOCH, replica_id=NO_REPLICA, high_watermark=end, max_wait_ms=10)
    responses = await send_in_each_version(quorum.active, request)
    assert_partition_error(ApiKey.FETCH, responses, ErrorCode.NONE)


async def test_fetch_without_topic_ids_is_invalid(peer):
    """Versions before 7 have no top-level error code, so their response is merely empty."""
    request = build_fetch_request(PAST_EPOCH, last_epoch=-1, replica_id=NO_REPLICA)
    request.topics[0].topic = METADATA_TOPIC
    versions = await list_versions(peer, ApiKey.FETCH)
    for version in range(versions.start, FETCH_TOPIC_ID_VERSION):
        response = await peer.send(Message, request, version)
        expected = ErrorCode.INVALID_REQUEST if version >= FETCH_ERROR_CODE_VERSION else ErrorCode.NONE
        assert response.error_code == expected, version
        assert response.responses == [], version


@pytest.mark.parametrize("api", REQUEST_BUILDERS)
async def test_another_cluster_id_is_rejected(peer, api):
    request = REQUEST_BUILDERS[api](EPOCH)
    request.cluster_id = "another"
    responses = await send_in_each_version(peer, request)
    assert {response.error_code for response in responses.values()} == {ErrorCode.INCONSISTENT_CLUSTER_ID}


@pytest.mark.parametrize(
    ("api", "field", "value", "error"),
    [
        (ApiKey.FETCH, "topic_id", uuid.UUID(int=7), ErrorCode.INVALID_REQUEST),
        (ApiKey.FETCH_SNAPSHOT, "name", "orders", ErrorCode.UNKNOWN_SERVER_ERROR),
        (ApiKey.VOTE, "topic_name", "orders", ErrorCode.INVALID_REQUEST),
        (ApiKey.BEGIN_QUORUM_EPOCH, "topic_name", "orders", ErrorCode.INVALID_REQUEST),
        (ApiKey.END_QUORUM_EPOCH, "topic_name", "orders", ErrorCode.INVALID_REQUEST),
    ],
)
async def test_another_topic_is_rejected(peer, api, field, value, error):
    """Real controllers reject such a FetchSnapshot with UNKNOWN_SERVER_ERROR (docs/dev/kafka-behaviour.md)."""
    request = REQUEST_BUILDERS[api](EPOCH)
    setattr(request.topics[0], field, value)
    responses = await send_in_each_version(peer, request)
    assert {response.error_code for response in responses.values()} == {error}


@pytest.mark.parametrize("epoch", [PAST_EPOCH, EPOCH, FUTURE_EPOCH])
async def test_an_unknown_snapshot_is_rejected_in_any_epoch(peer, epoch):
    responses = await send_in_each_version(peer, build_fetch_snapshot(epoch))
    assert {response.error_code for response in responses.values()} == {ErrorCode.UNKNOWN_SERVER_ERROR}


@pytest.mark.parametrize(
    ("node_id", "topic", "error"),
    [
        (LEADER, METADATA_TOPIC, ErrorCode.NONE),
        (LEADER, "orders", ErrorCode.UNKNOWN_TOPIC_OR_PARTITION),
        (FOLLOWER, METADATA_TOPIC, ErrorCode.NOT_LEADER_OR_FOLLOWER),
        (FOLLOWER, "orders", ErrorCode.UNKNOWN_TOPIC_OR_PARTITION),
    ],
)
async def test_describe_quorum_needs_the_leader_and_the_metadata_topic(quorum, node_id, topic, error):
    responses = await send_in_each_version(quorum[node_id], build_describe_quorum(topic))
    assert {response.topics[0].partitions[0].error_code for response in responses.values()} == {error}


async def test_a_principal_without_permission_is_rejected():
    requests = [build(EPOCH) for build in REQUEST_BUILDERS.values()]
    async with running_controller(authorizer=lambda _principal, _operation: False) as peer:
        for request in (*requests, build_describe_quorum()):
            responses = await send_in_each_version(peer, request)
            errors = {response.error_code for response in responses.values()}
            assert errors == {ErrorCode.CLUSTER_AUTHORIZATION_FAILED}, request
