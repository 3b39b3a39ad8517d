"""One run of the client under test, with its requests and the cluster's state before and after it."""

from __future__ import annotations

import pprint
from collections.abc import Sequence
from typing import TYPE_CHECKING, NamedTuple

from everyfault.admin.cluster_state import State, capture_state, wait_until_idle
from everyfault.admin.output_comparison import list_elements, normalize_output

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

    async def run(
        self, cluster: AnyCluster, earlier: Sequence[ReceivedRequest] = (), *, reads_output: bool = False
    ) -> ClientRun:
        """Run the client, and wait until the cluster is idle.

        ``earlier`` are the requests that a previous run of the client has sent to the same cluster. ``reads_output``
        says that the output will be compared.
        """
        cluster.received.clear()
        cluster.received.with_completions = True
        base = cluster.cluster.raft.image
        before = capture_state(cluster.cluster, base, earlier)
        result = await self._client.run(cluster, self._timeout, keeps_stdout=reads_output)
        requests = list(cluster.received)
        await wait_until_idle(cluster.cluster)
        after = capture_state(cluster.cluster, base, [*earlier, *requests])
        output_lines = self._read_output(result, cluster.cluster) if reads_output else []
        return ClientRun(result, requests, before, after, output_lines)

    def _read_output(self, result: ClientResult, cluster: Cluster) -> list[str]:
        text = result.value
        if not isinstance(text, str):
            text = pprint.pformat(text) if self._compare_output else "\n".join(list_elements(text))
        ports = [listener.listen.port for listeners in cluster.listeners.values() for listener in listeners]
        return normalize_output(text, ports)
