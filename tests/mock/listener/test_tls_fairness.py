"""Tests that connected clients do not have to wait for all pending TLS handshakes."""

from __future__ import annotations

import ssl
from collections import Counter

import trio
import trio.testing
import trustme

from kafkaproto.security.stores import ssl_context
from mockcontroller.listener.tls import with_tls
from tests.mock.soak.handshakes import HELLO
from tests.support.certificates import Certificates

HANDSHAKE_COUNT = 5


class CountingContext:
    """Wraps an SSL context, and counts the ClientHellos that are processed in each turn of the event loop."""

    def __init__(self, context: ssl.SSLContext) -> None:
        self._context = context
        self.current_turn = 0
        self.hellos_by_turn: Counter[int] = Counter()

    def wrap_bio(self, incoming: ssl.MemoryBIO, outgoing: ssl.MemoryBIO, **options) -> ssl.SSLObject:
        ssl_object = self._context.wrap_bio(incoming, outgoing, **options)
        do_handshake = ssl_object.do_handshake

        def count_and_do_handshake() -> None:
            if incoming.pending:
                self.hellos_by_turn[self.current_turn] += 1
            do_handshake()

        ssl_object.do_handshake = count_and_do_handshake
        return ssl_object


async def test_only_one_handshake_runs_per_turn_of_the_event_loop(tmp_path) -> None:
    key_store = Certificates(tmp_path, trustme.CA()).write_key_store("localhost")
    context = CountingContext(ssl_context(key_store, server_side=True))

    async with trio.open_nursery() as nursery:
        for _ in range(HANDSHAKE_COUNT):
            client_side, server_side = trio.testing.memory_stream_pair()
            await client_side.send_all(HELLO)
            nursery.start_soon(with_tls, server_side, context)
        while context.hellos_by_turn.total() < HANDSHAKE_COUNT:
            await trio.lowlevel.checkpoint()
            context.current_turn += 1
        nursery.cancel_scope.cancel()

    # Within a turn, this task may run before or after the handshake, so two turns may be counted as one.
    assert max(context.hellos_by_turn.values()) <= 2
