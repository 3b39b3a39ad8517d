"""Tests what the differential broker tests cannot compare: restarts, forks, waiting, and a real broker joining."""

import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from kafkaproto import messages
from kafkaproto.constants import AclOperation, ConfigResourceType
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.frames import Request
from mockcontroller import running, running_cluster
from mockcontroller.exchange import requests
from mockcontroller.failure_points.cluster_state import Comparison, capture_state
from mockcontroller.real_kafka.process import wait_until
from tests.differential.steps import View, build_broker_registration, build_heartbeat
from tests.unit.broker_role.requests import create_assigned_topic, send
from tests.unit.controller import harness
from tests.unit.embedded.broker_metadata import ANY_PORT, parse_port, request_metadata
from tests.unit.storage.client import Client

# The bit fields of all operations on a group.
GROUP_OPERATIONS_3_9 = 1 << AclOperation.READ | 1 << AclOperation.DELETE | 1 << AclOperation.DESCRIBE
GROUP_OPERATIONS_4_4 = GROUP_OPERATIONS_3_9 | 1 << AclOperation.DESCRIBE_CONFIGS | 1 << AclOperation.ALTER_CONFIGS

MAX_METADATA_LENGTH = 4096
"""The default of offset.metadata.max.bytes, which counts characters."""


def commit(server, offset, metadata="", group="g"):
    topics = [{"name": "t", "partitions": [{"committed_offset": offset, "committed_metadata": metadata}]}]
    response = send(server, "OffsetCommit", version=8, group_id=group, topics=topics)
    return response.topics[0].partitions[0].error_code


def fetch_offsets(server, group="g"):
    """Return the group's committed offsets, or the error code if the request fails."""
    response = send(server, "OffsetFetch", version=7, group_id=group, topics=None)
    if response.error_code != ErrorCode.NONE:
        return response.error_code
    return [partition.committed_offset for topic in response.topics for partition in topic.partitions]


def fetch(server, wait_ms):
    response = send(
        server, "Fetch", version=12, max_wait_ms=wait_ms, min_bytes=1, topics=[{"topic": "t", "partitions": [{}]}]
    )
    return response.responses[0].partitions[0].error_code


def reassign(server, replicas, **fields):
    topics = [{"name": "t", "partitions": [{"replicas": replicas}]}]
    return send(server, "AlterPartitionReassignments", version=0, topics=topics, **fields).error_code


def wait_for_replicas(server, replicas, isr):
    def matches():
        partitions = request_metadata(server, "t").topics[0].partitions
        return all(
            partition.replica_nodes == replicas and sorted(partition.isr_nodes) == isr for partition in partitions
        )

    wait_until(matches, f"the replicas are {replicas}, and {isr} are in sync")


@pytest.fixture
def mock():
    with running_cluster(nodes="1=4.4", broker_listen=ANY_PORT) as mock:
        create_assigned_topic(mock.bootstrap_server, [1])
        yield mock


@pytest.fixture
def three_brokers():
    """Yield a cluster of three brokers, and the address of the first."""
    with running_cluster(nodes="1=4.4,2=4.4,3=4.4", broker_listen=ANY_PORT, broker_session_timeout_ms=50) as mock:
        yield mock, mock.bootstrap_server.split(",")[0]


def test_restarted_broker_rejoins_every_isr(three_brokers):
    mock, server = three_brokers
    create_assigned_topic(server, [3, 2], count=2500)
    mock.kill(3)
    wait_for_replicas(server, [3, 2], isr=[2])
    mock.start(3)
    wait_for_replicas(server, [3, 2], isr=[2, 3])


def test_reassignment_completes_once_its_target_runs(three_brokers):
    mock, server = three_brokers
    create_assigned_topic(server, [1, 2])
    mock.kill(3)
    assert reassign(server, [2, 3]) == ErrorCode.NONE
    wait_for_replicas(server, [2, 3, 1], isr=[1, 2])
    mock.start(3)
    wait_for_replicas(server, [2, 3], isr=[2, 3])

    # Broker 1 is already running, so a reassignment to it completes without a start.
    assert reassign(server, [1]) == ErrorCode.NONE
    wait_for_replicas(server, [1], isr=[1])


def test_offsets_survive_their_coordinator(three_brokers):
    mock, server = three_brokers
    create_assigned_topic(server, [1])
    servers = mock.bootstrap_server.split(",")
    # Broker 3 coordinates group "b".
    codes = [commit(address, offset=5, group="b") for address in servers]
    assert codes == [ErrorCode.NOT_COORDINATOR, ErrorCode.NOT_COORDINATOR, ErrorCode.NONE]
    mock.kill(3)
    wait_until(lambda: send(server, "FindCoordinator", version=3, key="b").node_id == 1, "the group has moved")
    assert fetch_offsets(server, "b") == [5]


def test_offsets_take_part_in_fork_and_reset(mock):
    commit(mock.bootstrap_server, offset=5)
    fork = mock.fork()
    commit(fork.bootstrap_server, offset=6)
    assert fetch_offsets(mock.bootstrap_server) == [5]
    assert fetch_offsets(fork.bootstrap_server) == [6]
    fork.reset()
    mock.reset()
    assert fetch_offsets(mock.bootstrap_server) == []
    assert fetch_offsets(fork.bootstrap_server) == [5]


def test_every_fault_compares_offsets(mock):
    commit(mock.bootstrap_server, offset=5)
    expected = capture_state(mock._cluster)
    commit(mock.bootstrap_server, offset=6)
    difference = Comparison(expected, expected).difference(capture_state(mock._cluster), expected)
    assert difference == [
        'unexpected: CommittedOffset group="g" topic="t" partition=0 offset=6',
        'missing: CommittedOffset group="g" topic="t" partition=0 offset=5',
    ]


@pytest.mark.parametrize(
    ("release", "code", "operations"),
    [
        ("3.9", ErrorCode.UNSUPPORTED_VERSION, GROUP_OPERATIONS_3_9),
        ("4.4", ErrorCode.GROUP_ID_NOT_FOUND, GROUP_OPERATIONS_4_4),
    ],
)
def test_group_descriptions_depend_on_the_release(release, code, operations):
    with running(release=release, broker_listen=ANY_PORT) as mock:
        response = send(mock.bootstrap_server, "ConsumerGroupDescribe", version=0, group_ids=["g"])
        assert response.groups[0].error_code == code
        response = send(
            mock.bootstrap_server, "DescribeGroups", version=5, groups=["g"], include_authorized_operations=True
        )
        assert response.groups[0].authorized_operations == operations


def test_long_metadata_is_rejected(mock):
    lengths = (MAX_METADATA_LENGTH, MAX_METADATA_LENGTH + 1)
    codes = [commit(mock.bootstrap_server, offset=length, metadata="é" * length) for length in lengths]
    assert codes == [ErrorCode.NONE, ErrorCode.OFFSET_METADATA_TOO_LARGE]
    assert fetch_offsets(mock.bootstrap_server) == [MAX_METADATA_LENGTH]


def test_joining_broker_discards_the_offsets_with_a_warning(mock, caplog):
    commit(mock.bootstrap_server, offset=5)
    view = View(mock.cluster_id)
    with Client(parse_port(mock.bootstrap)) as client:
        view.brokers[7] = client.send(build_broker_registration(7).message(view), version=4).broker_epoch
        client.send(build_heartbeat(7).message(view), version=1)
    wait_until(lambda: "offsets of 1 group(s) are discarded" in caplog.text, "the warning is logged")
    assert fetch_offsets(mock.bootstrap_server) == ErrorCode.NOT_COORDINATOR
    assert fetch(mock.bootstrap_server, wait_ms=0) == ErrorCode.NOT_LEADER_OR_FOLLOWER


def test_fetch_waits_unless_its_topic_is_deleted(mock):
    server = mock.bootstrap_server
    with ThreadPoolExecutor() as pool:
        long_fetch = pool.submit(fetch, server, wait_ms=60_000)
        start = time.monotonic()
        assert fetch(server, wait_ms=100) == ErrorCode.NONE
        assert time.monotonic() - start >= 0.1
        assert not long_fetch.done()
        send(server, "DeleteTopics", version=5, topic_names=["t"], timeout_ms=1000)
        assert long_fetch.result(timeout=20) == ErrorCode.UNKNOWN_TOPIC_OR_PARTITION


@pytest.mark.filterwarnings("error")
async def test_closed_connection_may_drop_a_pending_response():
    """Dropping the first response without awaiting it must not cause a warning."""
    header = messages.RequestHeader(request_api_key=ApiKey.LIST_GROUPS)
    request = Request(header, header_version=1, body=messages.ListGroupsRequest())
    context = requests.RequestContext(request, requests.Client("c", kind="broker"))
    async with harness.running_controller() as peer:
        peer.controller.answer(context)
        assert (await peer.controller.answer(context)).body.groups == []


def test_write_without_a_timeout_times_out(mock):
    for server in (mock.bootstrap, mock.bootstrap_server):
        check_writes_time_out(server)
    assert len(request_metadata(mock.bootstrap_server, "t").topics[0].partitions) == 1


def check_writes_time_out(server):
    assert reassign(server, [1], timeout_ms=0) == ErrorCode.REQUEST_TIMED_OUT

    response = send(server, "ElectLeaders", version=1, topic_partitions=None, timeout_ms=0)
    assert response.error_code == ErrorCode.REQUEST_TIMED_OUT

    topics = [{"name": "t", "count": 2, "assignments": None}]
    response = send(server, "CreatePartitions", version=2, topics=topics, timeout_ms=0)
    assert response.results[0].error_code == ErrorCode.REQUEST_TIMED_OUT


@pytest.mark.parametrize(
    ("options", "advertised"), [({}, None), ({"broker_advertise": "localhost:1"}, "PLAINTEXT://localhost:1")]
)
def test_broker_configs_report_the_actual_listeners_and_log_directory(options, advertised):
    with running(broker_listen=ANY_PORT, **options) as mock:
        server = mock.bootstrap_server
        response = send(
            server,
            "DescribeConfigs",
            version=4,
            resources=[{"resource_type": ConfigResourceType.BROKER, "resource_name": "3000"}],
        )
        configs = {config.name: config.value for config in response.results[0].configs}
        assert configs["advertised.listeners"] == advertised
        assert configs["listeners"].endswith(f"PLAINTEXT://{server}")
        assert configs["log.dir"] == send(server, "DescribeLogDirs", version=4).results[0].log_dir
