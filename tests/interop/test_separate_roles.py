"""Kafka's own tools on a mock of separate controllers and brokers, and real brokers beside controller-only nodes."""

from __future__ import annotations

from kafkaproto.client.blocking import AdminClient
from tests.support.mocks.layouts import BROKER_IDS, CONTROLLER_IDS, separate_roles
from tests.support.real_kafka.nodes import wait_until
from tests.support.releases import NEWEST


def list_rows(result) -> list[list[str]]:
    assert result.returncode == 0, result.stderr
    _header, *lines = result.stdout.splitlines()
    return [line.split() for line in lines]


def test_kafkas_tools_see_each_node_in_its_role(make_mock_cluster, kafka_tools):
    tools = kafka_tools(NEWEST)
    cluster = make_mock_cluster(nodes=separate_roles(), register="11=4.4")
    at_brokers = ("--bootstrap-server", cluster.bootstrap_server)

    replicas = list_rows(tools.metadata_quorum(*at_brokers, "describe", "--replication"))
    assert [int(row[0]) for row in replicas] == CONTROLLER_IDS + BROKER_IDS
    assert [row[-1] for row in replicas] == ["Leader", "Follower", "Follower", "Observer", "Observer", "Observer"]

    removal = tools.cluster("unregister-controller", *at_brokers, "--id", "11")
    assert removal.returncode == 0, removal.stderr
    for bootstrap, node_ids in (
        (("--bootstrap-controller", cluster.bootstrap), CONTROLLER_IDS),
        (at_brokers, BROKER_IDS),
    ):
        assert sorted(int(row[0]) for row in list_rows(tools.cluster("list-endpoints", *bootstrap))) == node_ids

    configs = tools.configs(*at_brokers, "--describe", "--all", "--entity-type", "brokers", "--entity-name", "12")
    assert " process.roles=broker " in configs.stdout


def test_a_real_broker_joins_a_controller_only_node(make_mock_cluster, newest_kafka):
    cluster = make_mock_cluster(nodes="3000=4.4/roles=controller", real_brokers=1, topic="orders:2:1")
    with AdminClient(bootstrap_servers=cluster.bootstrap_server) as admin:
        wait_until(lambda: list(admin.list_topics()) == ["orders"], "the broker has the topic")
