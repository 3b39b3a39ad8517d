"""Rules about a node's listeners, their protocols, and the roles that use them.

Each rule yields pairs of a config name and the requirement that it fails. Reading an unknown or invalid value raises
``UndecidedError``, which ends the rule. In `RULES`, the release ``since`` is inclusive and ``before`` exclusive.
"""

from __future__ import annotations

import ipaddress
from collections import Counter

from kafkaproto.common.constants import PROCESS_ROLES, SecurityProtocol
from kafkaproto.config.node_listeners import ADVERTISED, LISTENERS, OF_CONTROLLERS, PROTOCOLS, build_config_prefix
from kafkaproto.config.node_rules.endpoints import (
    INTER_BROKER_LISTENER,
    INTER_BROKER_PROTOCOL,
    parse_endpoint,
    parse_protocols,
    read_advertised_to_clients,
    read_controller_names,
    read_endpoints,
    read_inter_broker_name,
    read_names,
    read_protocols,
    uses_default_protocols,
)
from kafkaproto.config.node_rules.node_config import NodeConfig, NodeRule, RuleViolations

_WILDCARD = "0.0.0.0"
_MECHANISMS = "sasl.enabled.mechanisms"
_INTER_BROKER_MECHANISM = "sasl.mechanism.inter.broker.protocol"


def check_syntax(config: NodeConfig) -> RuleViolations:
    """Require each listener to have the form ``NAME://HOST:PORT``."""
    for setting in (LISTENERS, ADVERTISED):
        if any(parse_endpoint(entry) is None for entry in config.get_list(setting)):
            yield setting, "each entry must be NAME://HOST:PORT"


def check_names_differ(config: NodeConfig) -> RuleViolations:
    """Require the listener names within each setting to be unique."""
    for setting in (LISTENERS, ADVERTISED):
        counts = Counter(endpoint.name for endpoint in read_endpoints(config, setting))
        for name, count in counts.items():
            if count > 1:
                yield setting, f"must not have the name {name} more than once"


def check_ports_differ(config: NodeConfig) -> RuleViolations:
    """Require each listener to have its own port, except that an IPv4 and an IPv6 address may share one."""
    hosts_by_port: dict[int, list[str]] = {}
    for endpoint in read_endpoints(config, LISTENERS):
        hosts_by_port.setdefault(endpoint.port, []).append(endpoint.host)

    for port, hosts in hosts_by_port.items():
        # Port 0 selects any free port, so it never conflicts.
        is_shared = port != 0 and len(hosts) > 1
        if is_shared and _list_ip_versions(hosts) != [4, 6]:
            yield LISTENERS, f"must not have the port {port} more than once, except for an IPv4 and an IPv6 address"


def _list_ip_versions(hosts: list[str]) -> list[int]:
    """Return the IP version of each host that is an IP address, in ascending order."""
    versions: list[int] = []
    for host in hosts:
        try:
            address = ipaddress.ip_address(host)
        except ValueError:
            continue
        versions.append(address.version)
    return sorted(versions)


def check_protocol_map(config: NodeConfig) -> RuleViolations:
    """Require each entry of the protocol map to have the form ``NAME:PROTOCOL``."""
    if parse_protocols(config) is None:
        yield PROTOCOLS, f"each entry must be NAME:PROTOCOL, with one of {', '.join(SecurityProtocol.__members__)}"


def check_protocols_are_unique(config: NodeConfig) -> RuleViolations:
    """Reject listener names that collide when Kafka converts them to upper case.

    Releases before 4.1 accept such names and use the last of them.
    """
    written_names = {entry.rpartition(":")[0].strip() for entry in config.get_list(PROTOCOLS)}
    if len({name.upper() for name in written_names}) < len(written_names):
        yield PROTOCOLS, "must not have names that differ only in case"

    names = read_controller_names(config)
    if uses_default_protocols(config) and len({name.upper() for name in names}) < len(names):
        yield OF_CONTROLLERS, "must not have a name more than once"


def check_listeners_have_protocols(config: NodeConfig) -> RuleViolations:
    """Require the protocol map to cover every listener that the node uses."""
    names = read_names(config, LISTENERS) | read_names(config, ADVERTISED)
    # A node that is only a broker connects to the controller listeners, but does not have them in ``listeners``.
    if config.is_broker and not config.is_controller:
        names.update(name.upper() for name in read_controller_names(config))
    if config.get(INTER_BROKER_LISTENER) is not None:
        names.add(read_inter_broker_name(config))

    for name in sorted(names - read_protocols(config).keys()):
        yield PROTOCOLS, f"must have {name}, which is a listener"


def check_controller_names(config: NodeConfig) -> RuleViolations:
    """Require ``controller.listener.names`` and ``listeners`` to fit the node's roles."""
    controller_names = read_controller_names(config)
    listener_names = read_names(config, LISTENERS)

    if not config.get(PROCESS_ROLES):
        if controller_names and _forbids_controller_listeners(config):
            yield OF_CONTROLLERS, f"must be empty without {PROCESS_ROLES}"
        return

    if not controller_names:
        yield OF_CONTROLLERS, "must be set"
    for name in controller_names:
        if config.is_controller and name not in listener_names:
            yield OF_CONTROLLERS, f"must not have {name}, since {LISTENERS} has no such name"
        if not config.is_controller and name in listener_names:
            yield LISTENERS, f"must not have {name}, a controller listener, since {PROCESS_ROLES} has no controller"

    if not config.is_broker:
        yield from _check_dedicated_controller(config, controller_names, listener_names)


def _forbids_controller_listeners(config: NodeConfig) -> bool:
    """Return whether a node without roles is a ZooKeeper broker that is not migrating, and so uses no controllers."""
    supports_zookeeper = not config.is_since("4.0")
    return supports_zookeeper and not config.get("zookeeper.metadata.migration.enable")


def _check_dedicated_controller(
    config: NodeConfig, controller_names: list[str], listener_names: set[str]
) -> RuleViolations:
    """Require a node that is only a controller to have only controller listeners, each named once from 3.9 on."""
    if config.is_since("3.9") and len(set(controller_names)) < len(controller_names):
        yield OF_CONTROLLERS, "must not have a name more than once"
    for name in sorted(listener_names.difference(controller_names)):
        requirement = f"must not have {name}, which is not a controller listener, since {PROCESS_ROLES} has no broker"
        yield LISTENERS, requirement


def check_controllers_are_not_advertised(config: NodeConfig) -> RuleViolations:
    """Reject advertised controller listeners."""
    is_dedicated_controller = config.is_controller and not config.is_broker
    if is_dedicated_controller and config.is_set(ADVERTISED):
        yield ADVERTISED, f"must not be set, since {PROCESS_ROLES} has no broker"
    elif config.is_broker:
        advertised_names = read_names(config, ADVERTISED)
        for name in sorted(advertised_names.intersection(read_controller_names(config))):
            yield ADVERTISED, f"must not have {name}, a controller listener"


def check_advertised_to_clients(config: NodeConfig) -> RuleViolations:
    """Require a broker to advertise only its own listeners, and the inter-broker listener to be among them."""
    is_in_zookeeper_mode = not config.get(PROCESS_ROLES) and not config.is_since("4.0")
    if not config.is_broker and not is_in_zookeeper_mode:
        return

    advertised_names = {endpoint.name for endpoint in read_advertised_to_clients(config)}
    for name in sorted(advertised_names - read_names(config, LISTENERS)):
        yield ADVERTISED, f"must not have {name}, since {LISTENERS} has no such name"

    inter_broker_name = read_inter_broker_name(config)
    if inter_broker_name not in advertised_names:
        yield INTER_BROKER_LISTENER, f"must be a listener that the broker advertises, which {inter_broker_name} is not"


def check_advertised_hosts(config: NodeConfig) -> RuleViolations:
    """Reject the wildcard address as an advertised host, because clients cannot connect to it.

    A controller listener may still bind to the wildcard address, in which case it advertises the machine's host name.
    """
    for endpoint in (*read_advertised_to_clients(config), *read_endpoints(config, ADVERTISED)):
        if endpoint.host == _WILDCARD:
            yield ADVERTISED, f"must have a routable host for {endpoint.name}, not {_WILDCARD}"


def check_inter_broker_is_set_once(config: NodeConfig) -> RuleViolations:
    """Require the inter-broker listener to be selected by name or by protocol, but not by both."""
    if config.is_set(INTER_BROKER_LISTENER) and config.is_set(INTER_BROKER_PROTOCOL):
        yield INTER_BROKER_LISTENER, f"must not be set together with {INTER_BROKER_PROTOCOL}"


def check_inter_broker_is_not_controller(config: NodeConfig) -> RuleViolations:
    """Reject a controller listener as the inter-broker listener (KAFKA-18305).

    Releases before 4.0 enforce this only on brokers, which do not advertise their controller listeners.
    """
    name = read_inter_broker_name(config)
    if not config.get(PROCESS_ROLES) or not config.is_set(INTER_BROKER_LISTENER):
        return
    if name in read_controller_names(config):
        yield INTER_BROKER_LISTENER, f"must not be {name}, a controller listener"


def check_inter_broker_mechanism(config: NodeConfig) -> RuleViolations:
    """Require the inter-broker SASL mechanism to be enabled if the inter-broker listener uses SASL."""
    name = read_inter_broker_name(config)
    is_named_after_protocol = config.get(INTER_BROKER_LISTENER) is None
    protocol = name if is_named_after_protocol else read_protocols(config).get(name, "")
    if not protocol.startswith("SASL_"):
        return

    override = build_config_prefix(name) + _MECHANISMS
    setting = override if config.is_set(override) else _MECHANISMS
    if config.get(_INTER_BROKER_MECHANISM) not in config.get(setting):
        yield _INTER_BROKER_MECHANISM, f"must be among {setting}"


def check_early_start(config: NodeConfig) -> RuleViolations:
    """Require each entry of ``early.start.listeners`` to be one of the node's listeners."""
    listener_names = read_names(config, LISTENERS)
    for name in config.get_list("early.start.listeners"):
        if name not in listener_names:
            yield "early.start.listeners", f"must not have {name}, since {LISTENERS} has no such name"


def check_no_control_plane(config: NodeConfig) -> RuleViolations:
    """Reject a control plane listener in KRaft mode."""
    if config.get(PROCESS_ROLES) and config.get("control.plane.listener.name") is not None:
        yield "control.plane.listener.name", "must not be set in KRaft mode"


# The order matters: only the first violation of each config is reported.
RULES = (
    NodeRule(check_syntax),
    NodeRule(check_names_differ),
    NodeRule(check_ports_differ),
    NodeRule(check_protocol_map),
    NodeRule(check_protocols_are_unique, since="4.1"),
    NodeRule(check_controller_names),
    NodeRule(check_controllers_are_not_advertised, before="3.9"),
    NodeRule(check_inter_broker_is_set_once),
    NodeRule(check_advertised_to_clients),
    NodeRule(check_listeners_have_protocols),
    NodeRule(check_advertised_hosts),
    NodeRule(check_inter_broker_is_not_controller, since="4.0"),
    NodeRule(check_inter_broker_mechanism),
    NodeRule(check_early_start),
    NodeRule(check_no_control_plane, before="4.0"),
)
