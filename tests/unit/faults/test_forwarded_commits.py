"""A commit fault applies at the leader to a write that a follower's broker listener forwards."""

from mockcontroller import running_cluster
from tests.unit.broker_role.requests import send


def test_a_forwarded_commit_fails_at_the_leader():
    with running_cluster(nodes="1=4.4,2=4.4", broker_listen="127.0.0.1:0") as cluster:
        epoch = cluster.cluster.raft.epoch
        cluster.fault("CreateTopics commit=fail")

        topic = {"name": "orders", "num_partitions": 1, "replication_factor": 1}
        send(cluster.nodes[2].bootstrap_server, "CreateTopics", version=7, topics=[topic])

        assert cluster.cluster.raft.epoch == epoch + 1
