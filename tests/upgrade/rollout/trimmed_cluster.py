"""A serving cluster whose replicas lose their oldest records, and what a run on it reports."""

from contextlib import asynccontextmanager

from kafkaproto.common.constants import ConfigResourceType
from kafkaproto.messages import (
    ConfigRecord,
    ElectLeadersRequest,
    PartitionChangeRecord,
)
from tests.upgrade.property.specs import TopicSpec
from tests.upgrade.rollout.serving_cluster import FIRST, QUICK, serve
from tests.upgrade.rollout.simulated_logs import HOUR_MS, SimulatedLogs

LOSS = f"data-loss={FIRST}"
LOST = 305
DAY = {"retention.ms": str(24 * HOUR_MS)}
COMPACTED = {"cleanup.policy": "compact"}
LED = TopicSpec("orders", ((FIRST, 3, 1),))
ONE_NODE = {"max_nodes": 1, **QUICK}


@asynccontextmanager
async def serve_logs(directory, *topics, configs=(), expired_count=0, **fields):
    """Yield a cluster and its logs. The first ``expired_count`` records are older than `DAY`."""
    async with serve(directory, *topics, **fields) as cluster:
        for name, value in dict(configs).items():
            resource = {"resource_type": ConfigResourceType.TOPIC, "resource_name": "orders"}
            await cluster.simulated.write(ConfigRecord(**resource, name=name, value=value))
        logs = SimulatedLogs(cluster)
        logs.ages_ms[:expired_count] = [25 * HOUR_MS] * expired_count
        yield cluster, logs


def trim_at_start(cluster, logs, offset=LOST, **selection):
    cluster.on_start = lambda node_id: node_id == FIRST and logs.trim(FIRST, offset, **selection)


async def elect(cluster, node_id, index=0):
    topic_id = cluster.simulated.image.topics.find("orders").topic_id
    await cluster.simulated.write(PartitionChangeRecord(topic_id=topic_id, partition_id=index, leader=node_id))
    await cluster.simulated.settle()


def elect_during_command(cluster, index=0):
    """Let Kafka elect the first broker before the run has seen its new process."""
    start = cluster.start

    async def start_and_elect(node_id):
        await start(node_id)
        if node_id == FIRST:
            await elect(cluster, FIRST, index)

    cluster.start = start_and_elect


def list_elections(cluster):
    requests = [body for _, body in cluster.requests if isinstance(body, ElectLeadersRequest)]
    topics = [topic for request in requests for topic in request.topic_partitions]
    return list(dict.fromkeys((topic.topic, index) for topic in topics for index in topic.partitions))


def find_gap(ending, text):
    return next((gap for gap in ending.fields["notVerified"] if text in gap), None)


def is_verified(cluster):
    return "first offsets" in cluster.list_events("restarted")[0].fields["verified"]
