"""The baseline of the server benchmarks: a trio listener that sends a fixed response to each frame, unparsed."""

from __future__ import annotations

import json

import trio

# An UnregisterController error response: size, correlation id, header tags, throttle time, error code, null error
# message, tags.
RESPONSE = bytes.fromhex("0000000d 00000000 00 00000000 0088 00 00")
LENGTH_BYTES = 4


async def _serve(stream: trio.SocketStream) -> None:
    buffer = b""
    async for data in stream:
        buffer += data
        start = 0
        frame_count = 0
        while len(buffer) - start >= LENGTH_BYTES:
            end = start + LENGTH_BYTES + int.from_bytes(buffer[start : start + LENGTH_BYTES], "big")
            if end > len(buffer):
                break
            start = end
            frame_count += 1
        buffer = buffer[start:]
        await stream.send_all(RESPONSE * frame_count)


async def main() -> None:
    """Listen on a free port, print a ready line with it, and serve until the process ends."""
    async with trio.open_nursery() as nursery:
        listeners = await trio.open_tcp_listeners(0, host="127.0.0.1")
        nursery.start_soon(trio.serve_listeners, _serve, listeners)
        host, port = listeners[0].socket.getsockname()
        print(json.dumps({"bootstrap_controller": f"{host}:{port}"}), flush=True)


if __name__ == "__main__":
    trio.run(main)
