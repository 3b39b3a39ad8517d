"""The ports of a cluster's real nodes, which stay theirs until the cluster ends.

So a node that retries at the address of a dead one cannot reach another program.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from contextlib import ExitStack
from typing import TYPE_CHECKING

from kafkaproto.protocol.addresses import Address
from mockcontroller.node.ports import NodePorts, close_listeners, hold_ports, listen_for_each
from mockcontroller.options.listener_config import LOCAL_HOSTS
from mockcontroller.real_kafka.process import reserve_port

if TYPE_CHECKING:
    from mockcontroller.listener.server import OpenListener
    from mockcontroller.options.listener_config import ListenerConfig


class NodeAddresses:
    """The public listeners of each node, and the ports behind their proxies. `close` must be called.

    ``controller_listeners`` are those that the options give. A method that reserves a port raises ``ListenError``.
    """

    def __init__(self, controller_listeners: Sequence[ListenerConfig]) -> None:
        self._controller_listeners = controller_listeners
        self._ports = NodePorts()
        self._listeners: dict[int, tuple[ListenerConfig, ...]] = {}
        self._voters: dict[int, Address] = {}
        self._bound: dict[tuple[int, str], Address] = {}
        self._held_ports: set[int] = set()
        self._holds = ExitStack()

    async def reserve_first(self, configs_by_node: Mapping[int, Sequence[ListenerConfig]]) -> None:
        """Reserve the ports that a mock would bind for the first nodes."""
        listeners_by_node = await listen_for_each(configs_by_node)
        await close_listeners(listeners_by_node.values())
        for node_id, listeners in listeners_by_node.items():
            self._ports.record(node_id, configs_by_node[node_id], listeners)
            self._listeners[node_id] = self._hold(node_id, listeners)

    async def reserve(self, node_id: int, configs: Sequence[ListenerConfig]) -> None:
        """Reserve the ports of a node that is down or new. It gets those that its id has had before."""
        self._listeners[node_id] = await self._reserve(node_id, configs)

    async def reserve_voters(self, voter_ids: Iterable[int]) -> None:
        """Give each id that has never been a controller's the address at which such a node would listen."""
        for voter_id in voter_ids:
            if voter_id not in self._voters:
                await self._reserve(voter_id, self._controller_listeners)

    def get_listeners(self, node_id: int) -> tuple[ListenerConfig, ...]:
        """Return a node's listeners, with the ports of their proxies."""
        return self._listeners[node_id]

    def find_voter(self, node_id: int) -> Address:
        """Return the address at which other nodes reach a controller."""
        return self._voters[node_id]

    def find_bound(self, node_id: int, listener_name: str) -> Address:
        """Return the address that the node's process binds for a listener."""
        key = (node_id, listener_name)
        if key not in self._bound:
            self._bound[key] = Address("127.0.0.1", reserve_port())
            self._hold_port(self._bound[key].port)
        return self._bound[key]

    def is_own(self, address: Address) -> bool:
        """Return whether the address is one of this cluster."""
        return address.host in LOCAL_HOSTS and address.port in self._held_ports

    def close(self) -> None:
        """Release all ports."""
        self._holds.close()

    async def _reserve(self, node_id: int, configs: Sequence[ListenerConfig]) -> tuple[ListenerConfig, ...]:
        listeners = await self._ports.listen(node_id, configs)
        await close_listeners([listeners])
        return self._hold(node_id, listeners)

    def _hold(self, node_id: int, listeners: Sequence[OpenListener]) -> tuple[ListenerConfig, ...]:
        configs = tuple(listener.config for listener in listeners)
        for config in configs:
            self._hold_port(config.listen.port)
        if configs[0].kind == "controller":
            self._voters[node_id] = configs[0].advertised
        return configs

    def _hold_port(self, port: int) -> None:
        if port not in self._held_ports:
            self._holds.enter_context(hold_ports([port]))
            self._held_ports.add(port)
