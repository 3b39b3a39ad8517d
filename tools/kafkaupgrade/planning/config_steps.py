"""Builds the steps that change configs without a restart."""

from __future__ import annotations

import json
from collections.abc import Iterator, Mapping, Sequence

from kafkaproto.common.constants import ConfigResourceType
from kafkaproto.common.wording import format_count
from kafkaproto.kraft.diagnosis import remedies
from kafkaproto.kraft.diagnosis.config_advice import describe_owner
from kafkaproto.kraft.metadata.configs import Resource
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.planning.steps import ConfigChange, Step
from kafkaupgrade.text.document import Detail

_MAX_SEPARATE_TOPICS = 3
"""The number of topics above which one command line fixes the configs of several."""

Fix = Mapping[str, str | None]
"""The new values of configs. ``None`` deletes a config."""


def plan_config_fixes(fixes: Mapping[Resource, Fix], connection: remedies.Connection) -> list[Step]:
    """Plan the steps that together apply each resource's fix."""
    resources_by_fix: dict[object, list[Resource]] = {}
    for resource, fix in sorted(fixes.items()):
        fix_key = (resource.type, *fix.items())
        resources_by_fix.setdefault(fix_key, []).append(resource)
    steps: list[Step] = []
    for resources in resources_by_fix.values():
        steps += _plan_shared_fix(resources, fixes[resources[0]], connection)
    return steps


def _plan_shared_fix(resources: Sequence[Resource], fix: Fix, connection: remedies.Connection) -> Iterator[Step]:
    """Yield the steps that apply one fix to resources of one type."""
    are_topics = resources[0].type == ConfigResourceType.TOPIC
    if not remedies.fits_command_line(fix):
        for resource in resources:
            yield _plan_manual_fix(resource, fix)
    elif are_topics and len(resources) > _MAX_SEPARATE_TOPICS:
        for names in remedies.split_topics([resource.name for resource in resources]):
            topics = tuple(Resource(ConfigResourceType.TOPIC, name) for name in names)
            about = f"Fix the configs of {format_count(len(names), 'topic')}."
            yield Step(remedies.alter_topics(names, fix, connection), about, config_change=ConfigChange(topics, fix))
    else:
        for resource in resources:
            command = remedies.alter_configs(resource, fix, connection)
            about = f"Fix the configs of {describe_owner(resource)}."
            yield Step(command, about, config_change=ConfigChange((resource,), fix))


def _plan_manual_fix(resource: Resource, fix: Fix) -> Step:
    text = (
        "Use one admin client call, since a kafka-configs command line cannot carry these values. "
        "They are shown as JSON, where null deletes a config:"
    )
    lines = [f"{json.dumps(name)}: {json.dumps(value)}" for name, value in fix.items()]
    return Step(
        command="",
        about=f"Fix the configs of {describe_owner(resource)}.",
        details=(Detail(text, lines),),
        config_change=ConfigChange((resource,), fix),
    )


def plan_choice(situation: Situation, node_id: int, name: str) -> Step:
    """Plan the edit of a static config whose value only the operator can choose."""
    file = situation.facts.get_config_file(node_id)
    if situation.is_strimzi:
        about = f"Change the Kafka resource so that node {node_id} gets {name}."
    else:
        about = f"Set {file.format_name(name)} in {file.path} of node {node_id}."
    return Step(command="", about=about, open_question=f"Choose a value for {name}.")
