"""Tests which release rejects a node's configs, and the proposed repairs. tests/differential compares with Kafka."""

import pytest

from kafkaproto.config.node_rules import validate_node
from kafkaproto.config.repairs import repair_node_config
from kafkaproto.protocol.releases import REGISTERING_RELEASES

COMBINED = {
    "process.roles": "broker,controller",
    "node.id": "1",
    "listeners": "CONTROLLER://:9093,PLAINTEXT://:9092",
    "controller.listener.names": "CONTROLLER",
    "controller.quorum.voters": "1@a:9093",
}
CONTROLLER = {"process.roles": "controller", "listeners": "CONTROLLER://:9093"}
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


@pytest.mark.parametrize(
    ("changes", "first_release", "repair"),
    [
        *(({name: "a,"}, "4.2", {name: "a"}) for name in LIST_CONFIGS),
        ({"listeners": f"{COMBINED['listeners']},"}, "4.2", {"listeners": COMBINED["listeners"]}),
        ({"group.consumer.assignors": ""}, "4.2", {"group.consumer.assignors": None}),
        ({"log.segment.bytes": "1048575"}, "4.0", {"log.segment.bytes": "1048576"}),
        ({"group.share.max.size": "1001"}, "3.9", {"group.share.max.size": "1000"}),
        ({"controller.quorum.fetch.timeout.ms": "-1"}, "4.1", {"controller.quorum.fetch.timeout.ms": "2000"}),
        ({"group.streams.session.timeout.ms": "1000"}, "4.1", {}),
        ({"controller.quorum.voters": "1@0.0.0.0:9093"}, "3.8", {}),
        ({"advertised.listeners": "PLAINTEXT://0.0.0.0:9092"}, "3.7", {}),
        ({"inter.broker.listener.name": "CONTROLLER", **CONTROLLER}, "4.0", {"inter.broker.listener.name": None}),
    ],
)
def test_value_is_rejected_from_the_release_of_its_rule_with_a_repair(changes, first_release, repair):
    """The first key of ``changes`` is the invalid config.

    ``repair`` has the proposed values, where None removes a config. It is empty if no repair is known.
    """
    values = COMBINED | changes
    name = next(iter(changes))
    first_index = REGISTERING_RELEASES.index(first_release)
    for release in REGISTERING_RELEASES[:first_index]:
        assert not validate_node(values, release).violations, release
    for release in REGISTERING_RELEASES[first_index:]:
        violations = validate_node(values, release).violations
        assert [violation.config for violation in violations] == [name], release
    assert repair_node_config(values, name, "4.4") == repair


@pytest.mark.parametrize(
    "changes",
    [
        {"metric.reporters": "", "ssl.cipher.suites": ""},
        {"log.dirs": "/a,/a"},
        {
            "listeners": "CONTROLLER://:9093,A.B://:9092",
            "inter.broker.listener.name": "A.B",
            "listener.security.protocol.map": "A.B:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
            "listener.name.a.b.sasl.enabled.mechanisms": "PLAIN",
            "sasl.mechanism.inter.broker.protocol": "PLAIN",
        },
        {
            "listeners": "CONTROLLER://0.0.0.0:9093,PLAINTEXT://0.0.0.0:9092",
            "advertised.listeners": "PLAINTEXT://a:9092",
        },
        {"listener.name.unused.ssl.client.auth": "perhaps"},
    ],
)
def test_valid_config_is_accepted_by_every_release(changes):
    for release in REGISTERING_RELEASES:
        assert not validate_node(COMBINED | changes, release).violations, release


def test_node_without_roles_may_have_any_inter_broker_listener():
    values = COMBINED | {"process.roles": "", "inter.broker.listener.name": "CONTROLLER"}
    assert validate_node(values, "4.0").violations == ()


def test_unknown_value_is_undecided_only_if_a_rule_needs_it():
    unknown = dict.fromkeys(["listeners", "num.io.threads", "broker.rack", "ssl.key.password", "acme.token"])
    violations, undecided_names = validate_node(COMBINED | unknown, "4.4")
    assert violations == ()
    assert undecided_names == {"listeners", "num.io.threads"}


def test_excerpt_is_validated_value_by_value():
    result = validate_node({"num.replica.fetchers": "0"}, "4.4", is_complete=False)
    assert [violation.config for violation in result.violations] == ["num.replica.fetchers"]
