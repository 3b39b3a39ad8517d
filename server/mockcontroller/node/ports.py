"""Opens the listeners of a cluster's nodes, on consecutive or arbitrary free ports."""

from __future__ import annotations

import errno
import os
import socket
import sys
from collections.abc import Container, Iterable, Mapping, Sequence
from contextlib import ExitStack

import trio

from kafkaproto.protocol.addresses import LOOPBACK_HOSTS, PORT_MAX, Address
from mockcontroller.listener.server import OpenListener, open_listeners
from mockcontroller.options.listener_config import ListenerConfig, loopback_of

_ANY_PORT = 0
_PORTS_TRIED = 1000
"""How many ports after its predecessor's port a node tries before it gives up."""
MISSING_ADDRESS_ERRORS = (errno.EADDRNOTAVAIL, errno.EAFNOSUPPORT)


class ListenError(OSError):
    """An address cannot be bound."""

    def __init__(self, address: Address, error: OSError) -> None:
        super().__init__(f"can't listen on {address}: {_describe_bind_error(error)}")


class _Row:
    """One configured listener, the nodes that have it, and their open listeners in the same order."""

    def __init__(self, config: ListenerConfig) -> None:
        self.config = config
        self.node_ids: list[int] = []
        self.listeners: list[OpenListener] = []

    def get_listener(self, node_id: int, config: ListenerConfig) -> OpenListener:
        """Return a node's listener with its own config, whose security or advertised address may differ."""
        listener = self.listeners[self.node_ids.index(node_id)]
        return listener._replace(config=config._replace(listen=listener.config.listen))


async def listen_for(node_ids: Sequence[int], configs: Iterable[ListenerConfig]) -> dict[int, tuple[OpenListener, ...]]:
    """Open the same listeners for each node, as `listen_for_each` does."""
    return await listen_for_each(dict.fromkeys(node_ids, tuple(configs)))


async def listen_for_each(
    configs_by_node: Mapping[int, Sequence[ListenerConfig]], *, reserved: Iterable[ListenerConfig] = ()
) -> dict[int, tuple[OpenListener, ...]]:
    """Open the listeners of each node, and return them by node id, with the bound ports in their configs.

    Of the nodes that have the same listener, the first gets its configured address, and each later one the next free
    port. Where a port is 0, each node gets any free port. No node gets the address of a ``reserved`` listener, which
    the caller opens afterwards. Raises `ListenError` if a listener cannot be opened, after closing the others.
    """
    rows: dict[tuple[str, Address], _Row] = {}
    for node_id, configs in configs_by_node.items():
        for config in configs:
            rows.setdefault((config.name, config.listen), _Row(config)).node_ids.append(node_id)
    reserved_rows = [_Row(config) for config in reserved]
    try:
        # The configured ports come first, since a search for a free port could take one of them.
        for row in (*rows.values(), *reserved_rows):
            if row.config.listen.port != _ANY_PORT:
                row.listeners.append(await _open_next(row.config, row.listeners))
        for row in rows.values():
            while len(row.listeners) < len(row.node_ids):
                row.listeners.append(await _open_next(row.config, row.listeners))
    except BaseException:
        await close_listeners(row.listeners for row in rows.values())
        raise
    finally:
        await close_listeners(row.listeners for row in reserved_rows)
    return {
        node_id: tuple(rows[config.name, config.listen].get_listener(node_id, config) for config in configs)
        for node_id, configs in configs_by_node.items()
    }


class NodePorts:
    """The port that each listener of each node has had. It stays that node's, also while the node is deleted."""

    def __init__(self) -> None:
        self._ports: dict[tuple[int, str, Address], int] = {}
        """The bound port by node id, listener name and configured address."""
        self.advertised: set[Address] = set()
        """Each address that a node has advertised."""

    def record(self, node_id: int, configs: Iterable[ListenerConfig], listeners: Iterable[OpenListener]) -> None:
        """Remember the ports that a node has got for these configs."""
        for config, listener in zip(configs, listeners, strict=True):
            self._ports[node_id, config.name, config.listen] = listener.config.listen.port
            self.advertised.add(listener.config.advertised)

    async def listen(
        self, node_id: int, configs: Sequence[ListenerConfig], still_open: Iterable[OpenListener] = ()
    ) -> tuple[OpenListener, ...]:
        """Open a node's listeners at their former ports, and a new one at the first free port that no node has had.

        A socket of ``still_open`` is duplicated, so that no other program takes its port, and no connection is
        rejected. Raises `ListenError` if a listener cannot be opened, after closing the others.
        """
        duplicates = {listener.config.listen: listener.duplicate() for listener in still_open}
        listeners: list[OpenListener] = []
        try:
            for config in configs:
                port = self._ports.get((node_id, config.name, config.listen))
                if port is None:
                    listeners.append(await self._open_new(config))
                    continue
                config = config._replace(listen=config.listen._replace(port=port))
                if config.listen in duplicates:
                    listeners.append(duplicates.pop(config.listen)._replace(config=config))
                else:
                    listeners.append(await _open_in_range(config, port, port))
        except BaseException:
            await close_listeners([listeners])
            raise
        finally:
            await close_listeners([duplicates.values()])
        self.record(node_id, configs, listeners)
        return tuple(listeners)

    async def _open_new(self, config: ListenerConfig) -> OpenListener:
        port = config.listen.port
        if port == _ANY_PORT:
            return await _open_in_range(config, port, port)
        return await _open_in_range(config, port, min(port + _PORTS_TRIED, PORT_MAX), skipped=set(self._ports.values()))


async def close_listeners(listeners_of_nodes: Iterable[Iterable[OpenListener]]) -> None:
    """Close the listeners of several nodes, even if the caller is cancelled."""
    with trio.CancelScope(shield=True):
        for listeners in listeners_of_nodes:
            for listener in listeners:
                await listener.aclose()


def hold_ports(ports: Iterable[int]) -> ExitStack:
    """Keep the system from assigning these loopback ports to other sockets, until the result is closed.

    They refuse connections, and a server with SO_REUSEADDR can still bind them. Only Linux behaves so, and elsewhere
    nothing is held. Raises `ListenError` if a port is taken.
    """
    with ExitStack() as sockets:
        for port in ports if sys.platform == "linux" else ():
            address = Address("127.0.0.1", port)
            try:
                holder = sockets.enter_context(socket.socket())
                holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
                holder.bind(address)
            except OSError as error:
                raise ListenError(address, error) from error
        return sockets.pop_all()


async def _open_next(config: ListenerConfig, predecessors: Sequence[OpenListener]) -> OpenListener:
    """Open a listener for one more node, given the same listener of the nodes before it."""
    if not predecessors or config.listen.port == _ANY_PORT:
        return await _open_in_range(config, config.listen.port, config.listen.port)
    first_port = predecessors[-1].config.listen.port + 1
    return await _open_in_range(config, first_port, min(first_port + _PORTS_TRIED, PORT_MAX))


async def _open_in_range(
    config: ListenerConfig, first_port: int, last_port: int, skipped: Container[int] = ()
) -> OpenListener:
    """Open a listener on the first free port of an inclusive range. The ``skipped`` ports count as taken."""
    port = first_port
    while True:
        while port in skipped and port < last_port:
            port += 1
        try:
            sockets, bound_port = await open_listeners(config.listen._replace(port=port))
            if config.binds_both_loopbacks:
                await _add_loopbacks(sockets, bound_port)
        except OSError as error:
            if port < last_port:
                port += 1
            elif isinstance(error, ListenError):
                raise
            else:
                raise ListenError(config.listen, error) from error
        else:
            bound_address = config.listen._replace(port=bound_port)
            return OpenListener(config._replace(listen=bound_address), sockets)


async def _add_loopbacks(listeners: list[trio.SocketListener], port: int) -> None:
    """Add a listener for each loopback address that they lack. Raises `ListenError` after closing them all."""
    bound_hosts = {loopback_of(Address(*listener.socket.getsockname()[:2])).host for listener in listeners}
    for address in (Address(host, port) for host in LOOPBACK_HOSTS if host not in bound_hosts):
        try:
            added, _ = await open_listeners(address)
        except OSError as error:
            # On a machine without IPv6, no other server can have that address either.
            if error.errno in MISSING_ADDRESS_ERRORS:
                continue
            for listener in listeners:
                await listener.aclose()
            raise ListenError(address, error) from error
        listeners += added


def _describe_bind_error(error: OSError) -> str:
    # Trio raises a general error. Its cause is the error of the only address, or a group with those of all addresses.
    cause = error.__cause__
    if isinstance(cause, ExceptionGroup):
        os_errors = (exception for exception in cause.exceptions if isinstance(exception, OSError))
        error = next(os_errors, error)
    elif isinstance(cause, OSError):
        error = cause
    # The numbers of resolver errors are not errno values.
    if error.errno and not isinstance(error, socket.gaierror):
        return os.strerror(error.errno)
    return error.strerror or str(error)
