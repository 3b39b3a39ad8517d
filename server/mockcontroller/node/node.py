"""One mock node: a controller, and the server of its listeners.

If a leader can commit, the node's registrations are committed before it accepts a connection; otherwise Java clients
would wait 60 s. The caller opens the listeners.

A node with only the broker role has a `Controller` too, which replays the log and serves its broker listeners.
"""

from __future__ import annotations

import random
import time
from collections.abc import Awaitable, Callable, Iterable, Mapping, Sequence
from functools import partial
from types import MappingProxyType
from typing import TYPE_CHECKING, NamedTuple, TypeVar

import trio

from kafkaproto.common.constants import SecurityProtocol
from kafkaproto.kraft.metadata.registrations import Endpoint
from kafkaproto.protocol.releases import is_since
from mockcontroller.controller.controller import Controller
from mockcontroller.listener.server import Server

if TYPE_CHECKING:
    from kafkaproto.messages import ApiVersionsResponse
    from kafkaproto.messages.base import Message
    from mockcontroller.listener.interfaces import RequestObserver
    from mockcontroller.listener.limits import Limits
    from mockcontroller.listener.server import OpenListener
    from mockcontroller.node.overlay_adapter import OverlayAdapter
    from mockcontroller.options.listener_config import ListenerConfig
    from mockcontroller.options.node import NodeConfig
    from mockcontroller.security.auto_tls import ClientFiles
    from mockcontroller.security.listener_security import ListenerSecurity
    from mockcontroller.state.committer import Committer
    from mockcontroller.state.raft import Raft

M = TypeVar("M", bound="Message")

WaitForWork = Callable[[trio.Nursery, Callable[[], Awaitable[None]]], Awaitable[None]]
"""Runs a function in a nursery, and returns once it has ended or there is no point in waiting for it."""


class Security(NamedTuple):
    """The TLS and SASL configuration of a node."""

    access: Mapping[str, ListenerSecurity] = MappingProxyType({})
    """The security of each secured listener, by name. All other listeners are open."""
    client_files: ClientFiles | None = None
    """The generated files for clients."""
    to_others: Mapping[str, str] = MappingProxyType({})
    """The client settings for connections to remote controllers."""
    build_access: Callable[[Iterable[ListenerConfig]], Mapping[str, ListenerSecurity]] = lambda _: {}
    """Builds the entries of ``access`` for further listeners, with the same users and generated key."""

    def name_protocol(self, listener_name: str) -> str:
        """Return the name of a listener's security protocol."""
        access = self.access.get(listener_name)
        transport = "PLAINTEXT" if access is None or access.tls is None else "SSL"
        return f"SASL_{transport}" if access is not None and access.requires_sasl else transport

    def authenticates(self, listeners: Iterable[ListenerConfig]) -> bool:
        """Return whether each of these listeners serves only authenticated clients."""
        return all(listener.name in self.access and self.access[listener.name].authenticates for listener in listeners)


OPEN_TO_ALL = Security()


class Node:
    """A controller and the server that passes requests to it. `run` may be called once."""

    def __init__(
        self,
        config: NodeConfig,
        *,
        limits: Limits | None = None,
        seed: int | str | None = None,
        committer: Committer | None = None,
        on_request: RequestObserver | None = None,
        raft: Raft | None = None,
        security: Security = OPEN_TO_ALL,
    ) -> None:
        """Create a node that does not run yet.

        * ``seed`` makes random values the same at each start.
        * ``committer`` decides when records are committed. Without one they are committed at once.
        * ``on_request`` gets each request before the controller does.
        * ``raft`` is the quorum that the node belongs to. Without one the node gets a quorum of its own.
        * ``security`` has the TLS and SASL settings of the listeners, by default none.
        """
        self.config = config
        self._peer_settings = {"client.id": f"raft-client-{config.node_id}", **security.to_others}
        self.controller = Controller(
            config,
            clock=time.time,
            random=random.Random(derive_seed(seed, raft)),
            committer=committer,
            is_connected=self.is_connected,
            dial=self._probe_peer,
            ask=self._send_to_peer,
            raft=raft,
        )
        self.handler: Controller | OverlayAdapter = self.controller
        """The target of the listeners' requests."""
        if config.values["overlay"] is not None:
            from mockcontroller.node.overlay_adapter import OverlayAdapter

            self.handler = OverlayAdapter(self.controller, config.values["overlay"])
        self.controller.state.controller_protocol = security.name_protocol(config.listener_name)
        release = self.controller.config.release
        access = {name: _adapt_to_release(shared, release) for name, shared in security.access.items()}
        self.server = Server(self.handler, limits=limits, access=access, on_request=on_request)

    @property
    def cluster_id(self) -> str:
        """The configured cluster id, or the one generated at the start: 22 characters of URL-safe base64."""
        return self.controller.cluster_id

    def is_connected(self, node_id: int) -> bool:
        """Return whether another controller is known to be running.

        It is if it belongs to the same quorum in this process and has the controller role, or if the connection by
        which it registered is still open.
        """
        state = self.controller.state
        is_local = node_id in state.raft.members and node_id not in state.raft.broker_state.broker_only_ids
        return is_local or state.registered_by.get(node_id) in self.server.peers

    async def run(
        self,
        listeners: Sequence[OpenListener],
        wait_for: WaitForWork,
        *,
        task_status: trio.TaskStatus[None] = trio.TASK_STATUS_IGNORED,
    ) -> None:
        """Serve until `stop` is called. The listeners are closed at the end, even after an error or cancellation.

        ``task_status`` reports once clients can connect. ``wait_for`` gets the node's registration.
        """
        self.controller.state.listeners = tuple(listener.config for listener in listeners)
        try:
            async with trio.open_nursery() as nursery:
                await nursery.start(self.controller.run)
                await wait_for(nursery, self._register)
                await self.server.serve(listeners, task_status=task_status)
                nursery.cancel_scope.cancel()
        finally:
            with trio.CancelScope(shield=True):
                for listener in listeners:
                    await listener.aclose()

    def stop(self) -> None:
        """Stop accepting connections, finish the received requests, and end `run` within a time limit.

        May be called more than once.
        """
        self.server.stop()

    async def _register(self) -> None:
        if self.config.is_controller:
            listeners = self.controller.state.listeners
            endpoints = [endpoint_of(listener) for listener in listeners if listener.kind == "controller"]
            await self.controller.register_self(*endpoints)
        else:
            await self.controller.find_leader()
        await self.controller.register_brokers(hang_up=partial(self.server.close_connections, "broker"))

    async def _probe_peer(self, host: str, port: int, seconds: float) -> ApiVersionsResponse | None:
        # Imported only here, because the client takes time to import, and few quorums are ever changed.
        from mockcontroller.node.peer_client import probe_api_versions

        return await probe_api_versions(self._peer_settings, host, port, seconds)

    async def _send_to_peer(
        self, host: str, port: int, seconds: float, request: Message, response_type: type[M]
    ) -> M | None:
        from mockcontroller.node.peer_client import send_request

        return await send_request(self._peer_settings, host, port, seconds, request, response_type)


def endpoint_of(listener: ListenerConfig) -> Endpoint:
    """Return the endpoint under which the node registers a listener."""
    host, port = listener.advertised
    return Endpoint(listener.name, host, port, security_protocol=int(SecurityProtocol[listener.protocol]))


def derive_seed(seed: int | str | None, raft: Raft | None) -> int | str | None:
    """Mix the quorum's epoch into the seed.

    A restarted node is a new incarnation, so it must draw new random values even if it has a seed.
    """
    if seed is None or raft is None or raft.epoch == 0:
        return seed
    return f"{seed}/{raft.epoch}"


def _adapt_to_release(security: ListenerSecurity, release: str) -> ListenerSecurity:
    # Imported here, so that a mock without secured listeners starts without it.
    from kafkaproto.kraft.controller_rules.release_changes import REJECTS_LONG_SESSIONS

    return security.copy_for_node(rejects_long_sessions=is_since(release, REJECTS_LONG_SESSIONS))
