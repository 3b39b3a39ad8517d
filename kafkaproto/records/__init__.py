"""Record batches, the metadata log and its snapshots, and the small files beside them.

Nothing here uses sockets or an event loop. Functions get bytes, or the names of files. The modules, from the inside
out:

* ``record``, ``backend`` and ``compression`` read and write the records of a batch.
* ``record_decoder`` and ``record_encoder`` do that in Python.
* ``batch`` and ``batch_builder`` read and write batches; ``legacy`` reads message formats 0 and 1.
* ``entries`` makes typed messages of records, and records of messages.
* ``segment``, ``log`` and ``snapshot`` read and write files of batches.
* ``state_files`` and ``indexes`` are about the files beside these.
"""

from __future__ import annotations

from kafkaproto.records.batch import RecordBatch, decode_batch, iter_batches, restamp
from kafkaproto.records.batch_builder import encode_batch
from kafkaproto.records.compression import DECOMPRESSED_LIMIT, Compression
from kafkaproto.records.errors import (
    BatchCutShortError,
    BatchError,
    ChecksumError,
    DecompressedSizeError,
    FileError,
    LogError,
    MagicError,
)
from kafkaproto.records.record import Header, Record

__all__ = [
    "DECOMPRESSED_LIMIT",
    "BatchCutShortError",
    "BatchError",
    "ChecksumError",
    "Compression",
    "DecompressedSizeError",
    "FileError",
    "Header",
    "LogError",
    "MagicError",
    "Record",
    "RecordBatch",
    "decode_batch",
    "encode_batch",
    "iter_batches",
    "restamp",
]
