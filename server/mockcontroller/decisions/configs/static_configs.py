"""The static configs of a mock node, derived from its options, listeners and quorum."""

from __future__ import annotations

from collections.abc import Iterable, Mapping

from kafkaproto.common.constants import SecurityProtocol
from kafkaproto.kraft.metadata.registrations import Endpoint
from kafkaproto.protocol.addresses import Address
from mockcontroller.options.property_names import REPORTED_OPTIONS
from mockcontroller.options.table import default_of
from mockcontroller.state.node import NodeState
from mockcontroller.state.raft import UNKNOWN_ADDRESS


def list_controller_settings(node: NodeState) -> dict[str, str]:
    """Return the options that differ from their defaults under Kafka's config names, and the node's properties."""
    values = node.config.values
    changed_names = (name for name in REPORTED_OPTIONS if values[name] != default_of(name))
    from_options = {name.replace("_", "."): str(values[name]).lower() for name in changed_names}
    return from_options | dict(node.config.configs.properties)


def list_static_configs(node: NodeState) -> Mapping[str, str]:
    """Return the static configs that an equivalent real node would have, without its directories."""
    return {
        **list_controller_settings(node),
        "node.id": str(node.node_id),
        "broker.id": str(node.node_id),
        **_list_authorizer_configs(node),
        **_list_role_configs(node),
        **_list_listener_configs(node),
        **_list_quorum_configs(node),
    }


def _list_authorizer_configs(node: NodeState) -> dict[str, str]:
    authorizer = node.config.authorizer
    if authorizer is None:
        return {}
    configs = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer"}
    if authorizer.super_users:
        configs["super.users"] = ";".join(sorted(authorizer.super_users))
    if authorizer.allow_everyone_if_no_acl_found:
        configs["allow.everyone.if.no.acl.found"] = "true"
    return configs


def _list_role_configs(node: NodeState) -> dict[str, str]:
    if not _list_broker_endpoints(node):
        return {"process.roles": "controller"}
    configs = {"process.roles": "broker,controller"}
    if {listener.kind for listener in node.listeners} == {"broker"}:
        configs["process.roles"] = "broker"
    if rack := node.config.values["broker_rack"]:
        configs["broker.rack"] = rack
    return configs


def _list_listener_configs(node: NodeState) -> dict[str, str]:
    controller_endpoints = _list_controller_endpoints(node)
    # A node without the controller role names the listener that it connects to.
    protocols = _map_protocols(controller_endpoints) or {node.config.listener_name: node.controller_protocol}
    configs = {"controller.listener.names": ",".join(protocols)}
    endpoints = [*controller_endpoints, *_list_broker_endpoints(node)]
    if not endpoints:
        return configs

    addresses = {endpoint.name: Address(endpoint.host, endpoint.port) for endpoint in endpoints}
    # The endpoints are the advertised addresses, so a bind address takes precedence where it is known.
    addresses |= {listener.name: listener.listen for listener in node.listeners if listener.name in addresses}
    configs["listeners"] = ",".join(f"{name}://{address}" for name, address in addresses.items())

    if any(listener.advertise is not None for listener in node.listeners):
        # Once this config is set, a real broker advertises only the listeners that it names.
        advertised = [
            f"{listener.name}://{listener.advertised}"
            for listener in node.listeners
            if listener.advertise is not None or listener.kind == "broker"
        ]
        configs["advertised.listeners"] = ",".join(advertised)

    protocols |= _map_protocols(endpoints)
    configs["listener.security.protocol.map"] = ",".join(f"{name}:{protocol}" for name, protocol in protocols.items())
    return configs


def _map_protocols(endpoints: Iterable[Endpoint]) -> dict[str, str]:
    return {endpoint.name: SecurityProtocol(endpoint.security_protocol).name for endpoint in endpoints}


def _list_broker_endpoints(node: NodeState) -> tuple[Endpoint, ...]:
    """Return the advertised endpoints of the node's broker listeners, even while it is paused."""
    pause = node.raft.pauses.get(node.node_id)
    endpoints = node.raft.broker_state.endpoints.get(node.node_id) if pause is None else pause.broker_endpoints
    return endpoints or ()


def _list_controller_endpoints(node: NodeState) -> list[Endpoint]:
    """Return the advertised endpoints of the node's controller listeners.

    The node's registration is not used, since it may be missing or belong to an earlier start.
    """
    if node.listeners:
        return [
            Endpoint(listener.name, *listener.advertised, int(SecurityProtocol[listener.protocol]))
            for listener in node.listeners
            if listener.kind == "controller"
        ]
    if node.node_id in node.raft.addresses:
        return [Endpoint(node.config.listener_name, *node.raft.addresses[node.node_id])]
    return []


def _list_quorum_configs(node: NodeState) -> dict[str, str]:
    addresses = {}
    for voter in node.live_voters():
        if voter.endpoints:
            _, host, port = node.endpoints_of(voter)[0]
            addresses[voter.voter_id] = Address(host, port)

    configs = {}
    if node.config.dynamic:
        configs["controller.quorum.bootstrap.servers"] = ",".join(map(str, addresses.values()))

    static_voters = []
    # The node's own setting may name ids that are no longer voters.
    for voter_id in node.config.static_voters:
        address = addresses.get(voter_id)
        if address is None or address == UNKNOWN_ADDRESS:
            address = _find_controller_address(node, voter_id)
        static_voters.append(f"{voter_id}@{address}")
    if static_voters:
        configs["controller.quorum.voters"] = ",".join(static_voters)
    return configs


def _find_controller_address(node: NodeState, node_id: int) -> Address:
    """Return the address at which a controller runs, or else its registered address, or else a placeholder."""
    if node_id in node.raft.addresses:
        return Address(*node.raft.addresses[node_id])
    registration = node.committed.registrations.get(node_id)
    endpoint = None if registration is None else registration.endpoint(node.config.listener_name)
    if endpoint is None:
        return Address(*UNKNOWN_ADDRESS)
    return Address(*node.address_of(node_id, endpoint.name, endpoint.host, endpoint.port))
