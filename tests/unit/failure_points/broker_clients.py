"""Options and small clients for the tests of every-fault at broker listeners."""

from tests.unit.broker_role.requests import send

BROKERS = {
    "broker_listen": "127.0.0.1:0",
    "broker_session_timeout_ms": 100,
    "controller_quorum_fetch_timeout_ms": 20,
}


def get_server(mock, node_id=3002):
    """The address of one broker. A kill fault crashes 3000, so the default survives it."""
    return mock.bootstrap_server.split(",")[node_id - 3000]


def read_metadata(mock, *topics):
    names = [{"name": name} for name in topics]
    return send(get_server(mock), "Metadata", 9, topics=names, allow_auto_topic_creation=False)


def wait_until_dead_brokers_are_fenced(mock):
    def are_fenced():
        brokers = mock.cluster.state.committed.brokers
        return all(brokers[node_id].fenced for node_id in mock.cluster.raft.dead)

    mock.wait_for(are_fenced)


def list_offset(mock):
    """Ask the leader of t-0 for its offset, once, and return the error code."""
    leader = read_metadata(mock, "t").topics[0].partitions[0].leader_id
    assert leader >= 0, "no leader"
    response = send(get_server(mock, leader), "ListOffsets", 7, topics=[{"name": "t", "partitions": [{}]}])
    return response.topics[0].partitions[0].error_code
