"""A scripted node that shows which requests have arrived while it holds their responses."""

import math
from contextlib import suppress
from dataclasses import dataclass, field

import trio
import trio.testing

from kafkaproto.protocol.api_keys import ApiKey
from tests.support.client.scripted import SCHEMAS, ScriptedNode, read_frame

_HELD_APIS = (ApiKey.DESCRIBE_CONFIGS, ApiKey.INCREMENTAL_ALTER_CONFIGS, ApiKey.LIST_GROUPS)


@dataclass
class HeldNode(ScriptedNode):
    """A node that handles each connection's requests in order, and those about configs or groups only in `respond`."""

    arrived: list[str] = field(default_factory=list)
    """The first resource of each held request, or the request's name if it has no resources."""
    _permits: trio.Semaphore = field(default_factory=lambda: trio.Semaphore(0))

    async def respond(self, count=1):
        """Handle this many held requests, and let the client react to each response."""
        for _ in range(count):
            self._permits.release()
            await trio.testing.wait_all_tasks_blocked()

    async def serve(self, stream):
        self.connections += 1
        arrivals, queue = trio.open_memory_channel(math.inf)
        async with stream, trio.open_nursery() as nursery:
            nursery.start_soon(self._read_ahead, stream, arrivals)
            with queue, suppress(trio.BrokenResourceError):
                async for frame, is_held in queue:
                    if is_held:
                        await self._permits.acquire()
                    await self._respond(stream, frame)

    async def _read_ahead(self, stream, arrivals):
        with arrivals:
            while frame := await read_frame(stream):
                request = SCHEMAS.decode_request(frame)
                is_held = request.api_key in _HELD_APIS
                if is_held:
                    resources = getattr(request.body, "resources", None)
                    self.arrived.append(resources[0].resource_name if resources else request.body.NAME)
                arrivals.send_nowait((frame, is_held))


def hold_responses(cluster, address):
    """Replace a node of a ``ScriptedCluster`` by a `HeldNode` with the same handlers, and return that."""
    node = cluster.endpoints[address]
    cluster.endpoints[address] = HeldNode(node.apis, node.handlers)
    return cluster.endpoints[address]
