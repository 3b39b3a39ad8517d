"""Tests that the searches of ``wait_for`` continue where they have stopped, and start over if they must."""

from kafkaproto.protocol.api_keys import ApiKey
from mockcontroller import running, running_cluster
from mockcontroller.embedded.searches import RecordSearch, RequestSearch
from tests.support.mocks.requests import send


def test_request_search_finds_a_request_that_arrives_later():
    with running() as mock:
        search = RequestSearch(mock.received, ApiKey.DESCRIBE_CLUSTER)
        for _ in range(3):
            assert search.find() is None
            send(mock.bootstrap, "ApiVersions", 0)
        send(mock.bootstrap, "DescribeCluster", 0)

        assert search.find() is mock.received[3]


def test_request_search_starts_over_after_a_clear():
    with running() as mock:
        search = RequestSearch(mock.received, ApiKey.DESCRIBE_CLUSTER)
        for _ in range(2):
            send(mock.bootstrap, "ApiVersions", 0)
        assert search.find() is None
        mock.clear()
        for api in ("DescribeCluster", "ApiVersions", "ApiVersions"):
            send(mock.bootstrap, api, 0)

        assert search.find() is mock.received[0]


def test_record_search_starts_over_after_a_reset():
    with running_cluster(nodes="1=4.4,2=4.4,3=4.4") as cluster:
        cluster.clear()
        search = RecordSearch(cluster.backend, cluster.received, "RegisterControllerRecord")
        for node_id in (2, 3, 1):
            cluster.elect(node_id)
            assert search.find() is None
        cluster.reset()
        cluster.add("4=4.4")
        for node_id in (2, 3, 1):
            cluster.elect(node_id)

        assert search.find().controller_id == 4
