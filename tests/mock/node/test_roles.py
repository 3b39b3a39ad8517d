"""A plan resolves the roles of its nodes, and derives their listeners from them."""

from __future__ import annotations

import logging

import pytest

from kafkaproto.common.command_options import OptionError
from kafkaproto.protocol.addresses import Address
from mockcontroller.node.plan import Plan
from mockcontroller.options.fault_syntax import parse_fault
from mockcontroller.options.node import NodeConfig
from tests.support.kraft.metadata_directories import write_cluster_directory
from tests.support.mocks.layouts import separate_roles

NODES = separate_roles()
MIXED = "1=4.4,2=4.4/roles=controller,11=4.4/roles=broker,21=4.4/roles=broker+controller"
BOTH = ["controller", "broker"]
LATER_BROKER = NodeConfig.of(node_id=14, roles="broker", voters=[1], observer=True)


def list_listener_kinds(**options):
    plan = Plan.of(options)
    return {node.node_id: [listener.kind for listener in plan.listeners_of(node)] for node in plan.nodes}


@pytest.mark.parametrize(("options", "default"), [({}, ["controller"]), ({"broker_listen": "127.0.0.1:0"}, BOTH)])
def test_a_node_without_roles_does_not_depend_on_the_others(options, default):
    assert list_listener_kinds(nodes=MIXED, **options) == {1: default, 2: ["controller"], 11: ["broker"], 21: BOTH}


@pytest.mark.parametrize("roles", ["broker,controller", ["controller", "broker"]])
def test_a_single_node_takes_roles(roles):
    assert list_listener_kinds(roles=roles) == {3000: BOTH}


def test_the_controllers_are_the_voters_and_the_first_one_leads():
    plan = Plan.of({"nodes": "11=4.4/roles=broker,1=4.4,2=4.4", "quorum": "static"})
    assert [(node.node_id, node.voters, node.static_voters) for node in plan.nodes] == [
        (node_id, (1, 2), (1, 2)) for node_id in (1, 11, 2)
    ]


def test_the_oldest_broker_limits_the_default_metadata_version():
    plan = Plan.of({"nodes": "1=4.4,11=4.0/roles=broker"})
    assert plan.nodes[0].metadata_version == NodeConfig.of(release="4.0").metadata_version


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"nodes": "1=4.4/roles=observer"}, "node 1 of --nodes: roles: expected broker, controller or both"),
        ({"nodes": "1=4.4/roles="}, "expected broker, controller or both"),
        ({"roles": "controller,controller"}, "--roles: .* each once"),
        ({"roles": "broker"}, "a broker needs a controller"),
        ({"nodes": "11=4.4/roles=broker"}, "at least one node must have the controller role"),
        ({"nodes": NODES, "roles": "broker"}, "set it for each node"),
        ({"nodes": NODES, "voters": "1,11"}, r"node 11 has only the broker role, so it cannot .* voters \(1,11\)"),
        ({"nodes": NODES, "quorum": "static", "static_voters": "1,12"}, "node 12 has only the broker role"),
        ({"nodes": "1=4.4/static-voters=1+11,11=4.4/roles=broker"}, "node 11 has only the broker role"),
        ({"nodes": NODES, "topic": "t:1:4"}, "the number of brokers, which is 3"),
        ({"roles": "controller", "broker_listen": "127.0.0.1:0", "topic": "t:1:1"}, "replicas require"),
        ({"nodes": NODES, "real_brokers": 1}, "--real-brokers cannot be used with the broker role of node 11"),
        ({"roles": "controller", "real_brokers": 1, "topic": "t:2"}, "give its replicas, as in t:2:1"),
        ({"nodes": NODES, "fault": "Metadata elect=11"}, "elect=11: that node has only the broker role"),
    ],
)
def test_options_that_contradict_the_roles_are_rejected(options, message):
    with pytest.raises(OptionError, match=message):
        Plan.of(options)


def test_a_voter_of_a_copied_log_cannot_be_only_a_broker(tmp_path):
    write_cluster_directory(tmp_path)
    with pytest.raises(OptionError, match="node 2 has only the broker role"):
        Plan.of({"nodes": "1=4.4,2=4.4/roles=broker", "from_": tmp_path})


@pytest.mark.parametrize(("factor", "expected"), [(3, 3), (4, 1)])
def test_the_default_replication_factor_is_compared_with_the_brokers(factor, expected):
    plan = Plan.of({"nodes": NODES, "override": f"default.replication.factor={factor}"})
    assert plan.nodes[0].values["default_replication_factor"] == expected


def test_the_default_broker_listener_has_the_hosts_of_the_controller_listener():
    plan = Plan.of({"listen": "0.0.0.0:9093", "advertise": "mock.example:19093"})
    (listener,) = plan.listeners_of(LATER_BROKER)
    assert (listener.listen, listener.advertised) == (Address("0.0.0.0", 0), Address("mock.example", 0))


@pytest.mark.parametrize(
    ("options", "protocol"),
    [({}, "PLAINTEXT"), ({"sasl_user": "a=b"}, "SASL_PLAINTEXT"), ({"tls": "auto", "sasl_user": "a=b"}, "SASL_SSL")],
)
def test_a_later_broker_gets_the_security_of_the_mock(options, protocol):
    plan = Plan.of(options)
    (listener,) = plan.listeners_of(LATER_BROKER)
    assert (listener.protocol, plan.security_of(LATER_BROKER).name_protocol(listener.name)) == (protocol, protocol)


def test_a_broker_is_secured_like_the_controller_of_a_config_file(tmp_path, caplog):
    config = tmp_path / "controller.properties"
    config.write_text("listeners=C://127.0.0.1:0\ncontroller.listener.names=C\nlistener.security.protocol.map=C:SSL\n")
    plan = Plan.of({"config": config, "tls": "auto"})
    assert not caplog.records, "a mock without brokers builds no broker listener"
    (listener,) = plan.listeners_of(LATER_BROKER)
    assert plan.security_of(LATER_BROKER).name_protocol(listener.name) == "SSL"


def test_an_override_for_the_default_broker_listener_is_not_reported_as_ignored(caplog):
    caplog.set_level(logging.WARNING)
    Plan.of({"nodes": NODES, "tls": "auto", "override": "listener.name.ssl.ssl.client.auth=required"})
    assert caplog.messages == []


def test_no_open_broker_listener_is_added_to_a_copy_that_kept_its_scram_keys(tmp_path):
    write_cluster_directory(tmp_path)
    options = {"tls": "auto", "override": "listener.name.controller.ssl.client.auth=required", "from_": tmp_path}
    with pytest.raises(OptionError, match="would admit unauthenticated clients"):
        Plan.of({**options, "roles": "broker,controller"})


@pytest.mark.parametrize(
    ("fault", "warning"),
    [
        ("Metadata node=11 drop=before", None),
        ("Metadata drop=before", None),
        ("CreateTopics node=1 drop=before", None),
        ("Metadata node=1 drop=before", "node 1 does not serve Metadata"),
        ("Vote node=11 drop=before", "node 11 does not serve Vote"),
        ("node=1 lag", "lag applies to broker listeners, and node 1 has only the controller role"),
    ],
)
def test_a_fault_reaches_only_the_listeners_of_its_node(fault, warning):
    assert Plan.of({"nodes": NODES}).describe_fault_reach().find_warning(parse_fault(fault)) == warning
