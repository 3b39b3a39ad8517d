"""Record batches of each size and compression, against aiokafka.

Both sides get records that were built beforehand, verify checksums, and read each key and value. They decode the same
bytes: consecutive batches, as in a Fetch response.
"""

import importlib
import json
import random
from contextlib import contextmanager
from functools import partial

from kafkaproto.records import Compression, Record, decode_batch, encode_batch, iter_batches, restamp
from kafkaproto.records.batch import HEADER
from kafkaproto.records.compression import GZIP_LEVEL, LZ4_LEVEL, ZSTD_LEVEL, compress, decompress
from tests.bench import peers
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
    records = _build_records(size)
    rows = [(record.offset, record.timestamp, record.key, record.value, []) for record in records]
    batch = encode_batch(records, compression=compression)
    batch_count = _RECORDS_PER_CALL // size
    data = b"".join(restamp(batch, _FIRST_OFFSET + index * size, leader_epoch=0) for index in range(batch_count))
    reader = importlib.import_module("aiokafka.record.memory_records").MemoryRecords
    builder = importlib.import_module("aiokafka.record.default_records").DefaultRecordBatchBuilder
    compressed = batch[HEADER.size :]
    calls = {
        "decode": {
            "own": partial(_read, data),
            _PEER: partial(_read_with_peer, reader, data),
            "compression alone": partial(_repeat, batch_count, decompress, compression, compressed),
        },
        "encode": {
            "own": partial(_write, batch_count, records, compression),
            _PEER: partial(_write_with_peer, batch_count, builder, rows, int(compression)),
            "compression alone": partial(
                _repeat, batch_count, compress, compression, decompress(compression, compressed)
            ),
        },
    }
    assert calls["decode"]["own"]() == calls["decode"][_PEER]()
    peer_batch = decode_batch(calls["encode"][_PEER]())
    assert peer_batch.records() == records
    assert peer_batch.size == len(batch) or not peer_batch.compression, "the compression levels differ"

    for operation in _OPERATIONS:
        times = {name: time / batch_count for name, time in time_calls(calls[operation], rounds).items()}
        own_time = times.pop("own")
        case = _name_case(operation, compression, size)
        what = f"{operation} a batch of {size:,}, compression {compression.name.lower()}"
        for baseline in times if compression else [_PEER]:
            yield Row(what, "µs", own_time, times[baseline], against=baseline, case=case, operation=PART)


def _build_records(count):
    """Return records with JSON values of about 100 bytes."""
    rng = random.Random(0)
    records = []
    for offset in range(count):
        order = {"id": f"{rng.getrandbits(96):024x}", "customer": rng.randrange(10**6), "total": rng.randrange(10**5)}
        order["status"] = rng.choice(["awaiting payment", "being packed", "shipped"])
        key = b"order-%04d" % offset
        records.append(Record(json.dumps(order).encode(), key=key, offset=offset, timestamp=1_800_000_000_000 + offset))
    return records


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


def _read(data):
    for batch in iter_batches(data):
        for record in batch:
            key = record.key
            value = record.value
    return key, value


def _read_with_peer(reader_class, data):
    reader = reader_class(data)
    while (batch := reader.next_batch()) is not None:
        assert batch.validate_crc()
        for record in batch:
            key = record.key
            value = record.value
    return key, value


def _write(batch_count, records, compression):
    for _ in range(batch_count):
        data = encode_batch(records, compression=compression)
    return data


def _write_with_peer(batch_count, builder_class, rows, compression):
    for _ in range(batch_count):
        # Keywords would slow the peer down. These are the magic, the codec, the producer's state and the size limit.
        builder = builder_class(2, compression, 0, -1, -1, -1, 2**30)
        for offset, timestamp, key, value, headers in rows:
            builder.append(offset, timestamp, key, value, headers)
        data = builder.build()
    return data


def _repeat(count, convert, compression, data):
    for _ in range(count):
        convert(compression, data)
