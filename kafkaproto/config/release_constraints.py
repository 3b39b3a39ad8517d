"""Builds the bundled constraints from the measured config limits of each Kafka release.

A limit that a release has tightened applies from the first metadata.version of that release. A value that a later
release allows is valid at every level, because that release may run at any level with the value as its default.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from functools import cache, partial

from kafkaproto.config import validators
from kafkaproto.config.builtin import broker_synonym, definitions
from kafkaproto.config.constraints import Constraint, Constraints, Resource
from kafkaproto.config.definitions import ConfigDef
from kafkaproto.config.limits import Limits, build_validator, get_limits
from kafkaproto.protocol.releases import REGISTERING_RELEASES, get_measured_version, known_metadata_versions


@cache
def build_release_constraints() -> Constraints:
    """Return the constraints for the configs whose limits a release has tightened.

    The constraints replace the base rules of those configs, which would apply the newest limits at every level.
    """
    broker_names = _find_tightened_configs("broker")
    topic_names = _find_tightened_configs("topic")
    # A topic config without constraints of its own would be audited by those of its broker synonym.
    topic_names.update(name for name in definitions("topic").keys if broker_synonym(name) in broker_names)
    names_by_part: Mapping[Resource, list[str]] = {"broker": sorted(broker_names), "topic": sorted(topic_names)}

    constraints = []
    customizers = []
    for part, names in names_by_part.items():
        for name in names:
            constraints += _list_constraints(part, name)
        customizers.append((part, partial(_drop_base_rules, names)))
    return Constraints(tuple(constraints), own=tuple(customizers))


def _find_tightened_configs(part: Resource) -> set[str]:
    return {name for name in definitions(part).keys if len(_list_constraints(part, name)) > 1}


def _list_constraints(part: Resource, name: str) -> list[Constraint]:
    """Return a constraint for the first release that defines a config, and for each release that tightens it."""
    releases = [release for release in REGISTERING_RELEASES if name in definitions(part, release).keys]
    limits_per_release = [get_limits(part, name, release) for release in releases]
    config_type = definitions(part).keys[name].type

    constraints: list[Constraint] = []
    previous_limits = None
    for index, release in enumerate(releases):
        limits = _merge_limits(limits_per_release[index:])
        if limits == previous_limits:
            continue
        previous_limits = limits

        # The oldest limits also apply to all earlier levels.
        is_oldest = not constraints
        level = min(known_metadata_versions()) if is_oldest else _find_first_level(release)
        validator = build_validator(config_type, limits, allows_null_list=True) or validators.anything()
        source = f"Kafka {get_measured_version(release)}"
        constraints.append(Constraint(name, level, validator, resource=part, source=source))
    return constraints


def _merge_limits(limits_per_release: Sequence[Limits]) -> Limits:
    """Return limits that allow every value that at least one of the releases allows."""
    merged: Limits = {}
    if all("min" in limits for limits in limits_per_release):
        merged["min"] = min(limits["min"] for limits in limits_per_release)
    if all("max" in limits for limits in limits_per_release):
        merged["max"] = max(limits["max"] for limits in limits_per_release)
    for flag in ("empty", "empty_entry"):
        if all(flag in limits for limits in limits_per_release):
            merged[flag] = any(limits[flag] for limits in limits_per_release)

    if all("choices" in limits for limits in limits_per_release):
        choices: set[str] = set()
        for limits in limits_per_release:
            choices.update(limits["choices"])
        merged["choices"] = sorted(choices)
        merged["ignore_case"] = any(limits.get("ignore_case") for limits in limits_per_release)

    values_below_minimum = [limits["also"] for limits in limits_per_release if "also" in limits]
    if values_below_minimum and "min" in merged:
        merged["also"] = values_below_minimum[0]
    return merged


def _find_first_level(release: str) -> int:
    """Return the lowest metadata.version level that a release introduced."""
    return min(level for level, version in known_metadata_versions().items() if version.release == release)


def _drop_base_rules(names: list[str], configs: ConfigDef) -> None:
    for name in names:
        configs.drop_base_rule(name)
