"""Hand-written validators for the built-in configs whose rules no limit can express."""

from __future__ import annotations

import re
import warnings

from kafkaproto.config import validators
from kafkaproto.config.values import TRIMMED, ConfigValue

_PATTERN_ERRORS = (re.error, OverflowError, RecursionError)
"""What ``re`` raises for an invalid pattern, an excessive count, and too many nested groups."""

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


def _are_throttled_replicas(value: ConfigValue) -> bool:
    if not isinstance(value, tuple):
        return False
    # Like Kafka's ThrottledReplicaListValidator, this ignores empty entries.
    is_wildcard = "".join(value) == "*"
    return is_wildcard or all(map(_THROTTLED_REPLICA.fullmatch, value))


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


def _is_client_match(value: ConfigValue) -> bool:
    """Return whether the value has the form ``PARAMETER=PATTERN``. Trailing ``=`` signs are ignored."""
    parameter, *patterns = str(value).rstrip("=").split("=")
    if len(patterns) != 1 or parameter.strip(TRIMMED) not in _CLIENT_MATCH_PARAMETERS:
        return False

    pattern = patterns[0].strip(TRIMMED)
    for java_syntax, replacement in _JAVA_TO_PYTHON_SYNTAX:
        pattern = java_syntax.sub(replacement, pattern)
    with warnings.catch_warnings():
        # Python warns about nested character sets, which are valid in Java.
        warnings.simplefilter("ignore", FutureWarning)
        try:
            # A client's pattern is only parsed. re.compile rejects a lookbehind of varying length, which Java accepts,
            # and takes milliseconds for each set of non-ASCII characters.
            re._parser.parse(pattern)  # type: ignore[attr-defined]  # noqa: SLF001
        except _PATTERN_ERRORS:
            return False
    return True


CLIENT_MATCH = validators.Check("must be PARAMETER=PATTERN, the parameter one of a client", _is_client_match)

VALIDATORS_BY_DESCRIPTION = {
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
    "PARAMETER=PATTERN,PARAMETER=PATTERN,...": validators.list_of(CLIENT_MATCH),
}
"""Validators for the rules that limits cannot express, keyed by the ``valid`` text of the config."""
