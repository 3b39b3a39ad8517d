"""Tests config constraints by metadata.version: the bundled examples, and those from TOML and Python files.

A level is the number of a metadata.version: 30 is 4.3-IV0, and 33 is the latest of Kafka 4.4.

Covers C3 of docs/dev/requirements.md.
"""

from __future__ import annotations

from pathlib import Path

import pytest

from kafkaproto.config import validators
from kafkaproto.config.builtin import broker_configs, topic_configs
from kafkaproto.config.constraints import (
    EXAMPLES,
    Constraint,
    Constraints,
    describe,
    describe_load_error,
    load_constraints,
)
from kafkaproto.config.definitions import ConfigDef
from kafkaproto.config.values import ConfigError
from kafkaproto.protocol.releases import release_facts

BROKER_EXAMPLES = EXAMPLES.broker(broker_configs())
TOPIC_EXAMPLES = EXAMPLES.topic(topic_configs())
LEVELS = [version.level for version in release_facts("4.4").metadata_versions]

TOML_SOURCE = """
[[config]]
name = "acme.tier"
type = "STRING"
default = "gold"
documentation = "The storage tier."
one_of = ["gold", "silver"]

[[config]]
resource = "topic"
name = "acme.secret"
type = "PASSWORD"

[[config]]
name = "acme.ratio"
type = "DOUBLE"
default = 1
at_most = 2.5

[[constraint]]
config = "acme.tier"
from = "4.4"
pattern = "s.*"
source = "illustrative"

[[constraint]]
resource = "topic"
config = "cleanup.policy"
from = 28
each_of = ["compact"]
not_empty = true

[[constraint]]
config = "num.io.threads"
from = "4.3-IV0"
at_least = 2
at_most = 64
"""

PYTHON_SOURCE = """
from kafkaproto.config import validators
from kafkaproto.config.constraints import Constraint
from kafkaproto.config.definitions import ConfigType

CONSTRAINTS = [
    Constraint("acme.size", level=30, validator=validators.at_least(5), resource="topic", source="illustrative"),
]

def topic(configs):
    configs.define("acme.size", ConfigType.LONG, 9)
"""

_IMPORTS = """
from kafkaproto.config.constraints import Constraint
from kafkaproto.config.validators import at_least
"""


@pytest.mark.parametrize("configs", [BROKER_EXAMPLES, TOPIC_EXAMPLES])
def test_defaults_satisfy_the_examples_at_every_level(configs: ConfigDef) -> None:
    constrained_keys = [key for key in configs.keys.values() if key.mv_validators]
    for level in LEVELS:
        for key in constrained_keys:
            assert configs.violations(key.name, key.default_text, level) == []


def test_every_example_has_a_source() -> None:
    for constraint in EXAMPLES.constraints:
        assert constraint.source == "illustrative" or constraint.source.startswith("Kafka 4.4: ")


def test_description_gives_the_level_rule_and_source() -> None:
    lines = describe(EXAMPLES.constraints)
    assert "broker log.segment.bytes from metadata.version 30: must be at least 16777216 (illustrative)" in lines


@pytest.mark.parametrize(
    ("configs", "name", "text", "valid_level", "invalid_level"),
    [
        pytest.param(BROKER_EXAMPLES, "cordoned.log.dirs", "/d1", 30, 29, id="must be empty below level 30"),
        pytest.param(
            BROKER_EXAMPLES, "log.segment.bytes", "1048576", 29, 30, id="broker: at least 16 MiB from level 30"
        ),
        pytest.param(TOPIC_EXAMPLES, "segment.bytes", "1048576", 29, 33, id="topic: at least 16 MiB from level 30"),
        pytest.param(BROKER_EXAMPLES, "min.insync.replicas", "4", 25, 26, id="at most 3 from level 26"),
    ],
)
def test_validity_of_a_value_depends_on_the_level(
    configs: ConfigDef, name: str, text: str, valid_level: int, invalid_level: int
) -> None:
    assert configs.violations(name, text, valid_level) == []
    (violation,) = configs.violations(name, text, invalid_level)
    assert violation.config == name
    assert violation.value == text
    assert configs.violations(name, text, metadata_version=None) == []


def test_applying_constraints_leaves_the_original_definitions_unchanged() -> None:
    original = broker_configs()
    EXAMPLES.broker(original)
    assert not any(key.mv_validators for key in original.keys.values())
    assert not any(key.mv_validators for key in broker_configs().keys.values())


@pytest.fixture
def rules(tmp_path: Path) -> Constraints:
    """The constraints loaded from ``TOML_SOURCE``."""
    path = tmp_path / "constraints.toml"
    path.write_text(TOML_SOURCE, "utf-8")
    return load_constraints(str(path))


def test_toml_constraints_are_described_with_their_levels(rules: Constraints) -> None:
    compacted = validators.list_of(validators.in_list(["compact"]), duplicates=True)
    assert describe(rules.constraints) == [
        "broker acme.tier from metadata.version 33: must match s.* (illustrative)",
        f"topic cleanup.policy from metadata.version 28: {compacted.rule} and must not be empty",
        "broker num.io.threads from metadata.version 30: must be between 2 and 64",
    ]


def test_toml_file_adds_configs(rules: Constraints) -> None:
    broker = rules.broker(broker_configs())
    topic = rules.topic(topic_configs())
    assert broker.keys["acme.tier"].default_value == "gold"
    assert broker.keys["acme.tier"].documentation == "The storage tier."
    assert broker.keys["acme.ratio"].default_text == "1.0"
    assert "acme.tier" not in topic.keys
    assert not topic.keys["acme.secret"].has_default


def test_toml_constraints_apply_from_their_levels(rules: Constraints) -> None:
    broker = rules.broker(broker_configs())
    topic = rules.topic(topic_configs())
    (violation,) = broker.violations("acme.tier", "bronze", metadata_version=33)
    assert violation.rules == ("must be one of gold, silver", "must match s.*")
    assert broker.violations("acme.tier", "gold", metadata_version=32) == []
    assert topic.violations("cleanup.policy", "delete", metadata_version=27) == []
    assert len(topic.violations("cleanup.policy", "delete", metadata_version=28)) == 1
    assert len(topic.violations("cleanup.policy", "", metadata_version=28)) == 1


@pytest.mark.parametrize(("text", "violation_count"), [("1", 1), ("2", 0), ("64", 0), ("65", 1)])
def test_toml_range_includes_its_bounds(rules: Constraints, text: str, violation_count: int) -> None:
    broker = rules.broker(broker_configs())
    assert len(broker.violations("num.io.threads", text, metadata_version=30)) == violation_count


@pytest.mark.parametrize(
    ("text", "reason"),
    [
        pytest.param("[[", "invalid TOML: ", id="syntax error"),
        pytest.param("[[rule]]\n", "rule: expected [[config]] or [[constraint]]", id="unknown table"),
        pytest.param("constraint = 1\n", "constraint: expected", id="not an array"),
        pytest.param("constraint = [1]\n", "constraint 1: must be a table", id="not a table"),
        pytest.param("[[constraint]]\nfrom = 7\nempty = true", "constraint 1: config is missing", id="no config"),
        pytest.param(
            "[[constraint]]\nconfig = 'node.id'\nempty = true", "constraint 1: from is missing", id="no level"
        ),
        pytest.param("[[constraint]]\nconfig = 'node.id'\nfrom = 7", "constraint 1: has no rule", id="no rule"),
        pytest.param(
            "[[constraint]]\nconfig = 'node.id'\nfrom = '9.9'\nempty = true",
            "constraint 1: from: ",
            id="unknown release",
        ),
        pytest.param(
            "[[constraint]]\nconfig = 'node.id'\nfrom = true\nempty = true",
            'constraint 1: from: expected a string such as "4.4"',
            id="boolean level",
        ),
        pytest.param(
            "[[constraint]]\nconfig = 'node.id'\nfrom = 7\nempty = false", "can only be true", id="negated rule"
        ),
        pytest.param(
            "[[constraint]]\nconfig = 'node.id'\nfrom = 7\nat_least = '1'",
            "at_least: expected a number without quotes",
            id="string bound",
        ),
        pytest.param(
            "[[constraint]]\nconfig = 'node.id'\nfrom = 7\nat_least = 2\nat_most = 1",
            "a range from 2 to 1 is empty",
            id="empty range",
        ),
        pytest.param(
            "[[constraint]]\nconfig = 'node.id'\nfrom = 7\none_of = [1]", "lists of strings", id="numeric choice"
        ),
        pytest.param("[[constraint]]\nconfig = 'node.id'\nfrom = 7\npattern = '('", "pattern: ", id="invalid pattern"),
        pytest.param("[[constraint]]\nconfig = 'node.id'\nfrom = 7\npattern = 1", "pattern: ", id="numeric pattern"),
        pytest.param(
            "[[constraint]]\nconfig = 'node.id'\nfrom = 7\nempty = true\nto = 8",
            "constraint 1: unknown: to",
            id="unknown key",
        ),
        pytest.param(
            "[[constraint]]\nconfig = 'no.such'\nfrom = 7\nempty = true",
            "no.such: no definition has this name",
            id="unknown config",
        ),
        pytest.param(
            "[[constraint]]\nconfig = 'node.id'\nresource = 'x'\nfrom = 7\nempty = true",
            "must be broker or topic",
            id="unknown resource",
        ),
        pytest.param(
            2 * "[[constraint]]\nconfig = 'node.id'\nfrom = 7\nempty = true\n",
            "constrained twice at metadata.version 7",
            id="duplicate constraint",
        ),
        pytest.param("[[config]]\nname = 'node.id'\ntype = 'INT'", "node.id: is defined twice", id="duplicate config"),
        pytest.param(
            "[[config]]\nname = 'a'\ntype = 'int'", "config 1: type must be one of BOOLEAN", id="lower-case type"
        ),
        pytest.param(
            "[[config]]\nname = 'a'\ntype = 'INT'\ndefault = 1.5",
            "a: must be a whole number",
            id="default of another type",
        ),
    ],
)
def test_invalid_toml_file_reports_reason_in_one_line(tmp_path: Path, text: str, reason: str) -> None:
    path = tmp_path / "constraints.toml"
    path.write_text(text, "utf-8")
    with pytest.raises(ConfigError) as error:
        load_constraints(path)
    assert reason in str(error.value)
    assert "\n" not in str(error.value)
    assert describe_load_error(path, error.value).count(path.name) == 1


@pytest.mark.parametrize(("name", "remedy"), [("rules.toml", "constraint = []"), ("rules.py", "CONSTRAINTS = []")])
@pytest.mark.parametrize("text", ["", " \t\r\n\n", "\ufeff", "# [[constraint]]\n"], ids=ascii)
def test_empty_file_is_rejected_until_it_lists_no_constraints(tmp_path, caplog, name, remedy, text) -> None:
    path = tmp_path / name
    path.write_text(text, "utf-8")
    with pytest.raises(ConfigError) as error:
        load_constraints(path)
    assert str(error.value).startswith(f"{name}: ")
    assert str(error.value).endswith(f"for no constraints, write {remedy}")

    path.write_text(text + remedy, "utf-8")
    assert load_constraints(path).constraints == ()
    assert caplog.messages == []


@pytest.mark.parametrize("source", ["constraints = []", "def brokers(configs): pass", "topic = 'orders'", "{}", "[]"])
def test_python_file_without_any_expected_name_is_rejected(tmp_path: Path, source: str) -> None:
    path = tmp_path / "rules.py"
    path.write_text(source, "utf-8")
    with pytest.raises(ConfigError, match="expected CONSTRAINTS, or a function broker or topic"):
        load_constraints(path)


def test_python_file_adds_configs_and_constraints(tmp_path: Path) -> None:
    path = tmp_path / "rules.py"
    path.write_text(PYTHON_SOURCE, "utf-8")
    rules = load_constraints(path)
    topic = rules.topic(topic_configs())
    assert topic.violations("acme.size", "4", metadata_version=29) == []
    assert len(topic.violations("acme.size", "4", metadata_version=30)) == 1
    assert "acme.size" not in rules.broker(broker_configs()).keys


@pytest.mark.parametrize(
    ("text", "reason"),
    [
        ("1 / 0", "rules.py: ZeroDivisionError: division by zero"),
        ("x = (", "rules.py: SyntaxError: "),
        ("CONSTRAINTS = [1]", "rules.py: CONSTRAINTS has a int, which is not a Constraint"),
        ("CONSTRAINTS = 1", "rules.py: CONSTRAINTS must be a list of Constraint objects"),
        (_IMPORTS + "Constraint('node.id', '7', at_least(5))", "rules.py: ConfigError: node.id: level must be a"),
        (_IMPORTS + "Constraint('node.id', 7, 5)", "rules.py: ConfigError: node.id: a int is not a validator"),
        (_IMPORTS + "Constraint('a', 7, at_least(5), 'topics')", "rules.py: ConfigError: a: resource must be broker"),
        ("def topic(configs):\n  configs.no_such()", "rules.py: topic: AttributeError: "),
        ("def broker(configs):\n  configs.define('node.id', None)", "node.id: is defined twice"),
    ],
)
def test_invalid_python_file_reports_reason(tmp_path: Path, text: str, reason: str) -> None:
    path = tmp_path / "rules.py"
    path.write_text(text, "utf-8")
    with pytest.raises(ConfigError) as error:
        load_constraints(path)
    assert str(error.value).startswith(reason)


@pytest.mark.parametrize("name", ["none.py", "none.toml"])
def test_missing_file_raises_file_not_found(tmp_path: Path, name: str) -> None:
    with pytest.raises(FileNotFoundError):
        load_constraints(tmp_path / name)


def test_constraint_object_applies_from_its_level() -> None:
    rules = Constraints((Constraint("node.id", level=8, validator=validators.at_least(5)),))
    configs = rules.broker(broker_configs())
    assert configs.violations("node.id", "4", metadata_version=7) == []
    assert len(configs.violations("node.id", "4", metadata_version=8)) == 1
    assert describe(rules.constraints) == ["broker node.id from metadata.version 8: must be at least 5"]


def test_boolean_config_accepts_a_toml_boolean_as_its_default(tmp_path):
    path = tmp_path / "constraints.toml"
    path.write_text('[[config]]\nname = "acme.enable"\ntype = "BOOLEAN"\ndefault = true\n')
    definitions = load_constraints(str(path)).broker(broker_configs())
    assert definitions.keys["acme.enable"].default_value is True
