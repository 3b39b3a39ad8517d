"""Asks a node through one of its listeners, and finds out whether the advertised endpoint really leads there."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from contextlib import aclosing
from dataclasses import replace

from kafkaproto.client import ClientConfig, ClientError
from kafkaproto.client.concurrency import gather
from kafkaproto.client.connect import Connector
from kafkaproto.client.connection import Connection
from kafkaproto.client.node_configs import confirm_node_id
from kafkaproto.client.pool import ConnectionPool
from kafkaproto.common.command_options import CONNECT_TO
from kafkaproto.protocol.address_spelling import normalize_address
from kafkaproto.protocol.addresses import AddressMap
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.sets import SchemaSet
from kafkaupgrade.facts.cluster import ClusterFacts
from kafkaupgrade.facts.goal import Goal
from kafkaupgrade.facts.listeners import Listener, list_listeners
from kafkaupgrade.facts.roles import Broker
from kafkaupgrade.facts.service import ListenerAttempt
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.inspection.broker_partitions import read_metadata


def require_broker_apis(connection: Connection) -> None:
    """Raise ``ClientError`` at a listener that responds to ApiVersions, but is of no use to a client."""
    if not {ApiKey.METADATA, ApiKey.PRODUCE} <= connection.versions.apis.keys():
        raise ClientError("it does not offer Metadata and Produce, as if it were a controller listener")


async def confirm_listener(connection: Connection, listener: Listener, deadline: float) -> bool:
    """Raise ``ClientError`` if another listener or broker responds. Returns whether the broker has shown its id."""
    # Metadata has the endpoints of the listener at which it is requested.
    metadata = await read_metadata(connection, [], deadline)
    addresses = {broker.node_id: normalize_address(broker.host, broker.port) for broker in metadata.brokers}
    if listener.node_id not in addresses:
        raise ClientError(f"its Metadata lacks broker {listener.node_id}")
    if addresses[listener.node_id] != normalize_address(*listener.address):
        raise ClientError(f"the listener that responds there advertises {addresses[listener.node_id]}")
    has_id = await confirm_node_id(connection, listener.node_id, deadline)
    if has_id is False:
        raise ClientError("another broker responds there")
    return has_id is True


async def add_listener_attempts(
    facts: ClusterFacts, node_ids: Collection[int], clients: Mapping[str, ClientConfig], connect: Connector
) -> ClusterFacts:
    """Return the facts with the result of each client at its listener, on each of these brokers that has that."""
    members = Situation(facts, Goal()).members

    async def ask_listener(listener: Listener) -> ListenerAttempt:
        try:
            return await _ask_as_client(listener, clients[listener.name], connect)
        except ClientError as error:
            return ListenerAttempt(listener.name, failure=str(error))

    async def ask_broker(broker: Broker) -> Broker:
        listeners = list_listeners(members[broker.node_id], members.values()).values()
        selected = [listener for listener in listeners if listener.name in clients and listener.is_for_brokers]
        return replace(broker, listener_attempts=tuple(await gather(ask_listener, selected)))

    brokers = [broker for node_id, broker in facts.brokers.items() if node_id in node_ids and node_id in members]
    return facts.with_brokers(*await gather(ask_broker, brokers))


async def _ask_as_client(listener: Listener, config: ClientConfig, connect: Connector) -> ListenerAttempt:
    """Raises ``ClientError``. What needs no credentials comes first, so that none go to another listener."""
    if conflict := listener.node_conflict or listener.listener_conflict:
        raise ClientError(conflict)
    if listener.address.is_wildcard:
        raise ClientError("its host is unknown")
    if listener.protocol != config.security_protocol:
        raise ClientError(f"it has {listener.protocol.name}, but the client has {config.security_protocol.name}")
    is_route_confirmed = listener.address in AddressMap.parse(config.connect_to)
    if config.login is not None and listener.port_owner is not None and not is_route_confirmed:
        raise ClientError(
            f"it advertises the port of listener {listener.port_owner}, which must not get the credentials; "
            f"if a router maps that port, confirm it with {CONNECT_TO} {listener.address}={listener.address}"
        )
    async with aclosing(ConnectionPool(replace(config, login=None), connect, SchemaSet.bundled(), ())) as pool:
        require_broker_apis(await pool.connect(listener.address, pool.make_node_deadline()))

    async with aclosing(ConnectionPool(config, connect, SchemaSet.bundled(), ())) as pool:
        deadline = pool.make_node_deadline()
        connection = await pool.connect(listener.address, deadline)
        return ListenerAttempt(listener.name, has_confirmed_id=await confirm_listener(connection, listener, deadline))
