"""Handles metadata records that Apache Kafka does not define, such as a vendor's, when a log is only read."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from contextlib import suppress

from kafkaproto.errors import DecodeError, UnknownMessageError
from kafkaproto.kraft.metadata.log import Record
from kafkaproto.messages import NoOpRecord
from kafkaproto.messages.base import Message
from kafkaproto.protocol.prefixes import decode_metadata_record
from kafkaproto.sets import SchemaSet

_PLACEHOLDER = Record(NoOpRecord())


class UnknownRecords:
    """Counts skipped records by reason. ``schemas`` has the vendor's definitions, if they were given.

    With ``skips_unreadable``, records of a known type that cannot be decoded are skipped too. The caller must then
    check ``unreadable_reason``.
    """

    def __init__(self, schemas: SchemaSet | None = None, *, skips_unreadable: bool = False) -> None:
        self.unreadable_reason: str | None = None
        """Why a record of a known type was skipped, if one was. The image may then lack a node or a partition."""
        self._skips_unreadable = skips_unreadable
        self._schemas = schemas
        self._counts: Counter[str] = Counter()

    def clear(self) -> None:
        """Reset the counts, before a load starts again."""
        self._counts.clear()
        self.unreadable_reason = None

    def skip(self, reason: str) -> Record:
        """Count a skipped record, and return a placeholder that occupies its offset."""
        self._counts[reason] += 1
        return _PLACEHOLDER

    def recover(self, value: bytes, error: DecodeError) -> Record | None:
        """Return the record to replay in place of one that failed to decode.

        Returns ``None`` if the record cannot be skipped: a known type that is unreadable would corrupt the image.
        """
        if self._schemas is not None:
            # The vendor's definitions may not cover the record either.
            with suppress(DecodeError):
                decoded = decode_metadata_record(self._schemas, value)
                record = _convert_to_apache_record(decoded.message, decoded.version)
                if record is not None:
                    return record
                return self.skip(f"{decoded.message.NAME} was decoded, but has no meaning in Apache Kafka")

        has_unknown_type = error.path == "type"
        if has_unknown_type:
            return self.skip(f"{error.reason}; a vendor or a later release wrote it")
        if self._skips_unreadable:
            self.unreadable_reason = error.reason
            return self.skip(error.reason)
        return None

    def lines(self) -> Iterator[str]:
        """Yield one line of a report for each reason for which records were skipped."""
        for reason, count in self._counts.items():
            noun = "record" if count == 1 else "records"
            yield f"skipped {count} {noun}: {reason}"


def _convert_to_apache_record(message: Message, version: int) -> Record | None:
    """Drop a vendor's fields from a record. Returns ``None`` if Apache Kafka has no record with its key and name."""
    api_key = message.schema().api_key
    assert api_key is not None
    try:
        apache_class = SchemaSet.bundled().record(api_key)
    except UnknownMessageError:
        return None
    if apache_class.NAME != message.NAME:
        return None

    fields = {name: getattr(message, name) for name in apache_class.FIELDS if name in message.FIELDS}
    highest_version = apache_class.schema().valid_versions.highest
    return Record(apache_class(**fields), min(version, highest_version))
