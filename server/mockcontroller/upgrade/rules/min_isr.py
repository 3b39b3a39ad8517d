"""Works out what enabling eligible leader replicas (KIP-966) does to min.insync.replicas, and how to preserve it.

Kafka deletes each broker's dynamic value. If there is no cluster-wide value, it writes the active controller's static
value as one, which then overrides the brokers' static values. A topic's own value is not affected.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import NamedTuple

from kafkaproto.protocol.releases import ELIGIBLE_LEADER_REPLICAS_VERSION
from mockcontroller.metadata.bootstrap import MIN_INSYNC_REPLICAS
from mockcontroller.metadata.configs import ALL_BROKERS
from mockcontroller.upgrade.availability import find_dynamic_min_isr
from mockcontroller.upgrade.findings import Finding, Severity, rule
from mockcontroller.upgrade.members import Member
from mockcontroller.upgrade.node_settings import read_min_isr
from mockcontroller.upgrade.situation import Situation
from mockcontroller.upgrade.unknown import Unknown
from mockcontroller.upgrade.wording import format_names

_UNKNOWN = "unknown"


class MinIsr(NamedTuple):
    """``pin`` is the cluster-wide value to set first. If not ``safe``, the feature must be left out."""

    safe: bool = True
    pin: int | None = None
    warning: str = ""


@rule(source="KIP-966; measured on 4.1.2 to 4.4.0")
def min_isr_is_preserved(situation: Situation) -> Iterator[Finding]:
    """Enabling eligible leader replicas replaces every broker's min.insync.replicas with one cluster-wide value."""
    warning = compare_min_isr(situation).warning
    if warning:
        yield Finding(Severity.WARNING, warning)


def compare_min_isr(situation: Situation) -> MinIsr:
    """Compare the value that each broker applies now with the one that it would apply afterwards."""
    if not situation.raises(ELIGIBLE_LEADER_REPLICAS_VERSION):
        return MinIsr()
    if isinstance(situation.facts.partitions, Unknown) and not situation.broker_members:
        warning = f"The brokers are unknown, so the plan leaves {ELIGIBLE_LEADER_REPLICAS_VERSION} out."
        return MinIsr(safe=False, warning=warning)
    if not situation.broker_members:
        return MinIsr()
    cluster_wide = find_dynamic_min_isr(situation.facts, ALL_BROKERS.name)
    brokers_by_value: dict[int | str, list[int]] = {}
    overriding = []
    for member in situation.broker_members:
        own = find_dynamic_min_isr(situation.facts, str(member.node_id))
        if isinstance(own, int):
            overriding.append(member.node_id)
        value = _choose_value(member, cluster_wide if own is None else own)
        brokers_by_value.setdefault(value, []).append(member.node_id)
    # Any voter may be the active controller when the feature is enabled.
    afterwards = {_choose_value(member, cluster_wide) for member in situation.voting_members}
    uniform = next(iter(brokers_by_value)) if len(brokers_by_value) == 1 else None
    if isinstance(uniform, int) and afterwards == {uniform}:
        return MinIsr()
    warning = _describe_change(brokers_by_value, afterwards, is_cluster_wide=isinstance(cluster_wide, int))
    if overriding:
        warning += f" It deletes the dynamic value of {format_names('broker', overriding)}."
    if isinstance(uniform, int):
        return MinIsr(pin=uniform, warning=f"{warning} The plan first sets {uniform} cluster-wide.")
    remedy = "give all brokers the same value"
    if _UNKNOWN in brokers_by_value:
        remedy = "set it cluster-wide, or pass the --server-properties that those brokers run with"
    return MinIsr(safe=False, warning=f"{warning} The plan leaves this feature out; to include it, {remedy}.")


def _choose_value(member: Member, dynamic: int | Unknown | None) -> int | str:
    if dynamic is not None:
        return _UNKNOWN if isinstance(dynamic, Unknown) else dynamic
    static = read_min_isr(member.config.next)
    # If the file has changed, the value depends on whether the node restarts.
    if isinstance(static, Unknown) or static != read_min_isr(member.config.current):
        return _UNKNOWN
    return static


def _describe_change(
    before: Mapping[int | str, list[int]], afterwards: set[int | str], *, is_cluster_wide: bool
) -> str:
    source = "the cluster-wide value" if is_cluster_wide else "the active controller's static value"
    result = " or ".join(sorted(map(str, afterwards))) or _UNKNOWN
    values = "; ".join(f"{value} on {format_names('broker', node_ids)}" for value, node_ids in before.items())
    return (
        f"--release-version enables {ELIGIBLE_LEADER_REPLICAS_VERSION}, which permanently replaces "
        f"{MIN_INSYNC_REPLICAS} ({values}) with {source} ({result})."
    )
