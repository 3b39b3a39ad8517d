"""Decides how a plan preserves min.insync.replicas when it enables eligible leader replicas (KIP-966).

``kafkaproto.kraft.controller_rules.min_isr`` predicts what Kafka does to the value.

``kafkaupgrade`` defines the terms *situation* and *member*. A member's ``config.current`` is what it runs
with, and ``config.next`` what it starts with next.

The docstring of a rule is output: reports quote it as the reason for the rule.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import pairwise
from typing import NamedTuple

from kafkaproto.common.constants import MIN_INSYNC_REPLICAS
from kafkaproto.common.wording import format_names
from kafkaproto.kraft.controller_rules.min_isr import UNKNOWN, BrokerValues, MinIsrChange, Value, predict_min_isr
from kafkaproto.kraft.metadata.configs import ALL_BROKERS
from kafkaproto.protocol.releases import ELIGIBLE_LEADER_REPLICAS_VERSION
from kafkaupgrade.checks.availability import find_dynamic_min_isr
from kafkaupgrade.checks.findings import Finding, Severity, rule
from kafkaupgrade.facts.members import Member
from kafkaupgrade.facts.node_settings import read_min_isr
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.facts.unknown import Unknown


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

    brokers = {
        member.node_id: BrokerValues(_find_dynamic_value(situation, str(member.node_id)), _find_static_value(member))
        for member in situation.broker_members
    }
    # Any voter may be the active controller when the feature is enabled.
    leader_values = map(_find_static_value, situation.voting_members)
    change = predict_min_isr(brokers, _find_dynamic_value(situation, ALL_BROKERS.name), leader_values)
    common_value = change.common_value
    if common_value is not None and change.results == {common_value}:
        needs_pin = not (change.is_cluster_wide or situation.goal.is_for_apply or _can_tool_read_configs(situation))
        return MinIsr(pin=common_value if needs_pin else None)

    warning = _describe_change(change)
    if change.overriding_ids:
        warning += f" It deletes the dynamic value of {format_names('broker', change.overriding_ids)}."
    if common_value is not None:
        return MinIsr(pin=common_value, warning=f"{warning} The plan first sets {common_value} cluster-wide.")

    if UNKNOWN in change.brokers_by_value:
        remedy = "set it cluster-wide, or pass the --server-properties that those brokers run with"
    else:
        remedy = "give all brokers the same value"
    return MinIsr(safe=False, warning=f"{warning} The plan leaves this feature out; to include it, {remedy}.")


def _can_tool_read_configs(situation: Situation) -> bool:
    """Return whether ``kafka-features`` can read the static configs that the planner has.

    That tool has neither the nodes' files, nor separate client settings for brokers and controllers.
    """
    connection = situation.facts.connection
    has_same_settings = _find_config_file(connection.broker_options) == _find_config_file(connection.controller_options)
    members = (*situation.broker_members, *situation.voting_members)
    return has_same_settings and not any(member.config.is_from_file for member in members)


def _find_config_file(options: Sequence[str]) -> str | None:
    return next((value for name, value in pairwise(options) if name == "--command-config"), None)


def _find_dynamic_value(situation: Situation, owner_name: str) -> Value | None:
    value = find_dynamic_min_isr(situation.facts, owner_name)
    return UNKNOWN if isinstance(value, Unknown) else value


def _find_static_value(member: Member) -> Value:
    static_value = read_min_isr(member.config.next)
    # If the file has changed, the value depends on whether the node restarts.
    if isinstance(static_value, Unknown) or static_value != read_min_isr(member.config.current):
        return UNKNOWN
    return static_value


def _describe_change(change: MinIsrChange) -> str:
    source = "the cluster-wide value" if change.is_cluster_wide else "the active controller's static value"
    new_values = " or ".join(sorted(map(str, change.results))) or UNKNOWN
    old_values = "; ".join(
        f"{value} on {format_names('broker', node_ids)}" for value, node_ids in change.brokers_by_value.items()
    )
    return (
        f"Enabling {ELIGIBLE_LEADER_REPLICAS_VERSION} permanently replaces "
        f"{MIN_INSYNC_REPLICAS} ({old_values}) with {source} ({new_values})."
    )
