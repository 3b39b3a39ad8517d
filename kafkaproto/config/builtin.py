"""Definitions of Kafka's built-in configs for brokers, topics, groups and client metrics.

The definitions are those of Kafka 4.4.0, from ``schemas/releases/configs-4.4.0.json``. In that file, ``valid`` is the
description that Kafka's own validator prints. The limits of broker and topic configs are measured, and the limits of
the other configs are parsed from that description. The few rules that no limit can express are written in this module.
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
"""How the definitions of earlier releases differ. Functions with a ``release`` argument apply these differences."""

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

_Facts = Mapping[str, Any]
"""The JSON object that describes one config: its type, default, importance and so on."""


@cache
def _load_facts(part: str, release: str | None) -> Mapping[str, _Facts]:
    """Return the facts of each config by name, as of ``release``. ``None`` selects the newest release."""
    facts_by_name = dict(config_facts(part))
    if release is None:
        return facts_by_name

    # The history is ordered newest first, so each line steps further back until the release is reached.
    for line in data_directory().joinpath(HISTORY_FILE).read_text("utf-8").splitlines():
        last_release, changed_part, name, differences = json.loads(line)
        if not is_since(last_release, release):
            break
        if changed_part != part:
            continue
        if differences is None:
            # The config does not exist yet in that release.
            facts_by_name.pop(name, None)
        else:
            # The history does not record importance, so a config that was later removed needs a placeholder.
            facts_by_name[name] = {"importance": "LOW", **facts_by_name.get(name, {}), **differences}
    return facts_by_name


@cache
def definitions(part: str, release: str | None = None) -> ConfigDef:
    """Return the config definitions of a part: ``broker``, ``topic``, ``group`` or ``client_metrics``.

    The result is cached and shared, so the caller must not modify it.
    """
    configs = ConfigDef(listener_overrides=part == "broker")
    for name, facts in _load_facts(part, release).items():
        config_type = ConfigType(facts["type"])
        default = NO_DEFAULT if facts["required"] else facts["default"]
        validator = _choose_validator(part, name, release or RELEASES[-1], facts)
        configs.define(
            name,
            config_type,
            default_value=default,
            validator=_add_broker_bounds(facts, validator),
            importance=Importance(facts["importance"]),
            internal_config=facts["internal"],
        )
    return configs


def broker_configs() -> ConfigDef:
    """Return a modifiable copy of the config definitions for brokers and controllers."""
    return definitions("broker").copy()


def topic_configs() -> ConfigDef:
    """Return a modifiable copy of the config definitions for topics."""
    return definitions("topic").copy()


def update_mode(name: str, release: str | None = None) -> str:
    """Return how a running broker can change a config: ``read-only``, ``per-broker`` or ``cluster-wide``."""
    facts = _load_facts("broker", release).get(name, {})
    return str(facts.get("update_mode", "read-only"))


def broker_synonym(config: str, part: str = "topic", release: str | None = None) -> str | None:
    """Return the name of the broker config that provides the default for a topic or group config, if any."""
    facts = _load_facts(part, release).get(config, {})
    return facts.get("broker_config")


def broker_fallbacks(topic_config: str) -> Mapping[str, int]:
    """Return the broker configs that apply if the broker synonym of a topic config has no value.

    The keys are config names in order of precedence. Each value is the length of that config's unit in milliseconds.
    """
    facts = config_facts("topic").get(topic_config, {})
    return {fallback["name"]: fallback["ms"] for fallback in facts.get("broker_fallbacks", ())}


def synonyms(broker_config: str) -> tuple[str, ...]:
    """Return a broker config and its synonyms in order of precedence: the first that has a value applies."""
    facts = config_facts("broker").get(broker_config, {})
    return tuple(facts.get("synonyms", (broker_config,)))


def only_at_listeners(broker_config: str) -> bool:
    """Return whether a running broker accepts a change of this config only under ``listener.name.<listener>.``."""
    facts = config_facts("broker").get(broker_config, {})
    return bool(facts.get("listeners") == "only")


def cluster_wide_at_listeners(broker_config: str) -> bool:
    """Return whether the cluster-wide defaults may also set this config under ``listener.name.<listener>.``."""
    facts = config_facts("broker").get(broker_config, {})
    return bool(facts.get("listeners") == "cluster-wide")


def _may_be_null(facts: _Facts) -> bool:
    return facts["default"] is None and not facts["required"]


def _are_throttled_replicas(value: ConfigValue) -> bool:
    if not isinstance(value, tuple):
        return False
    # Like Kafka's ThrottledReplicaListValidator, this ignores empty entries.
    is_wildcard = "".join(value) == "*"
    return is_wildcard or all(map(_THROTTLED_REPLICA.fullmatch, value))


_THROTTLED_REPLICAS = "[partitionId]:[brokerId],[partitionId]:[brokerId],..."
_THROTTLED_REPLICA = re.compile(r"(?:[0-9]+:[0-9]+)?")

_DURATION = re.compile(
    r"(?i:([-+]?)P(?=[-+\dT])"  # the sign; at least one part must follow the P
    r"(?:([-+]?\d+)D)?"  # days
    r"(?:T(?=[-+\d])"  # at least one part must follow a T
    r"(?:([-+]?\d+)H)?"  # hours
    r"(?:([-+]?\d+)M)?"  # minutes
    r"(?:([-+]?\d+)(?:[.,](\d{0,9}))?S)?"  # seconds and their fraction
    r")?)",
    re.ASCII,
)
"""The syntax of Java's ``Duration.parse``: sign, days, hours, minutes, seconds and fraction."""
_SECONDS_PER_UNIT = (86400, 3600, 60, 1)
"""The length of a day, an hour, a minute and a second."""
_SECONDS_OVERFLOW = 2**63
"""Java's ``Duration`` stores its seconds in a ``long``."""


def _is_offset_reset(value: ConfigValue) -> bool:
    if value in ("latest", "earliest"):
        return True
    duration = str(value).removeprefix("by_duration:")
    has_prefix = duration != value
    return has_prefix and _is_non_negative_duration(duration)


def _is_non_negative_duration(text: str) -> bool:
    match = _DURATION.fullmatch(text)
    if match is None:
        return False
    sign_text, days, hours, minutes, seconds, fraction = match.groups(default="")
    sign = -1 if sign_text == "-" else 1

    terms = []
    for amount, unit_seconds in zip((days, hours, minutes, seconds), _SECONDS_PER_UNIT, strict=True):
        terms.append(sign * int(amount or 0) * unit_seconds)
    total_seconds = sum(terms)
    if any(abs(number) >= _SECONDS_OVERFLOW for number in (*terms, total_seconds)):
        return False
    if total_seconds != 0:
        return total_seconds > 0

    # The whole seconds add up to zero, so the fraction decides. It has the sign of the seconds field.
    fraction_sign = -sign if seconds.startswith("-") else sign
    return fraction_sign * int(fraction or 0) >= 0


_CLIENT_MATCH_PARAMETERS = frozenset(
    {
        "client_instance_id",
        "client_id",
        "client_software_name",
        "client_software_version",
        "client_source_address",
        "client_source_port",
    }
)
"""The parameters by which a client metrics subscription can select clients (KIP-714)."""


def _is_client_match(value: ConfigValue) -> bool:
    """Return whether the value has the form ``PARAMETER=PATTERN``. Trailing ``=`` signs are ignored.

    Raises ``ValueError`` for an invalid pattern, which a validator's caller treats as a rejection.
    """
    from kafkaproto.config.patterns import parse  # Imported here because it is rarely needed.

    parameter, *patterns = str(value).rstrip("=").split("=")
    if len(patterns) != 1 or parameter.strip(TRIMMED) not in _CLIENT_MATCH_PARAMETERS:
        return False

    pattern = patterns[0].strip(TRIMMED)
    for java_syntax, replacement in _JAVA_TO_PYTHON_SYNTAX:
        pattern = java_syntax.sub(replacement, pattern)
    with warnings.catch_warnings():
        # Python warns about nested character sets, which are valid in Java.
        warnings.simplefilter("ignore", FutureWarning)
        # The pattern is only parsed. Compiling a set of non-ASCII characters takes milliseconds, and clients may send
        # thousands of patterns.
        parse(pattern)
    return True


_JAVA_TO_PYTHON_SYNTAX = (
    (re.compile(r"\\Q.*?(?:\\E|$)", re.DOTALL), "x"),  # quoted text
    (re.compile(r"\\[pP](?:\{[^{}]+\}|\w)"), r"\\w"),  # a Unicode property
    (re.compile(r"\\[hHvVRXGzZe]"), r"\\s"),  # other character classes and anchors
    (re.compile(r"\(\?<([a-zA-Z][a-zA-Z0-9]*)>"), r"(?P<\1>"),  # a named group
    (re.compile(r"\\k<(\w+)>"), r"(?P=\1)"),  # a reference to a named group
)
"""Regular expression syntax that only Java has, and its Python replacement.

A replacement need not have the same meaning, because only the validity of the pattern matters.
"""


_CLIENT_MATCH = validators.Check("must be PARAMETER=PATTERN, the parameter one of a client", _is_client_match)

_VALIDATORS_BY_DESCRIPTION = {
    "non-null string": validators.non_null(),
    "non-empty string": validators.non_empty(),
    _THROTTLED_REPLICAS: validators.Check("must be a list of PARTITION:BROKER, or *", _are_throttled_replicas),
    # The quorum's voters and bootstrap servers have this description, although their default is the empty list. The
    # node rules check the format of their entries.
    "non-empty list": validators.list_of(duplicates=True),
    "[latest, earliest, by_duration:PnDTnHnMn.nS]": validators.Check(
        "must be latest, earliest, or by_duration: and a duration that is not negative", _is_offset_reset
    ),
    "not a topic of Kafka's own": validators.Check(
        "must not begin with __", lambda value: not str(value).startswith("__")
    ),
    "PARAMETER=PATTERN,PARAMETER=PATTERN,...": validators.list_of(_CLIENT_MATCH),
}
"""Validators for the rules that limits cannot express, keyed by the ``valid`` text of the config."""


def _add_broker_bounds(facts: _Facts, validator: Validator | None) -> Validator | None:
    """Combine the validator of a group config with the bounds that the default broker configs set (KIP-1008)."""
    checks = []
    if validator is not None:
        checks.append(validator)
    if "at_least_config" in facts:
        minimum = int(_get_broker_default(facts["at_least_config"]))
        checks.append(validators.at_least(minimum))
    if "at_most_config" in facts:
        maximum = int(_get_broker_default(facts["at_most_config"]))
        checks.append(validators.at_most(maximum))
    if "one_of_config" in facts:
        choices = _get_broker_default(facts["one_of_config"]).split(",")
        checks.append(validators.in_list(choices))

    if not checks:
        return None
    if len(checks) == 1:
        return checks[0]
    return validators.both(*checks)


def _get_broker_default(name: str) -> str:
    default: str = config_facts("broker")[name]["default"]
    return default


def _choose_validator(part: str, name: str, release: str, facts: _Facts) -> Validator | None:
    """Return a config's validator: a hand-written one if there is one, or else one that is built from its limits."""
    config_type = ConfigType(facts["type"])
    description = facts["valid"]
    # Lists could repeat an entry until KIP-1161.
    allows_duplicates = not is_since(release, "4.2")

    # The table's validator for the client metrics config ``match`` has the rule of the newest release.
    if name == "match" and allows_duplicates:
        return validators.list_of(_CLIENT_MATCH, duplicates=True)
    if description in _VALIDATORS_BY_DESCRIPTION:
        return _VALIDATORS_BY_DESCRIPTION[description]

    if part in SWEPT_PARTS:
        limits = get_limits(part, name, release)
    else:
        limits = parse_limits(description)
        if description is not None and config_type is ConfigType.LIST:
            limits["empty_entry"] = False
            if part == "group":
                # Kafka validates the list of a group config before it removes duplicates.
                limits["duplicates"] = allows_duplicates
            else:
                limits["distinct"] = not allows_duplicates
    return build_validator(config_type, limits, allows_null_list=_may_be_null(facts))
