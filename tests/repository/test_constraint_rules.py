"""Each rule of a constraint gives the same verdict on each type of config, wherever configs are checked.

A file has one rule, on a custom broker config of each type. The rule applies from 4.4-IV0 on.
"""

import json
import re
from typing import NamedTuple

import pytest

from kafkaproto.config import ConfigError, ConfigType, load_constraints, topic_configs
from kafkaproto.config.builtin import definitions
from kafkaproto.config.meaningless_rules import find_meaningless_rules
from kafkaproto.messages import IncrementalAlterConfigsRequest
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.releases import REGISTERING_RELEASES
from mockcontroller import running
from tests.support.client.storage_node import Node, run_storage_tool
from tests.support.mocks.config_logs import alter, send_request, upgrade
from tests.support.mocks.config_requests import BROKER, SET, TOPIC, build_resource
from tests.support.upgrade.kafka_upgrade_runs import BLOCKED, ERROR, INCOMPLETE, PASSED, check

LEVEL = 31
VERSION = "4.4-IV0"
ALL_BROKERS = ""
INTEGERS = ("SHORT", "INT", "LONG")
NUMBERS = (*INTEGERS, "DOUBLE")
TEXTS = ("STRING", "CLASS", "PASSWORD")


class Case(NamedTuple):
    argument: object
    """The rule's value in a TOML file."""
    passing: str
    failing: str | None


CASES = {
    "at_least": dict.fromkeys(NUMBERS, Case(5, " 05 ", "4")),
    "at_most": dict.fromkeys(NUMBERS, Case(5, "+5", "6")),
    "one_of": {
        "BOOLEAN": Case(["True"], " TRUE ", "false"),
        **dict.fromkeys(INTEGERS, Case(["1", "02"], " +2", "3")),
        "DOUBLE": Case(["0.50", "1"], "5e-1", "0.51"),
        **dict.fromkeys(TEXTS, Case(["a", "01"], " a ", "1")),
        "LIST": Case(["a", "a, b"], " a ,b", "b,a"),
    },
    "each_of": {"LIST": Case(["a", "b"], "b , a,b", "a,c")},
    "pattern": {
        "BOOLEAN": Case("true", "True ", "false"),
        **dict.fromkeys(INTEGERS, Case("[1-3]0", " 020", "200")),
        "DOUBLE": Case(r"0\.\d", "0.50", "1.5"),
        **dict.fromkeys(TEXTS, Case("a+", " aa ", "aab")),
        "LIST": Case("a(,b)*", "a , b", "b,a"),
    },
    "not_empty": dict.fromkeys((*TEXTS, "LIST"), Case(True, "a", " ")),
    "empty": dict.fromkeys((*TEXTS, "LIST"), Case(True, " ", "a")),
    "any": {kind.name: Case(True, "true" if kind is ConfigType.BOOLEAN else "1", None) for kind in ConfigType},
}
"""The types for which each rule has a meaning. For the other types, the rule must be reported as not checked."""

PYTHON_RULES = {
    "at_least": "at_least({!r})",
    "at_most": "at_most({!r})",
    "one_of": "in_list({!r})",
    "each_of": "list_of(in_list({!r}), duplicates=True)",
    "pattern": "regex({!r})",
    "not_empty": "non_empty()",
    "empty": "empty()",
    "any": "anything()",
}
SLOW_PATTERN = "(a|aa)+"
SLOW_VALUE = "a" * 80 + "!"


def name_config(type_name):
    return f"acme.{type_name.lower()}"


def list_named_configs(text):
    return set(re.findall(r"\b(acme\.\w+)=", text))


def fill_table(rule):
    """Return a case for every type. Where the rule has no meaning, no value fails."""
    argument = next(iter(CASES[rule].values())).argument
    return {kind: CASES[rule].get(kind, case._replace(argument=argument)) for kind, case in CASES["any"].items()}


def write_rule(directory, rule, suffix):
    lines = ["from kafkaproto.config import ConfigType", "from kafkaproto.config.validators import *"]
    lines.append("def broker(configs):")
    tables = []
    for kind, case in fill_table(rule).items():
        name = name_config(kind)
        validator = PYTHON_RULES[rule].format(case.argument)
        lines.append(
            f"    configs.define({name!r}, ConfigType.{kind}, {case.passing!r}, None, {{{LEVEL}: {validator}}})"
        )
        tables.append(f"[[config]]\nname = '{name}'\ntype = '{kind}'\ndefault = '{case.passing}'")
        tables.append(f"[[constraint]]\nconfig = '{name}'\nfrom = {LEVEL}\n{rule} = {json.dumps(case.argument)}")
    path = directory / f"rules.{suffix}"
    path.write_text("\n".join(lines if suffix == "py" else tables))
    return path


class Trial(NamedTuple):
    file: object
    values: dict[str, str]
    invalid: set[str]
    unchecked: set[str]


@pytest.fixture(params=[(rule, suffix) for rule in CASES for suffix in ("toml", "py")], ids="-".join)
def rule_file(request, tmp_path):
    rule, suffix = request.param
    return rule, write_rule(tmp_path, rule, suffix)


@pytest.fixture(params=["passing", "failing"])
def trial(request, rule_file):
    rule, file = rule_file
    values = {}
    invalid = set()
    for kind, case in fill_table(rule).items():
        fails = request.param == "failing" and case.failing is not None
        values[name_config(kind)] = case.failing if fails else case.passing
        if fails:
            invalid.add(name_config(kind))
    unchecked = {name_config(kind.name) for kind in ConfigType if kind.name not in CASES[rule]}
    return Trial(file, values, invalid, unchecked)


def list_changes(values):
    return [(name, value, SET) for name, value in values.items()]


def list_unchecked_configs(messages):
    return [match for message in messages for match in re.findall(r"(acme\.\w+) has no meaning", message)]


def test_loading_reports_each_rule_without_a_meaning(trial, caplog):
    load_constraints(trial.file)

    assert sorted(list_unchecked_configs(caplog.messages)) == sorted(trial.unchecked)


@pytest.mark.extended
def test_alter_configs_rejects_exactly_the_invalid_values(trial):
    with running(config_constraints=trial.file) as mock:
        codes = {change[0]: alter(mock, BROKER, ALL_BROKERS, change) for change in list_changes(trial.values)}

    assert codes == {name: ErrorCode.INVALID_CONFIG if name in trial.invalid else ErrorCode.NONE for name in codes}


def test_format_rejects_exactly_the_invalid_values(trial, tmp_path):
    node = Node(tmp_path)
    node.write(**trial.values)

    code, _, err = run_storage_tool(*node.format_arguments("--standalone", "--config-constraints", trial.file))

    assert (code, list_named_configs(err)) == (int(bool(trial.invalid)), trial.invalid)
    assert set(list_unchecked_configs(re.findall("kafka-storage: warning: .*", err))) == trial.unchecked


@pytest.mark.extended
def test_audit_and_check_name_exactly_the_invalid_values_and_the_unchecked_rules(trial, tmp_path, caplog):
    data_dir = tmp_path / "data"
    with running(config_constraints=trial.file, metadata_version="4.3", data_dir=data_dir) as mock:
        assert alter(mock, BROKER, ALL_BROKERS, *list_changes(trial.values)) == ErrorCode.NONE
        code, out, err = check(data_dir, "--config-constraints", trial.file, "--format", "json", version=VERSION)
        caplog.clear()
        error_code, message = upgrade(mock, LEVEL)

    assert error_code == (ErrorCode.INVALID_UPDATE_VERSION if trial.invalid else ErrorCode.NONE)
    assert list_named_configs(message) == trial.invalid
    assert set(list_unchecked_configs(caplog.messages)) == trial.unchecked

    report = json.loads(out)
    assert set(list_unchecked_configs(re.findall("kafka-upgrade: warning: .*", err))) == trial.unchecked
    assert code == (BLOCKED if trial.invalid else INCOMPLETE if trial.unchecked else PASSED)
    assert {obstacle["config"]["name"] for obstacle in report["obstacles"]} == trial.invalid
    assert {name for entry in report["notAudited"] for name in entry["names"]} == trial.unchecked


def write_topic_rule(directory, config, rule):
    path = directory / "rules.toml"
    path.write_text(f"[[constraint]]\nresource = 'topic'\nconfig = '{config}'\nfrom = {LEVEL}\n{rule}")
    return path


@pytest.mark.parametrize(
    ("config", "rule", "passing", "failing"),
    [
        ("cleanup.policy", 'one_of = ["delete", "compact"]', "compact", "compact,delete"),
        ("min.insync.replicas", 'one_of = ["1", "2"]', "1", "3"),
        ("cleanup.policy", r"pattern = '(\w++,?)*'", "delete", "delete,-"),
        ("compression.type", "pattern = '(a+)+b|lz4'", "lz4", "a" * 35),
        ("preallocate", 'one_of = ["false"]\nat_least = 1', "FALSE", "true"),
    ],
)
def test_rule_on_a_topic_config_of_kafka_accepts_what_it_allows(tmp_path, config, rule, passing, failing):
    file = write_topic_rule(tmp_path, config, rule)
    with running(config_constraints=file, topic="t", metadata_version="4.3", data_dir=tmp_path / "data") as mock:
        assert alter(mock, TOPIC, "t", (config, passing, SET)) == ErrorCode.NONE
        assert check(tmp_path / "data", "--config-constraints", file, version=VERSION).code != BLOCKED
        assert upgrade(mock, LEVEL) == (ErrorCode.NONE, "")
        assert alter(mock, TOPIC, "t", (config, failing, SET)) == ErrorCode.INVALID_CONFIG


def test_choices_of_which_none_has_the_type_are_not_checked(tmp_path, caplog):
    rules = load_constraints(write_topic_rule(tmp_path, "preallocate", 'one_of = ["yes", "no"]'))

    assert rules.topic(topic_configs()).violations("preallocate", "true", LEVEL) == []
    assert "topic config preallocate has no meaning for the type BOOLEAN" in caplog.text


def test_meaningless_rule_of_a_custom_config_does_not_reject_its_default(tmp_path, caplog):
    path = tmp_path / "rules.toml"
    path.write_text("[[config]]\nresource = 'topic'\nname = 'acme.on'\ntype = 'BOOLEAN'\ndefault = true\nat_least = 1")

    assert load_constraints(path).topic(topic_configs()).keys["acme.on"].default_value is True
    assert list_unchecked_configs(caplog.messages) == ["acme.on"]


def test_meaningless_rule_of_a_later_level_leaves_a_check_complete(tmp_path):
    file = write_topic_rule(tmp_path, "preallocate", "at_least = 1")
    with running(metadata_version="4.2", data_dir=tmp_path / "data"):
        assert check(tmp_path / "data", "--config-constraints", file, version="4.3").code == PASSED


@pytest.mark.parametrize("release", REGISTERING_RELEASES)
def test_all_of_kafkas_own_rules_have_a_meaning(release):
    for resource in ("broker", "topic", "group", "client_metrics"):
        assert list(find_meaningless_rules(resource, definitions(resource, release))) == []


@pytest.fixture
def slow_rules(tmp_path, monkeypatch):
    """A file with `SLOW_PATTERN` on broker.rack and on a custom topic config."""
    monkeypatch.setattr("kafkaproto.config.validators.PATTERN_TIMEOUT_S", 0.05)
    path = write_topic_rule(tmp_path, "acme.owner", f"pattern = '{SLOW_PATTERN}'")
    with path.open("a") as file:
        file.write(f"\n[[constraint]]\nconfig = 'broker.rack'\nfrom = {LEVEL}\npattern = '{SLOW_PATTERN}'")
        file.write("\n[[config]]\nresource = 'topic'\nname = 'acme.owner'\ntype = 'STRING'\ndefault = 'a'")
    return path


def test_slow_pattern_raises_an_error_without_the_value(slow_rules):
    configs = load_constraints(slow_rules).topic(topic_configs())

    with pytest.raises(ConfigError, match=re.escape(f"acme.owner: the pattern {SLOW_PATTERN} took more")) as error:
        configs.violations("acme.owner", SLOW_VALUE, LEVEL)

    assert SLOW_VALUE not in str(error.value)


def test_slow_pattern_ends_a_request_at_its_first_timeout(slow_rules, caplog):
    topics = [f"t{number}" for number in range(20)]
    resources = [build_resource(TOPIC, topic, ("acme.owner", SLOW_VALUE, SET)) for topic in topics]
    with running(config_constraints=slow_rules, topic=topics) as mock:
        response = send_request(mock, IncrementalAlterConfigsRequest(resources=resources), version=1)

        assert [result.error_code for result in response.responses] == [ErrorCode.INVALID_CONFIG] * len(topics)
        assert all(SLOW_PATTERN in result.error_message for result in response.responses)
        assert caplog.text.count(SLOW_PATTERN) == 1
        assert alter(mock, TOPIC, "t0", ("acme.owner", "aaa", SET)) == ErrorCode.NONE


def test_slow_pattern_fails_the_audit_and_the_check(slow_rules, tmp_path):
    with running(config_constraints=slow_rules, topic="t", metadata_version="4.3", data_dir=tmp_path / "data") as mock:
        assert alter(mock, TOPIC, "t", ("acme.owner", SLOW_VALUE, SET)) == ErrorCode.NONE
        error_code, message = upgrade(mock, LEVEL)
    code, out, err = check(tmp_path / "data", "--config-constraints", slow_rules, version=VERSION)

    assert (error_code, code, out) == (ErrorCode.INVALID_CONFIG, ERROR, "")
    assert SLOW_PATTERN in message
    assert SLOW_PATTERN in err


def test_slow_pattern_fails_formatting(slow_rules, tmp_path):
    node = Node(tmp_path)
    node.write(broker_rack=SLOW_VALUE)

    code, _, err = run_storage_tool(*node.format_arguments("--standalone", "--config-constraints", slow_rules))

    assert (code, node.first_log_dir.exists()) == (1, False)
    assert SLOW_PATTERN in err
