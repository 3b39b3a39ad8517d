"""Finds the thread pools whose size in a broker's snapshot may be too far from the present one.

From 4.1 on, a starting broker takes the dynamic configs of its snapshot in place of its file's values, and then checks
the present ones against those. No edit of the file helps, but the next snapshot does.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace

from kafkaproto.common.constants import ConfigResourceType
from kafkaproto.kraft.metadata.configs import ALL_BROKERS, Resource
from kafkaupgrade.checks.reconfiguration import Reconfiguration, find_rejections
from kafkaupgrade.checks.start_replay import StoredConfigs, read_snapshot_period_ms
from kafkaupgrade.facts.config_history import ConfigChange, ConfigHistory
from kafkaupgrade.facts.members import Member
from kafkaupgrade.facts.unknown import Unknown

_BEFORE_HISTORY = Unknown("it was set before the records that were read")


def find_unsettled_pools(
    member: Member, start: Reconfiguration, stored: StoredConfigs, history: ConfigHistory
) -> list[str]:
    """Return the configs for which a snapshot that the broker may have can fail this start."""
    own = Resource(ConfigResourceType.BROKER, str(member.node_id))
    changes = [change for change in history.changes if change.resource in (own, ALL_BROKERS)]
    max_age_ms = _find_max_snapshot_age_ms(member, history)
    names = []
    for name in sorted({change.name for change in changes}):
        present = {own: stored.own.get(name), ALL_BROKERS: stored.cluster_wide.get(name)}
        steps = [change for change in changes if change.name == name]
        earlier_values = list(_iter_earlier_values(steps, present, is_whole=history.is_whole))
        recent_values = [value for step, value in zip(steps, earlier_values, strict=True) if step.age_ms < max_age_ms]
        # Kafka has accepted the last step by itself.
        if any(_may_be_too_far(start, name, value) for value in recent_values[:-1]):
            names.append(name)
    return names


def _find_max_snapshot_age_ms(member: Member, history: ConfigHistory) -> float:
    """Return the greatest age of the broker's latest snapshot. Each start begins the interval again."""
    period_ms = read_snapshot_period_ms(member)
    if period_ms is None or member.has_down_role:
        return float("inf")
    end_of_run_ms = 0
    for start_ms in reversed(history.registration_ages_ms.get(member.node_id, ())):
        if start_ms - end_of_run_ms > period_ms:
            break
        end_of_run_ms = start_ms
    return end_of_run_ms + period_ms


def _iter_earlier_values(
    steps: Sequence[ConfigChange], present: dict[Resource, str | None], *, is_whole: bool
) -> Iterator[str | Unknown | None]:
    """Yield the dynamic value in effect before each step. ``present`` has the broker's own value first."""
    values: dict[Resource, str | Unknown | None] = dict(present)
    values.update({step.resource: None if is_whole else _BEFORE_HISTORY for step in steps})
    for step in steps:
        yield next((value for value in values.values() if value is not None), None)
        values[step.resource] = step.value


def _may_be_too_far(start: Reconfiguration, name: str, value: str | Unknown | None) -> bool:
    if value is None:
        # The broker then takes the size from its file, as the simulation of its start does.
        return False
    if isinstance(value, Unknown):
        return True
    # A config that is deleted by now must count as changed too.
    present = {**start.new, name: start.read(start.new, name)}
    return bool(find_rejections(replace(start, old={**present, name: value}, new=present)))
