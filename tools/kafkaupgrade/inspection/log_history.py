"""Reads past records of the metadata log once more, also those that the leader's latest snapshot covers."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

from kafkaproto.client.observer import MetadataObserver
from kafkaproto.kraft.log_reading.batches import BatchReader
from kafkaproto.kraft.log_reading.replay import LoadResult
from kafkaproto.kraft.metadata.log import Batch
from kafkaproto.records import BatchCutShortError, iter_batches
from kafkaupgrade.inspection.inputs import Inputs


class LogHistory:
    """The records that have led to ``log``. Its methods raise ``ClientError``, ``LoadError`` or ``BatchError``."""

    def __init__(self, observer: MetadataObserver, log: LoadResult, inputs: Inputs) -> None:
        self._observer = observer
        self._inputs = inputs
        # The leader accepts the latest epoch for any earlier offset.
        self._epoch = log.epoch
        self.end_offset = log.end_offset

    async def find_start_offset(self) -> int:
        """Return the first offset that can be read. A fetch from the very start of the log returns a snapshot."""
        fetched = await self._observer.fetch(self.end_offset - 1, self._epoch)
        return max(fetched.log_start_offset, 0) + 1

    async def read(self, offset: int, on_batch: Callable[[Batch], object]) -> bool:
        """Pass on each batch from this offset to the end. Returns whether the leader still had them all."""
        reader = BatchReader(self._inputs.make_codec(), self._inputs.make_unknown_records())
        while offset < self.end_offset:
            fetched = await self._observer.fetch(offset, self._epoch)
            start_offset = offset
            with suppress(BatchCutShortError):
                for encoded_batch in iter_batches(fetched.records):
                    on_batch(reader.read(encoded_batch, Path()))
                    offset = encoded_batch.last_offset + 1
                    if offset >= self.end_offset:
                        break
            if offset == start_offset:
                return False
        return True
