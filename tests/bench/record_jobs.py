"""The jobs that this codec and aiokafka do in the benchmarks of record batches."""

import importlib
import json
import random
from functools import cache

from kafkaproto.records import Header, Record, encode_batch


def build_rows(count, header_count=0):
    """Return the offset, timestamp, key, value and headers of each record, with JSON values of about 100 bytes."""
    rng = random.Random(0)
    rows = []
    for offset in range(count):
        order = {"id": f"{rng.getrandbits(96):024x}", "customer": rng.randrange(10**6), "total": rng.randrange(10**5)}
        order["status"] = rng.choice(["awaiting payment", "being packed", "shipped"])
        headers = [(f"header-{index}", b"%016x" % rng.getrandbits(64)) for index in range(header_count)]
        rows.append((offset, 1_800_000_000_000 + offset, b"order-%04d" % offset, json.dumps(order).encode(), headers))
    return rows


def write_batches(batch_count, rows, compression):
    """Write the rows, whose headers stay the pairs that the caller has."""
    for _ in range(batch_count):
        records = [
            Record(value, key=key, headers=headers, offset=offset, timestamp=timestamp)
            for offset, timestamp, key, value, headers in rows
        ]
        data = encode_batch(records, compression=compression)
    return data


def write_with_header_objects(rows):
    records = []
    for offset, timestamp, key, value, pairs in rows:
        headers = [Header(name, content) for name, content in pairs]
        records.append(Record(value, key=key, headers=headers, offset=offset, timestamp=timestamp))
    return encode_batch(records)


def write_with_peer(batch_count, rows, compression):
    builder_class = _import_peer("default_records", "DefaultRecordBatchBuilder")
    for _ in range(batch_count):
        # Keywords would slow the peer down. These are the magic, the codec, the producer's state and the size limit.
        builder = builder_class(2, compression, 0, -1, -1, -1, 2**30)
        for offset, timestamp, key, value, headers in rows:
            builder.append(offset, timestamp, key, value, headers)
        data = builder.build()
    return data


def read_batches(iterate, source):
    """Read each record of the batches that ``iterate`` yields for the source, and return the last key and value."""
    for batch in iterate(source):
        for record in batch:
            key = record.key
            value = record.value
    return key, value


def read_with_peer(data):
    reader = _import_peer("memory_records", "MemoryRecords")(data)
    while (batch := reader.next_batch()) is not None:
        assert batch.validate_crc()
        for record in batch:
            key = record.key
            value = record.value
    return key, value


@cache
def _import_peer(module, name):
    return getattr(importlib.import_module(f"aiokafka.record.{module}"), name)
