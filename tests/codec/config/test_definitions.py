"""Tests config definitions, and which validator applies at each metadata.version.

A config's base validator always applies. Of its ``mv_validators``, only the floor validator applies: the one with the
highest level that does not exceed the current metadata.version.

Covers C3 of docs/dev/requirements.md.
"""

from __future__ import annotations

import dataclasses
import random
from collections.abc import Mapping

import pytest
from hypothesis import given
from hypothesis import strategies as st

from kafkaproto.config import validators
from kafkaproto.config.definitions import (
    NO_DEFAULT,
    ConfigDef,
    ConfigError,
    ConfigKey,
    ConfigType,
    ConfigValue,
    Importance,
    Password,
    Violation,
    Width,
)
from kafkaproto.config.validators import Check, Validator

LEVELS = st.integers(min_value=0, max_value=40)
NUMBERS = st.integers(min_value=-9, max_value=9)
RANGES = st.tuples(NUMBERS, NUMBERS).map(sorted)


def make_rejecting_validator(name: object) -> Validator:
    """Return a validator that rejects every value, with ``name`` in its rule."""
    return Check(f"rule {name}", lambda _: False)


def find_floor_validator(by_level: Mapping[int, Validator], current_level: int) -> Validator | None:
    """Return the validator of the highest level up to the current one, by a naive search."""
    reached_levels = [level for level in by_level if level <= current_level]
    if not reached_levels:
        return None
    return by_level[max(reached_levels)]


def build_expected_violations(*rejecting: Validator | None) -> list[Violation]:
    """Return the single violation of ``a=1`` that lists the rules of these validators, or none without a validator."""
    rules = tuple(validator.rule for validator in rejecting if validator is not None)
    return [Violation("a", "1", rules)] if rules else []


def list_broken_rules(value: int, *, base_minimum: int, ranges: dict[int, list[int]], current_level: int) -> list[str]:
    """Return the rules that the value breaks, by comparing it with the base minimum and the range that applies."""
    rules = []
    if value < base_minimum:
        rules.append(f"must be at least {base_minimum}")
    reached_levels = [level for level in ranges if level <= current_level]
    if reached_levels:
        minimum, maximum = ranges[max(reached_levels)]
        if not minimum <= value <= maximum:
            rules.append(f"must be between {minimum} and {maximum}")
    return rules


@pytest.mark.extended
@given(
    levels=st.lists(LEVELS, unique=True),
    current_level=LEVELS,
    has_base=st.booleans(),
    rng=st.randoms(use_true_random=False),
)
def test_floor_validator_applies_beside_the_base_one(
    levels: list[int], current_level: int, has_base: bool, rng: random.Random
) -> None:
    rng.shuffle(levels)
    by_level = {level: make_rejecting_validator(level) for level in levels}
    base = make_rejecting_validator("base") if has_base else None
    configs = ConfigDef().define("a", ConfigType.INT, NO_DEFAULT, base, by_level)
    expected = find_floor_validator(by_level, current_level)
    key = configs.keys["a"]
    assert key.mv_validator_at(current_level) is expected
    assert list(key.mv_validators) == sorted(levels)
    assert configs.violations("a", "1", current_level) == build_expected_violations(base, expected)
    assert configs.violations("a", "1", metadata_version=None) == build_expected_violations(base)


@pytest.mark.extended
@given(ranges=st.dictionaries(LEVELS, RANGES), base_minimum=NUMBERS, value=NUMBERS, current_level=LEVELS)
def test_violations_are_those_of_a_brute_force_check(
    ranges: dict[int, list[int]], base_minimum: int, value: int, current_level: int
) -> None:
    by_level = {level: validators.range_of(*bounds) for level, bounds in ranges.items()}
    configs = ConfigDef().define("a", ConfigType.LONG, NO_DEFAULT, validators.at_least(base_minimum), by_level)
    expected = list_broken_rules(value, base_minimum=base_minimum, ranges=ranges, current_level=current_level)
    violations = configs.violations("a", f" {value} ", current_level)
    assert [rule for violation in violations for rule in violation.rules] == expected


def test_config_key_has_the_fields_of_kafka_and_mv_validators() -> None:
    assert [field.name for field in dataclasses.fields(ConfigKey)] == [
        "name",
        "type",
        "documentation",
        "default_value",
        "validator",
        "importance",
        "group",
        "order_in_group",
        "width",
        "display_name",
        "dependents",
        "recommender",
        "internal_config",
        "alternative_string",
        "mv_validators",
    ]


def test_config_types_match_kafka() -> None:
    assert {config_type.name for config_type in ConfigType} == {
        "BOOLEAN",
        "STRING",
        "INT",
        "SHORT",
        "LONG",
        "DOUBLE",
        "LIST",
        "CLASS",
        "PASSWORD",
    }


def test_define_stores_every_argument() -> None:
    validator = validators.at_least(1)
    later = validators.at_least(2)
    configs = ConfigDef()
    returned = configs.define(
        "a",
        ConfigType.INT,
        default_value="7",
        validator=validator,
        mv_validators={30: later, 20: validator},
        importance=Importance.LOW,
        documentation="What it is for.",
        group="g",
        order_in_group=3,
        width=Width.SHORT,
        display_name="A",
        dependents=["b"],
        recommender=lambda name, values: [1, 2],
        internal_config=True,
        alternative_string="seven",
    )
    assert returned is configs
    key = configs.keys["a"]
    assert key.name == "a"
    assert key.type == ConfigType.INT
    assert key.documentation == "What it is for."
    assert key.default_value == 7
    assert key.validator == validator
    assert key.importance == Importance.LOW
    assert key.group == "g"
    assert key.order_in_group == 3
    assert key.width == Width.SHORT
    assert key.display_name == "A"
    assert key.dependents == ("b",)
    assert key.internal_config is True
    assert key.alternative_string == "seven"
    assert key.recommender is not None
    assert key.recommender("a", {}) == [1, 2]
    assert list(key.mv_validators.items()) == [(20, validator), (30, later)]
    assert key.has_default is True
    assert key.default_text == "7"


def test_key_defined_by_name_and_type_alone_has_no_default() -> None:
    key = ConfigDef().define("b", ConfigType.LIST).keys["b"]
    assert key.display_name == "b"
    assert key.has_default is False
    assert key.default_text is None


def test_keys_and_validators_are_read_only() -> None:
    by_level = {20: validators.at_least(1)}
    configs = ConfigDef().define("a", ConfigType.INT, default_value=1, mv_validators=by_level)
    by_level[5] = validators.at_least(5)
    key = configs.keys["a"]
    assert list(key.mv_validators) == [20]
    with pytest.raises(TypeError):
        key.mv_validators[1] = validators.at_least(1)  # type: ignore[index]
    with pytest.raises(TypeError):
        configs.keys["b"] = key  # type: ignore[index]
    with pytest.raises(dataclasses.FrozenInstanceError):
        key.name = "b"  # type: ignore[misc]


def test_copy_is_independent() -> None:
    configs = ConfigDef().define("a", ConfigType.INT, default_value=1)
    copy = configs.copy().constrain("a", {3: validators.at_least(2)}).define("b", ConfigType.INT, default_value=1)
    assert list(configs.keys) == ["a"]
    assert not configs.keys["a"].mv_validators
    assert list(copy.keys) == ["a", "b"]
    assert list(copy.keys["a"].mv_validators) == [3]


@pytest.fixture
def configs() -> ConfigDef:
    """Definitions with the single config "a"."""
    return ConfigDef().define("a", ConfigType.INT, default_value=1)


def test_duplicate_definition_is_rejected(configs):
    with pytest.raises(ConfigError, match=r"^a: is defined twice$"):
        configs.define("a", ConfigType.INT, default_value=1)


def test_unparsable_default_is_rejected(configs):
    with pytest.raises(ConfigError, match=r"^b: must be a whole number of 32 bits$"):
        configs.define("b", ConfigType.INT, default_value="one")


def test_default_that_breaks_its_rule_is_rejected(configs):
    with pytest.raises(ConfigError, match=r"^b: the default value breaks the rule: must be at least 2$"):
        configs.define("b", ConfigType.INT, default_value=1, validator=validators.at_least(2))


def test_unknown_config_cannot_be_constrained(configs):
    with pytest.raises(ConfigError, match=r"^b: no definition has this name$"):
        configs.constrain("b", {})


def test_unknown_config_cannot_be_parsed(configs):
    with pytest.raises(ConfigError, match=r"^b: no definition has this name$"):
        configs.parse("b", "1")


@pytest.mark.parametrize(
    ("kind", "default", "value"),
    [
        (ConfigType.DOUBLE, 1, 1.0),
        (ConfigType.LIST, "a,b", ("a", "b")),
        (ConfigType.LIST, ("a,b",), ("a,b",)),
        (ConfigType.PASSWORD, "a", Password("a")),
        (ConfigType.PASSWORD, Password("a"), Password("a")),
        (ConfigType.BOOLEAN, True, True),
        (ConfigType.STRING, "", ""),
        (ConfigType.INT, None, None),
    ],
)
def test_default_is_converted_to_the_config_type(kind: ConfigType, default: ConfigValue, value: ConfigValue) -> None:
    parsed = ConfigDef().define("a", kind, default).keys["a"].default_value
    assert parsed == value
    assert type(parsed) is type(value)


@pytest.mark.parametrize(
    ("kind", "default"),
    [(ConfigType.INT, True), (ConfigType.INT, 1.0), (ConfigType.STRING, ("a",)), (ConfigType.STRING, Password("a"))],
)
def test_default_of_another_type_is_rejected(kind: ConfigType, default: ConfigValue) -> None:
    with pytest.raises(ConfigError, match=r"^a: "):
        ConfigDef().define("a", kind, default)


def test_null_is_a_violation_for_required_and_ranged_configs() -> None:
    configs = (
        ConfigDef()
        .define("required", ConfigType.STRING)
        .define("optional", ConfigType.STRING, default_value=None)
        .define("ranged", ConfigType.INT, default_value=1, validator=validators.at_least(1))
    )
    assert configs.violations("required", None, metadata_version=None) == [
        Violation("required", "null", ("must be given: it has no default",))
    ]
    assert configs.violations("optional", None, metadata_version=None) == []
    assert configs.violations("ranged", None, metadata_version=None) == [
        Violation("ranged", "null", ("must be at least 1",))
    ]


def test_value_that_breaks_both_rules_is_named_once() -> None:
    configs = ConfigDef().define(
        "a",
        ConfigType.INT,
        default_value=5,
        validator=validators.at_least(5),
        mv_validators={7: validators.in_list(["9"])},
    )
    (violation,) = configs.violations("a", "3", metadata_version=7)
    assert violation.rules == ("must be at least 5", "must be one of 9")
    assert str(violation) == "a=3: must be at least 5 and must be one of 9"
    assert str(configs.violations("a", "3", metadata_version=6)[0]) == "a=3: must be at least 5"


def test_type_error_is_reported_without_running_validators() -> None:
    configs = ConfigDef().define(
        "a", ConfigType.INT, default_value=1, mv_validators={1: make_rejecting_validator("later")}
    )
    (violation,) = configs.violations("a", "one", metadata_version=5)
    assert str(violation) == "a=one: must be a whole number of 32 bits"


def test_unknown_config_has_no_violations() -> None:
    configs = ConfigDef().define("a", ConfigType.INT, mv_validators={1: make_rejecting_validator("later")})
    assert configs.violations("unknown", "one", metadata_version=5) == []


def test_validator_that_raises_rejects_the_value() -> None:
    raises_for_zero = Check("rule", lambda value: bool(1 // value))
    configs = ConfigDef().define("a", ConfigType.INT, mv_validators={1: raises_for_zero})
    assert [violation.rule for violation in configs.violations("a", "0", metadata_version=1)] == ["rule"]
    assert configs.violations("a", "1", metadata_version=1) == []
