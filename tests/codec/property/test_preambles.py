"""Tests the preamble of a captured connection: any PROXY protocol headers before the Kafka or TLS traffic."""

from contextlib import suppress

from kafkaproto.captures.preamble import Preamble
from kafkaproto.captures.proxy_protocol import SIGNATURES, ProxyHeaderError, parse_proxy_header
from kafkaproto.captures.tcp_stream import Piece
from tests.support.codec.random_messages import random_damage

from .random_packets import FRAMES, PROXY_HEADER_BYTES, iter_rounds

TLS_RECORD_START = b"\x16\3\1"


def test_damaged_proxy_header_parses_or_raises_its_own_error():
    for rng, seed in iter_rounds(count=2000):
        header = rng.choice(PROXY_HEADER_BYTES)
        (signature,) = filter(header.startswith, SIGNATURES)
        data = signature + random_damage(rng, header.removeprefix(signature))
        with suppress(ProxyHeaderError):
            parsed = parse_proxy_header(data)
            assert parsed is None or parse_proxy_header(data[: parsed.size]) == parsed, seed


def read_preamble(chunks):
    """Feed the start of a stream to a `Preamble`, and return what it found and the bytes that it left."""
    preamble = Preamble(from_begin=True)
    rest = b""
    for chunk in chunks:
        piece = Piece(packet=1, time=0.0, data=chunk)
        stripped = piece if preamble.is_complete else preamble.strip(piece)
        rest += b"" if stripped is None else stripped.data
    return {"client": preamble.client, "error": preamble.error, "is_tls": preamble.is_tls, "rest": preamble.held + rest}


def test_preamble_does_not_depend_on_how_it_is_split():
    for rng, seed in iter_rounds(count=500):
        proxy_headers = rng.choices(PROXY_HEADER_BYTES, k=rng.randrange(3))
        data = b"".join(proxy_headers) + rng.choice([FRAMES[0], TLS_RECORD_START])
        if rng.random() < 0.5:
            data = random_damage(rng, data)
        size = rng.randint(1, 20)
        chunks = [data[start : start + size] for start in range(0, len(data), size)]
        assert read_preamble(chunks) == read_preamble([data]), seed
