"""One run of the client under test, with its requests and the cluster's state before and after it."""

from __future__ import annotations

import pprint
from collections.abc import Sequence
from typing import TYPE_CHECKING, NamedTuple

from everyfault.admin.cluster_state import State, capture_state, wait_until_idle
from everyfault.admin.output_comparison import normalize_output

if TYPE_CHECKING:
    from everyfault.process.client_result import ClientResult
    from everyfault.process.client_under_test import AnyCluster, ClientUnderTest
    from mockcontroller.exchange.received import ReceivedRequest
    from mockcontroller.node.cluster import Cluster


class ClientRun(NamedTuple):
    """The observations of one run. ``output_lines`` is normalized, and empty unless outputs are compared."""

    result: ClientResult
    requests: Sequence[ReceivedRequest]
    before: State
    after: State
    output_lines: Sequence[str]


class ClientRunner:
    """Runs one client, for at most ``timeout`` seconds each time."""

    def __init__(self, client: ClientUnderTest, timeout: float, *, compare_output: bool | None) -> None:
        self._client = client
        self._timeout = timeout
        self._compare_output = compare_output

    async def run(self, cluster: AnyCluster, earlier: Sequence[ReceivedRequest] = ()) -> ClientRun:
        """Run the client, and wait until the cluster is idle.

        ``earlier`` are the requests that a previous run of the client has sent to the same cluster.
        """
        cluster.received.clear()
        cluster.received.with_completions = True
        base = cluster.cluster.raft.image
        before = capture_state(cluster.cluster, base, earlier)
        result = await self._client.run(cluster, self._timeout)
        requests = list(cluster.received)
        await wait_until_idle(cluster.cluster)
        after = capture_state(cluster.cluster, base, [*earlier, *requests])
        return ClientRun(result, requests, before, after, self._read_output(result, cluster.cluster))

    def _read_output(self, result: ClientResult, cluster: Cluster) -> list[str]:
        if self._compare_output is False:
            return []
        # For stable lines, each element gets its own line, so that one that varies does not take others with it.
        width = 80 if self._compare_output else 1
        text = result.value if isinstance(result.value, str) else pprint.pformat(result.value, width=width)
        ports = [listener.listen.port for listeners in cluster.listeners.values() for listener in listeners]
        return normalize_output(text, ports)
