"""What the definition of a config rejects in each release, as measured on its classes.

The limits of a config are a mapping, in which a missing key means no limit:

* ``min`` and ``max``: the inclusive bounds of a number, and ``also`` one more number below them
* ``choices`` and ``ignore_case``: the values of a string, or of the entries of a list
* ``empty``, ``empty_entry`` and ``duplicates``: false if the empty value, or such an entry of a list, is rejected
* ``distinct``: true if Kafka keeps each entry of a list once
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

Limits = Mapping[str, Any]

_RANGE = re.compile(r"\[(-?[\d.]+),\.\.\.(?:,(-?[\d.]+))?\](?: or -1)?")
_CHOICES = re.compile(r"(\(case insensitive\) )?\[(.*)\]")


@cache
def list_limit_changes(part: str) -> Mapping[str, Sequence[tuple[str, Limits]]]:
    """For each ``broker`` or ``topic`` config with limits, the releases that changed them, oldest first."""
    changes: dict[str, list[tuple[str, Limits]]] = {}
    lines = data_directory().joinpath(LIMITS_FILE).read_text("utf-8").splitlines()
    for release, of_part, name, limits in json.loads(f"[{','.join(lines)}]"):
        if of_part == part:
            changes.setdefault(name, []).append((release, limits))
    return changes


def get_limits(part: str, name: str, release: str) -> Limits:
    """The limits of a ``broker`` or ``topic`` config. Releases before 3.7 were not measured, and have none."""
    changes = reversed(list_limit_changes(part).get(name, ()))
    return next((limits for first, limits in changes if is_since(release, first)), {})


def parse_limits(text: str | None) -> dict[str, Any]:
    """The limits that a validator of Kafka prints about itself. It may check more."""
    if found := _RANGE.fullmatch(text or ""):
        bounds = zip(("min", "max"), found.groups(), strict=True)
        return {key: float(bound) if "." in bound else int(bound) for key, bound in bounds if bound}
    if found := _CHOICES.fullmatch(text or ""):
        return {"choices": found[2].split(", "), "ignore_case": bool(found[1])}
    return {}


def build_validator(kind: ConfigType, limits: Limits, *, null: bool) -> Validator | None:
    """``null`` is whether a list may have no value."""
    if not limits:
        return None
    if "min" in limits or "max" in limits:
        within = validators.range_of(limits.get("min"), limits.get("max"))
        return validators.either(within, validators.equal_to(limits["also"])) if "also" in limits else within
    choice = None
    if "choices" in limits:
        choice = validators.in_list(limits["choices"], ignore_case=limits.get("ignore_case", False))
    if kind is not ConfigType.LIST:
        return choice or validators.non_empty()
    entries = validators.list_of(
        choice, null=null, empty=limits.get("empty", True), duplicates=limits.get("duplicates", True)
    )
    check = validators.DistinctEntries if limits.get("distinct") else validators.Check
    return check(entries.rule, entries.accepts)
