"""Times decoding and encoding against the codec's reference path, other Python codecs and Kafka's Java classes."""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial

import kafkaproto
from kafkaproto.codec import Codec
from kafkaproto.layout.resolve import resolve
from kafkaproto.messages import RequestHeader
from kafkaproto.records import decode_batch, encode_batch
from tests.bench import java, peers
from tests.bench.cases import BATCH, MESSAGES, SHRUNKEN, Case
from tests.bench.rows import Row
from tests.bench.timing import Call, time_calls

OWN = "kafkaproto"
REFERENCE = "own reference path"
JAVA = "Java, warm"
_REQUEST_HEADER_VERSION = 2


def measure_rows(rounds: int) -> Iterator[Row]:
    """Yield a decode row and an encode row for each case and baseline."""
    installed = peers.import_installed()
    missing = [peer for peer in peers.PEERS if peer not in installed]
    if missing:
        print(f"skipping codecs that are not installed: {', '.join(missing)} (see docs/performance.md)")
    java_times = java.measure()
    for case in (*MESSAGES, SHRUNKEN):
        pairs: dict[str, peers.Pair] = {OWN: _build_own_calls(case), REFERENCE: _build_reference_calls(case)}
        # aiokafka is measured only on the record batch.
        pairs |= {peer: peers.build_message_calls(peer, case) for peer in installed if peer != "aiokafka"}
        title = f"{case.letter} {case.title} ({len(case.data):,} bytes)"
        yield from _measure_case(case.letter, title, pairs, rounds, java_times.get(case.letter))
    records = list(decode_batch(BATCH))
    pairs = {OWN: (lambda: list(decode_batch(BATCH)), partial(encode_batch, records))}
    pairs |= {peer: peers.build_batch_calls(peer) for peer in installed}
    yield from _measure_case("e", f"e record batch, {len(records):,} records ({len(BATCH):,} bytes)", pairs, rounds)


def _build_own_calls(case: Case) -> peers.Pair:
    message_class = type(case.message)
    version = case.version
    message = case.message
    if case.has_header:
        request = kafkaproto.decode_request(case.frame)
        encode = partial(kafkaproto.encode_request, correlation_id=request.correlation_id, client_id=request.client_id)
        return partial(kafkaproto.decode_request, case.frame), partial(encode, message, version)
    return partial(kafkaproto.decode, message_class, version, case.data), partial(kafkaproto.encode, message, version)


def _build_reference_calls(case: Case) -> peers.Pair:
    message_class = type(case.message)
    body = Codec(resolve(message_class.schema(), case.version), message_class).reference
    if not case.has_header:
        return partial(body.decode, case.data), partial(body.encode, case.message)
    header = Codec(resolve(RequestHeader.schema(), _REQUEST_HEADER_VERSION), RequestHeader).reference
    decoded_header, _ = header.decode(case.data)

    def decode() -> object:
        head, offset = header.decode(case.data)
        return head, body.decode(case.data, offset)

    return decode, lambda: header.encode(decoded_header) + body.encode(case.message)


def _measure_case(
    letter: str,
    title: str,
    pairs: dict[str, peers.Pair],
    rounds: int,
    java_times: tuple[float, float] | None = None,
) -> Iterator[Row]:
    for index, operation in enumerate(("decode", "encode")):
        calls: dict[str, Call] = {name: call for name, pair in pairs.items() if (call := pair[index]) is not None}
        times = time_calls(calls, rounds)
        if java_times is not None:
            times[JAVA] = java_times[index]
        for name, time in times.items():
            if name != OWN:
                yield Row(
                    f"{operation} {title}", "µs", times[OWN], time, against=name, case=letter, operation=operation
                )
