"""A TCP relay that simulates a network's delay, and records each exchange of Kafka frames. Needs Linux.

The relay listens at `RELAY_HOST`, and forwards each port to the same port of 127.0.0.1. A server can therefore
advertise the relay without knowing its own port beforehand. Each chunk is delayed from its own arrival, so that
pipelined requests overlap. The bandwidth is not limited.

The relay is a process, so that it does not share a client's interpreter lock. For each line on stdin, it prints the
exchanges that have ended since the last one. It exits when stdin is closed.
"""

import asyncio
import json
import selectors
import socket
import struct
import subprocess
import sys
from collections import deque
from contextlib import closing, contextmanager, suppress
from functools import partial
from time import monotonic
from typing import NamedTuple

RELAY_HOST = "127.0.0.2"
ROUND_TRIP_MS = 20
_ROUND_TRIP_S = ROUND_TRIP_MS / 1000
_READ_BYTES = 2**24
_FRAME_START = struct.Struct(">ih")
"""A frame's length, and its next two bytes, which in a request are the API key."""
_LENGTH_BYTES = 4


class Exchange(NamedTuple):
    """A request and its response, with the times at which the client has sent the one and received the other."""

    api_key: int | None
    """``None`` stands for the TCP handshake."""
    start_s: float
    end_s: float


def count_round_trips(exchanges):
    """Return the length of the longest series of exchanges in which each starts after the previous one has ended."""
    count = 0
    last_end_s = float("-inf")
    for exchange in sorted(exchanges, key=lambda exchange: exchange.end_s):
        if exchange.start_s >= last_end_s:
            count += 1
            last_end_s = exchange.end_s
    return count


@contextmanager
def start_relay(ports):
    """Relay these ports, and yield a function that returns the exchanges that have ended since its last call."""
    command = [sys.executable, "-m", __name__, *map(str, ports)]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:

        def take_exchanges():
            print(file=process.stdin, flush=True)
            return [Exchange(*fields) for fields in json.loads(process.stdout.readline())]

        # The relay responds only once it listens.
        take_exchanges()
        yield take_exchanges


class _FrameScanner:
    """Finds the ends of the frames in one direction of a connection."""

    def __init__(self):
        self._buffer = bytearray()

    def scan(self, chunk):
        """Yield the two bytes after the length, as a number, for each frame that the chunk completes."""
        self._buffer += chunk
        while len(self._buffer) >= _FRAME_START.size:
            length, api_key = _FRAME_START.unpack_from(self._buffer)
            if len(self._buffer) < _LENGTH_BYTES + length:
                return
            del self._buffer[: _LENGTH_BYTES + length]
            yield api_key


async def _copy_delayed(reader, writer, on_frame, established_s):
    """Copy one direction. ``on_frame`` gets each frame's API key, and the times of its departure and delivery."""
    writer.get_extra_info("socket").setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    in_transit = asyncio.Queue()

    async def receive():
        with suppress(OSError):
            while chunk := await reader.read(_READ_BYTES):
                in_transit.put_nowait((max(monotonic(), established_s), chunk))
        in_transit.put_nowait(None)

    async def deliver():
        scanner = _FrameScanner()
        with closing(writer):
            while item := await in_transit.get():
                departure_s, chunk = item
                await asyncio.sleep(departure_s + _ROUND_TRIP_S / 2 - monotonic())
                for api_key in scanner.scan(chunk):
                    on_frame(api_key, departure_s, monotonic())
                if not writer.is_closing():
                    writer.write(chunk)

    await asyncio.gather(receive(), deliver())


async def _relay_connection(port, exchanges, client_reader, client_writer):
    # The kernel has completed the handshake at once, so the first bytes wait for the round trip that it would take.
    accepted_s = monotonic()
    established_s = accepted_s + _ROUND_TRIP_S
    exchanges.append(Exchange(None, accepted_s, established_s))
    requests = deque()

    def record_request(api_key, departure_s, _delivery_s):
        requests.append((api_key, departure_s))

    def record_response(_, _departure_s, delivery_s):
        # Kafka responds in the order of a connection's requests.
        exchanges.append(Exchange(*requests.popleft(), delivery_s))

    server_reader, server_writer = await asyncio.open_connection("127.0.0.1", port, limit=_READ_BYTES)
    # The relay's exit cancels the connections that are still open.
    with suppress(asyncio.CancelledError):
        await asyncio.gather(
            _copy_delayed(client_reader, server_writer, record_request, established_s),
            _copy_delayed(server_reader, client_writer, record_response, established_s),
        )


async def _serve(ports):
    exchanges = []
    for port in ports:
        await asyncio.start_server(partial(_relay_connection, port, exchanges), RELAY_HOST, port, limit=_READ_BYTES)
    while await asyncio.to_thread(sys.stdin.readline):
        print(json.dumps(exchanges), flush=True)
        exchanges.clear()


if __name__ == "__main__":
    # The default selector, epoll, rounds each wait up to a whole millisecond.
    with asyncio.Runner(loop_factory=lambda: asyncio.SelectorEventLoop(selectors.SelectSelector())) as runner:
        runner.run(_serve(map(int, sys.argv[1:])))
