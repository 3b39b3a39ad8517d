"""Tests the built-in config definitions against the facts recorded from Kafka 4.4.0.

A fact is the recorded description of one config. "my.own" stands for a config that Kafka does not define.

Covers C3 of docs/dev/requirements.md.
"""

from __future__ import annotations

import json
from functools import partial

import pytest

from kafkaproto.config.builtin import (
    broker_configs,
    broker_fallbacks,
    broker_synonym,
    cluster_wide_at_listeners,
    definitions,
    only_at_listeners,
    synonyms,
    topic_configs,
    update_mode,
)
from kafkaproto.config.definitions import NO_DEFAULT, ConfigType, Violation
from kafkaproto.schema.directories import data_directory
from tests.support.releases import NEWEST

FACTS = json.loads((data_directory() / "releases" / f"configs-{NEWEST}.json").read_text("utf-8"))
LATEST_LEVEL = 33  # metadata.version 4.4-IV2
RESOURCES = [
    ("broker", broker_configs),
    ("topic", topic_configs),
    ("group", partial(definitions, "group")),
    ("client_metrics", partial(definitions, "client_metrics")),
]

# Samples for each class of validator in Kafka 4.4.0. Lists are given as text.
ACCEPTED = [
    pytest.param("compression.gzip.level", "-1", id="default level outside the range"),
    pytest.param("controller.quorum.voters", "", id="no voters"),
    pytest.param("cordoned.log.dirs", "", id="no cordoned directories"),
    pytest.param("group.consumer.migration.policy", "Upgrade", id="case-insensitive choice"),
    pytest.param("log.cleanup.policy", "compact, delete", id="list of choices"),
    pytest.param("log.cleanup.policy", "", id="empty list of choices"),
    pytest.param("remote.log.manager.task.retry.jitter", "0.5", id="maximum of a double"),
    pytest.param("ssl.cipher.suites", "", id="empty list"),
]
REJECTED = [
    pytest.param("advertised.listeners", "", id="no advertised listener"),
    pytest.param("compression.gzip.level", "0", id="level neither 1 to 9 nor -1"),
    pytest.param("compression.type", "GZIP", id="upper-case choice"),
    pytest.param("controller.listener.names", "", id="no controller listener"),
    pytest.param("group.consumer.migration.policy", "sideways", id="unknown choice"),
    pytest.param("group.coordinator.rebalance.protocols", "", id="no protocol"),
    pytest.param("log.cleanup.policy", "compact,,compact", id="empty list entry"),
    pytest.param("log.dirs", "", id="no log directory"),
    pytest.param("log.segment.bytes", "1048575", id="one below the minimum"),
    pytest.param("max.decompressed.message.bytes", "2147483640", id="one above the maximum"),
    pytest.param("process.roles", "broker,observer", id="unknown list entry"),
    pytest.param("remote.log.manager.task.retry.jitter", "0.51", id="double above 0.5"),
    pytest.param("remote.log.metadata.manager.listener.name", "", id="empty string"),
    pytest.param("ssl.client.auth", "None", id="capitalized choice"),
]

# A real 4.4.0 controller accepted or rejected each of these group configs.
VALID_GROUP_VALUES = [
    pytest.param("share.auto.offset.reset", "by_duration:PT0S", id="zero duration"),
    pytest.param("share.auto.offset.reset", "by_duration:-PT-1S", id="two signs cancel"),
    pytest.param("share.auto.offset.reset", "by_duration:p1dt1,5s", id="lower case and decimal comma"),
    pytest.param("share.auto.offset.reset", "by_duration:PT1M-0.5S", id="negative part of a positive duration"),
    pytest.param("streams.num.standby.replicas", "2", id="maximum"),
    pytest.param("errors.deadletterqueue.topic.name", "", id="empty topic name"),
]
INVALID_DURATIONS = {
    "negative seconds": "PT-0.5S",
    "negative duration": "-PT0.5S",
    "days and empty time": "P1DT",
    "empty time": "PT",
    "empty duration": "P",
    "units out of order": "PT1H1S1M",
    "below a nanosecond": "PT0.0000000001S",
    "overflow": "PT999999999999999999H",
}
INVALID_GROUP_VALUES = [
    *(
        pytest.param("share.auto.offset.reset", f"by_duration:{duration}", id=defect)
        for defect, duration in INVALID_DURATIONS.items()
    ),
    pytest.param("share.auto.offset.reset", "PT1H", id="duration without prefix"),
    pytest.param("share.auto.offset.reset", "LATEST", id="upper-case strategy"),
    pytest.param("streams.num.standby.replicas", "3", id="one above the maximum"),
    pytest.param("streams.task.offset.interval.ms", "14999", id="one below the minimum"),
    pytest.param("errors.deadletterqueue.topic.name", " __x", id="internal topic name"),
]


@pytest.mark.parametrize(("resource", "load_definitions"), RESOURCES)
def test_every_fact_is_in_the_definitions(resource: str, load_definitions) -> None:
    configs = load_definitions()
    assert list(configs.keys) == [fact["name"] for fact in FACTS[resource]]
    for fact in FACTS[resource]:
        key = configs.keys[fact["name"]]
        assert key.type is ConfigType(fact["type"])
        assert key.default_text == fact["default"]
        assert (key.default_value is NO_DEFAULT) is fact["required"]
        assert key.importance.name == fact["importance"]
        assert key.internal_config == fact["internal"]
        assert key.is_sensitive == fact["sensitive"]
        assert not key.mv_validators


def needs_validator(fact) -> bool:
    is_bounded = any(key in fact for key in ("at_least_config", "at_most_config", "one_of_config"))
    # Kafka cannot load a class without a name.
    return fact["valid"] is not None or is_bounded or fact["type"] == "CLASS"


@pytest.mark.parametrize(("resource", "load_definitions"), RESOURCES)
def test_only_restricted_configs_have_a_validator(resource: str, load_definitions) -> None:
    validated_names = {name for name, key in load_definitions().keys.items() if key.validator is not None}
    assert validated_names == {fact["name"] for fact in FACTS[resource] if needs_validator(fact)}


@pytest.mark.parametrize(("resource", "load_definitions"), RESOURCES)
def test_defaults_are_valid_except_for_required_configs(resource: str, load_definitions) -> None:
    configs = load_definitions()
    violations = []
    for key in configs.keys.values():
        violations += configs.violations(key.name, key.default_text, LATEST_LEVEL)
    required = {fact["name"] for fact in FACTS[resource] if fact["required"]}
    assert {violation.config for violation in violations} == required
    assert all(violation.rule == "must be given: it has no default" for violation in violations)


@pytest.mark.parametrize(("name", "text"), ACCEPTED)
def test_valid_value_is_accepted(name: str, text: str) -> None:
    assert broker_configs().violations(name, text, metadata_version=None) == []


@pytest.mark.parametrize(("name", "text"), REJECTED)
def test_invalid_value_is_reported_with_its_config(name: str, text: str) -> None:
    (violation,) = broker_configs().violations(name, text, metadata_version=None)
    assert violation.config == name
    assert violation.value == text


@pytest.mark.parametrize(
    ("name", "text", "value"),
    [
        pytest.param("listeners", "A://:1,A://:1", ("A://:1",), id="listeners drop duplicates"),
        pytest.param(
            "log.cleanup.policy", "compact, delete,compact", ("compact", "delete"), id="policies drop duplicates"
        ),
        pytest.param(
            "controller.quorum.bootstrap.servers", "h:1,h:1", ("h:1", "h:1"), id="bootstrap servers keep duplicates"
        ),
    ],
)
def test_duplicate_list_entries_are_dropped_where_kafka_drops_them(
    name: str, text: str, value: tuple[str, ...]
) -> None:
    """If the entries of a list must be unique, Kafka drops duplicates before it validates the list."""
    assert broker_configs().parse(name, text) == value
    assert broker_configs().violations(name, text, metadata_version=None) == []


@pytest.mark.parametrize("text", ["", "*", "0:1,1:2", ","])
def test_throttled_replicas_may_be_empty_or_pairs_or_a_wildcard(text: str) -> None:
    assert topic_configs().violations("leader.replication.throttled.replicas", text, metadata_version=None) == []


@pytest.mark.parametrize("text", ["0", "*,*"])
def test_malformed_throttled_replicas_are_rejected(text: str) -> None:
    assert topic_configs().violations("leader.replication.throttled.replicas", text, metadata_version=None) != []


@pytest.mark.parametrize(
    ("name", "mode"),
    [
        ("log.cleaner.threads", "cluster-wide"),
        ("listeners", "per-broker"),
        ("node.id", "read-only"),
        ("my.own", "read-only"),
    ],
)
def test_update_mode_matches_kafka(name: str, mode: str) -> None:
    assert update_mode(name) == mode


def test_topic_and_group_configs_may_have_a_broker_synonym() -> None:
    assert broker_synonym("consumer.session.timeout.ms", "group") == "group.consumer.session.timeout.ms"
    assert broker_synonym("share.isolation.level", "group") is None
    assert broker_synonym("segment.bytes") == "log.segment.bytes"
    assert broker_synonym("leader.replication.throttled.replicas") is None
    assert broker_synonym("my.own") is None


def test_listener_prefixed_config_uses_the_definition_of_its_suffix() -> None:
    configs = broker_configs()
    name = "listener.name.x.max.connections"
    assert configs.violations(name, "-1", metadata_version=None) == [Violation(name, "-1", ("must be at least 0",))]
    assert configs.key_of("listener.name.x.plain.sasl.jaas.config") is configs.keys["sasl.jaas.config"]


def test_listener_prefix_needs_a_known_broker_config_after_it() -> None:
    configs = broker_configs()
    for unknown in ("listener.name.x", "listener.name.x.", "listener.name.x.my.own", "x.max.connections"):
        assert configs.key_of(unknown) is None
    assert topic_configs().key_of("listener.name.x.segment.bytes") is None


def test_facts_refer_only_to_existing_broker_configs() -> None:
    reference_keys = ("broker_config", "at_least_config", "at_most_config", "one_of_config")
    broker_names = {fact["name"] for fact in FACTS["broker"]}
    for resource, _ in RESOURCES:
        for fact in FACTS[resource]:
            references = [fact[key] for key in reference_keys if key in fact]
            references += [fallback["name"] for fallback in fact.get("broker_fallbacks", ())]
            references += fact.get("synonyms", [])
            assert set(references) <= broker_names, fact["name"]


def test_list_of_synonyms_includes_the_config_itself() -> None:
    for resource, _ in RESOURCES:
        facts_with_synonyms = [fact for fact in FACTS[resource] if "synonyms" in fact]
        for fact in facts_with_synonyms:
            assert fact["name"] in fact["synonyms"]


def test_configs_that_differ_only_in_unit_are_synonyms() -> None:
    family = ("log.retention.ms", "log.retention.minutes", "log.retention.hours")
    assert {synonyms(name) for name in family} == {family}
    assert synonyms("node.id") == ("node.id",)
    assert synonyms("my.own") == ("my.own",)


def test_broker_fallbacks_give_their_unit_in_milliseconds() -> None:
    assert broker_fallbacks("retention.ms") == {"log.retention.minutes": 60_000, "log.retention.hours": 3_600_000}
    assert broker_fallbacks("segment.bytes") == broker_fallbacks("my.own") == {}


def test_listener_scope_of_configs_matches_kafka() -> None:
    assert only_at_listeners("ssl.key.password")
    assert not only_at_listeners("ssl.client.auth")
    assert not only_at_listeners("my.own")
    assert cluster_wide_at_listeners("max.connections")
    assert not cluster_wide_at_listeners("ssl.key.password")


@pytest.mark.parametrize(("name", "text"), VALID_GROUP_VALUES)
def test_valid_group_config_is_accepted(name: str, text: str) -> None:
    assert definitions("group").violations(name, text, metadata_version=None) == []


@pytest.mark.parametrize(("name", "text"), INVALID_GROUP_VALUES)
def test_invalid_group_config_is_rejected(name: str, text: str) -> None:
    assert definitions("group").violations(name, text, metadata_version=None) != []


@pytest.mark.parametrize("pattern", [r"(?<n>x)\k<n>", r"\p{Alpha}+", r"\Q[\E", "[a[b]&&c]", "a++", "(?<!a|bc)d"])
def test_client_metrics_match_accepts_java_patterns(pattern: str) -> None:
    """KIP-714 specifies Java's syntax."""
    assert definitions("client_metrics").violations("match", f"client_id={pattern}", metadata_version=None) == []


@pytest.mark.parametrize("text", ["client_id=)", "client_id=*", "client_id=\\", "client_id==x", "=x"])
def test_malformed_client_metrics_match_is_rejected(text: str) -> None:
    assert definitions("client_metrics").violations("match", text, metadata_version=None) != []
