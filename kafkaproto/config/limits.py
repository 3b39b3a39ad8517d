"""The limits that each Kafka release puts on config values, measured by running its ``ConfigDef`` classes.

The limits of a config are a mapping with the following keys. A missing key means no limit.

* ``min`` and ``max``: the inclusive bounds of a number
* ``also``: one more valid number below ``min``
* ``choices``: the valid values of a string, or of the entries of a list
* ``ignore_case``: true if the choices match regardless of case
* ``empty``: false if the empty value is rejected
* ``empty_entry`` and ``duplicates``: false if a list with an empty or a repeated entry is rejected
* ``distinct``: true if Kafka removes repeated entries from a list

`build_validator` does not read ``empty_entry``: a list that it validates may never have an empty entry.
"""

from __future__ import annotations

import json
import re
from collections.abc import Mapping, Sequence
from functools import cache
from typing import Any

from kafkaproto.config import validators
from kafkaproto.config.validators import Validator
from kafkaproto.config.values import ConfigType
from kafkaproto.protocol.releases import is_since
from kafkaproto.schema.directories import data_directory

LIMITS_FILE = "releases/config-limits.jsonl"
SWEPT_PARTS = ("broker", "topic")
"""The kinds of configs whose limits are measured."""

Limits = Mapping[str, Any]

_RANGE = re.compile(r"\[(-?[\d.]+),\.\.\.(?:,(-?[\d.]+))?\](?: or -1)?")
"""A minimum and an optional maximum: ``[1,...]``, ``[1,...,9]`` or ``[1,...,9] or -1``."""
_CHOICES = re.compile(r"(\(case insensitive\) )?\[(.*)\]")
"""``[compact, delete]``, optionally after ``(case insensitive)``."""


@cache
def list_limit_changes(part: str) -> Mapping[str, Sequence[tuple[str, Limits]]]:
    """Map each ``broker`` or ``topic`` config that has limits to its history: (release, limits), oldest first."""
    lines = data_directory().joinpath(LIMITS_FILE).read_text("utf-8").splitlines()
    rows = json.loads(f"[{','.join(lines)}]")

    changes: dict[str, list[tuple[str, Limits]]] = {}
    for release, changed_part, name, limits in rows:
        if changed_part == part:
            changes.setdefault(name, []).append((release, limits))
    return changes


def get_limits(part: str, name: str, release: str) -> Limits:
    """Return the limits of a ``broker`` or ``topic`` config in a release.

    Releases before 3.7 were not measured, so they have no limits.
    """
    changes = list_limit_changes(part).get(name, ())
    for first_release, limits in reversed(changes):
        if is_since(release, first_release):
            return limits
    return {}


def parse_limits(text: str | None) -> dict[str, Any]:
    """Parse limits from the description that a Kafka validator prints. The validator may check more than it prints."""
    if text is None:
        return {}

    if match := _RANGE.fullmatch(text):
        minimum, maximum = match.groups()
        limits = {"min": _parse_number(minimum)}
        if maximum is not None:
            limits["max"] = _parse_number(maximum)
        return limits

    if match := _CHOICES.fullmatch(text):
        case_note, choices = match.groups()
        return {"choices": choices.split(", "), "ignore_case": case_note is not None}
    return {}


def _parse_number(text: str) -> int | float:
    return float(text) if "." in text else int(text)


def build_validator(kind: ConfigType, limits: Limits, *, null: bool) -> Validator | None:
    """Build a validator that enforces the limits, or return ``None`` if there are none.

    ``null`` is whether a list config may have no value.
    """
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
    if kind is not ConfigType.LIST:
        # Without choices, the only limit that remains for a string is ``empty``.
        return in_choices or validators.non_empty()

    valid_list = validators.list_of(
        in_choices, null=null, empty=limits.get("empty", True), duplicates=limits.get("duplicates", True)
    )
    # The class of the validator determines whether ConfigDef.parse removes duplicates.
    if limits.get("distinct"):
        return validators.DistinctEntries(valid_list.rule, valid_list.accepts)
    return validators.Check(valid_list.rule, valid_list.accepts)
