"""The control port and its clusters, as one service of a process."""

from __future__ import annotations

from typing import TYPE_CHECKING

import trio

from mockcontroller.control.app import open_control_port, serve_on
from mockcontroller.control.auth import check_token
from mockcontroller.control.clusters import Clusters
from mockcontroller.node.ports import close_listeners

if TYPE_CHECKING:
    from kafkaproto.protocol.addresses import Address
    from mockcontroller.embedded.cluster import AsyncMockCluster
    from mockcontroller.listener.server import OpenListener
    from mockcontroller.node.plan import Plan


class ControlService:
    """The control port with its clusters. It starts, reports readiness and stops like a `Cluster`.

    ``plan`` is that of the first cluster, if there is one from the start.
    """

    def __init__(
        self, address: Address, token: str | None = None, plan: Plan | None = None, max_request_history: int = 0
    ) -> None:
        """Create the service. Raises `OptionError` if the token is empty, or is required and missing."""
        check_token(address, token)
        self._address = address
        self._token = token
        self._first_plan = plan
        self._max_request_history = max_request_history
        self._url = ""
        self._clusters: Clusters | None = None
        self._cancel_scope = trio.CancelScope()

    async def start_in(self, nursery: trio.Nursery) -> None:
        """Start in a nursery, and run there until `stop`. Raises ``ListenError`` if an address can't be listened on."""
        self._clusters = Clusters(nursery, self._max_request_history)
        listener = None
        try:
            # A configured port is bound before the nodes search for free ones, and any free port only after theirs.
            if self._address.port:
                listener = await open_control_port(self._address)
            if self._first_plan is not None:
                await self._clusters.start(self._first_plan)
            if listener is None:
                listener = await open_control_port(self._address)
            self._url = await nursery.start(self._serve, listener, self._clusters)
        except BaseException:
            if listener is not None:
                await close_listeners([[listener]])
            raise

    async def _serve(self, listener: OpenListener, clusters: Clusters, *, task_status: trio.TaskStatus[str]) -> None:
        with self._cancel_scope:
            await serve_on(listener, clusters, self._token, task_status=task_status)

    def stop(self) -> None:
        """Stop serving. The clusters first respond to the requests that they have received."""
        self._cancel_scope.cancel()
        for mock in self._list_mocks():
            mock.backend.stop()

    @property
    def ready_facts(self) -> dict[str, object]:
        """The fields of the ready line."""
        mocks = self._list_mocks()
        first_cluster_facts = mocks[0].backend.ready_facts if mocks else {}
        return {**first_cluster_facts, "control": self._url}

    def take_unmet_faults(self) -> list[str]:
        """Remove and describe the required faults of all clusters that never triggered."""
        return [fault for mock in self._list_mocks() for fault in mock.backend.take_unmet_faults()]

    def _list_mocks(self) -> list[AsyncMockCluster]:
        return [] if self._clusters is None else list(self._clusters.values())
