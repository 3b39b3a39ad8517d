"""Rules about a node's listeners, their protocols, and the roles that use them."""

from __future__ import annotations

import ipaddress
from collections import Counter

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
from kafkaproto.config.node_rules.node_config import NodeConfig, NodeRule, Objections
from kafkaproto.constants import PROCESS_ROLES, SecurityProtocol

_WILDCARD = "0.0.0.0"
_MECHANISMS = "sasl.enabled.mechanisms"
_INTER_BROKER_MECHANISM = "sasl.mechanism.inter.broker.protocol"


def check_syntax(config: NodeConfig) -> Objections:
    for setting in (LISTENERS, ADVERTISED):
        if any(parse_endpoint(entry) is None for entry in config.get_list(setting)):
            yield setting, "each entry must be NAME://HOST:PORT"


def check_names_differ(config: NodeConfig) -> Objections:
    for setting in (LISTENERS, ADVERTISED):
        counts = Counter(endpoint.name for endpoint in read_endpoints(config, setting))
        for name in (name for name, count in counts.items() if count > 1):
            yield setting, f"must not have the name {name} more than once"


def check_ports_differ(config: NodeConfig) -> Objections:
    hosts_by_port: dict[int, list[str]] = {}
    for endpoint in read_endpoints(config, LISTENERS):
        hosts_by_port.setdefault(endpoint.port, []).append(endpoint.host)
    for port, hosts in hosts_by_port.items():
        if port and len(hosts) > 1 and sorted(filter(None, map(_find_family, hosts))) != [4, 6]:
            yield LISTENERS, f"must not have the port {port} more than once, except for an IPv4 and an IPv6 address"


def _find_family(host: str) -> int | None:
    try:
        return ipaddress.ip_address(host).version
    except ValueError:
        return None


def check_protocol_map(config: NodeConfig) -> Objections:
    if parse_protocols(config) is None:
        yield PROTOCOLS, f"each entry must be NAME:PROTOCOL, with one of {', '.join(SecurityProtocol.__members__)}"


def check_protocols_are_unique(config: NodeConfig) -> Objections:
    """Kafka converts the names to upper case, and earlier releases let the last of them count."""
    written_names = {entry.rpartition(":")[0].strip() for entry in config.get_list(PROTOCOLS)}
    if len({name.upper() for name in written_names}) < len(written_names):
        yield PROTOCOLS, "must not have names that differ only in case"
    names = read_controller_names(config)
    if uses_default_protocols(config) and len({name.upper() for name in names}) < len(names):
        yield OF_CONTROLLERS, "must not have a name more than once"


def check_listeners_have_protocols(config: NodeConfig) -> Objections:
    names = read_names(config, LISTENERS) | read_names(config, ADVERTISED)
    if config.is_broker and not config.is_controller:
        names.update(name.upper() for name in read_controller_names(config))
    if config.get(INTER_BROKER_LISTENER) is not None:
        names.add(read_inter_broker_name(config))
    for name in sorted(names - read_protocols(config).keys()):
        yield PROTOCOLS, f"must have {name}, which is a listener"


def check_controller_names(config: NodeConfig) -> Objections:
    names, own_names = read_controller_names(config), read_names(config, LISTENERS)
    if not config.get(PROCESS_ROLES):
        if names and not config.is_since("4.0") and not config.get("zookeeper.metadata.migration.enable"):
            yield OF_CONTROLLERS, f"must be empty without {PROCESS_ROLES}"
        return
    if not names:
        yield OF_CONTROLLERS, "must be set"
    for name in names:
        if config.is_controller and name not in own_names:
            yield OF_CONTROLLERS, f"must not have {name}, since {LISTENERS} has no such name"
        if not config.is_controller and name in own_names:
            yield LISTENERS, f"must not have {name}, a controller listener, since {PROCESS_ROLES} has no controller"
    if not config.is_broker:
        if config.is_since("3.9") and len(set(names)) < len(names):
            yield OF_CONTROLLERS, "must not have a name more than once"
        for name in sorted(own_names.difference(names)):
            yield (
                LISTENERS,
                f"must not have {name}, which is not a controller listener, since {PROCESS_ROLES} has no broker",
            )


def check_controllers_are_not_advertised(config: NodeConfig) -> Objections:
    if config.is_controller and not config.is_broker and config.is_set(ADVERTISED):
        yield ADVERTISED, f"must not be set, since {PROCESS_ROLES} has no broker"
    elif config.is_broker:
        for name in sorted(read_names(config, ADVERTISED).intersection(read_controller_names(config))):
            yield ADVERTISED, f"must not have {name}, a controller listener"


def check_advertised_to_clients(config: NodeConfig) -> Objections:
    is_in_zookeeper_mode = not config.get(PROCESS_ROLES) and not config.is_since("4.0")
    if not config.is_broker and not is_in_zookeeper_mode:
        return
    names = {endpoint.name for endpoint in read_advertised_to_clients(config)}
    for name in sorted(names - read_names(config, LISTENERS)):
        yield ADVERTISED, f"must not have {name}, since {LISTENERS} has no such name"
    inter_broker_name = read_inter_broker_name(config)
    if inter_broker_name not in names:
        yield INTER_BROKER_LISTENER, f"must be a listener that the broker advertises, which {inter_broker_name} is not"


def check_advertised_hosts(config: NodeConfig) -> Objections:
    """Clients dial that host. A controller listener that is only bound to it advertises the machine's name."""
    for endpoint in (*read_advertised_to_clients(config), *read_endpoints(config, ADVERTISED)):
        if endpoint.host == _WILDCARD:
            yield ADVERTISED, f"must have a routable host for {endpoint.name}, not {_WILDCARD}"


def check_inter_broker_is_set_once(config: NodeConfig) -> Objections:
    if config.is_set(INTER_BROKER_LISTENER) and config.is_set(INTER_BROKER_PROTOCOL):
        yield INTER_BROKER_LISTENER, f"must not be set together with {INTER_BROKER_PROTOCOL}"


def check_inter_broker_is_no_controller(config: NodeConfig) -> Objections:
    """KAFKA-18305. Earlier releases check it only on brokers, which do not advertise a controller listener."""
    name = read_inter_broker_name(config)
    if config.get(PROCESS_ROLES) and config.is_set(INTER_BROKER_LISTENER) and name in read_controller_names(config):
        yield INTER_BROKER_LISTENER, f"must not be {name}, a controller listener"


def check_inter_broker_mechanism(config: NodeConfig) -> Objections:
    name = read_inter_broker_name(config)
    protocol = name if config.get(INTER_BROKER_LISTENER) is None else read_protocols(config).get(name, "")
    if not protocol.startswith("SASL_"):
        return
    override = build_config_prefix(name) + _MECHANISMS
    setting = override if config.is_set(override) else _MECHANISMS
    if config.get(_INTER_BROKER_MECHANISM) not in config.get(setting):
        yield _INTER_BROKER_MECHANISM, f"must be among {setting}"


def check_early_start(config: NodeConfig) -> Objections:
    known = read_names(config, LISTENERS)
    for name in config.get_list("early.start.listeners"):
        if name not in known:
            yield "early.start.listeners", f"must not have {name}, since {LISTENERS} has no such name"


def check_no_control_plane(config: NodeConfig) -> Objections:
    if config.get(PROCESS_ROLES) and config.get("control.plane.listener.name") is not None:
        yield "control.plane.listener.name", "must not be set in KRaft mode"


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
    NodeRule(check_inter_broker_is_no_controller, since="4.0"),
    NodeRule(check_inter_broker_mechanism),
    NodeRule(check_early_start),
    NodeRule(check_no_control_plane, before="4.0"),
)
