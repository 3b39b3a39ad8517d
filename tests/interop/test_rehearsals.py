"""Runs docs/guides/upgrades/rehearsal.md on a copy of a running Kafka cluster, which must not be affected.

The cluster has the real broker 1, and the mock brokers 2 and 3.
`make soak` runs this with more releases than the newest. Covers N4 of docs/dev/requirements.md.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import AbstractContextManager, ExitStack, contextmanager
from pathlib import Path
from typing import Literal, NamedTuple

import pytest

from kafkaproto.client.blocking import AdminClient
from kafkaproto.messages import (
    AlterPartitionReassignmentsRequest,
    AlterPartitionReassignmentsResponse,
    CreateTopicsRequest,
    CreateTopicsResponse,
)
from kafkaproto.messages.alter_partition_reassignments_request import ReassignablePartition, ReassignableTopic
from kafkaproto.messages.create_topics_request import CreatableReplicaAssignment, CreatableTopic
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.real_kafka.main_classes import main_class
from mockcontroller.testing.plugin import GetKafkaTools
from tests.support.docs.console import Session
from tests.support.docs.pages import Reader
from tests.support.mocks.broker_process import running_broker_process
from tests.support.paths import ROOT
from tests.support.real_kafka.nodes import RealBroker, RealController, RealNode, reserve_port

pytestmark = pytest.mark.soak

PAGE, _, _ = (ROOT / "docs/guides/upgrades/rehearsal.md").read_text("utf-8").partition("## Rehearse the roll")
"""The part that needs a real cluster."""
FROM_ASSIGNMENTS = -1
"""The partition count and replication factor that CreateTopics requires with explicit assignments."""


class Cluster(NamedTuple):
    """The real nodes of the cluster that is copied. ``bootstrap`` is the broker's address."""

    controller: RealNode
    broker: RealNode
    bootstrap: str


@contextmanager
def running_separate_nodes(version: str) -> Iterator[Cluster]:
    with (
        RealController(version, node_id=3000, quorum="dynamic", metadata_version="4.0") as controller,
        RealBroker(controller, node_id=1) as broker,
    ):
        yield Cluster(controller, broker, broker.bootstrap)


@contextmanager
def running_combined_node(
    version: str, *, quorum: Literal["static", "dynamic"], metadata_version: str
) -> Iterator[Cluster]:
    port = reserve_port()
    broker_port = reserve_port()
    combined_properties = {
        "process.roles": "broker,controller",
        "listeners": f"CONTROLLER://127.0.0.1:{port},PLAINTEXT://127.0.0.1:{broker_port}",
        "listener.security.protocol.map": "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT",
    }
    with RealController(
        version, node_id=1, quorum=quorum, metadata_version=metadata_version, properties=combined_properties, port=port
    ) as node:
        yield Cluster(controller=node, broker=node, bootstrap=f"127.0.0.1:{broker_port}")


def running_source_cluster(version: str) -> AbstractContextManager[Cluster]:
    """Run a cluster whose topology depends on the release, so that the releases together cover three topologies."""
    if version == "4.0.2":
        return running_combined_node(version, quorum="static", metadata_version="3.9")
    if version == "4.2.1":
        return running_combined_node(version, quorum="dynamic", metadata_version="4.0")
    return running_separate_nodes(version)


def write_orders(cluster: Cluster) -> None:
    """Write three records to a partition whose ISR has all three brokers."""
    tools = cluster.broker.tools
    connection = ("--bootstrap-server", cluster.bootstrap, "--topic", "orders")
    created = tools.run(
        main_class("kafka-topics", tools.version), *connection, "--create", "--replica-assignment", "1:2:3"
    )
    assert created.returncode == 0, created.stderr
    producer_class = main_class("kafka-console-producer", tools.version)
    produced = tools.run(producer_class, *connection, "--request-required-acks", "1", stdin="one\ntwo\nthree\n")
    assert produced.returncode == 0, produced.stderr


def create_unsynced_partition(cluster: Cluster) -> None:
    """Create ``unsynced-0``, whose replica on broker 1 is not in sync, so that only an unclean election can choose it.

    Broker 2 leads it and serves no records, so the added replica never catches up.
    """
    partition = ReassignablePartition(partition_index=0, replicas=[2, 1])
    reassignment = AlterPartitionReassignmentsRequest(
        topics=[ReassignableTopic(name="unsynced", partitions=[partition])]
    )
    creation = CreatableTopic(
        name="unsynced",
        num_partitions=FROM_ASSIGNMENTS,
        replication_factor=FROM_ASSIGNMENTS,
        assignments=[CreatableReplicaAssignment(partition_index=0, broker_ids=[2])],
    )
    with AdminClient(bootstrap_controllers=cluster.controller.bootstrap) as admin:
        created = admin.request(CreateTopicsRequest(topics=[creation]), CreateTopicsResponse)
        assert created.topics[0].error_code == ErrorCode.NONE
        reassigned = admin.request(reassignment, AlterPartitionReassignmentsResponse)
        assert reassigned.responses[0].partitions[0].error_code == ErrorCode.NONE


def count_registrations(cluster: Cluster) -> int:
    return cluster.controller.log().count("RegisterBrokerRecord(")


def test_n4_documented_rehearsal_leaves_the_source_cluster_untouched(
    any_release: str, kafka_tools: GetKafkaTools, tmp_path: Path
) -> None:
    kafka_tools(any_release)  # Skips the test if this release cannot run.
    with running_source_cluster(any_release) as cluster, ExitStack() as mock_brokers:
        for broker_id in ("2", "3"):
            process = running_broker_process("-C", cluster.controller.bootstrap, "--id", broker_id)
            mock_brokers.enter_context(process).ready()
        write_orders(cluster)
        create_unsynced_partition(cluster)
        before = count_registrations(cluster)
        assert before > 0
        # Point the page's example paths at this cluster.
        page = PAGE.replace("/var/lib/kafka/data", str(cluster.broker.data_folder))
        page = page.replace("/var/lib/kafka/metadata", str(cluster.controller.data_folder))
        directory = tmp_path / "my rehearsal"  # The space checks the quoting in the page's commands.
        directory.mkdir()

        with Session(directory) as session:
            # Runs each example, and compares its output with the page.
            Reader(directory, session).read(page)

        assert count_registrations(cluster) == before
