"""Tests the standard config validators (C3)."""

from __future__ import annotations

import math
import random

import pytest

from kafkaproto.config import validators
from kafkaproto.config.validators import Validator, rejects
from kafkaproto.config.values import ConfigValue

# Each validator with its rule, the values that it accepts, and those that it rejects.
CASES: list[tuple[Validator, str, list[ConfigValue], list[ConfigValue]]] = [
    (validators.range_of(low=1, high=9), "must be between 1 and 9", [1, 9, 1.5, math.nan], [0, 10, None, "5", True]),
    (validators.range_of(), "must be a number", [-(2**63), 0.5], [None, "a"]),
    (validators.at_least(1), "must be at least 1", [1, math.inf], [0.99, None]),
    (validators.at_most(0.5), "must be at most 0.5", [0.5, -1], [0.51, None]),
    (validators.in_list(["a", "B"]), "must be one of a, B", ["a", "B"], ["b", "", None, ("a",)]),
    (validators.in_list(["Up"], ignore_case=True), "must be one of Up (in any case)", ["UP", "up"], ["u", None]),
    (validators.non_null(), "must have a value", ["", 0, ()], [None]),
    (validators.anything(), "may be anything", ["", None], []),
    (validators.empty(), "must be empty", ["", (), None], ["a", ("",), 0]),
    (validators.non_empty(), "must not be empty", ["a", ("a",), None], ["", ()]),
    (validators.regex("a+"), "must match a+", ["aa"], ["aab", "baa", "", None, "a\n"]),
    (validators.regex("a", "must be a"), "must be a", ["a"], ["b"]),
    (
        validators.list_of(),
        "must be a list, with no empty entry, no entry twice",
        [(), ("a", "b")],
        [("a", "a"), ("",), None, "a"],
    ),
    (
        validators.list_of(validators.in_list(["a", "b"]), empty=False, null=True, duplicates=True),
        "must be a list of at least one entry, each must be one of a, b",
        [("a", "a", "b"), None],
        [(), ("c",), ("a", "c")],
    ),
    (
        validators.either(validators.at_least(5), validators.equal_to(-1)),
        "must be at least 5 or must be -1",
        [5, -1],
        [0, None],
    ),
    (
        validators.both(validators.at_least(5), validators.at_most(6)),
        "must be at least 5 and must be at most 6",
        [5, 6],
        [4, 7],
    ),
]


@pytest.mark.parametrize(("validator", "rule", "accepted", "rejected"), CASES)
def test_validator_states_and_enforces_its_rule(
    validator: Validator, rule: str, accepted: list[ConfigValue], rejected: list[ConfigValue]
) -> None:
    assert validator.rule == rule
    assert [value for value in accepted if rejects(validator, value)] == []
    assert [value for value in rejected if not rejects(validator, value)] == []


def test_empty_range_and_invalid_pattern_are_rejected() -> None:
    with pytest.raises(ValueError, match="a range from 2 to 1 is empty"):
        validators.range_of(low=2, high=1)
    with pytest.raises(ValueError, match=r"'\(' is not a valid pattern"):
        validators.regex("(")


def test_random_ranges_agree_with_a_plain_comparison(seed: int) -> None:
    rng = random.Random(seed)
    for _ in range(2000):
        low, high = (rng.choice([None, rng.randint(-5, 5), rng.uniform(-5, 5)]) for _ in range(2))
        if low is not None and high is not None and low > high:
            low, high = high, low
        value = rng.choice([rng.randint(-6, 6), rng.uniform(-6, 6)])
        expected = (low is None or low <= value) and (high is None or value <= high)
        assert validators.range_of(low, high).accepts(value) is expected
