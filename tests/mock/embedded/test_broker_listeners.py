"""Embedded mocks serve clients as brokers, at the address of ``broker_listen`` (L1 in docs/dev/requirements.md)."""

from __future__ import annotations

import logging
from pathlib import Path

import pytest

from kafkaproto.common.command_options import OptionError
from kafkaproto.common.constants import ConfigOperation, ConfigResourceType
from kafkaproto.messages import (
    ApiVersionsRequest,
    ApiVersionsResponse,
    CreateTopicsRequest,
    CreateTopicsResponse,
    DescribeClusterRequest,
    DescribeClusterResponse,
    IncrementalAlterConfigsRequest,
    IncrementalAlterConfigsResponse,
    JoinGroupRequest,
    ListGroupsRequest,
    ListGroupsResponse,
    UnregisterBrokerRecord,
)
from kafkaproto.messages.create_topics_request import CreatableTopic
from kafkaproto.messages.decommission import DecommissionControllerRequest, DecommissionControllerResponse
from kafkaproto.messages.incremental_alter_configs_request import AlterableConfig, AlterConfigsResource
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller import running, running_cluster
from tests.mock.embedded.broker_metadata import ANY_PORT, parse_port, request_metadata
from tests.mock.storage.broker_sample import BROKER
from tests.support.kraft.metadata_directories import write_cluster_directory
from tests.support.mocks.blocking_client import Client
from tests.support.real_kafka.nodes import wait_until
from tests.support.releases import DEFAULT

DEFAULT_NODE_ID = 3000
NODES = "3000=4.4,3001=4.4,3002=4.4"
STALE_CONTROLLER_ID = 9990
"""A controller that is registered but does not run."""


def create_topic(server: str, name: str) -> None:
    request = CreateTopicsRequest(topics=[CreatableTopic(name=name, num_partitions=1, replication_factor=1)])
    with Client(parse_port(server)) as client:
        response = client.send(request, version=7)
    assert isinstance(response, CreateTopicsResponse)
    assert [topic.error_code for topic in response.topics] == [ErrorCode.NONE]


def list_leaders(server: str, topic: str) -> list[int]:
    """Return the leader of each partition. An unknown topic has none."""
    return [partition.leader_id for partition in request_metadata(server, topic).topics[0].partitions]


def list_brokers(server: str) -> dict[int, str]:
    """Return the brokers' addresses by id."""
    response = request_metadata(server)
    assert response.controller_id in {broker.node_id for broker in response.brokers}
    return {broker.node_id: f"{broker.host}:{broker.port}" for broker in response.brokers}


def test_metadata_lists_a_single_node_at_its_broker_address() -> None:
    with running(broker_listen=ANY_PORT) as mock:
        assert list_brokers(mock.bootstrap_server) == {DEFAULT_NODE_ID: mock.bootstrap_server}
        assert mock.bootstrap_server != mock.bootstrap


def test_describe_cluster_lists_a_single_node_at_its_broker_address() -> None:
    with running(broker_listen=ANY_PORT) as mock:
        with Client(parse_port(mock.bootstrap_server)) as client:
            description = client.send(DescribeClusterRequest(), version=2)
        assert isinstance(description, DescribeClusterResponse)
        (broker,) = description.brokers
        assert broker.broker_id == DEFAULT_NODE_ID
        assert f"{broker.host}:{broker.port}" == mock.bootstrap_server


def test_broker_advertises_and_forwards_decommissioning() -> None:
    with running(broker_listen=ANY_PORT, register=[f"{STALE_CONTROLLER_ID}=4.0"]) as mock:
        with Client(parse_port(mock.bootstrap_server)) as client:
            versions = client.send(ApiVersionsRequest(client_software_name="t", client_software_version="1"), version=4)
            assert isinstance(versions, ApiVersionsResponse)
            assert ApiKey.UNREGISTER_CONTROLLER in {api.api_key for api in versions.api_keys}
            response = client.send(DecommissionControllerRequest(controller_id=STALE_CONTROLLER_ID), version=0)
            assert isinstance(response, DecommissionControllerResponse)
            assert response.error_code == ErrorCode.NONE
        assert STALE_CONTROLLER_ID not in mock.registrations


def test_metadata_has_the_advertised_address() -> None:
    """The advertised port 0 stands for the port of the listener."""
    with running(broker_listen=ANY_PORT, broker_advertise="mock.example:0") as mock:
        port = parse_port(mock.bootstrap_server)
        assert list_brokers(mock.bootstrap_server) == {DEFAULT_NODE_ID: f"mock.example:{port}"}


@pytest.mark.extended
def test_each_node_is_a_broker_until_its_session_expires() -> None:
    with running_cluster(nodes=NODES, broker_listen=ANY_PORT, broker_session_timeout_ms=100) as cluster:
        servers = dict(zip(cluster.nodes, cluster.bootstrap_server.split(","), strict=True))
        assert {node_id: node.bootstrap_server for node_id, node in cluster.nodes.items()} == servers
        assert [list_brokers(server) for server in servers.values()] == [servers] * 3
        cluster.kill(3000)
        wait_until(lambda: list(list_brokers(servers[3001])) == [3001, 3002], "the killed node is fenced")
        cluster.start(3000)
        assert list_brokers(servers[3001]) == servers


def test_fork_keeps_the_topics_at_its_own_address() -> None:
    with running_cluster(nodes="3000=4.4", broker_listen=ANY_PORT) as cluster:
        create_topic(cluster.bootstrap_server, "t")
        fork = cluster.fork()
        assert list_brokers(fork.bootstrap_server) == {3000: fork.bootstrap_server}
        assert fork.bootstrap_server != cluster.bootstrap_server
        assert list_leaders(fork.bootstrap_server, "t") == [3000]


def test_reset_of_a_forked_cluster_keeps_its_broker_but_no_topics() -> None:
    with running_cluster(nodes="3000=4.4", broker_listen=ANY_PORT) as cluster:
        create_topic(cluster.bootstrap_server, "t")
        cluster.fork()
        cluster.reset()
        assert list_brokers(cluster.bootstrap_server) == {3000: cluster.bootstrap_server}
        assert list_leaders(cluster.bootstrap_server, "t") == []


def test_bootstrap_server_requires_a_broker_listener() -> None:
    with running() as mock, pytest.raises(LookupError, match="broker_listen"):
        mock.bootstrap_server  # noqa: B018 – it raises


def test_broker_advertise_requires_a_broker_listener() -> None:
    with (
        pytest.raises(OptionError, match="broker_advertise requires broker_listen"),
        running(broker_advertise=ANY_PORT),
    ):
        pytest.fail("the mock started")


def test_broker_unregisters_when_the_mock_stops(tmp_path: Path) -> None:
    """A registration that is left behind blocks upgrades."""
    with running(data_dir=tmp_path, broker_listen=ANY_PORT):
        pass
    with running(data_dir=tmp_path) as mock:
        assert sum(isinstance(record, UnregisterBrokerRecord) for record in mock.records) == 1


def test_no_client_is_sent_to_a_broker_that_was_copied(tmp_path: Path) -> None:
    """Such a client would write to the real cluster."""
    root = write_cluster_directory(tmp_path, node_id=1, extra_records=[BROKER])
    with running(from_=root, broker_listen=ANY_PORT) as mock:
        assert list_brokers(mock.bootstrap_server) == {1: mock.bootstrap_server}


def test_list_groups_is_empty_without_a_hint_about_real_brokers(caplog: pytest.LogCaptureFixture) -> None:
    caplog.set_level(logging.WARNING)
    with running(broker_listen=ANY_PORT) as mock, Client(parse_port(mock.bootstrap_server)) as client:
        groups = client.send(ListGroupsRequest(), version=5)
        assert isinstance(groups, ListGroupsResponse)
        assert groups.error_code == ErrorCode.NONE
        assert groups.groups == []
    assert "real-kafka" not in caplog.text


def test_join_group_is_rejected_with_one_hint_about_real_brokers(caplog: pytest.LogCaptureFixture) -> None:
    caplog.set_level(logging.WARNING)
    with running(broker_listen=ANY_PORT) as mock, Client(parse_port(mock.bootstrap_server)) as client:
        for _ in range(2):
            rejection = client.send(JoinGroupRequest(group_id="g"), version=7)
            assert rejection.error_code == ErrorCode.NOT_COORDINATOR  # type: ignore[attr-defined]
        bootstrap = mock.bootstrap
    (line,) = [message for message in caplog.messages if "real-kafka" in message]
    assert "--real-brokers" in line
    assert line.endswith(f"real-kafka {DEFAULT} broker --bootstrap-controller {bootstrap}")


def test_appending_to_a_list_without_a_default_is_a_server_error() -> None:
    """A real broker fails in the same way for process.roles."""
    change = AlterableConfig(name="process.roles", config_operation=ConfigOperation.APPEND, value="x")
    resource = AlterConfigsResource(resource_type=ConfigResourceType.BROKER, resource_name="", configs=[change])
    with running(broker_listen=ANY_PORT) as mock, Client(parse_port(mock.bootstrap_server)) as client:
        response = client.send(IncrementalAlterConfigsRequest(resources=[resource]), version=1)
    assert isinstance(response, IncrementalAlterConfigsResponse)
    (result,) = response.responses
    assert result.error_code == ErrorCode.UNKNOWN_SERVER_ERROR
    assert result.error_message is None
