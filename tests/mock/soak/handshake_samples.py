"""Builds the first bytes that a misbehaving client sends to a TLS listener."""

from __future__ import annotations

import random
import ssl
from collections.abc import Callable
from contextlib import suppress

MAX_GARBAGE_BYTES = 5000
PLAINTEXT_REQUEST = bytes.fromhex("00000014 005e 0000 00000001 0004 74657374 00 0000270600")
"""An UnregisterController frame, sent where the mock expects TLS."""


def build_client_hello() -> bytes:
    """Return a valid TLS ClientHello."""
    sent = ssl.MemoryBIO()
    with suppress(ssl.SSLWantReadError):
        ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT).wrap_bio(ssl.MemoryBIO(), sent, server_hostname="x").do_handshake()
    return sent.read()


def corrupt(data: bytes, rng: random.Random) -> bytes:
    """Overwrite one to four random bytes."""
    corrupted = bytearray(data)
    for _ in range(rng.randrange(1, 5)):
        corrupted[rng.randrange(len(corrupted))] = rng.randrange(256)
    return bytes(corrupted)


def draw_bad_handshake(hello: bytes, rng: random.Random) -> bytes:
    """Draw what a bad client sends: nothing, a whole, partial or damaged ``hello``, or something other than TLS."""
    choices: list[Callable[[], bytes]] = [
        lambda: b"",
        lambda: hello,
        lambda: hello[: rng.randrange(1, len(hello))],
        lambda: corrupt(hello, rng),
        lambda: hello + rng.randbytes(rng.randrange(1, MAX_GARBAGE_BYTES)),
        lambda: rng.randbytes(rng.randrange(1, MAX_GARBAGE_BYTES)),
        lambda: PLAINTEXT_REQUEST,
    ]
    return rng.choice(choices)()
