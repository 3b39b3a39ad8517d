"""The usual layout of a cluster: three controllers and three brokers."""

from tests.support.mocks.requests import send

CONTROLLER_IDS = [1, 2, 3]
BROKER_IDS = [11, 12, 13]


def separate_roles(release: str = "4.4") -> str:
    """Return the value of ``--nodes`` for that layout."""
    controllers = [f"{node_id}={release}/roles=controller" for node_id in CONTROLLER_IDS]
    brokers = [f"{node_id}={release}/roles=broker" for node_id in BROKER_IDS]
    return ",".join([*controllers, *brokers])


def describe_quorum(cluster):
    """Return the directory ids of the voters and of the observers by node id, as the leader reports them."""
    topic = {"topic_name": "__cluster_metadata", "partitions": [{"partition_index": 0}]}
    partition = send(cluster.active.bootstrap, "DescribeQuorum", 2, topics=[topic]).topics[0].partitions[0]
    assert partition.error_code == 0
    return tuple(
        {replica.replica_id: replica.replica_directory_id for replica in replicas}
        for replicas in (partition.current_voters, partition.observers)
    )
