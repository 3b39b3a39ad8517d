"""Tests the standard config validators.

Covers C3 of docs/dev/requirements.md.
"""

from __future__ import annotations

import math
import random
from typing import NamedTuple

import pytest

from kafkaproto.config import validators
from kafkaproto.config.validators import Validator, rejects
from kafkaproto.config.values import ConfigValue


class Case(NamedTuple):
    validator: Validator
    rule: str
    accepted: list[ConfigValue]
    rejected: list[ConfigValue]


CASES = [
    Case(
        validators.range_of(low=1, high=9),
        rule="must be between 1 and 9",
        accepted=[1, 9, 1.5, math.nan],
        rejected=[0, 10, None, "5", True],
    ),
    Case(validators.range_of(), rule="must be a number", accepted=[-(2**63), 0.5], rejected=[None, "a"]),
    Case(validators.at_least(1), rule="must be at least 1", accepted=[1, math.inf], rejected=[0.99, None]),
    Case(validators.at_most(0.5), rule="must be at most 0.5", accepted=[0.5, -1], rejected=[0.51, None]),
    Case(
        validators.in_list(["a", "B"]),
        rule="must be one of a, B",
        accepted=["a", "B", ("a",)],
        rejected=["b", "", None, ("a", "B")],
    ),
    Case(
        validators.in_list(["01", "TRUE", "a, b"]),
        rule='must be one of 01, TRUE, "a, b"',
        accepted=[1, 1.0, True, "01", ("a", "b")],
        rejected=[0, False, "1", "true", ("b", "a"), ("a",)],
    ),
    Case(
        validators.in_list(["Up"], ignore_case=True),
        rule="must be one of Up (in any case)",
        accepted=["UP", "up"],
        rejected=["u", None],
    ),
    Case(validators.non_null(), rule="must have a value", accepted=["", 0, ()], rejected=[None]),
    Case(validators.anything(), rule="may be anything", accepted=["", None], rejected=[]),
    Case(validators.empty(), rule="must be empty", accepted=["", (), None], rejected=["a", ("",), 0]),
    Case(validators.non_empty(), rule="must not be empty", accepted=["a", ("a",), None], rejected=["", ()]),
    Case(validators.regex("a+"), rule="must match a+", accepted=["aa"], rejected=["aab", "baa", "", None, "a\n"]),
    Case(validators.regex(r"(.)(?!a).\1"), rule=r"must match (.)(?!a).\1", accepted=["xbx"], rejected=["xax", "xby"]),
    Case(validators.regex("a", "must be a"), rule="must be a", accepted=["a"], rejected=["b"]),
    Case(
        validators.list_of(),
        rule="must be a list, with no empty entry, no entry twice",
        accepted=[(), ("a", "b")],
        rejected=[("a", "a"), ("",), None, "a"],
    ),
    Case(
        validators.list_of(validators.in_list(["a", "b"]), empty=False, null=True, duplicates=True),
        rule="must be a list of at least one entry, each must be one of a, b",
        accepted=[("a", "a", "b"), None],
        rejected=[(), ("c",), ("a", "c")],
    ),
    Case(
        validators.either(validators.at_least(5), validators.equal_to(-1)),
        rule="must be at least 5 or must be -1",
        accepted=[5, -1],
        rejected=[0, None],
    ),
    Case(
        validators.both(validators.at_least(5), validators.at_most(6)),
        rule="must be at least 5 and must be at most 6",
        accepted=[5, 6],
        rejected=[4, 7],
    ),
]


@pytest.mark.parametrize(("validator", "rule", "accepted", "rejected"), CASES, ids=[case.rule for case in CASES])
def test_validator_states_and_enforces_its_rule(
    validator: Validator, rule: str, accepted: list[ConfigValue], rejected: list[ConfigValue]
) -> None:
    assert validator.rule == rule
    assert [value for value in accepted if rejects(validator, value)] == []
    assert [value for value in rejected if not rejects(validator, value)] == []


def test_empty_range_is_rejected() -> None:
    with pytest.raises(ValueError, match="a range from 2 to 1 is empty"):
        validators.range_of(low=2, high=1)


@pytest.mark.parametrize("pattern", ["(", "a{99999999999}", "(" * 5000 + ")" * 5000], ids=["syntax", "count", "depth"])
def test_invalid_pattern_is_rejected(pattern: str) -> None:
    with pytest.raises(ValueError, match="' is not a valid pattern: "):
        validators.regex(pattern)


def draw_bounds(rng: random.Random) -> tuple[float | None, float | None]:
    """Draw the lower and upper bound of a range. None leaves that side open."""
    low = rng.choice([None, rng.randint(-5, 5), rng.uniform(-5, 5)])
    high = rng.choice([None, rng.randint(-5, 5), rng.uniform(-5, 5)])
    if low is not None and high is not None and low > high:
        return high, low
    return low, high


def test_random_ranges_agree_with_a_plain_comparison(seed: int) -> None:
    rng = random.Random(seed)
    for _ in range(2000):
        low, high = draw_bounds(rng)
        value = rng.choice([rng.randint(-6, 6), rng.uniform(-6, 6)])
        expected = (low is None or low <= value) and (high is None or value <= high)
        assert validators.range_of(low, high).accepts(value) is expected
