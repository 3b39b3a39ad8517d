"""A commit fault applies at the leader to a write that a follower's broker listener forwards."""

from mockcontroller import running_cluster
from tests.support.mocks.requests import send

TOPIC = {"name": "orders", "num_partitions": 1, "replication_factor": 1}


def test_a_forwarded_commit_fails_at_the_leader():
    with running_cluster(nodes="1=4.4,2=4.4", broker_listen="127.0.0.1:0") as cluster:
        epoch = cluster.cluster.raft.epoch
        cluster.fault("CreateTopics commit=fail")

        send(cluster.nodes[2].bootstrap_server, "CreateTopics", version=7, topics=[TOPIC])

        assert cluster.cluster.raft.epoch == epoch + 1


def test_a_commit_fault_outlasts_the_election_that_its_request_waits_for():
    options = {"broker_listen": "127.0.0.1:0", "controller_quorum_fetch_timeout_ms": 50}
    with running_cluster(nodes="1=4.4,2=4.4,3=4.4", **options) as cluster:
        epoch = cluster.cluster.raft.epoch
        cluster.fault("CreateTopics kill commit=fail")

        send(cluster.nodes[2].bootstrap_server, "CreateTopics", version=7, topics=[TOPIC])

        assert cluster.cluster.raft.epoch == epoch + 2
