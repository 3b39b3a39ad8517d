"""Tests the connection options of the commands that an upgrade report suggests.

``options`` are for the admin tools, ``controller_options`` for commands that work only at controllers, and
``planner_options`` for ``kafka-upgrade`` itself. Controllers register from metadata.version 3.7-IV0 on.
"""

from dataclasses import replace
from pathlib import Path

import pytest

from kafkaproto.client import Address, ClientConfig
from kafkaproto.common.constants import SecurityProtocol
from kafkaproto.kraft.metadata.address_redaction import leave_address_out
from kafkaproto.kraft.metadata.registrations import Endpoint
from kafkaupgrade import Unknown
from kafkaupgrade.inspection.command_options import add_connection, choose_registered_addresses
from kafkaupgrade.inspection.inputs import Inputs
from kafkaupgrade.inspection.node_files import NodeFile
from tests.support.upgrade.clusters import CLUSTER_ID, build_cluster

PLAINTEXT = Endpoint(name="INTERNAL", host="plain", port=9092)
TLS = Endpoint(name="EXTERNAL", host="tls", port=9094, security_protocol=SecurityProtocol.SSL)
CONTROLLERS = (Address("c1", 9093),)
BROKERS = (Address("b1", 9092),)
AT_CONTROLLER = ("--bootstrap-controller", "c1:9093")
AT_BROKER = ("--bootstrap-server", "b1:9092")
EXPECT_CLUSTER_ID = ("--expect-cluster-id", CLUSTER_ID)


def build_connection(*, level="4.1", controllers=CONTROLLERS, needed_files=(), **options):
    facts = add_connection(
        build_cluster(level=level),
        Inputs(**options),
        controllers=controllers,
        brokers=BROKERS,
        needed_files=needed_files,
    )
    return facts.connection


@pytest.mark.parametrize(
    ("endpoints", "hosts"),
    [
        pytest.param([TLS, PLAINTEXT], ["plain"], id="matching-protocol"),
        pytest.param([TLS], ["tls"], id="only-another-protocol"),
        pytest.param([PLAINTEXT._replace(host="0.0.0.0"), PLAINTEXT], ["plain"], id="wildcard"),
        pytest.param([PLAINTEXT.moved(leave_address_out)], [], id="redacted"),
    ],
)
def test_registered_address_is_dialable_and_preferably_has_the_protocol_of_the_client(endpoints, hosts):
    addresses = choose_registered_addresses([endpoints], ClientConfig())
    assert [address.host for address in addresses] == hosts


@pytest.mark.parametrize(("level", "bootstrap"), [("3.6", AT_BROKER), ("3.7-IV0", AT_CONTROLLER)])
def test_tools_use_brokers_until_controllers_register(level, bootstrap):
    assert build_connection(level=level).options == (*bootstrap, *EXPECT_CLUSTER_ID)


def test_tools_use_controllers_if_the_level_is_unknown():
    facts = replace(build_cluster(), levels=Unknown("no leader"))
    facts = add_connection(facts, Inputs(), controllers=CONTROLLERS, brokers=BROKERS)
    assert facts.connection.options == (*AT_CONTROLLER, *EXPECT_CLUSTER_ID)


@pytest.mark.parametrize(
    ("level", "controllers", "bootstrap"),
    [
        pytest.param("3.6", CONTROLLERS, AT_CONTROLLER, id="known controllers"),
        pytest.param("3.6", (), AT_BROKER, id="tools use brokers"),
        pytest.param("4.1", (), ("--bootstrap-controller", "HOST:PORT"), id="tools use unknown controllers"),
    ],
)
def test_planner_uses_brokers_only_before_3_7_and_without_a_known_controller(level, controllers, bootstrap):
    assert build_connection(level=level, controllers=controllers).planner_options == (*bootstrap, *EXPECT_CLUSTER_ID)


def test_tools_check_the_cluster_id_only_at_discovered_addresses():
    connection = build_connection(bootstrap_servers="b1:9092")
    assert connection.options == AT_BROKER
    assert connection.controller_options == (*AT_CONTROLLER, *EXPECT_CLUSTER_ID)


def test_tools_keep_the_cluster_id_that_the_operator_expects():
    connection = build_connection(bootstrap_servers="b1:9092", config=ClientConfig(expect_cluster_id=CLUSTER_ID))
    assert connection.options == (*AT_BROKER, *EXPECT_CLUSTER_ID)


def test_config_file_of_a_role_replaces_the_shared_one():
    connection = build_connection(
        level="3.6",
        config_file="shared.conf",
        broker_config_file="broker.conf",
        controller_config_file="controller.conf",
    )
    assert connection.options == (*AT_BROKER, "--command-config", "broker.conf", *EXPECT_CLUSTER_ID)
    assert connection.controller_options == (*AT_CONTROLLER, "--command-config", "controller.conf", *EXPECT_CLUSTER_ID)


def test_planner_gets_the_needed_files_with_their_node_ids():
    connection = build_connection(needed_files=[NodeFile(Path("node.env"), node_id=2, properties={})])
    assert connection.planner_options == (*AT_CONTROLLER, "--server-properties", "2=node.env", *EXPECT_CLUSTER_ID)
