"""A constraints file in Python, as of ea31040."""

from kafkaproto.config import ConfigType, validators
from kafkaproto.config.constraints import Constraint

CONSTRAINTS = [
    Constraint("retention.ms", 26, validators.range_of(10, 100), "topic", source="retention policy"),
    Constraint("broker.rack", 21, validators.non_empty()),
]


def broker(configs):
    configs.define("acme.tier", ConfigType.STRING, "gold", validators.in_list(["gold", "silver"]))
    configs.constrain("acme.tier", {29: validators.regex("g.*")})


def topic(configs):
    configs.define("acme.ratio", ConfigType.DOUBLE, 1.0, mv_validators={25: validators.at_least(0.5)})
    configs.constrain("cleanup.policy", {25: validators.list_of(validators.in_list(["delete"]))})
