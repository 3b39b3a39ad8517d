"""docs/rehearsal.md with real Kafka, while the cluster that was copied runs and stays as it is (N4).

`make live-test` runs this with more releases than the newest.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Literal, NamedTuple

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
from tests.unit.docs.console import ROOT, Session
from tests.unit.docs.pages import Reader
from tests.unit.mock_broker.process import started

from .real_kafka import RealBroker, RealController, RealNode, free_port

PAGE = (ROOT / "docs" / "rehearsal.md").read_text("utf-8")


class Cluster(NamedTuple):
    """``bootstrap`` is the address of broker 1. A combined node is controller and broker."""

    controller: RealNode
    broker: RealNode
    bootstrap: str


class Kind(NamedTuple):
    """What the cluster was that is copied."""

    metadata_version: str
    quorum: Literal["static", "dynamic"] = "dynamic"
    combined: bool = False


KINDS = {"4.2.1": Kind("4.0", combined=True), "4.0.2": Kind("3.9", "static", combined=True)}
"""By release.  Of any other, controller and broker are two nodes."""


@contextmanager
def running(version: str) -> Iterator[Cluster]:
    """The cluster that is copied."""
    kind = KINDS.get(version, Kind("4.0"))
    port = free_port()
    brokers_port = free_port()
    both = {
        "process.roles": "broker,controller",
        "listeners": f"CONTROLLER://127.0.0.1:{port},PLAINTEXT://127.0.0.1:{brokers_port}",
        "listener.security.protocol.map": "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT",
    }
    with RealController(
        version, 1 if kind.combined else 3000, kind.quorum, metadata_version=kind.metadata_version,
        properties=both if kind.combined else None, port=port if kind.combined else 0,
    ) as controller:  # fmt: skip
        if kind.combined:
            yield Cluster(controller, controller, f"127.0.0.1:{brokers_port}")
        else:
            with RealBroker(controller) as broker:
                yield Cluster(controller, broker, broker.bootstrap)


def write_orders(cluster: Cluster) -> None:
    """Three messages in a partition that all three brokers are said to have in sync."""
    tools = cluster.broker.tools
    at = ("--bootstrap-server", cluster.bootstrap, "--topic", "orders")
    for tool, more, said in (
        ("kafka-topics", ("--create", "--replica-assignment", "1:2:3"), ""),
        ("kafka-console-producer", ("--request-required-acks", "1"), "one\ntwo\nthree\n"),
    ):
        done = tools.run(main_class(tool, tools.version), *at, *more, stdin=said)
        assert done.returncode == 0, done.stderr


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
        num_partitions=-1,
        replication_factor=-1,
        assignments=[CreatableReplicaAssignment(partition_index=0, broker_ids=[2])],
    )
    with AdminClient(bootstrap_controllers=cluster.controller.bootstrap) as admin:
        created = admin.request(CreateTopicsRequest(topics=[creation]), CreateTopicsResponse)
        assert created.topics[0].error_code == ErrorCode.NONE
        reassigned = admin.request(reassignment, AlterPartitionReassignmentsResponse)
        assert reassigned.responses[0].partitions[0].error_code == ErrorCode.NONE


def registrations(cluster: Cluster) -> int:
    """How often the controller has taken a broker's registration."""
    return cluster.controller.log().count("RegisterBrokerRecord(")


def test_n4_it_is_as_the_page_says(any_release: str, kafka_tools: GetKafkaTools, tmp_path: Path) -> None:
    """Nothing registers at the real cluster's controller meanwhile."""
    kafka_tools(any_release)
    with running(any_release) as cluster, ExitStack() as others:
        for number in ("2", "3"):
            others.enter_context(started("-C", cluster.controller.bootstrap, "--id", number)).ready()
        write_orders(cluster)
        create_unsynced_partition(cluster)
        before = registrations(cluster)
        assert before > 0
        page = PAGE.replace("/var/lib/kafka/data", str(cluster.broker.data_folder))
        page = page.replace("/var/lib/kafka/metadata", str(cluster.controller.data_folder))
        folder = tmp_path / "my rehearsal"
        folder.mkdir()
        with Session(folder) as session:
            Reader(folder, session).read(page)
        assert registrations(cluster) == before
