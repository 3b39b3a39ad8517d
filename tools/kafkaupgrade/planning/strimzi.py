"""Describes the steps of a plan as changes of Strimzi's resources.

Strimzi restarts the nodes itself, and reverts a config or a metadata.version that differs from its resources. Only the
descriptions change here, so a script finds the same commands as for any cluster. The sources are Strimzi's code and
documentation.
"""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from dataclasses import replace

from kafkaproto.common.constants import STATIC_VOTERS, ConfigResourceType
from kafkaproto.common.wording import format_names
from kafkaproto.protocol.releases import METADATA_VERSION
from kafkaupgrade.facts.node_settings import read_setting
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.planning import strimzi_operators
from kafkaupgrade.planning.restart_steps import ENDS_MIGRATION, NEEDS_SNAPSHOT
from kafkaupgrade.planning.restart_text import iter_edits, list_patch_cautions
from kafkaupgrade.planning.steps import ConfigChange, Phase, Restart, Step
from kafkaupgrade.text.document import Detail
from kafkaupgrade.text.phrases import format_all_nodes, format_version_name

_NODE_CONFIGS = "spec.kafka.config of the Kafka resource"
_GENERATING_FIELDS = "the listener or other field of the Kafka resource that generates it (not spec.kafka.config)"


def describe_as_resource_changes(situation: Situation, steps: Sequence[Step]) -> list[Step]:
    """Return the same steps, described for an operator of the inspected Strimzi cluster."""
    described = [_describe_step(situation, step) for step in steps]
    if _may_finalize_early(situation, steps):
        # Strimzi retries a blocked update, so any step that removes the last blocker would trigger it.
        text = "Before anything else, set spec.kafka.metadataVersion to the present level, or Strimzi may finalize:"
        hold = Detail(text, [_format_level(situation.level)])
        described[0] = replace(described[0], details=(hold, *described[0].details))
    return described


def _may_finalize_early(situation: Situation, steps: Sequence[Step]) -> bool:
    """Return whether the plan begins with work that may unblock a higher metadata.version."""
    if not steps or steps[0].updates or isinstance(situation.facts.levels, Unknown):
        return False
    return situation.raises(METADATA_VERSION) or any(step.phase is Phase.STALE_NODES for step in steps)


def _describe_step(situation: Situation, step: Step) -> Step:
    if step.config_change is not None:
        return replace(step, is_managed=True, details=_list_config_details(step, step.config_change))
    if step.update is not None and step.update.feature == METADATA_VERSION:
        return replace(step, is_managed=True, details=_list_level_details(step, step.update.level))
    if not step.restarts:
        # No resource removes a registration, or sets another feature.
        return step
    if not step.has_way_back:
        annotation = Detail("Annotate the Kafka resource:", [_format_field("strimzi.io/kraft", "enabled")])
        migration_details = (*_list_checks(step), annotation, Detail(strimzi_operators.MIGRATION_LIMIT))
        return replace(step, is_managed=True, headline=ENDS_MIGRATION, details=migration_details)
    details = _list_restart_details(situation, step.restarts)
    return replace(step, is_managed=True, headline=_describe_restarts(step.restarts), details=details)


def _list_config_details(step: Step, change: ConfigChange) -> tuple[Detail, ...]:
    if change.resources[0].type == ConfigResourceType.TOPIC:
        names = [resource.name for resource in change.resources]
        topics = format_names("topic", names, limit=len(names))
        edits = _list_edits(f"spec.config of the KafkaTopic for {topics}", change.values)
        condition = "If a topic has no KafkaTopic"
    else:
        # The resource applies to all brokers, so a value that was set past it must not replace one that works.
        restriction = "" if step.phase is Phase.FINALIZE else ", only if it has the value that this report objects to"
        edits = _list_node_edits(change.values, restriction)
        condition = "Then, for the dynamic value"
    if not step.command:
        return (*edits, Detail(f"{condition}, make the change yourself."), *step.details)
    return (*edits, Detail(f"{condition}, run:", [step.command]))


def _list_level_details(step: Step, level: int) -> tuple[Detail, ...]:
    details = _list_checks(step)
    details.append(Detail("Set spec.kafka.metadataVersion in the Kafka resource:", [_format_level(level)]))
    if len(step.updates) > 1:
        details.append(Detail("That field covers only metadata.version. For the other features, run:", [step.command]))
    return tuple(details)


def _list_checks(step: Step) -> list[Detail]:
    commands = [command for command in (step.health, step.dry_run) if command is not None]
    return [Detail("Go on only once each of these succeeds:", commands)] if commands else []


def _describe_restarts(restarts: Sequence[Restart]) -> str:
    if restarts[0].awaits_snapshot:
        return f"{NEEDS_SNAPSHOT} Wait until it has one, or force one as follows."
    release = next((restart.release for restart in restarts if restart.release), None)
    nodes = format_all_nodes(sorted(restart.node_id for restart in restarts))
    if release is None:
        return f"Let Strimzi restart {nodes}."
    return f"Let Strimzi restart {nodes} with Kafka {release}."


def _list_restart_details(situation: Situation, restarts: Sequence[Restart]) -> tuple[Detail, ...]:
    details = []
    down_ids = [restart.node_id for restart in restarts if restart.ok_to_stop is None]
    if down_ids:
        details.append(Detail(f"Find out why no pod runs for {format_all_nodes(down_ids)}, and repair that."))

    dropped_ids = {node_id for restart in restarts for node_id in restart.drop_voters}
    if dropped_ids:
        controllers = format_names("controller", sorted(dropped_ids))
        details.append(Detail(f"Remove {controllers} from the KafkaNodePool, which defines {STATIC_VOTERS}."))

    release = next((restart.release for restart in restarts if restart.release), None)
    if release is not None:
        details += strimzi_operators.list_operator_details(situation, release)
    edits = _list_static_edits(situation, restarts)
    details += edits
    if release is not None:
        # An operator supports few patch releases, and often not the one that other plans recommend.
        timing = ", in the same edit," if edits else ""
        version = f"the newest {release}.x that the operator supports"
        text = f"Set spec.kafka.version in the Kafka resource{timing} to {version}."
        details += [Detail(text), *list_patch_cautions(situation, restarts)]
    elif not edits and len(down_ids) < len(restarts):
        annotation = _format_field("strimzi.io/manual-rolling-update", "true")
        details.append(Detail("Annotate the running pods of those nodes:", [annotation]))
    details.append(Detail("Wait until the pods have restarted, and the Kafka resource is Ready."))
    return tuple(details)


def _list_static_edits(situation: Situation, restarts: Sequence[Restart]) -> list[Detail]:
    """Return the edits of the configs that all nodes share. If their values differ, the resource has only one."""
    ids_by_setting: dict[tuple[str, str | None], list[int]] = {}
    for restart in restarts:
        for name, value in restart.properties.items():
            # Strimzi derives the voter list from the node pools, and ignores it among the configs.
            if name != STATIC_VOTERS:
                ids_by_setting.setdefault((name, value), []).append(restart.node_id)
    differing_names = {name for name, _ in ids_by_setting if _may_differ_between_nodes(situation, name)}
    edits = _list_node_edits({name: value for name, value in ids_by_setting if name not in differing_names})
    for (name, value), node_ids in ids_by_setting.items():
        if name in differing_names:
            restriction = f", only if it has the present value of {format_all_nodes(node_ids)}"
            edits += _list_node_edits({name: value}, restriction)
    return edits


def _may_differ_between_nodes(situation: Situation, name: str) -> bool:
    values = {read_setting(member.config.next, name) for member in situation.members.values()}
    # Strimzi passes only some configs on to controllers, so a missing value is no difference. An unknown one may be.
    return len(values - {""}) > 1


def _list_node_edits(changes: Mapping[str, str | None], restriction: str = "") -> list[Detail]:
    """Return the edits of node configs, each for the part of the Kafka resource that decides it."""
    generated = {name: value for name, value in changes.items() if strimzi_operators.is_generated(name)}
    settable = {name: value for name, value in changes.items() if name not in generated}
    settable_edits = _list_edits(_NODE_CONFIGS + restriction, settable)
    return settable_edits + _list_edits(_GENERATING_FIELDS + restriction, generated)


def _list_edits(place: str, changes: Mapping[str, str | None]) -> list[Detail]:
    return [edit._replace(text=f"In {place}, {edit.text}") for edit in iter_edits(changes, _format_field)]


def _format_level(level: int) -> str:
    return _format_field("metadataVersion", format_version_name(level))


def _format_field(name: str, value: str) -> str:
    """Format a line of YAML. The quotes keep a value such as 4.0 from becoming a number."""
    return f"{name}: {json.dumps(value)}"
