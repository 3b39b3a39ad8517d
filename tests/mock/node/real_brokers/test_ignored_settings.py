"""Tests the warnings of properties and options that have no effect on real brokers."""

import pytest

from kafkaproto.schema.config_facts import config_facts
from mockcontroller.node.plan import Plan
from mockcontroller.real_kafka.quorum_member import MANAGED_PROPERTIES


@pytest.mark.parametrize(
    ("entry", "remedy"),
    [
        ("unclean.leader.election.enable=true", "set it on the topic"),
        ("2:unclean.leader.election.enable=TRUE", "set it on the topic"),
        ("broker.session.timeout.ms=3000", "use --broker-session-timeout-ms"),
        ("auto.leader.rebalance.enable=false", "use --no-auto-leader-rebalance-enable"),
        ("delete.topic.enable=false", "the mock cannot set it"),
        ("create.topic.policy.class.name=example.Policy", "the mock cannot set it"),
        ("1:min.insync.replicas=2", "use --override"),
        ("retention.ms=1000", "it is a topic config"),
        ("broker.rak=a", "did you mean broker.rack?"),
    ],
)
def test_an_ignored_property_gets_a_warning_with_its_remedy(entry, remedy, caplog):
    Plan.of({"real_brokers": 2, "real_broker_property": entry})
    (message,) = caplog.messages
    assert message.startswith(f"--real-broker-property {entry.partition('=')[0]} has no effect")
    assert remedy in message


@pytest.mark.parametrize(
    ("options", "subject"),
    [
        ({"nodes": "7=4.4/broker-rack=a,8=4.4/broker-rack=b"}, "the racks of --nodes"),
        ({"broker_advertise": "kafka:9092"}, "the advertised address kafka:9092"),
        ({"broker_listen": "127.0.0.1:9092", "broker_advertise": "localhost:19092"}, "the advertised address"),
        ({"api_versions": "Fetch=4,CreateTopics=2"}, "--api-versions of Fetch applies"),
        ({"idle_timeout_ms": 1000}, "--idle-timeout-ms"),
        ({"max_connections": 5}, "--max-connections"),
        ({"max_frame_bytes": 10**6}, "--max-frame-bytes"),
    ],
)
def test_an_option_that_real_brokers_do_not_take_over_gets_a_warning(options, subject, caplog):
    Plan.of({"real_brokers": 1, **options})
    (message,) = caplog.messages
    assert message.startswith(subject)


@pytest.mark.parametrize(
    "options",
    [
        {},
        {"broker_rack": "east", "nodes": "7=4.4,8=4.4"},
        {"broker_listen": "localhost:9092"},
        {"api_versions": "CreateTopics=2,BrokerHeartbeat=0"},
        {"proxy_brokers": True, "broker_advertise": "kafka:9092", "idle_timeout_ms": 1000},
        {"idle_timeout_ms": 1000, "real_broker_property": "connections.max.idle.ms=1000"},
        {"idle_timeout_ms": 1000, "real_broker_property": "1:connections.max.idle.ms=1000"},
        {"real_broker_property": "my:plugin=1"},
        {"release": "4.0", "real_broker_property": "metadata.log.segment.min.bytes=8388608"},
        {"broker_session_timeout_ms": 3000, "real_broker_property": "broker.session.timeout.ms=3000"},
        {"real_broker_property": ["num.partitions=3", "compression.type=lz4", "my.plugin.setting=1"]},
    ],
    ids=str,
)
def test_effective_settings_get_no_warning(options, caplog):
    Plan.of({"real_brokers": 1, **options})
    assert caplog.messages == []


def test_kafkas_defaults_get_no_warning(caplog):
    defaults = {name: facts["default"] for name, facts in config_facts("broker").items() if facts["default"]}
    entries = [f"{name}={value}" for name, value in defaults.items() if not MANAGED_PROPERTIES.fullmatch(name)]
    Plan.of({"real_brokers": 1, "real_broker_property": entries})
    assert caplog.messages == []


def test_override_does_not_point_to_a_broker_property_that_is_ignored_too(caplog):
    Plan.of({"real_brokers": 1, "override": "unclean.leader.election.enable=true"})
    (message,) = caplog.messages
    assert message.endswith("set it on the topic, or as a dynamic cluster default")
