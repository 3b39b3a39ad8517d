"""Records with headers, large batches, logs on disk and buffers other than ``bytes``, at two sizes each."""

import tempfile
from functools import partial
from pathlib import Path

from kafkaproto.records import Compression, decode_batch, restamp
from kafkaproto.records.batch import iter_batches
from kafkaproto.records.log import read_log
from kafkaproto.records.segment import segment_name
from tests.bench import peers
from tests.bench.record_jobs import (
    build_rows,
    read_batches,
    read_with_peer,
    write_batches,
    write_with_header_objects,
    write_with_peer,
)
from tests.bench.rows import Row
from tests.bench.targets import Target
from tests.bench.timing import time_calls

PART = "record-interfaces"
_PEER = "aiokafka"
_BYTES = "bytes"
_HEADER_COUNT = 3


def _build_write(count, header_count, write=None):
    rows = build_rows(count, header_count)
    own = partial(write, rows) if write else partial(write_batches, 1, rows, Compression.NONE)
    return own, partial(write_with_peer, 1, rows, 0), lambda data: decode_batch(data).records()


def _build_zstd_read(count, _directory):
    """The values repeat, so that the compressed size gives no hint of the 2 MB that 16,000 records take."""
    rows = build_rows(count)
    data = write_batches(1, [(*row[:3], rows[row[0] % 50][3], []) for row in rows], Compression.ZSTD)
    return partial(read_batches, iter_batches, data), partial(read_with_peer, data), tuple


def _build_small_batches(count):
    batch = write_batches(1, build_rows(1), Compression.NONE)
    return b"".join(restamp(batch, offset, leader_epoch=0) for offset in range(count))


def _build_log_read(count, directory):
    segment = directory / segment_name(0)
    segment.write_bytes(_build_small_batches(count))
    return partial(read_batches, read_log, directory), lambda: read_with_peer(segment.read_bytes()), tuple


def _decode_each(data):
    position = 0
    while position < len(data):
        batch = decode_batch(data, position)
        position += batch.size
        yield batch


def _build_buffer_read(count, _directory):
    data = _build_small_batches(count)
    view = memoryview(bytearray(data))
    return partial(read_batches, _decode_each, view), partial(read_batches, _decode_each, data), tuple


_JOBS = (
    ("Write a batch of {:,} records", 1000, lambda count, _: _build_write(count, 0), _PEER, 1),
    (
        "Write a batch of {:,} records, each with 3 pairs as headers",
        1000,
        lambda count, _: _build_write(count, _HEADER_COUNT),
        _PEER,
        1,
    ),
    (
        "Write a batch of {:,} records, each with 3 `Header` objects",
        1000,
        lambda count, _: _build_write(count, _HEADER_COUNT, write_with_header_objects),
        _PEER,
        1,
    ),
    ("Read one zstd batch of {:,} records", 16_000, _build_zstd_read, _PEER, 1.2),
    ("`read_log` of {:,} batches of one record", 20_000, _build_log_read, _PEER, 2),
    ("`decode_batch` of each of {:,} batches in a memoryview", 20_000, _build_buffer_read, _BYTES, 1.2),
)
"""The title, the size, the builder, the baseline and the highest ratio of each job.

A builder returns our call, the baseline's call, and a function that makes their results comparable.
"""


def _list_cases():
    for title, size, *rest in _JOBS:
        for count in (size // 10, size):
            yield title.format(count), count, *rest


TARGETS = tuple(
    Target.limit_ratio(PART, case, against=against, must=limit) for case, _, _, against, limit in _list_cases()
)


def measure_rows(rounds):
    if _PEER not in peers.import_installed():
        return
    for case, count, build, against, _ in _list_cases():
        with tempfile.TemporaryDirectory() as directory:
            own, baseline, normalize = build(count, Path(directory))
            assert normalize(own()) == normalize(baseline()), case
            times = time_calls({"own": own, against: baseline}, rounds)
        yield Row(case, "µs", times["own"], times[against], against=against, case=case, operation=PART)
