"""Options and small clients for the tests of every-fault at broker listeners."""

from tests.support.mocks.requests import send

FIRST_NODE_ID = 3000
LAST_NODE_ID = 3002

# The short timeouts make fencing and elections after a kill quick.
BROKER_OPTIONS = {
    "broker_listen": "127.0.0.1:0",
    "broker_session_timeout_ms": 100,
    "controller_quorum_fetch_timeout_ms": 20,
}


def get_server(mock, node_id=LAST_NODE_ID):
    """Return the address of one broker. A kill fault crashes the first node, so the default survives it."""
    addresses = mock.bootstrap_server.split(",")
    return addresses[node_id - FIRST_NODE_ID]


def read_metadata(mock, *topics):
    """Return the last broker's Metadata response for these topics."""
    names = [{"name": name} for name in topics]
    return send(get_server(mock), "Metadata", version=9, topics=names, allow_auto_topic_creation=False)


def wait_until_dead_brokers_are_fenced(mock):
    def are_fenced():
        brokers = mock.cluster.state.committed.brokers
        return all(brokers[node_id].fenced for node_id in mock.cluster.raft.dead)

    mock.wait_for(are_fenced)


def list_offset(mock):
    """Ask the leader of t-0 for its offset, once, and return the error code."""
    leader = read_metadata(mock, "t").topics[0].partitions[0].leader_id
    assert leader >= 0, "no leader"
    response = send(get_server(mock, leader), "ListOffsets", version=7, topics=[{"name": "t", "partitions": [{}]}])
    return response.topics[0].partitions[0].error_code
