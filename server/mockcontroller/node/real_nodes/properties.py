"""Builds the ``server.properties`` of a real node."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING

from kafkaproto.config.node_listeners import ADVERTISED, LISTENERS, PROTOCOLS
from mockcontroller.node.real_brokers.config import CLEANER_BUFFER_BYTES
from mockcontroller.options.configs import APPLIED_CONFIGS
from mockcontroller.options.node_settings import shapes_listeners
from mockcontroller.options.property_names import (
    APPLIED_OPTIONS,
    REPORTED_OPTIONS,
    REQUIRED_OPTIONS,
    VOTERS,
    format_property_value,
)
from mockcontroller.options.table import default_of
from mockcontroller.real_kafka.quorum_member import (
    HEARTBEAT_INTERVAL_MS,
    MANAGED_PROPERTIES,
    choose_heartbeat_interval_ms,
    size_internal_topics,
)

if TYPE_CHECKING:
    from mockcontroller.node.plan import Plan
    from mockcontroller.node.real_nodes.addresses import NodeAddresses
    from mockcontroller.options.node import NodeConfig

BOOTSTRAP_SERVERS = "controller.quorum.bootstrap.servers"


def is_passed_on(name: str) -> bool:
    """Return whether a real node gets this property as it is. The mock's own rules decide about all others."""
    has_option = name in APPLIED_OPTIONS or name in REQUIRED_OPTIONS or name in APPLIED_CONFIGS
    # A 3.9 controller that migrates from ZooKeeper would take over the cluster that it finds there.
    is_managed = shapes_listeners(name) or MANAGED_PROPERTIES.fullmatch(name) or name.startswith("zookeeper.")
    return not (has_option or is_managed)


def build_properties(
    plan: Plan, node: NodeConfig, addresses: NodeAddresses, own_properties: Mapping[str, str]
) -> dict[str, str]:
    """Return the node's properties, except its directories. Whatever is not set has Kafka's default."""
    assert plan.real_nodes is not None
    properties = {
        "process.roles": ",".join(sorted(node.roles)),
        "node.id": str(node.node_id),
        **_build_listener_properties(plan, node, addresses),
        **dict(node.configs.properties),
    }
    if node.static_voters:
        properties[VOTERS] = ",".join(f"{voter_id}@{addresses.find_voter(voter_id)}" for voter_id in node.static_voters)
    else:
        controller_ids = [other.node_id for other in plan.nodes if other.is_controller]
        properties[BOOTSTRAP_SERVERS] = ",".join(str(addresses.find_voter(node_id)) for node_id in controller_ids)

    for option in (*REPORTED_OPTIONS, "broker_rack"):
        if node.values[option] not in (default_of(option), ""):
            properties[option.replace("_", ".")] = format_property_value(node.values[option])
    if node.is_broker:
        properties |= size_internal_topics(sum(other.is_broker for other in plan.nodes))
        properties["log.cleaner.dedupe.buffer.size"] = str(CLEANER_BUFFER_BYTES)
        heartbeat_ms = choose_heartbeat_interval_ms(node.values["broker_session_timeout_ms"])
        if heartbeat_ms != HEARTBEAT_INTERVAL_MS:
            properties["broker.heartbeat.interval.ms"] = str(heartbeat_ms)
    return {**properties, **plan.real_nodes.properties, **own_properties}


def _build_listener_properties(plan: Plan, node: NodeConfig, addresses: NodeAddresses) -> dict[str, str]:
    listeners = addresses.get_listeners(node.node_id)
    bound = {listener.name: addresses.find_bound(node.node_id, listener.name) for listener in listeners}
    advertised = {listener.name: listener.advertised for listener in listeners}
    controller_names = [listener.name for listener in plan.listeners if listener.kind == "controller"]
    properties = {"controller.listener.names": ",".join(controller_names)}
    if node.is_broker:
        # A broker would register a further listener first, and clients that read its registration would use that one.
        properties["inter.broker.listener.name"] = next(
            listener.name for listener in listeners if listener.kind == "broker"
        )
    return {
        LISTENERS: ",".join(f"{name}://{address}" for name, address in bound.items()),
        ADVERTISED: ",".join(f"{name}://{address}" for name, address in advertised.items()),
        PROTOCOLS: ",".join(f"{name}:PLAINTEXT" for name in dict.fromkeys([*controller_names, *bound])),
        **properties,
    }
