"""L1: mocks that are asked as brokers, by the address that ``broker_listen`` gives them."""

from __future__ import annotations

import logging
from pathlib import Path

import pytest

from kafkaproto.constants import ConfigOperation, ConfigResourceType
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
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller import running, running_cluster
from mockcontroller.options.table import OptionError
from mockcontroller.real_kafka.process import wait_until
from tests.unit.embedded.broker_metadata import ANYWHERE, metadata, port_of
from tests.unit.storage.broker_sample import BROKER
from tests.unit.storage.client import Client
from tests.unit.storage.samples import cluster_directory

NODES = "3000=4.4,3001=4.4,3002=4.4"


def create(server: str, name: str) -> None:
    request = CreateTopicsRequest(topics=[CreatableTopic(name=name, num_partitions=1, replication_factor=1)])
    with Client(port_of(server)) as client:
        answer = client.ask(request, 7)
    assert isinstance(answer, CreateTopicsResponse)
    assert [one.error_code for one in answer.topics] == [ErrorCode.NONE]


def leaders(server: str, topic: str) -> list[int]:
    """Of its partitions, without any if there is no such topic."""
    return [one.leader_id for one in metadata(server, topic).topics[0].partitions]


def brokers(server: str) -> dict[int, str]:
    """The brokers by their ids."""
    answer = metadata(server)
    assert answer.controller_id in {one.node_id for one in answer.brokers}
    return {one.node_id: f"{one.host}:{one.port}" for one in answer.brokers}


def test_one_node() -> None:
    """The patch is at this listener too: a broker forwards it."""
    with running(broker_listen=ANYWHERE, register=["9990=4.0"]) as mock:
        assert brokers(mock.bootstrap_server) == {3000: mock.bootstrap_server}
        assert mock.bootstrap_server != mock.bootstrap
        with Client(port_of(mock.bootstrap_server)) as client:
            listed = client.ask(DescribeClusterRequest(), 2)
            assert isinstance(listed, DescribeClusterResponse)
            assert [f"{one.broker_id}={one.host}:{one.port}" for one in listed.brokers] == [
                f"3000={mock.bootstrap_server}"
            ]
            versions = client.ask(ApiVersionsRequest(client_software_name="t", client_software_version="1"), 4)
            assert isinstance(versions, ApiVersionsResponse)
            assert 94 in {one.api_key for one in versions.api_keys}
            answer = client.ask(DecommissionControllerRequest(controller_id=9990), 0)
            assert isinstance(answer, DecommissionControllerResponse)
            assert answer.error_code == ErrorCode.NONE
        assert 9990 not in mock.registrations


def test_another_address_for_clients() -> None:
    with running(broker_listen=ANYWHERE, broker_advertise="mock.example:0") as mock:
        port = mock.bootstrap_server.rpartition(":")[2]
        assert brokers(mock.bootstrap_server) == {3000: f"mock.example:{port}"}


def test_several_nodes() -> None:
    """Each is a broker. One that was killed is none, once its session is over."""
    with running_cluster(nodes=NODES, broker_listen=ANYWHERE, broker_session_timeout_ms=100) as cluster:
        servers = dict(zip(cluster.nodes, cluster.bootstrap_server.split(","), strict=True))
        assert {one: node.bootstrap_server for one, node in cluster.nodes.items()} == servers
        assert [brokers(one) for one in servers.values()] == [servers] * 3
        cluster.kill(3000)
        wait_until(lambda: list(brokers(servers[3001])) == [3001, 3002], "the killed node is fenced")
        cluster.start(3000)
        assert brokers(servers[3001]) == servers


def test_forked_and_reset() -> None:
    """A fork sends its clients to itself, and has the topics of the first cluster."""
    with running_cluster(nodes="3000=4.4", broker_listen=ANYWHERE) as cluster:
        create(cluster.bootstrap_server, "t")
        fork = cluster.fork()
        assert brokers(fork.bootstrap_server) == {3000: fork.bootstrap_server}
        assert fork.bootstrap_server != cluster.bootstrap_server
        assert leaders(fork.bootstrap_server, "t") == [3000]
        cluster.reset()
        assert brokers(cluster.bootstrap_server) == {3000: cluster.bootstrap_server}
        assert leaders(cluster.bootstrap_server, "t") == []


def test_without_such_a_listener() -> None:
    with running() as mock, pytest.raises(LookupError, match="broker_listen"):
        mock.bootstrap_server  # noqa: B018 – it raises
    with pytest.raises(OptionError, match="broker_advertise requires broker_listen"):
        running(broker_advertise=ANYWHERE).__enter__()


def test_it_leaves_the_cluster_at_its_end(tmp_path: Path) -> None:
    """A registration that is left behind blocks upgrades."""
    with running(data_dir=tmp_path, broker_listen=ANYWHERE):
        pass
    with running(data_dir=tmp_path) as mock:
        assert sum(isinstance(one, UnregisterBrokerRecord) for one in mock.records) == 1


def test_no_client_is_sent_to_a_broker_that_was_copied(tmp_path: Path) -> None:
    """It would write to the real cluster."""
    root = cluster_directory(tmp_path, more=[BROKER])
    with running(from_=root, broker_listen=ANYWHERE) as mock:
        assert brokers(mock.bootstrap_server) == {1: mock.bootstrap_server}


def test_without_messages_and_groups(caplog: pytest.LogCaptureFixture) -> None:
    """The log says once who has them."""
    caplog.set_level(logging.WARNING)
    with running(broker_listen=ANYWHERE) as mock, Client(port_of(mock.bootstrap_server)) as client:
        groups = client.ask(ListGroupsRequest(), 5)
        assert isinstance(groups, ListGroupsResponse)
        assert groups.error_code == ErrorCode.NONE
        assert groups.groups == []
        for _ in range(2):
            refused = client.ask(JoinGroupRequest(group_id="g"), 7)
            assert refused.error_code == ErrorCode.NOT_COORDINATOR  # type: ignore[attr-defined]
        bootstrap = mock.bootstrap
    (line,) = [one for one in caplog.messages if "real-kafka" in one]
    assert "--real-brokers" in line
    assert line.endswith(f"real-kafka 4.4.0 broker --bootstrap-controller {bootstrap}")


def test_a_list_without_any_value() -> None:
    """A real broker fails over a change of process.roles, since that has neither a value nor a default."""
    change = AlterableConfig(name="process.roles", config_operation=ConfigOperation.APPEND, value="x")
    resource = AlterConfigsResource(resource_type=ConfigResourceType.BROKER, resource_name="", configs=[change])
    with running(broker_listen=ANYWHERE) as mock, Client(port_of(mock.bootstrap_server)) as client:
        answer = client.ask(IncrementalAlterConfigsRequest(resources=[resource]), 1)
    assert isinstance(answer, IncrementalAlterConfigsResponse)
    assert [(one.error_code, one.error_message) for one in answer.responses] == [(-1, None)]
