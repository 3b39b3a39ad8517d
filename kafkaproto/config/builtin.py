"""The configs of brokers, topics, groups and client metrics that Kafka 4.4.0 defines.

They come from ``schemas/releases/configs-4.4.0.json``. There, ``valid`` is the text that Kafka's own validator prints.
The limits of broker and topic configs are measured, and those of the others are read from that text. The few rules that
no limit describes are written in this module.
"""

from __future__ import annotations

import json
import re
import warnings
from collections.abc import Mapping
from functools import cache
from typing import Any

from kafkaproto.config import validators
from kafkaproto.config.definitions import NO_DEFAULT, ConfigDef, Importance
from kafkaproto.config.limits import SWEPT_PARTS, build_validator, get_limits, parse_limits
from kafkaproto.config.validators import Validator
from kafkaproto.config.values import TRIMMED, ConfigType, ConfigValue
from kafkaproto.protocol.releases import RELEASES, is_since
from kafkaproto.schema.config_facts import config_facts
from kafkaproto.schema.directories import data_directory

HISTORY_FILE = "releases/config-history.jsonl"
"""How the definitions of earlier releases differ. Functions with a ``release`` argument apply it."""

LOG_LEVELS = ("FATAL", "ERROR", "WARN", "INFO", "DEBUG", "TRACE")
"""The levels that a logger can have (KIP-412)."""

NEW_TOPIC_CONFIGS: Mapping[str, frozenset[str]] = {
    "4.4": frozenset(
        {
            "errors.deadletterqueue.group.enable",
            "max.decompressed.message.bytes",
            "remote.copy.lag.bytes",
            "remote.copy.lag.ms",
        }
    )
}
"""Kept for compatibility. `definitions` returns the topic configs of any release."""


@cache
def _facts_of(part: str, release: str | None) -> Mapping[str, Mapping[str, Any]]:
    facts = dict(config_facts(part))
    if release is not None:
        for line in data_directory().joinpath(HISTORY_FILE).read_text("utf-8").splitlines():
            until, of_part, name, changed = json.loads(line)
            if not is_since(until, release):
                break
            if of_part == part and changed is None:
                facts.pop(name, None)
            elif of_part == part:
                facts[name] = {"importance": "LOW", **facts.get(name, {}), **changed}
    return facts


@cache
def definitions(part: str, release: str | None = None) -> ConfigDef:
    """The definitions of ``broker``, ``topic``, ``group`` or ``client_metrics``.

    They are shared, so nothing may be added.
    """
    configs = ConfigDef(listener_overrides=part == "broker")
    for name, fact in _facts_of(part, release).items():
        kind = ConfigType(fact["type"])
        validator = _choose_validator(part, name, release or RELEASES[-1], fact)
        configs.define(
            name,
            kind,
            NO_DEFAULT if fact["required"] else fact["default"],
            _bounded(fact, validator),
            importance=Importance(fact["importance"]),
            internal_config=fact["internal"],
        )
    return configs


def broker_configs() -> ConfigDef:
    """A copy of the definitions for brokers and controllers, which can be added to."""
    return definitions("broker").copy()


def topic_configs() -> ConfigDef:
    """A copy of the definitions for topics, which can be added to."""
    return definitions("topic").copy()


def update_mode(name: str, release: str | None = None) -> str:
    """How a broker config can be changed while the broker runs: ``read-only``, ``per-broker`` or ``cluster-wide``."""
    fact = _facts_of("broker", release).get(name)
    return str(fact.get("update_mode", "read-only")) if fact else "read-only"


def broker_synonym(config: str, part: str = "topic", release: str | None = None) -> str | None:
    """The broker config that gives the default for this config of a topic, or of a group."""
    fact = _facts_of(part, release).get(config)
    return fact.get("broker_config") if fact else None


def broker_fallbacks(topic_config: str) -> Mapping[str, int]:
    """Fallback broker configs for a synonym without a value, in order of precedence.

    The number is the milliseconds per unit.
    """
    fact = config_facts("topic").get(topic_config)
    return {fallback["name"]: fallback["ms"] for fallback in fact.get("broker_fallbacks", ())} if fact else {}


def synonyms(broker_config: str) -> tuple[str, ...]:
    """The broker configs that mean the same, including this one. The first that has a value counts."""
    fact = config_facts("broker").get(broker_config)
    return tuple(fact.get("synonyms", (broker_config,))) if fact else (broker_config,)


def only_at_listeners(broker_config: str) -> bool:
    """Whether a running broker takes a change of this config only under ``listener.name.<listener>.``."""
    return bool(config_facts("broker").get(broker_config, {}).get("listeners") == "only")


def cluster_wide_at_listeners(broker_config: str) -> bool:
    """Whether the defaults for all brokers may have this config under ``listener.name.<listener>.`` too."""
    return bool(config_facts("broker").get(broker_config, {}).get("listeners") == "cluster-wide")


def _may_be_null(fact: Mapping[str, Any]) -> bool:
    return fact["default"] is None and not fact["required"]


def _are_throttled_replicas(value: ConfigValue) -> bool:
    # Like Kafka's ThrottledReplicaListValidator, this ignores empty entries.
    return isinstance(value, tuple) and ("".join(value) == "*" or all(map(_THROTTLED_REPLICA.fullmatch, value)))


_THROTTLED_REPLICAS = "[partitionId]:[brokerId],[partitionId]:[brokerId],..."
_THROTTLED_REPLICA = re.compile(r"(?:[0-9]+:[0-9]+)?")

_DURATION = re.compile(
    r"(?i:([-+]?)P(?=[-+\dT])(?:([-+]?\d+)D)?"
    r"(?:T(?=[-+\d])(?:([-+]?\d+)H)?(?:([-+]?\d+)M)?(?:([-+]?\d+)(?:[.,](\d{0,9}))?S)?)?)",
    re.ASCII,
)
"""The syntax of Java's ``Duration.parse``: sign, days, hours, minutes, seconds and fraction."""
_SECONDS = (86400, 3600, 60, 1)
_MOST_SECONDS = 2**63


def _is_offset_reset(value: ConfigValue) -> bool:
    if value in ("latest", "earliest"):
        return True
    text = str(value).removeprefix("by_duration:")
    found = _DURATION.fullmatch(text)
    if found is None or text == value:
        return False
    sign = -1 if found[1] == "-" else 1
    parts = [sign * int(part or 0) * seconds for part, seconds in zip(found.groups()[1:5], _SECONDS, strict=True)]
    if any(abs(number) >= _MOST_SECONDS for number in (*parts, sum(parts))):
        return False
    fraction = int(found[6] or 0) and (-sign if (found[5] or "").startswith("-") else sign)
    # A negative fraction makes the seconds fewer.
    return sum(parts) > 0 or (sum(parts) == 0 and fraction >= 0)


_MATCHED = frozenset(
    {
        "client_instance_id",
        "client_id",
        "client_software_name",
        "client_software_version",
        "client_source_address",
        "client_source_port",
    }
)
"""The properties by which a subscription to client metrics can choose clients (KIP-714)."""


def _is_match(value: ConfigValue) -> bool:
    """Whether this is ``NAME=PATTERN``. A second ``=`` is allowed if nothing follows it."""
    from kafkaproto.config.patterns import parse  # imported here, since few need it

    name, *patterns = str(value).rstrip("=").split("=")
    if len(patterns) != 1 or name.strip(TRIMMED) not in _MATCHED:
        return False
    pattern = patterns[0].strip(TRIMMED)
    for java, python in _PATTERN_FORMS:
        pattern = java.sub(python, pattern)
    with warnings.catch_warnings():
        # Python warns of sets in sets, which Java has.
        warnings.simplefilter("ignore", FutureWarning)
        # The pattern is not compiled. A set of letters beyond ASCII would take milliseconds, and clients may send
        # thousands of them.
        parse(pattern)
    return True


_PATTERN_FORMS = (
    (re.compile(r"\\Q.*?(?:\\E|$)", re.DOTALL), "x"),
    (re.compile(r"\\[pP](?:\{[^{}]+\}|\w)"), r"\\w"),
    (re.compile(r"\\[hHvVRXGzZe]"), r"\\s"),
    (re.compile(r"\(\?<([a-zA-Z][a-zA-Z0-9]*)>"), r"(?P<\1>"),
    (re.compile(r"\\k<(\w+)>"), r"(?P=\1)"),
)
"""Java syntax and its Python replacement.

The replacement need not mean the same, since it only matters whether the pattern is valid.
"""


_MATCH = validators.Check("must be PARAMETER=PATTERN, the parameter one of a client", _is_match)

_SPECIAL = {
    "non-null string": validators.non_null(),
    "non-empty string": validators.non_empty(),
    _THROTTLED_REPLICAS: validators.Check("must be a list of PARTITION:BROKER, or *", _are_throttled_replicas),
    # The quorum's voters and bootstrap servers print this text, though their default is the empty list. The form of
    # their entries is among the node rules.
    "non-empty list": validators.list_of(duplicates=True),
    "[latest, earliest, by_duration:PnDTnHnMn.nS]": validators.Check(
        "must be latest, earliest, or by_duration: and a duration that is not below none", _is_offset_reset
    ),
    "not a topic of Kafka's own": validators.Check(
        "must not begin with __", lambda value: not str(value).startswith("__")
    ),
    "PARAMETER=PATTERN,PARAMETER=PATTERN,...": validators.list_of(_MATCH),
}


def _bounded(fact: Mapping[str, Any], validator: Validator | None) -> Validator | None:
    """A group config's validator, with the bounds from the default broker configs (KIP-1008)."""
    requested = [] if validator is None else [validator]
    for key, bound in (("at_least_config", validators.at_least), ("at_most_config", validators.at_most)):
        if key in fact:
            requested.append(bound(int(config_facts("broker")[fact[key]]["default"])))
    if "one_of_config" in fact:
        requested.append(validators.in_list(config_facts("broker")[fact["one_of_config"]]["default"].split(",")))
    return requested[0] if len(requested) == 1 else validators.both(*requested) if requested else None


def _choose_validator(part: str, name: str, release: str, fact: Mapping[str, Any]) -> Validator | None:
    kind, valid = ConfigType(fact["type"]), fact["valid"]
    # Lists could repeat an entry until KIP-1161.
    repeats_entries = not is_since(release, "4.2")
    if name == "match" and repeats_entries:
        return validators.list_of(_MATCH, duplicates=True)
    if valid in _SPECIAL:
        return _SPECIAL[valid]
    if part in SWEPT_PARTS:
        limits = get_limits(part, name, release)
    else:
        limits = parse_limits(valid)
        if valid is not None and kind is ConfigType.LIST:
            limits["empty_entry"] = False
            if part == "group":
                # Kafka validates a group's list before it drops the entries that are there twice.
                limits["duplicates"] = repeats_entries
            else:
                limits["distinct"] = not repeats_entries
    return build_validator(kind, limits, null=_may_be_null(fact))
