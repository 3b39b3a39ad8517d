"""Properties that contradict each other. No node starts with them, though each value obeys its own rule.

Kafka 4.4.0's own tools reject them too, since they read the file as a node does. Security settings are not checked, and
neither is what only plugins know.
"""

from __future__ import annotations

import ipaddress
from collections.abc import Iterator
from collections.abc import Set as AbstractSet

from kafkaproto.config.node_listeners import (
    ADVERTISED,
    LISTENERS,
    OF_CONTROLLERS,
    PROTOCOLS,
    controller_listeners,
    protocols,
    split_list,
)
from kafkaproto.constants import SecurityProtocol
from kafkaproto.protocol.addresses import parse_addresses, parse_voter
from kafkaproto.tools.kafka.controller_properties import parse_endpoints
from kafkaproto.tools.kafka.node_properties import NodeProperties

_BETWEEN_BROKERS, _PROTOCOL_BETWEEN_BROKERS = "inter.broker.listener.name", "security.inter.broker.protocol"
_BOOTSTRAP, _VOTERS = "controller.quorum.bootstrap.servers", "controller.quorum.voters"
_CORDONED = "cordoned.log.dirs"
_RETENTION = ("log.retention.ms", "log.retention.minutes", "log.retention.hours")
"""The first that is set counts."""
_DEFAULT_LISTENERS = "PLAINTEXT://:9092"


def find_conflicts(properties: NodeProperties) -> Iterator[str]:
    """The contradictions, each as a line that names the properties. Raises ``ToolError`` for what can't be read."""
    yield from _ids_and_quorum(properties)
    yield from _listeners(properties)
    yield from _cordoned(properties)
    retention = next((key for key in _RETENTION if _text(properties, key)), None)
    if retention is not None and int(_text(properties, retention)) == 0:
        yield f"{retention} is 0, and must be -1, for ever, or at least 1"


def _text(properties: NodeProperties, name: str) -> str:
    return properties.texts.get(name, "").strip()


def _ids_and_quorum(properties: NodeProperties) -> Iterator[str]:
    ids = [_text(properties, key) for key in ("node.id", "broker.id")]
    if all(ids) and int(ids[0]) != int(ids[1]):
        yield "node.id and broker.id are two names of one id, and differ"
    if servers := _text(properties, _BOOTSTRAP):
        try:
            parse_addresses(servers)
        except ValueError as error:
            yield f"{_BOOTSTRAP}: {error}"
    voters = set()
    for entry in split_list(_text(properties, _VOTERS)):
        try:
            voter_id, _ = parse_voter(entry)
        except ValueError as error:
            yield f"{_VOTERS}: {error}"
        else:
            voters.add(voter_id)
    if not properties.is_controller and properties.node_id in voters:
        yield f"{_VOTERS} has {properties.node_id}, and process.roles of this node has no controller"
    if properties.is_controller and voters and properties.node_id not in voters:
        yield f"{_VOTERS} has no {properties.node_id}, and process.roles of this node has controller"


def _listeners(properties: NodeProperties) -> Iterator[str]:
    texts = properties.texts if _text(properties, LISTENERS) else {**properties.texts, LISTENERS: _DEFAULT_LISTENERS}
    own = parse_endpoints(texts, LISTENERS, properties.file)
    advertised = parse_endpoints(texts, ADVERTISED, properties.file)
    controllers = set(controller_listeners(texts))
    if len(own) < len(split_list(_text(properties, LISTENERS))):
        yield f"{LISTENERS} has a name more than once"
    if properties.is_controller:
        for name in sorted(controllers - own.keys()):
            yield f"{OF_CONTROLLERS} has {name}, and {LISTENERS} has not"
    if not properties.is_broker:
        for name in sorted(own.keys() - controllers):
            yield f"{LISTENERS} has {name}, which is not a controller listener, and process.roles has no broker"
    else:
        if not properties.is_controller and (shared := sorted(controllers & own.keys())):
            yield f"{LISTENERS} has {shared[0]}, a controller listener, and process.roles has no controller"
        yield from _between_brokers(properties, (advertised or own).keys() - controllers)
    by_port: dict[int, list[str]] = {}
    for endpoint in own.values():
        by_port.setdefault(endpoint.port, []).append(endpoint.host)
    for port, hosts in by_port.items():
        if port and len(hosts) > 1 and sorted(map(_family, hosts)) != [4, 6]:
            yield f"{LISTENERS} has the port {port} more than once, and not for an address of IPv4 and one of IPv6"
    yield from _protocols(properties, {*own, *controllers}, controllers)


def _family(host: str) -> int:
    """4 or 6 for an address, 0 for a name."""
    try:
        return ipaddress.ip_address(host).version
    except ValueError:
        return 0


def _between_brokers(properties: NodeProperties, told: AbstractSet[str]) -> Iterator[str]:
    name, protocol = _text(properties, _BETWEEN_BROKERS).upper(), _text(properties, _PROTOCOL_BETWEEN_BROKERS)
    if name and protocol:
        yield f"{_BETWEEN_BROKERS} and {_PROTOCOL_BETWEEN_BROKERS} are alternatives; only one may be set"
    name = name or protocol.upper() or "PLAINTEXT"
    if name not in told:
        yield f"{_BETWEEN_BROKERS}: the inter-broker listener is {name}, and the broker has no listener of that name"


def _protocols(properties: NodeProperties, names: AbstractSet[str], controllers: AbstractSet[str]) -> Iterator[str]:
    mapped = protocols(properties.texts, controllers)
    for name, protocol in mapped.items():
        if protocol not in SecurityProtocol.__members__:
            yield f"{PROTOCOLS}: {name} has no security protocol: {', '.join(sorted(SecurityProtocol.__members__))}"
    between = {listener for listener in [_text(properties, _BETWEEN_BROKERS).upper()] if listener}
    for name in sorted((names | between) - mapped.keys()):
        yield f"{PROTOCOLS} has no {name}, which is a listener"


def _cordoned(properties: NodeProperties) -> Iterator[str]:
    named = dict.fromkeys(split_list(_text(properties, _CORDONED)))
    texts = split_list(_text(properties, "log.dirs") or _text(properties, "log.dir"))
    if list(named) != ["*"] and not named.keys() <= set(texts):
        yield f"{_CORDONED} has an entry that is not among log.dirs; expected exact entries of it, or * alone"
