"""The bundled constraints: a limit that a release has tightened applies from the first level of that release.

A value that a later release allows passes at every level, since that release may run there with it as its default.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from functools import cache, partial
from typing import Any

from kafkaproto.config import validators
from kafkaproto.config.builtin import broker_synonym, definitions
from kafkaproto.config.constraints import Constraint, Constraints, Resource
from kafkaproto.config.definitions import ConfigDef
from kafkaproto.config.limits import Limits, build_validator, get_limits
from kafkaproto.protocol.releases import REGISTERING_RELEASES, get_measured_version, known_metadata_versions


@cache
def build_release_constraints() -> Constraints:
    """They replace the base rule of their configs, which would otherwise apply the newest limits at every level."""
    broker_names = {name for name in definitions("broker").keys if len(_list_constraints("broker", name)) > 1}
    topic_names = {name for name in definitions("topic").keys if len(_list_constraints("topic", name)) > 1}
    # A topic config without constraints of its own would be audited by those of its broker synonym.
    topic_names.update(name for name in definitions("topic").keys if broker_synonym(name) in broker_names)
    names: Mapping[Resource, list[str]] = {"broker": sorted(broker_names), "topic": sorted(topic_names)}
    constraints = [each for part in names for name in names[part] for each in _list_constraints(part, name)]
    return Constraints(tuple(constraints), tuple((part, partial(_drop_base_rules, names[part])) for part in names))


def _list_constraints(part: Resource, name: str) -> list[Constraint]:
    """One for the first release that defines the config, and one for each that tightens its limits."""
    releases = [release for release in REGISTERING_RELEASES if name in definitions(part, release).keys]
    measured = [get_limits(part, name, release) for release in releases]
    constraints: list[Constraint] = []
    previous = None
    for index, release in enumerate(releases):
        limits = _merge_limits(measured[index:])
        if limits == previous:
            continue
        # The oldest limits also stand for the releases before them.
        level = _find_first_level(release) if constraints else min(known_metadata_versions())
        validator = build_validator(definitions(part).keys[name].type, limits, null=True) or validators.anything()
        constraints.append(Constraint(name, level, validator, part, f"Kafka {get_measured_version(release)}"))
        previous = limits
    return constraints


def _merge_limits(measured: Sequence[Limits]) -> Limits:
    """The limits that admit what any of these do."""
    merged: dict[str, Any] = {}
    for key, loosest in (("min", min), ("max", max), ("empty", max), ("empty_entry", max)):
        if all(key in limits for limits in measured):
            merged[key] = loosest(limits[key] for limits in measured)
    if all("choices" in limits for limits in measured):
        merged["choices"] = sorted({choice for limits in measured for choice in limits["choices"]})
        merged["ignore_case"] = any(limits.get("ignore_case") for limits in measured)
    exceptions = [limits["also"] for limits in measured if "also" in limits]
    if exceptions and "min" in merged:
        merged["also"] = exceptions[0]
    return merged


def _find_first_level(release: str) -> int:
    return min(level for level, version in known_metadata_versions().items() if version.release == release)


def _drop_base_rules(names: list[str], configs: ConfigDef) -> None:
    for name in names:
        configs.drop_base_rule(name)
