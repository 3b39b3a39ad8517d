"""``python -m tests.soak.handshakes [--count N] [--seed N]``: handshakes that stall, break off or lie (L2).

Many such clients are there at any time. Meanwhile good clients log in over TLS and ask something, one after the other,
and one that is connected goes on asking. None of them may fail, or wait for long.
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

BAD_AT_ONCE = 50
MOST_S = 10.0
"""A good client may wait so long. The machine may be busy with other tests too."""
MOST_PATIENCE_S = 3.0


def hello() -> bytes:
    """What a client begins a handshake with."""
    sent = ssl.MemoryBIO()
    with suppress(ssl.SSLWantReadError):
        ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT).wrap_bio(ssl.MemoryBIO(), sent, server_hostname="x").do_handshake()
    return sent.read()


HELLO = hello()


def spoilt(data: bytes, source: random.Random) -> bytes:
    """The same bytes, but for some of them."""
    found = bytearray(data)
    for _ in range(source.randrange(1, 5)):
        found[source.randrange(len(found))] = source.randrange(256)
    return bytes(found)


def first_bytes(source: random.Random) -> bytes:
    """What a bad client sends: nothing, a part of a handshake, a damaged one, or something else."""
    choices: list[Callable[[], bytes]] = [
        lambda: b"",
        lambda: HELLO,
        lambda: HELLO[: source.randrange(1, len(HELLO))],
        lambda: spoilt(HELLO, source),
        lambda: HELLO + source.randbytes(source.randrange(1, 5000)),
        lambda: source.randbytes(source.randrange(1, 5000)),
        lambda: bytes.fromhex("00000014 005e 0000 00000001 0004 74657374 00 0000270600"),
    ]
    return source.choice(choices)()


@dataclass
class Tally:
    """``newcomers`` and ``regular`` are the seconds that good clients waited."""

    bad: int = 0
    newcomers: list[float] = field(default_factory=list)
    regular: list[float] = field(default_factory=list)

    def __str__(self) -> str:
        def told(seconds: list[float]) -> str:
            return (
                f"{len(seconds):,} in {statistics.median(seconds) * 1000:.0f} ms, at most {max(seconds) * 1000:.0f} ms"
            )

        return (
            f"{self.bad:,} bad handshakes; meanwhile good clients connected and logged in: {told(self.newcomers)}; "
            f"questions of one that was connected: {told(self.regular)}"
        )


class Clients:
    """Good and bad ones, at one mock."""

    def __init__(self, port: int, properties: Mapping[str, str], source: random.Random) -> None:
        self._port = port
        self._source = source
        self._good = ClientConfig.from_properties({"retries": "0", **properties})
        self._liar = ClientConfig.from_properties(
            {"retries": "0", **properties, **build_sasl_properties("alice", "wrong", ["PLAIN"])}
        )
        self.tally = Tally()

    async def run(self, count: int) -> None:
        """Let so many bad clients come, and good ones beside them."""
        async with self._client(self._good) as connected, trio.open_nursery() as nursery:
            await connected.describe_cluster()
            nursery.start_soon(self._go_on, connected)
            nursery.start_soon(self._come_and_go)
            async with trio.open_nursery() as bad:
                numbers = iter(range(count))
                for _ in range(BAD_AT_ONCE):
                    bad.start_soon(self._disturb, numbers)
            nursery.cancel_scope.cancel()

    async def _come_and_go(self) -> None:
        while True:
            async with self._client(self._good) as client:
                await _ask(client, self.tally.newcomers)

    async def _go_on(self, client: AdminClient) -> None:
        while True:
            await _ask(client, self.tally.regular)

    def _client(self, config: ClientConfig) -> AdminClient:
        return AdminClient(bootstrap_controllers=f"127.0.0.1:{self._port}", config=config)

    async def _disturb(self, numbers: Iterator[int]) -> None:
        for _ in numbers:
            if self._source.random() < 0.1:
                with suppress(ClientError):
                    async with self._client(self._liar) as client:
                        await client.describe_cluster()
            else:
                await self._stall()
            self.tally.bad += 1

    async def _stall(self) -> None:
        """Begin a handshake, then leave at once, or wait until the mock has had enough."""
        with trio.move_on_after(self._source.choice([0, self._source.random() * MOST_PATIENCE_S])), suppress(OSError):
            stream = await trio.open_tcp_stream("127.0.0.1", self._port)
            try:
                with suppress(trio.BrokenResourceError):
                    await stream.send_all(first_bytes(self._source))
                    while await stream.receive_some():
                        pass
            finally:
                await trio.aclose_forcefully(stream)


async def _ask(client: AdminClient, waited: list[float]) -> None:
    began = trio.current_time()
    with trio.fail_after(MOST_S):
        await client.describe_cluster()
    waited.append(trio.current_time() - began)


def handshakes(count: int, seed: int) -> Tally:
    """Run it. Raises an error if a good client was refused, or had to wait for too long."""
    with MockProcess("--tls", "auto", "--sasl-user", "alice=wonderland", "--log-level", "error") as mock:
        clients = Clients(mock.port, read_properties(Path(mock.ready["client_properties"])), random.Random(seed))
        trio.run(clients.run, count)
        ended = mock.end()
        assert ended.returncode == 0
        assert ended.stderr == ""
    return clients.tally


def main() -> int:
    """Print the seed, then the figures."""
    parser = argparse.ArgumentParser(prog="make handshake-test", description=__doc__)
    parser.add_argument("--count", type=int, default=10_000, metavar="N", help="bad ones; default: %(default)s")
    parser.add_argument("--seed", type=int, default=random.randrange(2**32), metavar="N", help="of what is random")
    options = parser.parse_args()
    print(f"seed {options.seed}", flush=True)
    print(handshakes(options.count, options.seed))
    return 0


if __name__ == "__main__":
    sys.exit(main())
