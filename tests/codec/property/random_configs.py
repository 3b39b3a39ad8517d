"""Draws random config constraints, and metadata images with configs that may violate them.

A config has a base rule, which applies at every metadata.version level. The constraint "rule N" applies from level N
until the config's next constraint.
"""

from __future__ import annotations

import random
import uuid
from collections.abc import Callable, Mapping
from typing import NamedTuple

from kafkaproto.common.constants import ConfigResourceType
from kafkaproto.config.builtin import broker_configs, topic_configs
from kafkaproto.config.constraints import Constraint, Constraints
from kafkaproto.config.definitions import ConfigDef, ConfigType
from kafkaproto.config.validators import Check, at_least
from kafkaproto.kraft.controller_rules.configs.rules import ConfigRules
from kafkaproto.kraft.metadata.brokers import BrokerRegistration, Brokers
from kafkaproto.kraft.metadata.configs import Configs, Resource
from kafkaproto.kraft.metadata.image import Image

LEVELS = range(36)
"""The metadata.version levels of Kafka 4.4 (7 to 33), and a few on either side."""
BROKER_IDS = range(9)
DEFAULT_BROKER = Resource(ConfigResourceType.BROKER, name="")


MIN_SEGMENT_BYTES = 2**20

Rule = Callable[[object], bool]
AllowedValuesByLevel = dict[int, tuple[object, ...]]
"""The values that each level's rule accepts."""


class Sample(NamedTuple):
    """A config's type, its sample texts with their values, and a model of Kafka's own rule for it."""

    kind: ConfigType
    texts: Mapping[str, object]
    """The parsed value of each text, or ``None`` if the text is invalid for the type."""
    base: Rule = lambda _: True
    sensitive: bool = False
    is_custom: bool = False
    alias: str | None = None
    """A name that means the same config."""


INTS = {
    "": None,
    "abc": None,
    "-1": -1,
    "0": 0,
    "1": 1,
    " 7 ": 7,
    "64": 64,
    "2000000": 2000000,
    "99999999999": None,
}
STRINGS = {"": "", "x": "x", "xx": "xx", "a,b": "a,b"}
LISTS = {"": (), "delete": ("delete",), "compact,delete": ("compact", "delete"), "x": ("x",)}
POLICIES = {"compact", "delete"}

BROKER_SAMPLES = {
    "num.io.threads": Sample(ConfigType.INT, INTS, base=lambda value: value >= 1),
    "log.segment.bytes": Sample(ConfigType.INT, INTS, base=lambda value: value >= MIN_SEGMENT_BYTES),
    "ssl.key.password": Sample(
        ConfigType.PASSWORD, STRINGS, sensitive=True, alias="listener.name.inside.ssl.key.password"
    ),
    "log.cleanup.policy": Sample(ConfigType.LIST, LISTS, base=POLICIES.issuperset),
    "acme.tier": Sample(ConfigType.STRING, STRINGS, is_custom=True),
    "acme.secret": Sample(ConfigType.PASSWORD, STRINGS, sensitive=True, is_custom=True),
}
TOPIC_SAMPLES = {
    "segment.bytes": Sample(ConfigType.INT, INTS, base=lambda value: value >= MIN_SEGMENT_BYTES),
    "max.message.bytes": Sample(ConfigType.INT, INTS, base=lambda value: value >= 0),
    "acme.copies": Sample(ConfigType.INT, INTS, base=lambda value: value >= 1, is_custom=True),
}
SAMPLES_BY_SCOPE = {"broker": BROKER_SAMPLES, "topic": TOPIC_SAMPLES}
UNKNOWN_CONFIG = "no.such.config"


def find_sample(scope: str, name: str) -> tuple[str, Sample]:
    """Return the main name and the sample of a "broker" or "topic" config, given its name or alias."""
    for main_name, sample in SAMPLES_BY_SCOPE[scope].items():
        if name in (main_name, sample.alias):
            return main_name, sample
    raise KeyError(name)


def _draw_levels(rng: random.Random, sample: Sample) -> AllowedValuesByLevel:
    """Draw some levels, each with a random subset of the sample's valid values."""
    values = [value for value in sample.texts.values() if value is not None]
    levels = rng.sample(LEVELS, rng.choice([0, 1, 2, 6]))
    return {level: tuple(rng.sample(values, rng.randint(0, len(values)))) for level in levels}


class RandomRules:
    """Random constraints, as plain tables in ``by_config`` and in the mock's form in ``audit_rules``."""

    def __init__(self, rng: random.Random) -> None:
        self.by_config: dict[tuple[str, str], AllowedValuesByLevel] = {}
        constraints: list[Constraint] = []
        for scope, samples in SAMPLES_BY_SCOPE.items():
            for name, sample in samples.items():
                levels = _draw_levels(rng, sample)
                self.by_config[scope, name] = levels
                constraints += [
                    Constraint(name, level, Check(f"rule {level}", allowed.__contains__), scope)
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
        if name == UNKNOWN_CONFIG:
            return ()
        config_name, sample = find_sample(scope, name)
        value = sample.texts[text]
        if value is None:
            return ("type",)
        broken = [] if sample.base(value) else ["base"]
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
        configs[UNKNOWN_CONFIG] = rng.choice(["", "x"])
    return configs


def draw_image(rng: random.Random) -> Image:
    """Draw brokers with static configs, and dynamic configs of topics and of registered and unregistered brokers."""
    image = Image()
    broker_ids = rng.sample(BROKER_IDS, rng.randrange(6))
    image.brokers = Brokers({broker_id: _draw_broker(rng, broker_id) for broker_id in broker_ids})

    brokers = [Resource(ConfigResourceType.BROKER, str(broker_id)) for broker_id in BROKER_IDS]
    configs = {}
    for broker in rng.sample([*brokers, DEFAULT_BROKER], rng.randrange(6)):
        configs[broker] = draw_configs(rng, BROKER_SAMPLES)
    for number in range(rng.randrange(4)):
        configs[Resource(ConfigResourceType.TOPIC, f"t{number}")] = draw_configs(rng, TOPIC_SAMPLES)
    # These values are invalid for brokers and topics, but no rules apply to other resource types.
    for resource_type in (ConfigResourceType.CLIENT_METRICS, ConfigResourceType.GROUP):
        configs[Resource(resource_type, name="1")] = {"num.io.threads": "0", "segment.bytes": "abc"}
    image.configs = Configs(configs)
    return image


def _draw_broker(rng: random.Random, broker_id: int) -> BrokerRegistration:
    """Draw a broker that reports its static configs, and withholds some values by reporting null."""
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
