"""The limits that each Kafka release puts on config values, measured by running its ``ConfigDef`` classes."""

from __future__ import annotations

import json
import re
from collections.abc import Mapping, Sequence
from functools import cache
from typing import TypedDict

from kafkaproto.config import validators
from kafkaproto.config.validators import Validator
from kafkaproto.config.values import ConfigType
from kafkaproto.protocol.releases import is_since
from kafkaproto.schema.directories import data_directory

LIMITS_FILE = "releases/config-limits.jsonl"
SWEPT_PARTS = ("broker", "topic")
"""The kinds of configs whose limits are measured."""

_RANGE = re.compile(r"\[(-?[\d.]+),\.\.\.(?:,(-?[\d.]+))?\](?: or -1)?")
"""A minimum and an optional maximum: ``[1,...]``, ``[1,...,9]`` or ``[1,...,9] or -1``."""
_CHOICES = re.compile(r"(\(case insensitive\) )?\[(.*)\]")
"""``[compact, delete]``, optionally after ``(case insensitive)``."""


class Limits(TypedDict, total=False):
    """The limits of one config. A missing key means no limit."""

    min: float
    """The inclusive lower bound of a number."""
    max: float
    """The inclusive upper bound of a number."""
    also: float
    """One more valid number below ``min``."""
    choices: list[str]
    """The valid values of a string, or of the entries of a list."""
    ignore_case: bool
    """True if the choices match regardless of case."""
    empty: bool
    """False if the empty value is rejected."""
    empty_entry: bool
    """False if a list with an empty entry is rejected. `build_validator` rejects those for any list with limits."""
    duplicates: bool
    """False if a list with a repeated entry is rejected."""
    distinct: bool
    """True if Kafka removes repeated entries from a list."""


@cache
def list_limit_changes(resource_type: str) -> Mapping[str, Sequence[tuple[str, Limits]]]:
    """Map each ``broker`` or ``topic`` config that has limits to its history: (release, limits), oldest first."""
    lines = data_directory().joinpath(LIMITS_FILE).read_text("utf-8").splitlines()
    rows = json.loads(f"[{','.join(lines)}]")

    changes: dict[str, list[tuple[str, Limits]]] = {}
    for release, changed_type, name, limits in rows:
        if changed_type == resource_type:
            changes.setdefault(name, []).append((release, limits))
    return changes


def get_limits(resource_type: str, name: str, release: str) -> Limits:
    """Return the limits of a ``broker`` or ``topic`` config in a release.

    Releases before 3.7 were not measured, so they have no limits. The result is cached, and must not be modified.
    """
    changes = list_limit_changes(resource_type).get(name, ())
    for first_release, limits in reversed(changes):
        if is_since(release, first_release):
            return limits
    return {}


def parse_limits(text: str | None) -> Limits:
    """Parse limits from the description that a Kafka validator prints. The validator may check more than it prints."""
    if text is None:
        return {}

    if match := _RANGE.fullmatch(text):
        minimum, maximum = match.groups()
        limits: Limits = {"min": _parse_number(minimum)}
        if maximum is not None:
            limits["max"] = _parse_number(maximum)
        return limits

    if match := _CHOICES.fullmatch(text):
        case_note, choices = match.groups()
        return {"choices": choices.split(", "), "ignore_case": case_note is not None}
    return {}


def _parse_number(text: str) -> int | float:
    return float(text) if "." in text else int(text)


def build_validator(config_type: ConfigType, limits: Limits, *, allows_null_list: bool) -> Validator | None:
    """Build a validator that enforces the limits, or return ``None`` if there are none."""
    if not limits:
        return None

    if "min" in limits or "max" in limits:
        in_range = validators.range_of(limits.get("min"), limits.get("max"))
        if "also" in limits:
            return validators.either(in_range, validators.equal_to(limits["also"]))
        return in_range

    in_choices = None
    if "choices" in limits:
        in_choices = validators.in_list(limits["choices"], ignore_case=limits.get("ignore_case", False))
    if config_type is not ConfigType.LIST:
        # Without choices, the only limit that remains for a string is ``empty``.
        return in_choices or validators.non_empty()

    valid_list = validators.list_of(
        in_choices, null=allows_null_list, empty=limits.get("empty", True), duplicates=limits.get("duplicates", True)
    )
    # The class of the validator determines whether ConfigDef.parse removes duplicates.
    if limits.get("distinct"):
        return validators.DistinctEntries(valid_list.rule, valid_list.accepts)
    return validators.Check(valid_list.rule, valid_list.accepts)
