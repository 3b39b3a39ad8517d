"""Tests which of a config's rules applies at each metadata.version level (C3 in docs/dev/requirements.md)."""

from __future__ import annotations

import random

import pytest

from kafkaproto.config.constraints import Constraint, Constraints
from kafkaproto.config.definitions import ConfigDef, ConfigType
from kafkaproto.config.validators import Check

from .random_configs import LEVELS


@pytest.fixture
def rng(seed: int) -> random.Random:
    return random.Random(seed)


def define_rules_randomly(rng: random.Random, levels: list[int]) -> tuple[ConfigDef, tuple[str, ...]]:
    """Define the config "a" with a failing rule "rule N" for each level N, and perhaps a base rule for all levels.

    Return the definition and the names of its base rules.
    """
    checks = {level: Check(f"rule {level}", lambda _: False) for level in levels}

    # Some rules come with the definition, some replace a rule of the definition, and the rest are constraints.
    split = rng.randint(0, len(levels))
    defined_levels = levels[:split]
    constrained_levels = levels[split:]
    replaced = rng.sample(defined_levels, rng.randint(0, len(defined_levels)))
    old = Check("replaced", lambda _: False)
    base = rng.choice([None, Check("base", lambda _: False)])
    initial = {level: old if level in replaced else checks[level] for level in defined_levels}

    configs = ConfigDef().define("a", ConfigType.STRING, validator=base, mv_validators=initial)
    configs.constrain("a", {level: checks[level] for level in replaced})
    constraints = tuple(Constraint("a", level, checks[level]) for level in constrained_levels)
    base_rules = ("base",) if base else ()
    return Constraints(constraints).broker(configs), base_rules


def model_violations(level: int, *, rule_levels: list[int], base_rules: tuple[str, ...]) -> list[tuple[str, ...]]:
    """Return the rules of each expected violation. One violation names the base rules and the latest level's rule."""
    reached_levels = [rule_level for rule_level in rule_levels if rule_level <= level]
    if reached_levels:
        return [(*base_rules, f"rule {max(reached_levels)}")]
    return [base_rules] if base_rules else []


def test_rule_of_a_level_is_the_last_one_up_to_it(rng: random.Random) -> None:
    """The rules are added in random order, through the definition or constraints, and some are replaced later."""
    for _ in range(300):
        levels = rng.sample(LEVELS, rng.randrange(len(LEVELS)))
        configs, base_rules = define_rules_randomly(rng, levels)
        assert list(configs.keys["a"].mv_validators) == sorted(levels)

        for level in LEVELS:
            violated_rules = [violation.rules for violation in configs.violations("a", "x", level)]
            assert violated_rules == model_violations(level, rule_levels=levels, base_rules=base_rules)
