"""Applies a release's config rules to the file that a node starts with."""

from __future__ import annotations

from collections.abc import Mapping
from typing import NamedTuple

from kafkaproto.config.definitions import Violation
from kafkaproto.config.node_listeners import LISTENERS, OF_CONTROLLERS
from kafkaproto.config.node_rules import OLDEST_MEASURED, validate_node
from kafkaproto.constants import PROCESS_ROLES
from kafkaproto.protocol.releases import is_since
from mockcontroller.upgrade.facts import Properties
from mockcontroller.upgrade.members import Member
from mockcontroller.upgrade.node_settings import has_controller_role
from mockcontroller.upgrade.unknown import Unknown

_EXCERPT = Unknown("its file is only an excerpt; pass the whole file")
_UNMEASURED = Unknown(f"Kafka {OLDEST_MEASURED} rejects its value, and earlier releases were not measured")


class StaticValidation(NamedTuple):
    violations: tuple[Violation, ...]
    unknowns: Mapping[str, Unknown]
    """By config, why it could not be checked."""


def hide_unknowns(properties: Properties) -> dict[str, str | None]:
    return {name: None if isinstance(value, Unknown) else value for name, value in properties.items()}


def validate_start(properties: Properties, release: str, before: Member) -> StaticValidation:
    """What keeps the node, as it was ``before``, from starting with these properties and this release."""
    found = validate_node(hide_unknowns(properties), release, is_complete=is_whole_file(properties))
    unknowns = {name: value for name, value in properties.items() if isinstance(value, Unknown)}
    unknowns = {name: unknown for name, unknown in unknowns.items() if name in found.undecided}
    if before.config.is_from_file and not is_whole_file(properties):
        unknowns["rules across settings"] = _EXCERPT
    if not is_since(release, OLDEST_MEASURED):
        unknowns |= dict.fromkeys(_list_doubtful(properties, before), _UNMEASURED)
    if not found.violations or isinstance(before.release, Unknown):
        return StaticValidation(found.violations, unknowns)
    tolerated = _list_tolerated(before, before.release)
    lasting = _list_rejected(properties, before.release)
    violations = []
    for violation in found.violations:
        setting = violation.config, properties.get(violation.config)
        if setting in tolerated:
            continue
        if setting in lasting and violation.config not in properties:
            unknowns[violation.config] = Unknown(f"it is not in the file, but {violation.rule}; pass the whole file")
        else:
            violations.append(violation)
    return StaticValidation(tuple(violations), unknowns)


def _list_doubtful(properties: Properties, before: Member) -> list[str]:
    """The configs that the oldest measured release rejects, unless the node has shown that it runs with them."""
    doubtful = _list_rejected(properties, OLDEST_MEASURED) - _list_tolerated(before, OLDEST_MEASURED)
    return sorted(name for name, _ in doubtful)


def _list_tolerated(member: Member, release: str) -> set[tuple[str, object]]:
    """The settings that a node runs with despite the release's rules, which therefore do not hold for it."""
    if member.config.is_from_file:
        # The file may have been edited since the node started.
        return set()
    return _list_rejected(member.config.current, release)


def _list_rejected(properties: Properties | Unknown, release: str) -> set[tuple[str, object]]:
    """Each name with its value. Releases may reject the same setting by different rules."""
    if isinstance(properties, Unknown):
        return set()
    violations = validate_node(hide_unknowns(properties), release, is_complete=is_whole_file(properties)).violations
    return {(violation.config, properties.get(violation.config)) for violation in violations}


def is_whole_file(properties: Properties) -> bool:
    """An excerpt of a file lacks what every node needs."""
    needs_listeners = has_controller_role(properties) is True
    return (
        PROCESS_ROLES in properties
        and OF_CONTROLLERS in properties
        and (LISTENERS in properties or not needs_listeners)
    )
