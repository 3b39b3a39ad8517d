"""Tests that no response of a copied cluster leads a client to a node of the original (S3).

`write_cluster_directory` writes the directory of node 1 in a quorum of 1, 2 and 3, last led by 2, at metadata.version
25. The stale controller 9990 and the decommissioned 9991 are registered too. Each port is 9000 plus the node id.
`COPIED_HOST` is their host, and that of `Client.register`. A copy stores `LEFT_OUT_HOST` in its place.
Ids such as S3 refer to docs/dev/requirements.md.
"""

from __future__ import annotations

from pathlib import Path

import pytest

from kafkaproto.common.constants import CONTROLLER_ENDPOINTS, ConfigResourceType
from kafkaproto.kraft.metadata.address_redaction import LEFT_OUT_HOST
from kafkaproto.messages import (
    DescribeClusterRequest,
    DescribeConfigsRequest,
    DescribeQuorumRequest,
    UpdateRaftVoterRequest,
)
from kafkaproto.messages.base import Message
from kafkaproto.messages.describe_configs_request import DescribeConfigsResource
from kafkaproto.messages.describe_quorum_request import PartitionData, TopicData
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller import running, running_cluster
from tests.mock.storage.broker_sample import BROKER, COPIED_HOST
from tests.support.kraft.metadata_directories import write_cluster_directory
from tests.support.mocks.blocking_client import Client

DESCRIBE_QUORUM = DescribeQuorumRequest(
    topics=[TopicData(topic_name="__cluster_metadata", partitions=[PartitionData()])]
)


def build_describe_configs(node_id: int) -> DescribeConfigsRequest:
    resource = DescribeConfigsResource(resource_type=ConfigResourceType.BROKER, resource_name=str(node_id))
    return DescribeConfigsRequest(resources=[resource])


REQUESTS: list[tuple[Message, int]] = [
    (DescribeClusterRequest(endpoint_type=CONTROLLER_ENDPOINTS), 1),
    (DescribeClusterRequest(endpoint_type=CONTROLLER_ENDPOINTS, include_fenced_brokers=True), 2),
    (DESCRIBE_QUORUM, 2),
    (UpdateRaftVoterRequest(), 0),
    (build_describe_configs(1), 4),
    (build_describe_configs(BROKER.broker_id), 4),
]
"""The requests whose responses can hold an address, each with its version."""


def collect_responses(port: int) -> bytes:
    with Client(port) as client:
        return b"".join(client.frame(request, version) for request, version in REQUESTS)


@pytest.mark.parametrize("dynamic", [True, False])
def test_no_response_has_an_address_of_the_original(tmp_path: Path, dynamic: bool) -> None:
    """The mock's own address replaces them in memory, in a data directory, and after a restart."""
    root = write_cluster_directory(tmp_path / "source", dynamic=dynamic, extra_records=[BROKER])
    copy = tmp_path / "copy"
    starts = [{"from_": root}, {"from_": root, "data_dir": copy}, {"data_dir": copy}]
    for options in starts:
        with running(**options) as mock, Client(mock.port) as client:
            assert client.list_controller_ports() == dict.fromkeys((1, 2, 3, 9990, 9991), mock.port)
            responses = collect_responses(mock.port)
        assert COPIED_HOST.encode() not in responses
        assert LEFT_OUT_HOST.encode() not in responses


@pytest.mark.parametrize("dynamic", [True, False])
def test_no_node_of_a_copied_cluster_returns_an_address_of_the_original(tmp_path: Path, dynamic: bool) -> None:
    root = write_cluster_directory(tmp_path, dynamic=dynamic, extra_records=[BROKER])
    with running_cluster(from_=root, nodes="1=4.4,2=4.4") as cluster:
        for node in cluster.nodes.values():
            responses = collect_responses(node.port)
            assert COPIED_HOST.encode() not in responses
            assert LEFT_OUT_HOST.encode() not in responses


def test_new_registration_keeps_its_address(tmp_path: Path) -> None:
    root = write_cluster_directory(tmp_path / "source")
    with running(from_=root, data_dir=tmp_path / "copy") as mock, Client(mock.port) as client:
        assert client.register(2, port=19093) == ErrorCode.NONE
        assert client.list_controller_ports() == dict.fromkeys((1, 3, 9990, 9991), mock.port) | {2: 19093}
        # The voters' record still lacks the address; the registration has it.
        assert COPIED_HOST.encode() in client.frame(DESCRIBE_QUORUM, version=2)
    with running(data_dir=tmp_path / "copy") as restarted, Client(restarted.port) as client:
        assert client.list_controller_ports() == dict.fromkeys((1, 3, 9990, 9991), restarted.port) | {2: 19093}


def test_continued_directory_keeps_its_addresses(tmp_path: Path) -> None:
    """It is not a copy: the mock stands in for a node of that cluster."""
    with running(data_dir=write_cluster_directory(tmp_path)) as mock, Client(mock.port) as client:
        assert client.list_controller_ports() == {1: mock.port, 2: 9002, 3: 9003, 9990: 18990, 9991: 18991}
