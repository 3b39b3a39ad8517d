"""Record batches of each size and compression, against aiokafka.

Both sides write from the caller's plain keys and values, so this codec's time includes building its records. They
verify checksums, read each key and value, and decode the same bytes: consecutive batches, as in a Fetch response.
"""

import importlib
from contextlib import contextmanager
from functools import partial

from kafkaproto.records import Compression, decode_batch, iter_batches, restamp
from kafkaproto.records.batch import HEADER
from kafkaproto.records.compression import GZIP_LEVEL, LZ4_LEVEL, ZSTD_LEVEL, compress, decompress
from tests.bench import peers
from tests.bench.record_jobs import build_rows, read_batches, read_with_peer, write_batches, write_with_peer
from tests.bench.rows import Row
from tests.bench.targets import Target
from tests.bench.timing import time_calls

PART = "record-batches"
_PEER = "aiokafka"
_UNCOMPRESSED_LIMITS = {1: 1.5, 10: 1.0, 100: 0.9, 1000: 0.9}
"""By the number of records in a batch, the highest ratio to the peer's time."""
_COMPRESSED_LIMIT = 1.2
_RECORDS_PER_CALL = 1000
_FIRST_OFFSET = 10**6
"""Python shares the objects of small numbers, which the offsets of a real log are not."""
_OPERATIONS = ("decode", "encode")


def _name_case(operation, compression, size):
    return f"{operation} {compression.name.lower()} {size}"


def _list_targets():
    for operation in _OPERATIONS:
        for size, limit in _UNCOMPRESSED_LIMITS.items():
            yield Target.limit_ratio(PART, _name_case(operation, Compression.NONE, size), against=_PEER, must=limit)
            for compression in Compression:
                if compression and size > 1:
                    case = _name_case(operation, compression, size)
                    yield Target.limit_ratio(PART, case, against=_PEER, must=_COMPRESSED_LIMIT)


TARGETS = tuple(_list_targets())


def measure_rows(rounds):
    if _PEER not in peers.import_installed():
        return
    with _use_our_levels():
        for compression in Compression:
            for size in _UNCOMPRESSED_LIMITS:
                yield from _measure_case(compression, size, rounds)


def _measure_case(compression, size, rounds):
    rows = build_rows(size)
    batch = write_batches(1, rows, compression)
    batch_count = _RECORDS_PER_CALL // size
    data = b"".join(restamp(batch, _FIRST_OFFSET + index * size, leader_epoch=0) for index in range(batch_count))
    compressed = batch[HEADER.size :]
    calls = {
        "decode": {
            "own": partial(read_batches, iter_batches, data),
            _PEER: partial(read_with_peer, data),
            "compression alone": partial(_repeat, batch_count, decompress, compression, compressed),
        },
        "encode": {
            "own": partial(write_batches, batch_count, rows, compression),
            _PEER: partial(write_with_peer, batch_count, rows, int(compression)),
            "compression alone": partial(
                _repeat, batch_count, compress, compression, decompress(compression, compressed)
            ),
        },
    }
    assert calls["decode"]["own"]() == calls["decode"][_PEER]()
    peer_batch = decode_batch(calls["encode"][_PEER]())
    assert peer_batch.records() == decode_batch(batch).records()
    assert peer_batch.size == len(batch) or not peer_batch.compression, "the compression levels differ"

    for operation in _OPERATIONS:
        times = {name: time / batch_count for name, time in time_calls(calls[operation], rounds).items()}
        own_time = times.pop("own")
        case = _name_case(operation, compression, size)
        what = f"{operation} a batch of {size:,}, compression {compression.name.lower()}"
        for baseline in times if compression else [_PEER]:
            yield Row(what, "µs", own_time, times[baseline], against=baseline, case=case, operation=PART)


@contextmanager
def _use_our_levels():
    """Replace the peer's default levels, since its builder has no argument for them."""
    codec = importlib.import_module("aiokafka.codec")
    levels = {codec.gzip_encode: GZIP_LEVEL, codec.lz4_encode: LZ4_LEVEL, codec.zstd_encode: ZSTD_LEVEL}
    defaults = {function: function.__defaults__ for function in levels}
    try:
        for function, level in levels.items():
            function.__defaults__ = (level,)
        yield
    finally:
        for function in levels:
            function.__defaults__ = defaults[function]


def _repeat(count, convert, compression, data):
    for _ in range(count):
        convert(compression, data)
