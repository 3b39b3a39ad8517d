"""``python -m tests.soak.handshakes [--count N] [--seed N]``: stalled, truncated and invalid handshakes (L2).

While many such clients are connected, valid clients keep authenticating over TLS, and one long-lived client keeps
sending requests. No valid client may fail or wait long.
"""

from __future__ import annotations

import argparse
import random
import ssl
import statistics
import sys
from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path

import trio

from kafkaproto.client import AdminClient, ClientConfig, ClientError
from kafkaproto.config.static import read_properties
from kafkaproto.security.jaas import build_sasl_properties
from tests.unit.command.process import MockProcess

CONCURRENT_BAD_CLIENTS = 50
MAX_LATENCY_S = 10.0
"""The limit for a valid client. It is generous, since other tests may load the machine."""
MAX_STALL_S = 3.0
PLAINTEXT_REQUEST = bytes.fromhex("00000014 005e 0000 00000001 0004 74657374 00 0000270600")
"""An UnregisterController frame, sent where the mock expects TLS."""


def build_client_hello() -> bytes:
    sent = ssl.MemoryBIO()
    with suppress(ssl.SSLWantReadError):
        ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT).wrap_bio(ssl.MemoryBIO(), sent, server_hostname="x").do_handshake()
    return sent.read()


HELLO = build_client_hello()


def corrupt(data: bytes, rng: random.Random) -> bytes:
    """Overwrite one to four random bytes."""
    corrupted = bytearray(data)
    for _ in range(rng.randrange(1, 5)):
        corrupted[rng.randrange(len(corrupted))] = rng.randrange(256)
    return bytes(corrupted)


def draw_bad_handshake(rng: random.Random) -> bytes:
    """Draw what a bad client sends: nothing, a partial or damaged handshake, or something other than TLS."""
    choices: list[Callable[[], bytes]] = [
        lambda: b"",
        lambda: HELLO,
        lambda: HELLO[: rng.randrange(1, len(HELLO))],
        lambda: corrupt(HELLO, rng),
        lambda: HELLO + rng.randbytes(rng.randrange(1, 5000)),
        lambda: rng.randbytes(rng.randrange(1, 5000)),
        lambda: PLAINTEXT_REQUEST,
    ]
    return rng.choice(choices)()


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
            async with trio.open_nursery() as bad:
                numbers = iter(range(count))
                for _ in range(CONCURRENT_BAD_CLIENTS):
                    bad.start_soon(self._run_bad_clients, numbers)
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

    async def _run_bad_clients(self, numbers: Iterator[int]) -> None:
        for _ in numbers:
            if self._rng.random() < 0.1:
                with suppress(ClientError):
                    async with self._make_client(self._invalid_config) as client:
                        await client.describe_cluster()
            else:
                await self._stall()
            self.tally.bad += 1

    async def _stall(self) -> None:
        """Begin a handshake, then leave immediately or stall until the timeout or until the mock disconnects."""
        stall_s = self._rng.choice([0, self._rng.random() * MAX_STALL_S])
        with trio.move_on_after(stall_s), suppress(OSError):
            stream = await trio.open_tcp_stream("127.0.0.1", self._port)
            try:
                with suppress(trio.BrokenResourceError):
                    await stream.send_all(draw_bad_handshake(self._rng))
                    while await stream.receive_some():
                        pass
            finally:
                await trio.aclose_forcefully(stream)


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


def main() -> int:
    """Print the seed, then the figures."""
    parser = argparse.ArgumentParser(prog="make handshake-test", description=__doc__)
    parser.add_argument("--count", type=int, default=10_000, metavar="N", help="bad clients; default: %(default)s")
    parser.add_argument("--seed", type=int, default=random.randrange(2**32), metavar="N", help="default: random")
    options = parser.parse_args()
    print(f"seed {options.seed}", flush=True)
    print(run_handshakes(options.count, options.seed))
    return 0


if __name__ == "__main__":
    sys.exit(main())
