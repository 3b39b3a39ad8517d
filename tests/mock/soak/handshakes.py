"""Tests stalled, truncated and invalid TLS handshakes.

While many such clients are connected, valid clients keep authenticating over TLS, and one long-lived client keeps
sending requests. No valid client may fail or wait long (L2 in docs/dev/requirements.md).
"""

from __future__ import annotations

import random
import statistics
from collections.abc import Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path

import trio

from kafkaproto.client import AdminClient, ClientConfig, ClientError
from kafkaproto.config.static import read_properties
from kafkaproto.security.jaas import build_sasl_properties
from tests.mock.soak.handshake_samples import build_client_hello, draw_bad_handshake
from tests.support.mocks.controller_process import MockProcess

CONCURRENT_BAD_CLIENTS = 50
MAX_LATENCY_S = 10.0
"""The limit for a valid client. It is generous, since other tests may load the machine."""
MAX_STALL_S = 3.0
INVALID_PASSWORD_PROBABILITY = 0.1
"""The share of bad clients that complete the TLS handshake, and then fail to authenticate."""
HELLO = build_client_hello()


@dataclass
class Tally:
    """The number of bad handshakes, and the latencies of valid clients in seconds."""

    bad: int = 0
    connect_latencies: list[float] = field(default_factory=list)
    request_latencies: list[float] = field(default_factory=list)

    def __str__(self) -> str:
        def summarize(seconds: list[float]) -> str:
            return (
                f"{len(seconds):,} in {statistics.median(seconds) * 1000:.0f} ms, at most {max(seconds) * 1000:.0f} ms"
            )

        return (
            f"{self.bad:,} bad handshakes; new authenticated connections: {summarize(self.connect_latencies)}; "
            f"requests on an open connection: {summarize(self.request_latencies)}"
        )


class Clients:
    """Runs valid and bad clients against one mock."""

    def __init__(self, port: int, properties: Mapping[str, str], rng: random.Random) -> None:
        self._port = port
        self._rng = rng
        self._valid_config = ClientConfig.from_properties({"retries": "0", **properties})
        self._invalid_config = ClientConfig.from_properties(
            {"retries": "0", **properties, **build_sasl_properties("alice", "wrong", ["PLAIN"])}
        )
        self.tally = Tally()

    async def run(self, count: int) -> None:
        """Run ``count`` bad clients, and valid ones for as long as that takes."""
        async with self._make_client(self._valid_config) as connected, trio.open_nursery() as nursery:
            await connected.describe_cluster()
            nursery.start_soon(self._request_repeatedly, connected)
            nursery.start_soon(self._connect_repeatedly)
            await self._run_bad_clients(count)
            nursery.cancel_scope.cancel()

    async def _connect_repeatedly(self) -> None:
        while True:
            async with self._make_client(self._valid_config) as client:
                await _time_request(client, self.tally.connect_latencies)

    async def _request_repeatedly(self, client: AdminClient) -> None:
        while True:
            await _time_request(client, self.tally.request_latencies)

    def _make_client(self, config: ClientConfig) -> AdminClient:
        return AdminClient(bootstrap_controllers=f"127.0.0.1:{self._port}", config=config)

    async def _run_bad_clients(self, count: int) -> None:
        remaining_attempts = iter(range(count))
        async with trio.open_nursery() as nursery:
            for _ in range(CONCURRENT_BAD_CLIENTS):
                nursery.start_soon(self._misbehave_repeatedly, remaining_attempts)

    async def _misbehave_repeatedly(self, shared_attempts: Iterator[int]) -> None:
        for _ in shared_attempts:
            if self._rng.random() < INVALID_PASSWORD_PROBABILITY:
                await self._send_invalid_password()
            else:
                await self._abandon_handshake()
            self.tally.bad += 1

    async def _send_invalid_password(self) -> None:
        with suppress(ClientError):
            async with self._make_client(self._invalid_config) as client:
                await client.describe_cluster()

    async def _abandon_handshake(self) -> None:
        """Send a bad handshake, and disconnect immediately or after a random time."""
        stall_s = self._rng.choice([0, self._rng.random() * MAX_STALL_S])
        # Connecting is outside the timeout, so that every counted handshake reaches the mock.
        async with await trio.open_tcp_stream("127.0.0.1", self._port) as stream:
            with suppress(trio.BrokenResourceError):
                await stream.send_all(draw_bad_handshake(HELLO, self._rng))
                with trio.move_on_after(stall_s):
                    await _read_until_closed(stream)


async def _read_until_closed(stream: trio.SocketStream) -> None:
    while await stream.receive_some():
        pass


async def _time_request(client: AdminClient, latencies: list[float]) -> None:
    started = trio.current_time()
    with trio.fail_after(MAX_LATENCY_S):
        await client.describe_cluster()
    latencies.append(trio.current_time() - started)


def run_handshakes(count: int, seed: int) -> Tally:
    """Run the test against a new mock process. Raises an error if a valid client is rejected or waits too long."""
    with MockProcess("--tls", "auto", "--sasl-user", "alice=wonderland", "--log-level", "error") as mock:
        clients = Clients(mock.port, read_properties(Path(mock.ready["client_properties"])), random.Random(seed))
        trio.run(clients.run, count)
        result = mock.end()
        assert result.returncode == 0
        assert result.stderr == ""
    return clients.tally
