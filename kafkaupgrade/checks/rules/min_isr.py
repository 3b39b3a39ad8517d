"""Predicts what enabling eligible leader replicas (KIP-966) does to min.insync.replicas, and how to preserve it.

Kafka deletes each broker's dynamic value. If there is no cluster-wide value, Kafka sets it to the active controller's
static value, which then overrides the brokers' static values. A topic's own value is not affected.

``kafkaupgrade`` defines the terms *situation* and *member*. A member's ``config.current`` is what it runs
with, and ``config.next`` what it starts with next.

The docstring of a rule is output: reports quote it as the reason for the rule.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import NamedTuple

from kafkaproto.constants import MIN_INSYNC_REPLICAS
from kafkaproto.kraft.metadata.configs import ALL_BROKERS
from kafkaproto.protocol.releases import ELIGIBLE_LEADER_REPLICAS_VERSION
from kafkaupgrade.checks.availability import find_dynamic_min_isr
from kafkaupgrade.checks.findings import Finding, Severity, rule
from kafkaupgrade.facts.members import Member
from kafkaupgrade.facts.node_settings import read_min_isr
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.text.wording import format_names

_UNKNOWN = "unknown"

_Value = int | str
"""A value of min.insync.replicas, or `_UNKNOWN`."""


class MinIsr(NamedTuple):
    """The effect of the upgrade on min.insync.replicas."""

    safe: bool = True
    """Whether the feature can be enabled without changing any broker's value. If not, the plan leaves it out."""
    pin: int | None = None
    """The cluster-wide value to set before the feature is enabled, if one is needed."""
    warning: str = ""


@rule(source="KIP-966; measured on 4.1.2 to 4.4.0")
def min_isr_is_preserved(situation: Situation) -> Iterator[Finding]:
    """Enabling eligible leader replicas replaces every broker's min.insync.replicas with one cluster-wide value."""
    warning = compare_min_isr(situation).warning
    if warning:
        yield Finding(Severity.WARNING, warning)


def compare_min_isr(situation: Situation) -> MinIsr:
    """Compare the value that each broker applies now with the value that it would apply after the upgrade."""
    if not situation.raises(ELIGIBLE_LEADER_REPLICAS_VERSION):
        return MinIsr()
    knows_brokers = any(
        member.broker is not None and not member.broker.is_inferred for member in situation.broker_members
    )
    if isinstance(situation.facts.partitions, Unknown) and not knows_brokers:
        warning = f"The brokers are unknown, so the plan leaves {ELIGIBLE_LEADER_REPLICAS_VERSION} out."
        return MinIsr(safe=False, warning=warning)
    if not situation.broker_members:
        return MinIsr()

    cluster_wide = find_dynamic_min_isr(situation.facts, ALL_BROKERS.name)
    brokers_by_value = _group_brokers_by_value(situation, cluster_wide)
    # Any voter may be the active controller when the feature is enabled.
    possible_results = {_find_effective_value(member, cluster_wide) for member in situation.voting_members}
    common_value = next(iter(brokers_by_value)) if len(brokers_by_value) == 1 else None
    if isinstance(common_value, int) and possible_results == {common_value}:
        return MinIsr()

    warning = _describe_change(brokers_by_value, possible_results, is_cluster_wide=isinstance(cluster_wide, int))
    overriding_ids = _list_brokers_with_dynamic_value(situation)
    if overriding_ids:
        warning += f" It deletes the dynamic value of {format_names('broker', overriding_ids)}."
    if isinstance(common_value, int):
        return MinIsr(pin=common_value, warning=f"{warning} The plan first sets {common_value} cluster-wide.")

    if _UNKNOWN in brokers_by_value:
        remedy = "set it cluster-wide, or pass the --server-properties that those brokers run with"
    else:
        remedy = "give all brokers the same value"
    return MinIsr(safe=False, warning=f"{warning} The plan leaves this feature out; to include it, {remedy}.")


def _group_brokers_by_value(situation: Situation, cluster_wide: int | Unknown | None) -> dict[_Value, list[int]]:
    """Return the ids of the brokers, grouped by the value that they apply now."""
    brokers_by_value: dict[_Value, list[int]] = {}
    for member in situation.broker_members:
        dynamic_value = find_dynamic_min_isr(situation.facts, str(member.node_id))
        if dynamic_value is None:
            dynamic_value = cluster_wide
        value = _find_effective_value(member, dynamic_value)
        brokers_by_value.setdefault(value, []).append(member.node_id)
    return brokers_by_value


def _list_brokers_with_dynamic_value(situation: Situation) -> list[int]:
    return [
        member.node_id
        for member in situation.broker_members
        if isinstance(find_dynamic_min_isr(situation.facts, str(member.node_id)), int)
    ]


def _find_effective_value(member: Member, dynamic_value: int | Unknown | None) -> _Value:
    """Return the dynamic value if one is set, and otherwise the node's static value."""
    if isinstance(dynamic_value, Unknown):
        return _UNKNOWN
    if dynamic_value is not None:
        return dynamic_value

    static_value = read_min_isr(member.config.next)
    # If the file has changed, the value depends on whether the node restarts.
    if isinstance(static_value, Unknown) or static_value != read_min_isr(member.config.current):
        return _UNKNOWN
    return static_value


def _describe_change(
    brokers_by_value: Mapping[_Value, list[int]], possible_results: set[_Value], *, is_cluster_wide: bool
) -> str:
    source = "the cluster-wide value" if is_cluster_wide else "the active controller's static value"
    new_values = " or ".join(sorted(map(str, possible_results))) or _UNKNOWN
    old_values = "; ".join(
        f"{value} on {format_names('broker', node_ids)}" for value, node_ids in brokers_by_value.items()
    )
    return (
        f"Enabling {ELIGIBLE_LEADER_REPLICAS_VERSION} permanently replaces "
        f"{MIN_INSYNC_REPLICAS} ({old_values}) with {source} ({new_values})."
    )
