"""Tests random config rules against brute-force searches: the rule of each level, and the audit (C3, C5)."""

from __future__ import annotations

import random
import uuid
from collections.abc import Callable, Iterator, Mapping
from typing import NamedTuple

import pytest

from kafkaproto.config.builtin import broker_configs, topic_configs
from kafkaproto.config.constraints import Constraint, Constraints
from kafkaproto.config.definitions import ConfigDef, ConfigType
from kafkaproto.config.validators import Check, at_least
from kafkaproto.constants import ConfigResourceType as Kind
from mockcontroller.decisions.configs.audit import Audit, audit
from mockcontroller.decisions.configs.rules import ConfigRules
from mockcontroller.metadata.brokers import BrokerRegistration, Brokers
from mockcontroller.metadata.configs import Configs, Resource
from mockcontroller.metadata.image import Image

LEVELS = range(36)
"""The levels of Kafka 4.4, and a few on either side."""


@pytest.fixture
def rng(seed: int) -> random.Random:
    return random.Random(seed)


def define_rules_randomly(rng: random.Random, levels: list[int]) -> tuple[ConfigDef, tuple[str, ...]]:
    """Define the config "a" with a failing rule "rule N" for each level N, and perhaps a base rule for all levels.

    Return the definition and the names of its base rules.
    """
    checks = {level: Check(f"rule {level}", lambda _: False) for level in levels}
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


INVALID = object()
"""A text that is not a value of the config's type."""

Rule = Callable[[object], bool]


class Sample(NamedTuple):
    """A config's type, its sample texts with their values, and a model of Kafka's own rule for it."""

    kind: ConfigType
    texts: Mapping[str, object]
    base: Rule = lambda _: True
    sensitive: bool = False
    is_custom: bool = False
    alias: str = ""
    """A name that means the same config."""


INTS = {
    "": INVALID,
    "abc": INVALID,
    "-1": -1,
    "0": 0,
    "1": 1,
    " 7 ": 7,
    "64": 64,
    "2000000": 2000000,
    "99999999999": INVALID,
}
STRINGS = {"": "", "x": "x", "xx": "xx", "a,b": "a,b"}
LISTS = {"": (), "delete": ("delete",), "compact,delete": ("compact", "delete"), "x": ("x",)}
POLICIES = {"compact", "delete"}

BROKER_SAMPLES = {
    "num.io.threads": Sample(ConfigType.INT, INTS, lambda value: value >= 1),  # type: ignore[operator]
    "log.segment.bytes": Sample(ConfigType.INT, INTS, lambda value: value >= 1 << 20),  # type: ignore[operator]
    "ssl.key.password": Sample(
        ConfigType.PASSWORD, STRINGS, sensitive=True, alias="listener.name.inside.ssl.key.password"
    ),
    "log.cleanup.policy": Sample(ConfigType.LIST, LISTS, POLICIES.issuperset),  # type: ignore[arg-type]
    "acme.tier": Sample(ConfigType.STRING, STRINGS, is_custom=True),
    "acme.secret": Sample(ConfigType.PASSWORD, STRINGS, sensitive=True, is_custom=True),
}
TOPIC_SAMPLES = {
    "segment.bytes": Sample(ConfigType.INT, INTS, lambda value: value >= 1 << 20),  # type: ignore[operator]
    "max.message.bytes": Sample(ConfigType.INT, INTS, lambda value: value >= 0),  # type: ignore[operator]
    "acme.copies": Sample(ConfigType.INT, INTS, lambda value: value >= 1, is_custom=True),  # type: ignore[operator]
}
UNKNOWN = "no.such.config"

Levels = dict[int, tuple[object, ...]]
"""The values that each level's rule accepts."""


def _draw_levels(rng: random.Random, sample: Sample) -> Levels:
    """Draw some levels, each with a random subset of the sample's valid values."""
    values = [value for value in sample.texts.values() if value is not INVALID]
    levels = rng.sample(LEVELS, rng.choice([0, 1, 2, 6]))
    return {level: tuple(rng.sample(values, rng.randint(0, len(values)))) for level in levels}


class RandomRules:
    """Random constraints, as plain tables in ``by_config`` and in the mock's form in ``audit_rules``."""

    def __init__(self, rng: random.Random) -> None:
        self.by_config: dict[tuple[str, str], Levels] = {}
        constraints: list[Constraint] = []
        for scope, samples in (("broker", BROKER_SAMPLES), ("topic", TOPIC_SAMPLES)):
            for name, sample in samples.items():
                levels = _draw_levels(rng, sample)
                self.by_config[scope, name] = levels
                constraints += [
                    Constraint(name, level, Check(f"rule {level}", allowed.__contains__), scope)  # type: ignore[arg-type]
                    for level, allowed in levels.items()
                ]
        rng.shuffle(constraints)
        shuffled = Constraints(tuple(constraints))
        self.audit_rules = ConfigRules(
            shuffled.broker(_define_custom(broker_configs(), BROKER_SAMPLES)),
            shuffled.topic(_define_custom(topic_configs(), TOPIC_SAMPLES)),
        )

    def find_broken(self, scope: str, name: str, text: str, level: int) -> tuple[str, ...]:
        """Return the rules that a text breaks: ``type`` alone, or any of ``base`` and the level's rule."""
        samples = TOPIC_SAMPLES if scope == "topic" else BROKER_SAMPLES
        config_name = next((key for key, sample in samples.items() if name in (key, sample.alias)), None)
        if config_name is None:
            return ()
        value = samples[config_name].texts[text]
        if value is INVALID:
            return ("type",)
        broken = [] if samples[config_name].base(value) else ["base"]
        allowed_by_level = self.by_config[scope, config_name]
        latest = max((start for start in allowed_by_level if start <= level), default=None)
        if latest is not None and value not in allowed_by_level[latest]:
            broken.append(f"rule {latest}")
        if config_name == "segment.bytes" and not broken and not allowed_by_level:
            # Without constraints of its own, it has those of its broker synonym.
            return self.find_broken("broker", "log.segment.bytes", text, level)
        return tuple(broken)


def _define_custom(configs: ConfigDef, samples: Mapping[str, Sample]) -> ConfigDef:
    for name, sample in samples.items():
        if sample.is_custom:
            base = at_least(1) if sample.kind is ConfigType.INT else None
            configs.define(name, sample.kind, validator=base)
    return configs


def draw_configs(rng: random.Random, samples: Mapping[str, Sample]) -> dict[str, str]:
    """Draw texts for some of the samples, sometimes under a listener's prefix or with an unknown config."""
    configs = {}
    for name in rng.sample(list(samples), rng.randint(0, len(samples))):
        sample = samples[name]
        key = sample.alias if sample.alias and rng.random() < 0.5 else name
        configs[key] = rng.choice(list(sample.texts))
    if rng.random() < 0.3:
        configs[UNKNOWN] = rng.choice(["", "x"])
    return configs


def draw_image(rng: random.Random) -> Image:
    """Draw brokers with static configs, and dynamic configs of topics and of registered and unregistered brokers."""
    image = Image()
    broker_ids = rng.sample(range(9), rng.randrange(6))
    image.brokers = Brokers({broker_id: _draw_broker(rng, broker_id) for broker_id in broker_ids})
    owners = [Resource(Kind.BROKER, str(broker_id)) for broker_id in range(9)] + [Resource(Kind.BROKER, "")]
    configs = {owner: draw_configs(rng, BROKER_SAMPLES) for owner in rng.sample(owners, rng.randrange(6))}
    configs |= {Resource(Kind.TOPIC, f"t{n}"): draw_configs(rng, TOPIC_SAMPLES) for n in range(rng.randrange(4))}
    # No rules apply to these resource types.
    configs |= {
        Resource(kind, "1"): {"num.io.threads": "0", "segment.bytes": "abc"}
        for kind in (Kind.CLIENT_METRICS, Kind.GROUP)
    }
    image.configs = Configs(configs)
    return image


def _draw_broker(rng: random.Random, broker_id: int) -> BrokerRegistration:
    reported: dict[str, str | None] = {**draw_configs(rng, BROKER_SAMPLES)}
    for name in reported:
        if rng.random() < 0.2:
            reported[name] = None
    return BrokerRegistration(
        broker_id,
        epoch=1,
        incarnation_id=uuid.UUID(int=broker_id),
        fenced=rng.random() < 0.5,
        static_configs=tuple(reported.items()),
    )


class AuditedValue(NamedTuple):
    owner: str
    static: bool
    scope: str
    name: str
    text: str


def iter_audited_values(image: Image) -> Iterator[AuditedValue]:
    """Yield each static and dynamic value that the audit must check."""
    for broker_id, broker in image.brokers.items():
        for name, text in broker.static_configs:
            if text is not None:
                yield AuditedValue(owner=f"broker {broker_id}", static=True, scope="broker", name=name, text=text)
    for (kind, owner), configs in image.configs.items():
        if kind in (Kind.BROKER, Kind.TOPIC):
            scope = "topic" if kind == Kind.TOPIC else "broker"
            label = f"{scope} {owner}" if owner else "the default of all brokers"
            for name, text in configs.items():
                yield AuditedValue(owner=label, static=False, scope=scope, name=name, text=text)


class Row(NamedTuple):
    """A finding, with its value as it may be shown."""

    owner: str
    static: bool
    name: str
    value: str
    broken: tuple[str, ...]


def find_by_brute_force(image: Image, rules: RandomRules, level: int) -> list[Row]:
    rows = []
    for owner, static, scope, name, text in iter_audited_values(image):
        broken = rules.find_broken(scope, name, text, level)
        if broken:
            is_secret = "password" in name or "secret" in name
            rows.append(Row(owner, static, name, "[hidden]" if is_secret else text, broken))
    return sorted(rows)


def label_rule(rule: str, has_valid_type: bool) -> str:
    """Translate a rule of the audit into the labels of `RandomRules.find_broken`."""
    rule = rule.removeprefix("overrides log.segment.bytes, which ")
    if rule.startswith("rule "):
        return rule
    return "base" if has_valid_type else "type"


def list_rows(result: Audit) -> list[Row]:
    rows = []
    for finding in result.findings:
        violation = finding.violation
        samples = TOPIC_SAMPLES if finding.resource.type == Kind.TOPIC else BROKER_SAMPLES
        sample = next(sample for name, sample in samples.items() if violation.config in (name, sample.alias))
        has_valid_type = sample.sensitive or sample.texts[violation.value] is not INVALID
        broken = tuple(label_rule(rule, has_valid_type) for rule in violation.rules)
        rows.append(Row(finding.owner, finding.static, violation.config, violation.value, broken))
    return sorted(rows)


def find_omissions(image: Image) -> set[tuple[int, tuple[str, ...]]]:
    """Return the brokers that reported no configs or withheld values, each with the withheld names."""
    omissions = set()
    for broker_id, broker in image.brokers.items():
        withheld = tuple(name for name, text in broker.static_configs if text is None)
        if withheld or not broker.static_configs:
            omissions.add((broker_id, withheld))
    return omissions


def check_omissions(image: Image, rules: RandomRules) -> None:
    """Check that the audit names the static configs that it could not see."""
    omissions = audit(image, rules.audit_rules, level=0).omissions
    assert {(omission.broker_id, omission.names) for omission in omissions} == find_omissions(image)


def iter_audit_cases(rng: random.Random) -> Iterator[tuple[Image, RandomRules]]:
    """Yield random images, several for each set of random rules."""
    for _ in range(60):
        rules = RandomRules(rng)
        for _ in range(4):
            yield draw_image(rng), rules


def check_each_kind_of_violation_occurred(rows: list[Row]) -> None:
    violations = {row.broken for row in rows}
    assert {("type",), ("base",)} <= violations
    assert any(("base", f"rule {level}") in violations for level in LEVELS)


def test_audit_finds_exactly_what_a_brute_force_check_finds(rng: random.Random) -> None:
    """Every finding and no other, each once, with the rules that are broken and the value as it may be shown (C8)."""
    all_rows = []
    for image, rules in iter_audit_cases(rng):
        for level in rng.sample(LEVELS, 8):
            rows = list_rows(audit(image, rules.audit_rules, level))
            assert rows == find_by_brute_force(image, rules, level)
            all_rows += rows
        check_omissions(image, rules)

    check_each_kind_of_violation_occurred([row for row in all_rows if row.static])
    check_each_kind_of_violation_occurred([row for row in all_rows if not row.static])
