"""Finds the first invalid record batch in a message.

The rows of a large message are produced only while they are printed, but its error must be known before. So this module
reads the batches without building their rows.
"""

from __future__ import annotations

from kafkaproto.errors import DecodeError
from kafkaproto.explanation.rows import Explanation, Row
from kafkaproto.explanation.streams import iter_uncounted
from kafkaproto.records.batch import RecordBatch, iter_batches
from kafkaproto.records.compression_support import describe_unsupported_compression
from kafkaproto.records.errors import BatchCutShortError, BatchError

_MAY_END_WITHIN_BATCH = {"ProduceRequest": False, "FetchResponse": True, "ShareFetchResponse": True}
"""The messages whose records begin with a batch. A broker cuts off a response at its size limit.

FetchSnapshot is missing, since its response may begin anywhere in a file.
"""


def find_batch_error(explanation: Explanation) -> DecodeError | None:
    """Return the error of the first invalid batch in the message's ``records`` fields, if there is one."""
    may_end_within_batch = _MAY_END_WITHIN_BATCH.get(explanation.message)
    if may_end_within_batch is None:
        return None

    for row in iter_uncounted(explanation.stream):
        if isinstance(row.value, bytes) and row.type.endswith("records"):
            error = _check_batches(row, row.value, may_end_within_batch=may_end_within_batch)
            if error is not None:
                return error
    return None


def _check_batches(row: Row, data: bytes, *, may_end_within_batch: bool) -> DecodeError | None:
    """Return the first error in the batches of one field, located at the start of its batch."""
    index = position = 0
    try:
        for batch in iter_batches(data, legacy=True):
            _check_records(batch)
            index += 1
            position += batch.size
    except BatchError as error:
        if may_end_within_batch and isinstance(error, BatchCutShortError):
            return None
        # The error's own offset may count decompressed bytes.
        reason = f"{error.path}: {error.reason}" if error.path else error.reason
        return BatchError(reason, (f"{row.path}[{index}]", row.offset + row.head + position))
    return None


def _check_records(batch: RecordBatch) -> None:
    """Raise ``BatchError`` if a record is invalid, or if Kafka cannot decompress the records."""
    for _ in batch:
        pass
    if reason := describe_unsupported_compression(batch):
        raise BatchError(reason, ("records", batch.position))
