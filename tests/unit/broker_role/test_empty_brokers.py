"""What the differential tests cannot compare: restarts, forks, waiting, and the arrival of a real broker."""

import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from kafkaproto import messages
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.frames import Request
from mockcontroller import running, running_cluster
from mockcontroller.exchange import requests
from mockcontroller.failure_points.cluster_state import Comparison, capture_state
from mockcontroller.real_kafka.process import wait_until
from tests.differential.steps import View, registered, unfenced
from tests.unit.broker_role.requests import create, send
from tests.unit.controller import harness
from tests.unit.embedded.broker_metadata import ANYWHERE, metadata, port_of
from tests.unit.storage.client import Client


def commit(server, offset, text="", group="g"):
    topics = [{"name": "t", "partitions": [{"committed_offset": offset, "committed_metadata": text}]}]
    return send(server, "OffsetCommit", 8, group_id=group, topics=topics).topics[0].partitions[0].error_code


def fetch_offsets(server, group="g"):
    response = send(server, "OffsetFetch", 7, group_id=group, topics=None)
    return response.error_code or [part.committed_offset for topic in response.topics for part in topic.partitions]


def fetch(server, wait_ms):
    response = send(server, "Fetch", 12, max_wait_ms=wait_ms, min_bytes=1, topics=[{"topic": "t", "partitions": [{}]}])
    return response.responses[0].partitions[0].error_code


def reassign(server, replicas, **fields):
    topics = [{"name": "t", "partitions": [{"replicas": replicas}]}]
    return send(server, "AlterPartitionReassignments", 0, topics=topics, **fields).error_code


def wait_for_replicas(server, replicas, isr):
    def matches():
        partitions = metadata(server, "t").topics[0].partitions
        return all((part.replica_nodes, sorted(part.isr_nodes)) == (replicas, isr) for part in partitions)

    wait_until(matches, f"the replicas are {replicas}, and {isr} are in sync")


@pytest.fixture
def mock():
    with running_cluster(nodes="1=4.4", broker_listen=ANYWHERE) as mock:
        create(mock.bootstrap_server, [1])
        yield mock


@pytest.fixture
def three():
    with running_cluster(nodes="1=4.4,2=4.4,3=4.4", broker_listen=ANYWHERE, broker_session_timeout_ms=50) as mock:
        yield mock, mock.bootstrap_server.split(",")[0]


def test_a_restarted_broker_rejoins_every_isr(three):
    mock, server = three
    create(server, [3, 2], count=2500)
    mock.kill(3)
    wait_for_replicas(server, [3, 2], [2])
    mock.start(3)
    wait_for_replicas(server, [3, 2], [2, 3])


def test_a_reassignment_completes_once_its_target_runs(three):
    mock, server = three
    create(server, [1, 2])
    mock.kill(3)
    assert reassign(server, [2, 3]) == 0
    wait_for_replicas(server, [2, 3, 1], [1, 2])
    mock.start(3)
    wait_for_replicas(server, [2, 3], [2, 3])
    assert reassign(server, [1]) == 0
    wait_for_replicas(server, [1], [1])


def test_offsets_survive_their_coordinator(three):
    mock, server = three
    create(server, [1])
    servers = mock.bootstrap_server.split(",")
    assert [commit(address, 5, group="b") for address in servers] == [16, 16, 0]
    mock.kill(3)
    wait_until(lambda: send(server, "FindCoordinator", 3, key="b").node_id == 1, "the group has moved")
    assert fetch_offsets(server, "b") == [5]


def test_offsets_take_part_in_fork_and_reset(mock):
    commit(mock.bootstrap_server, 5)
    fork = mock.fork()
    commit(fork.bootstrap_server, 6)
    assert fetch_offsets(mock.bootstrap_server) == [5]
    assert fetch_offsets(fork.bootstrap_server) == [6]
    fork.reset()
    mock.reset()
    assert fetch_offsets(mock.bootstrap_server) == []
    assert fetch_offsets(fork.bootstrap_server) == [5]


def test_every_fault_compares_offsets(mock):
    commit(mock.bootstrap_server, 5)
    expected = capture_state(mock._cluster)
    commit(mock.bootstrap_server, 6)
    assert Comparison(expected, expected).difference(capture_state(mock._cluster), expected) == [
        'unexpected: CommittedOffset group="g" topic="t" partition=0 offset=6',
        'missing: CommittedOffset group="g" topic="t" partition=0 offset=5',
    ]


@pytest.mark.parametrize(("release", "code", "operations"), [("3.9", 35, 328), ("4.4", 69, 3400)])
def test_group_descriptions_depend_on_the_release(release, code, operations):
    with running(release=release, broker_listen=ANYWHERE) as mock:
        assert send(mock.bootstrap_server, "ConsumerGroupDescribe", 0, group_ids=["g"]).groups[0].error_code == code
        response = send(mock.bootstrap_server, "DescribeGroups", 5, groups=["g"], include_authorized_operations=True)
        assert response.groups[0].authorized_operations == operations


def test_long_metadata_is_rejected(mock):
    assert [commit(mock.bootstrap_server, length, "é" * length) for length in (4096, 4097)] == [0, 12]
    assert fetch_offsets(mock.bootstrap_server) == [4096]


def test_a_joining_broker_discards_the_offsets_with_a_warning(mock, caplog):
    commit(mock.bootstrap_server, 5)
    view = View(mock.cluster_id)
    with Client(port_of(mock.bootstrap)) as client:
        view.brokers[7] = client.ask(registered(7).message(view), 4).broker_epoch
        client.ask(unfenced(7).message(view), 1)
    wait_until(lambda: "offsets of 1 group(s) are discarded" in caplog.text, "the warning is logged")
    assert fetch_offsets(mock.bootstrap_server) == 16
    assert fetch(mock.bootstrap_server, 0) == 6


def test_a_fetch_waits_unless_its_topic_is_deleted(mock):
    server = mock.bootstrap_server
    with ThreadPoolExecutor() as pool:
        waiting = pool.submit(fetch, server, 60_000)
        start = time.monotonic()
        assert fetch(server, 100) == 0
        assert time.monotonic() - start >= 0.1
        assert not waiting.done()
        send(server, "DeleteTopics", 5, topic_names=["t"], timeout_ms=1000)
        assert waiting.result(20) == 3


@pytest.mark.filterwarnings("error")
async def test_a_closed_connection_may_drop_a_pending_response():
    header = messages.RequestHeader(request_api_key=16)
    context = requests.RequestContext(
        Request(header, 1, messages.ListGroupsRequest()), requests.Client("c", kind="broker")
    )
    async with harness.running() as peer:
        peer.controller.answer(context)
        assert (await peer.controller.answer(context)).body.groups == []


def test_a_write_without_a_timeout_times_out(mock):
    for server in (mock.bootstrap, mock.bootstrap_server):
        assert reassign(server, [1], timeout_ms=0) == 7
        assert (
            send(server, "ElectLeaders", 1, topic_partitions=None, timeout_ms=0).error_code
            == ErrorCode.REQUEST_TIMED_OUT
        )
        topics = [{"name": "t", "count": 2, "assignments": None}]
        assert (
            send(server, "CreatePartitions", 2, topics=topics, timeout_ms=0).results[0].error_code
            == ErrorCode.REQUEST_TIMED_OUT
        )
    assert len(metadata(server, "t").topics[0].partitions) == 1


@pytest.mark.parametrize("address", [None, "localhost:1"])
def test_advertised_listeners_is_reported_if_set(address):
    with running(broker_listen=ANYWHERE, **({"broker_advertise": address} if address else {})) as mock:
        server = mock.bootstrap_server
        response = send(server, "DescribeConfigs", 4, resources=[{"resource_type": 4, "resource_name": "3000"}])
        configs = {config.name: config.value for config in response.results[0].configs}
        assert configs["advertised.listeners"] == (address and f"PLAINTEXT://{address}")
        assert configs["listeners"].endswith(f"PLAINTEXT://{server}")
        assert configs["log.dir"] == send(server, "DescribeLogDirs", 4).results[0].log_dir
