"""Tests the arguments of the controls for real brokers, as far as that needs no broker."""

from http import HTTPStatus

import pytest

from kafkaproto.common.command_options import OptionError
from kafkaproto.protocol.releases import release_facts
from mockcontroller.node.property_changes import parse_property_changes
from mockcontroller.node.real_brokers.restart import BrokerChanges
from tests.support.mocks.control_port import control_port

NO_CHANGES = {"new_port": False, "new_log_directory": False, "properties": {}, "release": None}


def parse_changes(**arguments):
    arguments = NO_CHANGES | arguments
    return BrokerChanges.parse(**arguments | {"properties": parse_property_changes(arguments["properties"])})


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ({"new_port": 9092}, "new_port: expected a boolean"),
        ({"release": "../4.4"}, "release: unknown release"),
        ({"release": "4.4." + "9" * 5000}, "release: "),
        ({"properties": "broker.rack=a"}, "properties: expected a mapping"),
        ({"properties": {"ssl.key.password=secret": ""}}, "properties: expected names such as broker.rack$"),
        ({"properties": {"broker.rack": ["a"]}}, "properties: broker.rack: expected a string"),
        ({"properties": {"node.id": 5}}, "properties: node.id: the mock sets"),
    ],
)
def test_invalid_changes_are_rejected(arguments, message):
    with pytest.raises(OptionError, match=message):
        parse_changes(**arguments)


def test_property_values_are_spelled_as_in_a_file():
    changes = parse_changes(properties={"a": True, "b": 5, "c": None})
    assert changes.properties == {"a": "true", "b": "5", "c": None}


def test_a_release_runs_its_measured_version_unless_it_names_a_patch():
    assert parse_changes(release="4.0").version == release_facts("4.0").full
    assert parse_changes(release="4.0.0").version == "4.0.0"


@pytest.mark.parametrize(
    ("method", "path", "body"),
    [
        ("GET", "/topics/orders/partitions/0/leader", None),
        ("POST", "/topics/orders/partitions/0/leader", None),
        ("GET", "/coordinator?group=billing", None),
        ("POST", "/coordinator", {"group": "billing"}),
        ("GET", "/in-sync", None),
        ("POST", "/roll", None),
        ("POST", "/nodes/3000/start", {"new_port": True}),
    ],
)
def test_controls_are_rejected_without_real_brokers(method, path, body):
    with control_port() as port:
        port.start_cluster(broker_listen="127.0.0.1:0", topic="orders")
        response = port.request(method, f"/clusters/1{path}", body)
    assert response.status == HTTPStatus.CONFLICT
    assert "real brokers" in response.body["error"]
