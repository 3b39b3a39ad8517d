"""Handles metadata records that Apache Kafka does not define, such as a vendor's, when a log is only read."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from contextlib import suppress

from kafkaproto.errors import DecodeError, UnknownMessageError
from kafkaproto.messages import NoOpRecord
from kafkaproto.protocol.prefixes import decode_metadata_record
from kafkaproto.sets import SchemaSet
from mockcontroller.metadata.log import Record

_PLACEHOLDER = Record(NoOpRecord())


class UnknownRecords:
    """Counts the records that were skipped. ``schemas`` has the vendor's definitions, if they were given."""

    def __init__(self, schemas: SchemaSet | None = None) -> None:
        self._schemas = schemas
        self._counts: Counter[str] = Counter()

    def clear(self) -> None:
        self._counts.clear()

    def skip(self, reason: str) -> Record:
        """Count a record, and return a placeholder for its offset."""
        self._counts[reason] += 1
        return _PLACEHOLDER

    def recover(self, value: bytes, error: DecodeError) -> Record | None:
        """What to replay for a record that failed to decode. ``None`` if skipping it would corrupt the image."""
        if self._schemas is not None:
            with suppress(DecodeError):
                decoded = decode_metadata_record(self._schemas, value)
                message, key = decoded.message, decoded.message.schema().api_key
                assert key is not None
                with suppress(UnknownMessageError):
                    known = SchemaSet.bundled().record(key)
                    if known.NAME == message.NAME:
                        fields = {name: getattr(message, name) for name in known.FIELDS if name in message.FIELDS}
                        return Record(known(**fields), min(decoded.version, known.schema().valid_versions.highest))
                return self.skip(f"{message.NAME} was decoded, but has no meaning in Apache Kafka")
        return self.skip(f"{error.reason}; a vendor or a later release wrote it") if error.path == "type" else None

    def lines(self) -> Iterator[str]:
        """One line for each kind of skipped record."""
        for reason, count in self._counts.items():
            yield f"skipped {count} record{'s' * (count != 1)}: {reason}"
