"""The defects of ``switchable_relay.py`` that need a certain state of the input, or a second instance."""

import argparse
import atexit
import shutil
import sys
from collections.abc import Callable, Mapping

from confluent_input import list_next_offsets
from confluent_kafka import OFFSET_END, Message, TopicPartition
from relay_input import Input


class SituationRelay:
    """Writes a record, and then commits it. Each subclass adds a mistake."""

    consumer_settings: Mapping[str, object] = {}

    def __init__(self, source: Input, write: Callable[[Message], None], options: argparse.Namespace) -> None:
        self._source = source
        self._write = write
        self._options = options
        self._backlog: list[Message] = []
        source.on_assign = self._handle_assignment
        source.on_revoke = self._handle_revocation

    def copy(self, message: Message) -> None:
        self._write(message)
        self._source.commit(list_next_offsets([message]))

    def finish_backlog(self) -> None:
        """Do what was put off until no input is left."""

    def _handle_assignment(self, partitions: list[TopicPartition]) -> None:
        self._backlog.clear()

    def _handle_revocation(self) -> None:
        """Leave uncommitted records to the next owner of their partition."""

    def _commit_backlog(self) -> None:
        if self._backlog:
            self._source.commit(list_next_offsets(self._backlog))
            self._backlog.clear()


class OffByOneRelay(SituationRelay):
    """Takes the committed offset for that of the last processed record.

    It commits only when it has caught up. So a restart after a crash finds either no offset or nothing to read.
    """

    def copy(self, message: Message) -> None:
        if message.offset() > self._start_offsets[message.partition()]:
            self._write(message)
        self._backlog.append(message)

    def finish_backlog(self) -> None:
        self._commit_backlog()

    def _handle_assignment(self, partitions: list[TopicPartition]) -> None:
        super()._handle_assignment(partitions)
        self._start_offsets = {start.partition: start.offset for start in self._source.fetch_start_offsets(partitions)}


class LatestRelay(SituationRelay):
    """Starts at the end of a partition that has no valid offset, as most clients do by default."""

    consumer_settings: Mapping[str, object] = {"auto.offset.reset": "latest"}


class ResettingRelay(LatestRelay):
    """Seeks to the beginning if no offset is committed, but leaves an offset that is out of range to the client."""

    def _handle_assignment(self, partitions: list[TopicPartition]) -> None:
        self._source.consumer.assign(self._source.fetch_start_offsets(partitions))


class TailingRelay(SituationRelay):
    """Seeks to the end if no offset is committed, and does not commit that start."""

    def _handle_assignment(self, partitions: list[TopicPartition]) -> None:
        starts = self._source.fetch_start_offsets(partitions)
        for start in starts:
            if start.offset < 0:
                start.offset = OFFSET_END
        self._source.consumer.assign(starts)


class ConsecutiveRelay(SituationRelay):
    """Keeps the order by waiting for the record with the next offset, which may not exist."""

    def copy(self, message: Message) -> None:
        if message.offset() == self._next_offsets.setdefault(message.partition(), message.offset()):
            super().copy(message)
            self._next_offsets[message.partition()] += 1

    def _handle_assignment(self, partitions: list[TopicPartition]) -> None:
        self._next_offsets: dict[int, int] = {}


class BatchSkippingRelay(SituationRelay):
    """Catches a decoding error outside its loop, and so skips the rest of the batch."""

    def copy(self, message: Message) -> None:
        self._backlog.append(message)

    def finish_backlog(self) -> None:
        try:
            for message in self._backlog:
                message.value().decode()
                self._write(message)
        except (AttributeError, UnicodeDecodeError) as error:
            print(f"invalid record: {error}", file=sys.stderr)
        self._commit_backlog()


class QueueingRelay(SituationRelay):
    """Writes one queued record between polls. At a revocation, it commits all that it has polled."""

    # It must learn of a rebalance before its queue is empty.
    consumer_settings: Mapping[str, object] = {"heartbeat.interval.ms": 100}

    def copy(self, message: Message) -> None:
        self._backlog.append(message)

    def finish_backlog(self) -> None:
        if self._backlog:
            super().copy(self._backlog.pop(0))

    def _handle_revocation(self) -> None:
        self._commit_backlog()


class SpoolingRelay(SituationRelay):
    """Removes a shared directory at its exit. The other instance then only logs that it cannot use that."""

    def __init__(self, source: Input, write: Callable[[Message], None], options: argparse.Namespace) -> None:
        super().__init__(source, write, options)
        self._spool = options.work_dir / "spool"
        self._spool.mkdir(exist_ok=True)
        atexit.register(shutil.rmtree, self._spool, ignore_errors=True)

    def copy(self, message: Message) -> None:
        try:
            (self._spool / f"{message.partition()}-{message.offset()}").touch()
            self._write(message)
        except FileNotFoundError as error:
            print(error, file=sys.stderr)
        self._source.commit(list_next_offsets([message]))


class ClaimingRelay(SituationRelay):
    """Avoids duplicates by skipping a record that another instance has claimed, even if that one has crashed."""

    def copy(self, message: Message) -> None:
        name = f"claim-{message.partition()}-{message.offset()}"
        own_claim = self._options.work_dir / f"{name}.{self._options.instance}"
        if all(claim == own_claim for claim in self._options.work_dir.glob(f"{name}.*")):
            own_claim.touch()
            self._write(message)
        self._source.commit(list_next_offsets([message]))


SITUATION_RELAYS: Mapping[str, type[SituationRelay]] = {
    "skip-at-resume": OffByOneRelay,
    "reset-to-end": ResettingRelay,
    "consecutive-offsets": ConsecutiveRelay,
    "skip-failed-batch": BatchSkippingRelay,
    "start-at-latest": LatestRelay,
    "uncommitted-start": TailingRelay,
    "shared-cleanup": SpoolingRelay,
    "commit-at-revocation": QueueingRelay,
    "permanent-claims": ClaimingRelay,
}
