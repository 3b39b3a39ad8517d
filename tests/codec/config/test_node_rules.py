"""Tests which release rejects a node's configs, and the proposed repairs.

tests/interop/differential compares them with Kafka.

``REGISTERING_RELEASES`` lists the releases from 3.7, oldest first. In a repair, None removes the config.
"""

import pytest

from kafkaproto.config.node_rules import reuse_validations, validate_node
from kafkaproto.config.repairs import repair_node_config
from kafkaproto.protocol.releases import REGISTERING_RELEASES

COMBINED_NODE = {
    "process.roles": "broker,controller",
    "node.id": "1",
    "listeners": "CONTROLLER://:9093,PLAINTEXT://:9092",
    "controller.listener.names": "CONTROLLER",
    "controller.quorum.voters": "1@a:9093",
}
CONTROLLER_ONLY = {"process.roles": "controller", "listeners": "CONTROLLER://:9093"}
LIST_CONFIGS = (
    "log.dirs",
    "log.dir",
    "metric.reporters",
    "kafka.metrics.reporters",
    "ssl.enabled.protocols",
    "ssl.cipher.suites",
    "sasl.enabled.mechanisms",
    "sasl.kerberos.principal.to.local.rules",
    "sasl.oauthbearer.expected.audience",
    "listener.name.plaintext.ssl.cipher.suites",
)


def check_rejected_since(first_release, *, values, name):
    """Check that earlier releases accept the values, and that all others reject exactly the config ``name``."""
    first_index = REGISTERING_RELEASES.index(first_release)
    for release in REGISTERING_RELEASES[:first_index]:
        assert not validate_node(values, release).violations, release
    for release in REGISTERING_RELEASES[first_index:]:
        violations = validate_node(values, release).violations
        assert [violation.config for violation in violations] == [name], release


@pytest.mark.extended
@pytest.mark.parametrize("name", LIST_CONFIGS)
def test_empty_list_entry_is_rejected_since_4_2_and_repaired_by_removal(name):
    values = COMBINED_NODE | {name: "a,"}
    check_rejected_since("4.2", values=values, name=name)
    assert repair_node_config(values, name, "4.4") == {name: "a"}


@pytest.mark.parametrize(
    ("name", "value", "first_release", "repaired_value"),
    [
        pytest.param(
            "listeners", f"{COMBINED_NODE['listeners']},", "4.2", COMBINED_NODE["listeners"], id="trailing comma"
        ),
        pytest.param("group.consumer.assignors", "", "4.2", None, id="empty list is removed"),
        pytest.param("log.segment.bytes", "1048575", "4.0", "1048576", id="raised to the minimum"),
        pytest.param("group.share.max.size", "1001", "3.9", "1000", id="lowered to the maximum"),
        pytest.param("controller.quorum.fetch.timeout.ms", "-1", "4.1", "2000", id="negative timeout gets the default"),
    ],
)
def test_invalid_value_is_rejected_with_a_repair(name, value, first_release, repaired_value):
    values = COMBINED_NODE | {name: value}
    check_rejected_since(first_release, values=values, name=name)
    assert repair_node_config(values, name, "4.4") == {name: repaired_value}


@pytest.mark.parametrize(
    ("name", "value", "first_release"),
    [
        pytest.param("group.streams.session.timeout.ms", "1000", "4.1", id="below the minimum session timeout"),
        pytest.param("controller.quorum.voters", "1@x@a:9093", "3.7", id="voter with two @ signs"),
        pytest.param("controller.quorum.voters", "1@0.0.0.0:9093", "3.8", id="unroutable voter"),
        pytest.param("advertised.listeners", "PLAINTEXT://0.0.0.0:9092", "3.7", id="unroutable advertised listener"),
    ],
)
def test_invalid_value_is_rejected_without_a_known_repair(name, value, first_release):
    values = COMBINED_NODE | {name: value}
    check_rejected_since(first_release, values=values, name=name)
    assert repair_node_config(values, name, "4.4") == {}


def test_controller_listener_is_rejected_as_inter_broker_listener_since_4_0():
    name = "inter.broker.listener.name"
    values = COMBINED_NODE | CONTROLLER_ONLY | {name: "CONTROLLER"}
    check_rejected_since("4.0", values=values, name=name)
    assert repair_node_config(values, name, "4.4") == {name: None}


@pytest.mark.parametrize(
    "changes",
    [
        pytest.param({"metric.reporters": "", "ssl.cipher.suites": ""}, id="empty optional lists"),
        pytest.param({"log.dirs": "/a,/a"}, id="duplicate list entry"),
        pytest.param(
            {
                "listeners": "CONTROLLER://:9093,A.B://:9092",
                "inter.broker.listener.name": "A.B",
                "listener.security.protocol.map": "A.B:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
                "listener.name.a.b.sasl.enabled.mechanisms": "PLAIN",
                "sasl.mechanism.inter.broker.protocol": "PLAIN",
            },
            id="dot in a listener name",
        ),
        pytest.param(
            {
                "listeners": "CONTROLLER://0.0.0.0:9093,PLAINTEXT://0.0.0.0:9092",
                "advertised.listeners": "PLAINTEXT://a:9092",
            },
            id="wildcard that is not advertised",
        ),
        pytest.param({"listener.name.unused.ssl.client.auth": "perhaps"}, id="invalid value for an unused listener"),
    ],
)
def test_valid_config_is_accepted_by_every_release(changes):
    for release in REGISTERING_RELEASES:
        assert not validate_node(COMBINED_NODE | changes, release).violations, release


def test_node_without_roles_may_have_any_inter_broker_listener():
    values = COMBINED_NODE | {"process.roles": "", "inter.broker.listener.name": "CONTROLLER"}
    assert validate_node(values, "4.0").violations == ()


def test_unknown_value_is_undecided_only_if_a_rule_needs_it():
    """``validate_node`` takes None for a config that is set, but whose value is unknown."""
    unknown = dict.fromkeys(["listeners", "num.io.threads", "broker.rack", "ssl.key.password", "acme.token"])
    violations, undecided_names = validate_node(COMBINED_NODE | unknown, "4.4")
    assert violations == ()
    assert undecided_names == {"listeners", "num.io.threads"}


def test_excerpt_is_validated_value_by_value():
    result = validate_node({"num.replica.fetchers": "0"}, "4.4", is_complete=False)
    assert [violation.config for violation in result.violations] == ["num.replica.fetchers"]


def test_validations_are_reused_only_for_equal_inputs_and_only_within_the_block():
    values = {**COMBINED_NODE, "metric.reporters": "a,"}
    with reuse_validations():
        first = validate_node(values, "4.2")
        assert validate_node(dict(values), "4.2") is first
        assert first.violations
        assert not validate_node(values, "4.1").violations
        assert not validate_node(values | {"metric.reporters": "a"}, "4.2").violations
        assert validate_node({}, "4.2") != validate_node({}, "4.2", is_complete=False)

    assert validate_node(values, "4.2") is not first
    assert validate_node(values, "4.2") == first
