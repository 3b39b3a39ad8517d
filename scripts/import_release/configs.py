"""The config facts of a release, as its classes report them.

The newest release's are stored in ``schemas/releases/configs-<version>.json``. ``config_history`` stores how the
earlier releases differ.
"""

from __future__ import annotations

import re
from pathlib import Path

from kafkaproto.kraft.binaries.distribution import KafkaDistribution
from scripts.import_release.config_sweep import ConfigFacts, ReleaseConfigs
from scripts.import_release.facts import run_program

_DEFINITIONS_PROGRAM = Path(__file__).with_name("ConfigFacts.java")
_DETAILS_PROGRAM = Path(__file__).with_name("ConfigDetails.java")

_PARTS = ("broker", "topic", "client_metrics", "group")
_REQUIRED_KEYS = ("type", "required", "default", "valid", "importance", "internal", "sensitive")
_OPTIONAL_KEYS = (
    "update_mode",
    "synonyms",
    "listeners",
    "broker_config",
    "broker_fallbacks",
    "at_least_config",
    "at_most_config",
    "one_of_config",
)

_RULE = re.compile(
    r"(\(case insensitive\) )?\[.{0,120}"  # a range, or a short list of choices
    r"|non-\w+ \w+"  # such as "non-empty string"
    r"|"  # no text
)
"""The validator texts that state a rule. The others are prose, object addresses, or lists of every Kafka version."""

_RULES_IN_CODE = {
    ("client_metrics", "interval.ms"): {"valid": "[100,...,3600000]"},
    ("client_metrics", "match"): {"valid": "PARAMETER=PATTERN,PARAMETER=PATTERN,..."},
    ("group", "errors.deadletterqueue.topic.name"): {"valid": "not a topic of Kafka's own"},
    ("group", "streams.assignor.name"): {"one_of_config": "group.streams.assignors"},
}
"""The rules that Kafka checks outside its definitions, so that no class reports them.

``tests/interop/test_group_definitions.py`` compares them, and the bounds of group configs, with Kafka's validation.
"""


def query_definitions(distribution: KafkaDistribution) -> ReleaseConfigs:
    """Return the facts that every release reports. Raises like `run_program`."""
    parts: ReleaseConfigs = run_program(distribution, _DEFINITIONS_PROGRAM)
    for configs in parts.values():
        for facts in configs.values():
            if not _RULE.fullmatch(facts["valid"] or ""):
                facts["valid"] = None
    return parts


def query(distribution: KafkaDistribution) -> dict[str, object]:
    """Return the content of the newest release's file. Raises like `run_program`."""
    parts = query_definitions(distribution)
    details: ReleaseConfigs = run_program(distribution, _DETAILS_PROGRAM)
    document: dict[str, object] = {"release": distribution.version}
    for part in _PARTS:
        rows = []
        for name, definition in parts[part].items():
            facts = definition | details[part][name] | _RULES_IN_CODE.get((part, name), {})
            if part == "group":
                facts |= _derive_from_broker_configs(name, facts, parts["broker"])
            rows.append(_build_row(name, facts))
        document[part] = rows
    return document


def _derive_from_broker_configs(name: str, facts: ConfigFacts, broker_configs: dict[str, ConfigFacts]) -> ConfigFacts:
    """Return the facts of a group config that broker configs determine.

    Kafka names a bound after its config: ``group.streams.max.standby.replicas`` for ``streams.num.standby.replicas``.
    """
    derived = {}
    group_type, _, setting = name.partition(".")
    for key, bound in (("at_least_config", "min"), ("at_most_config", "max")):
        broker_config = f"group.{group_type}.{bound}.{setting.removeprefix('num.')}"
        if broker_config in broker_configs:
            derived[key] = broker_config
    if "one_of_config" in facts:
        # A group that chooses nothing gets the broker's first choice.
        choices = broker_configs[facts["one_of_config"]]["default"].split(",")
        derived["default"] = choices[0]
    return derived


def _build_row(name: str, facts: ConfigFacts) -> ConfigFacts:
    """Put the facts in the file's order, without the optional ones whose value a reader assumes."""
    required = {key: facts[key] for key in _REQUIRED_KEYS}
    optional = {key: facts[key] for key in _OPTIONAL_KEYS if facts.get(key) not in (None, [], "read-only")}
    return {"name": name, **required, **optional}
