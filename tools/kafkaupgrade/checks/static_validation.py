"""Applies a release's config rules to the server.properties that a node starts with.

The rules were measured on real Kafka, from the release `OLDEST_MEASURED` on.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import NamedTuple

from kafkaproto.common.constants import PROCESS_ROLES
from kafkaproto.config.definitions import Violation
from kafkaproto.config.node_listeners import LISTENERS, OF_CONTROLLERS
from kafkaproto.config.node_rules import OLDEST_MEASURED, find_contradictions, validate_node
from kafkaproto.config.node_rules.node_config import NodeConfig
from kafkaproto.config.providers import PROVIDERS
from kafkaproto.config.values import ConfigType
from kafkaproto.protocol.releases import is_since
from kafkaupgrade.facts.cluster import Properties
from kafkaupgrade.facts.members import Member
from kafkaupgrade.facts.node_settings import has_controller_role
from kafkaupgrade.facts.unknown import Unknown

_EXCERPT = Unknown("its file is only an excerpt; pass the whole file")
_UNMEASURED = Unknown(f"Kafka {OLDEST_MEASURED} rejects its value, and earlier releases were not measured")
_HIDDEN_PROVIDERS = Unknown(
    "the node hides it, and the target rejects an empty entry, such as a trailing comma", inherent=True
)
_CROSS_CONFIG_RULES = "rules across settings"
"""Takes the place of a config name when the rules that relate several configs could not be checked."""


_Setting = tuple[str, str | Unknown | None]
"""The name of a config and its value, which is ``None`` if the config is not set."""


class StaticValidation(NamedTuple):
    """The result of validating a node's file."""

    violations: tuple[Violation, ...]
    unknowns: Mapping[str, Unknown]
    """The reason why a config could not be checked, by config name."""


def hide_unknowns(properties: Properties) -> dict[str, str | None]:
    """Return the properties with each unknown value replaced by ``None``, as `validate_node` expects them."""
    values = {}
    for name, value in properties.items():
        values[name] = None if isinstance(value, Unknown) else value
    return values


def validate_start(properties: Properties, release: str, before_start: Member) -> StaticValidation:
    """Find the configs that keep a node from starting with these properties and this release.

    ``before_start`` is the node as it was before this start.
    """
    is_complete = is_whole_file(properties)
    result = validate_node(hide_unknowns(properties), release, is_complete=is_complete)

    unknowns = {
        name: value for name, value in properties.items() if isinstance(value, Unknown) and name in result.undecided
    }
    for name in list(unknowns):
        if _is_accepted_by_running_node(name, properties, release, before_start):
            del unknowns[name]
    if before_start.config.is_from_file and not is_complete:
        unknowns[_CROSS_CONFIG_RULES] = _EXCERPT
    if not is_since(release, OLDEST_MEASURED):
        unknowns |= dict.fromkeys(_list_doubtful_names(properties, before_start), _UNMEASURED)

    validation = StaticValidation(result.violations, unknowns)
    return _drop_false_alarms(validation, properties, before_start)


def list_assumed_values(member: Member, release: str) -> dict[str, Unknown]:
    """Return the hidden values that `validate_start` accepts although the release is stricter, each with its risk."""
    properties = member.config.next
    if isinstance(properties, Unknown) or not _runs_with_hidden_value(PROVIDERS, properties, member):
        return {}
    is_validated = PROVIDERS in validate_node({PROVIDERS: None}, release, is_complete=False).undecided
    return {PROVIDERS: _HIDDEN_PROVIDERS} if is_validated else {}


def _runs_with_hidden_value(name: str, properties: Properties, member: Member) -> bool:
    """Return whether the node hides the value of a config, and keeps that value in these properties."""
    value = properties.get(name)
    if not isinstance(value, Unknown) or not value.inherent:
        return False
    running = member.config.current
    # A file may have been edited since the node started, so it proves nothing.
    return not member.config.is_from_file and not isinstance(running, Unknown) and running.get(name) == value


def _is_accepted_by_running_node(name: str, properties: Properties, release: str, member: Member) -> bool:
    """Return whether the node's last start stands in for validating a hidden value with this release.

    DescribeConfigs hides each value whose type it cannot look up. The node may still have parsed it, as with a config
    of one SASL mechanism. A config that only a later release defines has never been parsed, and may have any value.
    """
    if not _runs_with_hidden_value(name, properties, member):
        return False
    if name == PROVIDERS:
        # Every release loads the providers in this list, but only those from 4.2 on define it.
        return True
    if isinstance(member.release, Unknown) or not is_since(member.release, OLDEST_MEASURED):
        return False

    values = hide_unknowns(properties)
    next_config = NodeConfig(values, release)
    # The rules across configs differ between releases. Running them notes the unknown values that they read.
    list(find_contradictions(next_config))
    if name in next_config.undecided:
        return False
    return _describe_limits(NodeConfig(values, member.release), name) == _describe_limits(next_config, name)


def _describe_limits(config: NodeConfig, name: str) -> tuple[ConfigType, str | None] | None:
    """Return the type and the rule that a value must satisfy, or ``None`` if the node ignores the config."""
    key = config.find_key(name)
    if key is None:
        return None
    return key.type, None if key.validator is None else key.validator.rule


def _drop_false_alarms(validation: StaticValidation, properties: Properties, before_start: Member) -> StaticValidation:
    """Return the validation without the violations that the node's previous start contradicts.

    A violation that the node already runs with is dropped. A missing config that the previous release required too is
    reported as unknown instead.
    """
    previous_release = before_start.release
    if not validation.violations or isinstance(previous_release, Unknown):
        return validation

    tolerated = _list_tolerated_settings(before_start, previous_release)
    rejected_by_previous_release = _list_rejected_settings(properties, previous_release)
    unknowns = dict(validation.unknowns)
    violations = []
    for violation in validation.violations:
        name = violation.config
        setting = (name, properties.get(name))
        if setting in tolerated:
            continue
        if setting in rejected_by_previous_release and name not in properties:
            # The node could not have started without this config before either, so the file may be incomplete.
            unknowns[name] = Unknown(f"it is not in the file, but {violation.rule}; pass the whole file")
        else:
            violations.append(violation)
    return StaticValidation(tuple(violations), unknowns)


def _list_doubtful_names(properties: Properties, member: Member) -> list[str]:
    """Return the configs that the oldest measured release rejects, unless the node is known to run with them."""
    rejected = _list_rejected_settings(properties, OLDEST_MEASURED)
    tolerated = _list_tolerated_settings(member, OLDEST_MEASURED)
    return sorted(name for name, _ in rejected - tolerated)


def _list_tolerated_settings(member: Member, release: str) -> set[_Setting]:
    """Return the settings that the node runs with although the release's rules reject them.

    The running node proves that those rules do not apply to it.
    """
    if member.config.is_from_file:
        # The file may have been edited since the node started, so it proves nothing.
        return set()
    return _list_rejected_settings(member.config.current, release)


def _list_rejected_settings(properties: Properties | Unknown, release: str) -> set[_Setting]:
    """Return the settings that the release rejects.

    Settings are returned instead of violations, because two releases may reject the same setting by different rules.
    """
    if isinstance(properties, Unknown):
        return set()
    result = validate_node(hide_unknowns(properties), release, is_complete=is_whole_file(properties))
    return {(violation.config, properties.get(violation.config)) for violation in result.violations}


def is_whole_file(properties: Properties) -> bool:
    """Return whether the properties look like a whole file rather than an excerpt that lacks essential settings."""
    if PROCESS_ROLES not in properties or OF_CONTROLLERS not in properties:
        return False
    needs_listeners = has_controller_role(properties) is True
    return LISTENERS in properties or not needs_listeners


def complete_next_file(member: Member) -> Properties | Unknown:
    """Return the configs that a node starts with. What an excerpt of its file omits is taken to stay as it is."""
    running, file = member.config.current, member.config.next
    if isinstance(running, Unknown) or isinstance(file, Unknown) or is_whole_file(file):
        return file
    return {**running, **file}
