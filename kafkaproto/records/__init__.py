"""Record batches, the metadata log and its snapshots, and the state files that accompany them.

This package uses no sockets and no event loop: its functions take bytes or file paths. The modules, from the lowest
layer up:

* ``record``, ``backend`` and ``compression`` read and write the records of a batch.
* ``record_decoder`` and ``record_encoder`` do in Python what the C codec of ``backend`` leaves to them.
* ``batch`` and ``batch_builder`` read and write batches; ``legacy`` reads message formats 0 and 1.
* ``entries`` converts between records and typed messages.
* ``segment``, ``log`` and ``snapshot`` read and write files of batches.
* ``state_files`` and ``indexes`` handle the other files in a log directory.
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
