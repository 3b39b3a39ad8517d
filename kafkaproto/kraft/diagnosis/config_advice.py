"""Says how to change dynamic configs, also if no ``kafka-configs`` command line can carry the changes."""

from __future__ import annotations

import json
from collections.abc import Mapping

from kafkaproto.common.constants import ConfigResourceType
from kafkaproto.kraft.diagnosis import remedies
from kafkaproto.kraft.diagnosis.advice import Advice
from kafkaproto.kraft.metadata.configs import Resource


def advise_config_change(
    text: str, resource: Resource, changes: Mapping[str, str | None], at: remedies.Connection
) -> Advice:
    """Return ``text`` followed by the command for the changes, or by the manual work if there is no such command."""
    if remedies.fits_command_line(changes):
        return Advice.of(text, remedies.alter_configs(resource, changes, at))
    manual_change = _describe_manual_change(resource, changes)
    return Advice.of(f"{text}: {manual_change}" if text else manual_change)


def _describe_manual_change(resource: Resource, changes: Mapping[str, str | None]) -> str:
    """Describe the changes in a clause. Names and values are JSON strings, which show every character."""
    actions = []
    for name, value in changes.items():
        if value is None:
            actions.append(f"delete {json.dumps(name)}")
        else:
            actions.append(f"set {json.dumps(name)} to {json.dumps(value)}")
    return (
        f"change the configs of {describe_owner(resource)} in one admin client call, "
        f"since a kafka-configs command line cannot carry these JSON strings: {', '.join(actions)}"
    )


def describe_owner(resource: Resource) -> str:
    """Name the topic or the brokers that the resource's configs apply to."""
    if resource.type == ConfigResourceType.TOPIC:
        return f"topic {resource.name}"
    return f"broker {resource.name}" if resource.name else "all brokers"
