"""Tests which config values are secret, and that violations, errors and messages hide them.

A value may be shown (``is_open``) only if Kafka defines its config and does not mark it as sensitive.

Covers C7, C8 of docs/dev/requirements.md.
"""

from __future__ import annotations

import json
import traceback
from collections.abc import Callable
from functools import partial
from pathlib import Path

import pytest

import kafkaproto
from kafkaproto.common.constants import ConfigResourceType
from kafkaproto.config import validators
from kafkaproto.config.builtin import broker_configs, topic_configs
from kafkaproto.config.constraints import Constraint, Constraints
from kafkaproto.config.definitions import ConfigDef, ConfigType
from kafkaproto.config.secrets import HIDDEN, count_hidden, hide_in_form, is_open, shown
from kafkaproto.config.static import collect_static_configs
from kafkaproto.config.validators import Check
from kafkaproto.config.values import ConfigError
from kafkaproto.messages import (
    ConfigRecord,
    CreateTopicsRequest,
    DescribeConfigsResponse,
    IncrementalAlterConfigsRequest,
)
from kafkaproto.messages.base import Message
from kafkaproto.messages.create_topics_request import CreatableTopic, CreatableTopicConfig
from kafkaproto.messages.describe_configs_response import (
    DescribeConfigsResourceResult,
    DescribeConfigsResult,
    DescribeConfigsSynonym,
)
from kafkaproto.messages.incremental_alter_configs_request import AlterableConfig, AlterConfigsResource
from kafkaproto.messages.static_configs.broker_registration_request import BrokerRegistrationRequest, StaticConfig
from kafkaproto.messages.static_configs.register_broker_record import BrokerStaticConfig, RegisterBrokerRecord
from tests.support.releases import NEWEST

TOPIC = ConfigResourceType.TOPIC
BROKER = ConfigResourceType.BROKER
UNKNOWN_RESOURCE = 0
CANARY = "canary-\u00e9-7f3a"
"""Stands in for a secret value."""
LIST_RULE_LEVEL = 7
PATTERN_RULE_LEVEL = 8
RAISING_RULE_LEVEL = 9
CONSTRAINED_LEVELS = (LIST_RULE_LEVEL, PATTERN_RULE_LEVEL, RAISING_RULE_LEVEL)
"""Arbitrary levels of metadata.version, each with another kind of rule that rejects the canary."""

KAFKA_CONFIGS = json.loads(
    (kafkaproto.schema.directories.data_directory() / "releases" / f"configs-{NEWEST}.json").read_text("utf-8")
)
SENSITIVE = [config["name"] for config in KAFKA_CONFIGS["broker"] if config["sensitive"]]
PASSWORD_NAMES = [
    *SENSITIVE,
    *(f"listener.name.x.{name}" for name in SENSITIVE),
    "listener.name.x.plain.sasl.jaas.config",
]
UNKNOWN_NAMES = [
    "my.own.password",
    "listener.name.x.my.own",
    "listener.name.num.io.threads",
    "SSL.KEY.PASSWORD",
    "",
]
HIDDEN_NAMES = [*PASSWORD_NAMES, *UNKNOWN_NAMES]


@pytest.mark.parametrize("name", HIDDEN_NAMES)
def test_sensitive_or_unknown_config_is_hidden(name: str) -> None:
    for resource_type in (None, BROKER, TOPIC, UNKNOWN_RESOURCE, ConfigResourceType.CLIENT_METRICS):
        assert shown(name, CANARY, resource_type) == HIDDEN
    assert shown(name, None) == "null"
    assert not broker_configs().is_open(name)
    assert not topic_configs().is_open(name)


@pytest.mark.parametrize(("resource_type", "other_type"), [(BROKER, TOPIC), (TOPIC, BROKER)])
def test_other_configs_are_shown_only_for_their_own_resource(resource_type, other_type) -> None:
    names = {config["name"] for config in KAFKA_CONFIGS[resource_type.name.lower()] if not config["sensitive"]}
    other_names = {config["name"] for config in KAFKA_CONFIGS[other_type.name.lower()]}
    for name in names:
        assert shown(name, "1") == "1"
        assert shown(name, "1", resource_type) == "1"
    for name in names - other_names:
        assert shown(name, "1", other_type) == HIDDEN


def test_listener_prefix_applies_only_to_broker_configs() -> None:
    assert is_open("listener.name.x.ssl.keystore.location", BROKER)
    assert not is_open("listener.name.x.segment.bytes", TOPIC)


def _build_rejecting_definitions() -> ConfigDef:
    """Return definitions that reject the canary for each sensitive config, by another rule at each level."""

    def raise_with_value(value: object) -> bool:
        raise ValueError(f"bad value {value}")

    list_rule = validators.in_list(["x"])
    raising_rule = Check("a rule of its own", raise_with_value)
    rule_by_level = {
        LIST_RULE_LEVEL: list_rule,
        PATTERN_RULE_LEVEL: validators.regex("x"),
        RAISING_RULE_LEVEL: raising_rule,
    }
    constraints = []
    for name in SENSITIVE:
        constraints += [Constraint(name, level, rule) for level, rule in rule_by_level.items()]
    configs = Constraints(tuple(constraints)).broker(broker_configs())
    return configs.define(
        "own.password", ConfigType.PASSWORD, validator=list_rule, mv_validators={LIST_RULE_LEVEL: raising_rule}
    )


def _check_violation_is_hidden(violations) -> None:
    (violation,) = violations
    assert violation.value == HIDDEN
    assert CANARY not in f"{violation} {violation!r}"


@pytest.mark.parametrize("name", PASSWORD_NAMES)
def test_violation_of_a_constraint_hides_the_secret(name: str) -> None:
    configs = _build_rejecting_definitions()
    assert configs.violations(name, CANARY, metadata_version=None) == []
    for level in CONSTRAINED_LEVELS:
        _check_violation_is_hidden(configs.violations(name, CANARY, level))


def test_violation_of_a_custom_password_hides_the_secret() -> None:
    configs = _build_rejecting_definitions()
    for level in (None, *CONSTRAINED_LEVELS):
        _check_violation_is_hidden(configs.violations("own.password", CANARY, level))


@pytest.mark.parametrize("name", UNKNOWN_NAMES)
def test_unknown_config_has_no_violation_that_could_show_its_value(name: str) -> None:
    configs = _build_rejecting_definitions()
    for level in (None, *CONSTRAINED_LEVELS):
        assert configs.violations(name, CANARY, level) == []


def _read_invalid_escape() -> object:
    return collect_static_configs(f"ssl.key.password=\\u{CANARY}")


@pytest.mark.parametrize(
    "call",
    [
        pytest.param(_read_invalid_escape, id="invalid escape"),
        # A password that landed in the wrong line.
        *[
            pytest.param(partial(collect_static_configs, f"{name}={CANARY}"), id=name)
            for name in (
                "num.io.threads",
                "log.preallocate",
                "log.cleaner.min.cleanable.ratio",
                "log.flush.interval.ms",
            )
        ],
        pytest.param(
            lambda: broker_configs().parse("listener.name.x.max.connections", CANARY),
            id="listener config of another type",
        ),
        pytest.param(lambda: broker_configs().parse("my.own", CANARY), id="unknown config"),
        pytest.param(lambda: ConfigDef().define("own", ConfigType.INT, CANARY), id="default of another type"),
        pytest.param(
            lambda: ConfigDef().define("own", ConfigType.PASSWORD, CANARY, validators.in_list(["x"])),
            id="default that breaks its rule",
        ),
    ],
)
def test_config_error_has_neither_the_secret_nor_a_chained_exception(call: Callable[[], object]) -> None:
    with pytest.raises(ConfigError) as error:
        call()
    assert error.value.__cause__ is None
    assert error.value.__context__ is None
    assert CANARY not in f"{error.value} {error.value!r}"
    assert CANARY not in "".join(traceback.TracebackException.from_exception(error.value).format_exception_only())


def test_static_configs_report_secrets_as_null(tmp_path: Path) -> None:
    path = tmp_path / "server.properties"
    path.write_bytes("".join(f"{name}={CANARY}\n" for name in HIDDEN_NAMES if name).encode("latin-1"))
    configs = collect_static_configs(path)
    assert CANARY not in repr(configs)
    assert {name for name, value in configs if value is None} == set(PASSWORD_NAMES)


def test_parsed_password_is_hidden_in_str_and_repr() -> None:
    configs = broker_configs()
    parsed = configs.parse("ssl.key.password", CANARY)
    assert CANARY not in f"{parsed} {parsed!r}"
    key = ConfigDef().define("own", ConfigType.PASSWORD, CANARY).keys["own"]
    assert CANARY not in f"{key!r} {key.default_text}"


def _build_alter() -> Message:
    configs = [AlterableConfig(name=name, value=CANARY) for name in HIDDEN_NAMES]
    resource_types = (TOPIC, BROKER, ConfigResourceType.BROKER_LOGGER)
    resources = [AlterConfigsResource(resource_type=resource_type, configs=configs) for resource_type in resource_types]
    return IncrementalAlterConfigsRequest(resources=resources)


def _build_describe_response() -> Message:
    synonyms = [DescribeConfigsSynonym(name="ssl.key.password", value=CANARY)]
    configs = [DescribeConfigsResourceResult(name="ssl.key.password", value=CANARY, synonyms=synonyms)]
    return DescribeConfigsResponse(results=[DescribeConfigsResult(resource_type=BROKER, configs=configs)])


@pytest.fixture(
    params=[
        pytest.param(
            lambda: ConfigRecord(resource_type=BROKER, name="ssl.key.password", value=CANARY), id="broker record"
        ),
        pytest.param(
            lambda: ConfigRecord(resource_type=TOPIC, name="ssl.key.password", value=CANARY), id="topic record"
        ),
        pytest.param(
            lambda: RegisterBrokerRecord(static_configs=[BrokerStaticConfig(name="my.own", value=CANARY)]),
            id="registration record",
        ),
        pytest.param(
            lambda: BrokerRegistrationRequest(static_configs=[StaticConfig(name="ssl.key.password", value=CANARY)]),
            id="registration request",
        ),
        pytest.param(
            lambda: CreateTopicsRequest(
                topics=[CreatableTopic(name="t", configs=[CreatableTopicConfig(name="my.own", value=CANARY)])]
            ),
            id="create topics",
        ),
        pytest.param(_build_alter, id="alter configs"),
        pytest.param(_build_describe_response, id="describe configs"),
    ]
)
def message(request) -> Message:
    """Each kind of message, with the canary as the value of its secret configs."""
    build_message = request.param
    return build_message()


def _to_json(message: Message):
    return kafkaproto.to_json(message, message.schema().valid_versions.highest)


def _count_canaries(form) -> int:
    return json.dumps(form, ensure_ascii=False).count(CANARY)


def test_repr_hides_every_secret(message):
    secret_count = _count_canaries(_to_json(message))
    assert secret_count > 0
    assert CANARY not in repr(message)
    assert repr(message).count(HIDDEN) == secret_count


def test_every_secret_in_the_json_form_is_hidden_and_counted(message):
    form = _to_json(message)
    secret_count = _count_canaries(form)
    assert count_hidden(message, form) == 0
    assert hide_in_form(message, form) == secret_count
    assert count_hidden(message, form) == secret_count
    assert _count_canaries(form) == 0
    assert json.dumps(form).count(HIDDEN) == secret_count


def test_hiding_leaves_the_message_unchanged(message):
    original = _to_json(message)
    repr(message)
    hide_in_form(message, _to_json(message))
    assert _to_json(message) == original


def _build_topic_description() -> Message:
    synonyms = [DescribeConfigsSynonym(name="log.segment.bytes", value="7")]
    configs = [DescribeConfigsResourceResult(name="segment.bytes", value="7", synonyms=synonyms)]
    return DescribeConfigsResponse(results=[DescribeConfigsResult(resource_type=TOPIC, configs=configs)])


@pytest.mark.parametrize(
    "public_message",
    [
        ConfigRecord(resource_type=BROKER, name="num.io.threads", value="3"),
        ConfigRecord(resource_type=BROKER, name="ssl.key.password", value=None),
        ConfigRecord(resource_type=TOPIC, name="cleanup.policy", value="compact"),
        _build_topic_description(),
    ],
    ids=["broker config", "deleted password", "topic config", "topic config with a broker synonym"],
)
def test_values_that_are_not_secret_stay_visible(public_message):
    form = _to_json(public_message)
    assert hide_in_form(public_message, form) == 0
    assert HIDDEN not in f"{public_message!r} {form}"
