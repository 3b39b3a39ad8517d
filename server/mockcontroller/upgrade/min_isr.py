"""Works out what enabling eligible leader replicas (KIP-966) does to min.insync.replicas, and how to preserve it.

Kafka deletes each broker's dynamic value. If there is no cluster-wide value, it writes the active controller's static
value as one, which then overrides the brokers' static values. A topic's own value is not affected.
"""

from __future__ import annotations

from typing import NamedTuple

from kafkaproto.config.values import whole_number
from kafkaproto.constants import ConfigResourceType
from kafkaproto.protocol.releases import ELIGIBLE_LEADER_REPLICAS_VERSION
from mockcontroller.metadata.bootstrap import DEFAULT_MIN_INSYNC_REPLICAS, MIN_INSYNC_REPLICAS
from mockcontroller.metadata.configs import ALL_BROKERS, Resource
from mockcontroller.upgrade.cluster import Upgrade, format_names


class MinIsr(NamedTuple):
    """``pin`` is the cluster-wide value to set first. If not ``safe``, the feature must be left out."""

    safe: bool = True
    pin: int | None = None
    warning: str = ""


def check_min_isr(upgrade: Upgrade) -> MinIsr:
    """Compare the value that each broker applies now with the one that it would apply afterwards."""
    brokers = [member.node_id for member in upgrade.remaining if member.is_broker]
    if not brokers or not upgrade.raises(ELIGIBLE_LEADER_REPLICAS_VERSION):
        return MinIsr()

    def dynamic(name: str) -> int | None:
        configs = upgrade.image.configs.get(Resource(ConfigResourceType.BROKER, name), {})
        return _parse(configs.get(MIN_INSYNC_REPLICAS))

    def static(node_id: int) -> int | None:
        properties = upgrade.properties.get(node_id)
        return None if properties is None else _parse(properties.get(MIN_INSYNC_REPLICAS, DEFAULT_MIN_INSYNC_REPLICAS))

    cluster_wide = dynamic(ALL_BROKERS.name)
    before: dict[int | None, list[int]] = {}
    for broker in brokers:
        before.setdefault(dynamic(str(broker)) or cluster_wide or static(broker), []).append(broker)
    after = {cluster_wide or static(member.node_id) for member in upgrade.remaining if member.is_voter}
    uniform = next(iter(before)) if len(before) == 1 else None
    if uniform is not None and after == {uniform}:
        return MinIsr()
    source = "the cluster-wide value" if cluster_wide else "the active controller's static value"
    result = " or ".join(sorted(str(value or "unknown") for value in after)) or "unknown"
    values = "; ".join(f"{value or 'unknown'} on {format_names('broker', ids)}" for value, ids in before.items())
    warning = (
        f"--release-version enables {ELIGIBLE_LEADER_REPLICAS_VERSION}, which permanently replaces "
        f"{MIN_INSYNC_REPLICAS} ({values}) with {source} ({result})."
    )
    if deleted := [broker for broker in brokers if dynamic(str(broker))]:
        warning += f" It deletes the dynamic value of {format_names('broker', deleted)}."
    if uniform is not None:
        return MinIsr(pin=uniform, warning=f"{warning} The plan first sets {uniform} cluster-wide.")
    remedy = "give all brokers the same value"
    if None in before:
        remedy = "set it cluster-wide, or pass the --server-properties that those brokers run with"
    return MinIsr(safe=False, warning=f"{warning} The plan leaves this feature out; to include it, {remedy}.")


def _parse(text: str | None) -> int | None:
    """``None`` also for an invalid value, which a broker ignores."""
    number = whole_number((text or "").strip(), 32)
    return number if number is not None and number > 0 else None
