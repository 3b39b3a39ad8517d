"""Fills real brokers with several segments, deletes the old ones, and repairs that as an ending advises."""

from __future__ import annotations

import re

import confluent_kafka
import trio

from kafkaproto.client import Address, ClientConfig, Connection
from kafkaproto.client.connect import open_connection, open_stream
from kafkaproto.common.constants import DEBUGGING_REPLICA_ID
from kafkaupgrade.inspection.list_offsets import EARLIEST, list_offsets

from .kafka_scripts import install_scripts
from .node import COMBINED, CONTROLLER, MIN_ISR
from .planner import run_gate
from .polling import TIMEOUT_S

NODES = dict.fromkeys((1, 2, 3), COMBINED)
ROTATIONS = [[1, 2, 3], [2, 3, 1], [3, 1, 2]]
SMALL_SEGMENTS = {"segment.bytes": "1048576", MIN_ISR: "2"}
VALUE = bytes(10_000)
RECORD_COUNT = 350


def read_offsets(node, topics, selector=EARLIEST):
    """Return the offset that this broker's own replica of each topic has, or -1."""
    address = Address.parse(node.broker_address)
    config = ClientConfig()

    async def read():
        deadline = trio.current_time() + TIMEOUT_S
        connection = await open_connection(
            open_stream, address, config, lambda stream: Connection(stream, address, config), deadline
        )
        try:
            indexes = {topic: [0] for topic in topics}
            return await list_offsets(connection, indexes, selector, deadline, replica_id=DEBUGGING_REPLICA_ID)
        finally:
            await connection.aclose()

    return {topic.name: topic.partitions[0].offset for topic in trio.run(read).topics}


def boot_with_records(cluster, release, config=(), *, roles=NODES, settings=None):
    """Return topics with several segments, of which each broker is the preferred leader of one."""
    cluster.settings["auto.leader.rebalance.enable"] = "false"
    cluster.boot(release, roles, settings=settings)
    install_scripts(cluster)
    broker_ids = [node_id for node_id, role in roles.items() if role != CONTROLLER]
    topics = [f"orders{node_id}" for node_id in broker_ids]
    producer = confluent_kafka.Producer(cluster.topics.make_client_config() | {"batch.num.messages": 5})
    for shift, topic in enumerate(topics):
        cluster.topics.create_empty(topic, SMALL_SEGMENTS | dict(config), broker_ids[shift:] + broker_ids[:shift])
        for number in range(RECORD_COUNT):
            producer.produce(topic, VALUE, key=str(number))
    assert producer.flush(TIMEOUT_S) == 0
    cluster.topics.create("traffic", {MIN_ISR: "1"})
    return topics


def restart_as_planned(cluster, planned):
    node = cluster.nodes[planned["nodeId"]]
    node.stop()
    node.change_as_planned(planned)
    cluster.launch(node)


def lose_old_segments(cluster, planned):
    """Restart a node as a cleanup of old log files would."""
    node = cluster.nodes[planned["nodeId"]]
    node.stop()
    for directory in node.data_folder.glob("orders*"):
        *old_segments, _ = sorted(directory.glob("*.log"))
        for path in old_segments:
            path.unlink()
    node.change_as_planned(planned)
    cluster.launch(node)
    return node


def repair_replicas(cluster, ending):
    """Take the steps that this ending prints for its node."""
    node = cluster.nodes[ending["nodeId"]]
    gate, query = re.findall(r"(?m)^kafka-\S+ .*", ending["goOn"])[:2]
    assert run_gate(cluster, gate, TIMEOUT_S)["outcome"] == "passed"
    node.stop()
    leader_offsets = dict(re.findall(r"(?m)^(\S+):0:(\d+)$", cluster.shell.run(query).stdout))
    for topic, limit in re.findall(r"(\S+)-0 \(below (\d+)\)", ending["goOn"]):
        assert int(leader_offsets[topic]) < int(limit)
        (node.data_folder / f"{topic}-0").rename(node.folder / f"{topic}-0")
    cluster.start(node)
