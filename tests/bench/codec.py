"""Times decoding and encoding the samples of cases.py.

The baselines are other Python codecs ("peers"), Kafka's Java classes, and kafkaproto's own reference codec, a slow
implementation on the construct library.

The operation "encode" starts from objects that exist already, as in Java. "build and encode" starts from plain values,
which is what a Python program pays for a new message.
"""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial

import kafkaproto
from kafkaproto import Struct
from kafkaproto.codec import Codec
from kafkaproto.layout.resolve import resolve
from kafkaproto.messages import RequestHeader
from kafkaproto.records import decode_batch, encode_batch
from tests.bench import java, peers
from tests.bench.building import compile_builder
from tests.bench.cases import BATCH, BATCH_LETTER, FETCH, MESSAGES, SHRUNKEN, Case
from tests.bench.peers import CodecCalls
from tests.bench.rows import Row
from tests.bench.targets import BUILD_AND_ENCODE
from tests.bench.timing import time_calls

OWN = "kafkaproto"
REFERENCE = "own reference path"
JAVA = "Java, warm"
_REQUEST_HEADER_VERSION = 2

_Times = dict[str, dict[str, float]]
"""The µs per call, by operation and then by codec."""


def measure_rows(rounds: int) -> Iterator[Row]:
    """Yield a row for each operation, case and baseline."""
    installed = peers.import_installed()
    missing = [peer for peer in peers.PEERS if peer not in installed]
    if missing:
        print(f"skipping codecs that are not installed: {', '.join(missing)}")
    java_times = java.measure()
    for case in (*MESSAGES, SHRUNKEN, FETCH):
        calls_by_codec = {OWN: _build_own_calls(case), REFERENCE: _build_reference_calls(case)}
        for peer in installed:
            if calls := peers.build_message_calls(peer, case):
                calls_by_codec[peer] = calls
        times = _time_codecs(calls_by_codec, rounds)
        for operation, microseconds in java_times.get(case.letter, {}).items():
            times[operation][JAVA] = microseconds
        yield from _build_rows(times, letter=case.letter, title=f"{case.title} ({len(case.data):,} bytes)")
    # The part record-batches has the comparison with aiokafka.
    yield from _measure_batch([peer for peer in installed if peer != "aiokafka"], rounds)


def _measure_batch(installed_peers: list[str], rounds: int) -> Iterator[Row]:
    records = list(decode_batch(BATCH))
    calls_by_codec = {OWN: CodecCalls(decode=lambda: list(decode_batch(BATCH)), encode=partial(encode_batch, records))}
    for peer in installed_peers:
        calls_by_codec[peer] = peers.build_batch_calls(peer)
    title = f"record batch, {len(records):,} records ({len(BATCH):,} bytes)"
    yield from _build_rows(_time_codecs(calls_by_codec, rounds), letter=BATCH_LETTER, title=title)


def _build_own_calls(case: Case) -> CodecCalls:
    build = compile_builder(case.message, _list_own_arguments)
    assert build() == case.message
    version = case.version
    if case.has_header:
        request = kafkaproto.decode_request(case.frame)
        encode = partial(kafkaproto.encode_request, correlation_id=request.correlation_id, client_id=request.client_id)
        decode = partial(kafkaproto.decode_request, case.frame)
    else:
        encode = kafkaproto.encode
        decode = partial(kafkaproto.decode, type(case.message), version, case.data)
    return CodecCalls(decode, partial(encode, case.message, version), lambda: encode(build(), version))


def _list_own_arguments(value: object) -> dict[str, object] | None:
    if not isinstance(value, Struct):
        return None
    default = type(value)()
    return {name: getattr(value, name) for name in value.FIELDS if getattr(value, name) != getattr(default, name)}


def _build_reference_calls(case: Case) -> CodecCalls:
    message_class = type(case.message)
    body_codec = Codec(resolve(message_class.schema(), case.version), message_class).reference
    if not case.has_header:
        return CodecCalls(decode=partial(body_codec.decode, case.data), encode=partial(body_codec.encode, case.message))
    header_codec = Codec(resolve(RequestHeader.schema(), _REQUEST_HEADER_VERSION), RequestHeader).reference
    sample_header, _ = header_codec.decode(case.data)

    def decode() -> object:
        header, body_offset = header_codec.decode(case.data)
        return header, body_codec.decode(case.data, body_offset)

    def encode() -> bytes:
        return header_codec.encode(sample_header) + body_codec.encode(case.message)

    return CodecCalls(decode, encode)


def _time_codecs(calls_by_codec: dict[str, CodecCalls], rounds: int) -> _Times:
    decoders = {codec: calls.decode for codec, calls in calls_by_codec.items()}
    encoders = {codec: calls.encode for codec, calls in calls_by_codec.items()}
    builders = {codec: calls.build_and_encode for codec, calls in calls_by_codec.items() if calls.build_and_encode}
    calls_by_operation = {"decode": decoders, "encode": encoders, BUILD_AND_ENCODE: builders}
    return {operation: time_calls(calls, rounds) for operation, calls in calls_by_operation.items()}


def _build_rows(times: _Times, *, letter: str, title: str) -> Iterator[Row]:
    for operation, time_by_codec in times.items():
        baselines = [codec for codec in time_by_codec if codec != OWN]
        for baseline in baselines:
            yield Row(
                f"{operation} {letter} {title}",
                unit="µs",
                own=time_by_codec[OWN],
                yardstick=time_by_codec[baseline],
                against=baseline,
                case=letter,
                operation=operation,
            )
