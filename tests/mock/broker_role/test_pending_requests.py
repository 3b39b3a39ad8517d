"""Tests how long a request to a mock broker waits, and what ends the wait."""

import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from kafkaproto import messages
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.frames import Request
from mockcontroller import running_cluster
from mockcontroller.exchange import requests
from tests.mock.embedded.broker_metadata import ANY_PORT, request_metadata
from tests.support.mocks import controller_harness as harness
from tests.support.mocks.requests import create_assigned_topic, fetch, reassign, send


@pytest.fixture
def mock():
    """A cluster whose only broker, 1, has the single partition of the topic ``t``."""
    with running_cluster(nodes="1=4.4", broker_listen=ANY_PORT) as mock:
        create_assigned_topic(mock.bootstrap_server, replicas=[1])
        yield mock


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
async def test_closed_connection_may_drop_a_pending_response(monkeypatch):
    """Dropping the first response without awaiting it must not cause a warning."""
    # A response is pending only if it needs a second time slice.
    monkeypatch.setattr("mockcontroller.exchange.pacing._SLICE_S", 0)
    header = messages.RequestHeader(request_api_key=ApiKey.DESCRIBE_GROUPS)
    request = Request(header, header_version=1, body=messages.DescribeGroupsRequest(groups=["a"]))
    context = requests.RequestContext(request, requests.Client("c", kind="broker"))
    async with harness.running_controller() as peer:
        peer.controller.answer(context)
        assert len((await peer.controller.answer(context)).body.groups) == 1


def check_writes_time_out(server):
    assert reassign(server, replicas=[1], timeout_ms=0) == ErrorCode.REQUEST_TIMED_OUT

    response = send(server, "ElectLeaders", version=1, topic_partitions=None, timeout_ms=0)
    assert response.error_code == ErrorCode.REQUEST_TIMED_OUT

    topics = [{"name": "t", "count": 2, "assignments": None}]
    response = send(server, "CreatePartitions", version=2, topics=topics, timeout_ms=0)
    assert response.results[0].error_code == ErrorCode.REQUEST_TIMED_OUT


def test_write_with_a_timeout_of_zero_times_out_at_both_listeners(mock):
    for server in (mock.bootstrap, mock.bootstrap_server):
        check_writes_time_out(server)
    assert len(request_metadata(mock.bootstrap_server, "t").topics[0].partitions) == 1
