"""Follows the metadata log of a running cluster, so that each inspection reads only the new records."""

from __future__ import annotations

from pathlib import Path

from kafkaproto.client.errors import ProtocolError
from kafkaproto.client.observer import MetadataObserver
from kafkaproto.client.remote_log import ImageConsumer
from kafkaproto.kraft.log_reading.errors import DirectoryError, LoadError
from kafkaproto.kraft.log_reading.replay import LoadResult, Progress
from kafkaproto.kraft.metadata.image import Image
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.inspection.confluent_server import UNSUPPORTED_REASON, is_confluent_server
from kafkaupgrade.inspection.inputs import Inputs


class UnreadableLogError(Exception):
    """The log has a record that cannot be read, so a gate must ask the brokers instead.

    ``image`` has the other records as far as they were read. It only serves to find the brokers.
    """

    def __init__(self, cause: str, image: Image) -> None:
        self.reason = Unknown(f"the metadata log has a record that cannot be read ({cause})")
        self.image = image
        super().__init__(self.reason.reason)


class LogFollower:
    """Holds the image of the log up to the last offset that was read."""

    def __init__(self, inputs: Inputs) -> None:
        self.source = Path(inputs.bootstrap_controllers or inputs.bootstrap_servers or "")
        """The bootstrap list, which a ``DirectoryError`` names in place of a directory."""
        self.unknown_records = inputs.make_unknown_records()
        self._for_gate = inputs.for_gate
        self._on_progress = inputs.on_progress
        self._unreadable_cause: str | None = None
        self._consumer = ImageConsumer(
            self.source,
            codec=inputs.make_codec(),
            report=self._report_progress,
            unknown=self.unknown_records,
            copy=inputs.record_copy,
        )

    async def catch_up(self, observer: MetadataObserver) -> LoadResult:
        """Read the records that were committed since the last call.

        Raises ``ClientError``, ``LoadError`` if the log is invalid, or for a gate ``UnreadableLogError``. Except for a
        gate, the log of Confluent Server raises ``DirectoryError``.
        """
        # An unreadable record stays in the log, so there is no point in reading it again.
        if self._unreadable_cause is None:
            try:
                await self._read_new_records(observer)
                self._unreadable_cause = self.unknown_records.unreadable_reason
            except LoadError as error:
                self._reject_confluent_server(self._consumer.replay.build_result().image)
                is_about_one_record = error.offset is not None
                if not (self._for_gate and is_about_one_record):
                    raise
                self._unreadable_cause = error.reason

        # Only the first read takes long enough to show its progress.
        self._on_progress = None
        result = self._consumer.replay.build_result()
        self._reject_confluent_server(result.image)
        if self._unreadable_cause is not None:
            raise UnreadableLogError(self._unreadable_cause, result.image)
        return result

    def _reject_confluent_server(self, image: Image) -> None:
        """Name the vendor instead of one of its records, since no option would make a plan possible."""
        if not self._for_gate and is_confluent_server(image.features):
            raise DirectoryError(self.source, UNSUPPORTED_REASON)

    def _report_progress(self, progress: Progress) -> None:
        if self._on_progress is not None:
            self._on_progress(progress)

    async def _read_new_records(self, observer: MetadataObserver) -> None:
        is_continuation = self._consumer.replay.end_offset > 0
        try:
            await self._consumer.catch_up(observer)
        except ProtocolError:
            if not is_continuation:
                raise
            # The leader's log may no longer continue ours, as after a restore from a backup.
            self._consumer.reset()
            await self._consumer.catch_up(observer)
