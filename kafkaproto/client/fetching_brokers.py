"""Tells the fetches of a broker from those of a controller with the same id.

A broker may take over the id of a retired controller, and DescribeQuorum does not show a node's role. A combined node
fetches once for both roles, so only its config distinguishes it from a broker.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import TYPE_CHECKING

from kafkaproto.client.address_book import BROKER
from kafkaproto.client.discovery import Discovery
from kafkaproto.client.errors import ClientError
from kafkaproto.client.node_configs import read_own_setting
from kafkaproto.client.quorum_info import Replica
from kafkaproto.common.constants import PROCESS_ROLES
from kafkaproto.messages import RegisterBrokerRecord
from kafkaproto.protocol.addresses import Address

if TYPE_CHECKING:
    from kafkaproto.kraft.metadata.registrations import Endpoint
    from kafkaproto.messages.register_broker_record import BrokerEndpoint


def explains_fetches(broker: RegisterBrokerRecord, fetchers: Sequence[Replica]) -> bool:
    """Return whether the broker may be the only node that fetches under its id."""
    # A fenced broker may be stopped, so the fetcher must also have one of its log directories.
    return len(fetchers) == 1 and (not broker.fenced or fetchers[0].directory_id in broker.log_dirs)


def select_broker_addresses(
    discovery: Discovery, broker_id: int, endpoints: Iterable[BrokerEndpoint | Endpoint]
) -> list[Address]:
    """Return the broker's listeners that have the client's security protocol. Raises ``ClientError`` if none has."""
    protocol = discovery.pool.config.security_protocol
    addresses = [
        Address(endpoint.host, endpoint.port) for endpoint in endpoints if endpoint.security_protocol == protocol
    ]
    if not addresses:
        raise ClientError(f"broker {broker_id} has no {protocol.name} listener")
    return addresses


async def read_roles(discovery: Discovery, broker_id: int, addresses: Sequence[Address]) -> str:
    """Read a broker's ``process.roles``, without retries."""
    deadline = discovery.pool.make_node_deadline()
    connection = await discovery.connect_to_node(BROKER, broker_id, addresses, deadline)
    roles = await read_own_setting(connection, [broker_id], PROCESS_ROLES, deadline)
    if not roles:
        raise ClientError(f"{connection.address} returns an empty value")
    return roles
