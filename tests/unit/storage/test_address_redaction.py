"""S3: what a rehearsal answers leads no client to a node of the cluster that was copied."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

from kafkaproto.messages import (
    DescribeClusterRequest,
    DescribeConfigsRequest,
    DescribeQuorumRequest,
    UpdateRaftVoterRequest,
)
from kafkaproto.messages.base import Message
from kafkaproto.messages.describe_configs_request import DescribeConfigsResource
from kafkaproto.messages.describe_quorum_request import PartitionData, TopicData
from mockcontroller import running, running_cluster
from mockcontroller.metadata.address_redaction import LEFT_OUT_HOST
from tests.unit.storage.broker_sample import BROKER, COPIED_HOST
from tests.unit.storage.client import Client
from tests.unit.storage.samples import cluster_directory

QUESTIONS: list[tuple[Message, int]] = [
    (DescribeClusterRequest(endpoint_type=2), 1),
    (DescribeClusterRequest(endpoint_type=2, include_fenced_brokers=True), 2),
    (DescribeQuorumRequest(topics=[TopicData(topic_name="__cluster_metadata", partitions=[PartitionData()])]), 2),
    (UpdateRaftVoterRequest(), 0),
    *(
        (DescribeConfigsRequest(resources=[DescribeConfigsResource(resource_type=4, resource_name=str(one))]), 4)
        for one in (1, 70)
    ),
]


def answers(port: int) -> bytes:
    with Client(port) as client:
        return b"".join(client.frame(*one) for one in QUESTIONS)


@pytest.mark.parametrize("dynamic", [True, False])
def test_no_answer_names_an_address_of_the_copy(tmp_path: Path, dynamic: bool) -> None:
    """Neither in the rehearsal, nor when it goes on later, nor with several nodes; the mock's own stands there."""
    root = cluster_directory(tmp_path / "source", dynamic=dynamic, more=[BROKER])
    copy = tmp_path / "copy"
    starts: list[dict[str, Any]] = [{"from_": root}, {"from_": root, "data_dir": copy}, {"data_dir": copy}]
    for options in starts:
        with running(**options) as mock, Client(mock.port) as client:
            assert client.listed() == dict.fromkeys((1, 2, 3, 9990, 9991), mock.port)
            found = answers(mock.port)
        assert COPIED_HOST.encode() not in found
        assert LEFT_OUT_HOST.encode() not in found
    with running_cluster(from_=root, nodes="1=4.4,2=4.4") as cluster:
        for node in cluster.nodes.values():
            found = answers(node.port)
            assert COPIED_HOST.encode() not in found
            assert LEFT_OUT_HOST.encode() not in found


def test_a_node_that_registers_is_told_where_it_is(tmp_path: Path) -> None:
    root = cluster_directory(tmp_path / "source")
    with running(from_=root, data_dir=tmp_path / "copy") as mock, Client(mock.port) as client:
        assert client.register(2, 19093) == 0
        assert client.listed() == dict.fromkeys((1, 3, 9990, 9991), mock.port) | {2: 19093}
        # The voters' record still lacks the address; the registration has it.
        assert COPIED_HOST.encode() in client.frame(*QUESTIONS[2])
    with running(data_dir=tmp_path / "copy") as again, Client(again.port) as client:
        assert client.listed() == dict.fromkeys((1, 3, 9990, 9991), again.port) | {2: 19093}


def test_a_directory_that_is_gone_on_with_keeps_its_addresses(tmp_path: Path) -> None:
    """That is no copy: the mock stands in for a node of that cluster."""
    with running(data_dir=cluster_directory(tmp_path)) as mock, Client(mock.port) as client:
        assert client.listed() == {1: mock.port, 2: 9002, 3: 9003, 9990: 18990, 9991: 18991}
