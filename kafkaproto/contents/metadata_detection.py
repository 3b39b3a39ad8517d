"""Decides from their bytes whether records of an unknown topic are cluster metadata, which may hold secrets."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from functools import lru_cache
from itertools import islice

from kafkaproto.errors import DecodeError, UnknownMessageError
from kafkaproto.messages import ConfigRecord
from kafkaproto.protocol.prefixes import METADATA_FRAME_VERSION, decode_metadata_record
from kafkaproto.records.batch import iter_batches
from kafkaproto.records.errors import BatchError
from kafkaproto.records.record import Record
from kafkaproto.schema.secrets import may_hold_secrets
from kafkaproto.sets import SchemaSet

_SAMPLED_RECORDS = 1000
"""The number of records at the start of a log that decide whether it is cluster metadata."""

_FRAME_VERSION_BYTE = bytes([METADATA_FRAME_VERSION])
_PREFIX_BYTES = 3
"""Frame version, type and version take at least a byte each."""

_CONFIG_RECORD_START = bytes([METADATA_FRAME_VERSION, ConfigRecord.schema().api_key or 0])

_MIN_SECRET_RECORD_BYTES = 9
"""The size of a ConfigRecord up to the first byte of its value, if its name has one character."""

_MAX_NEAR_VERSION = 3
"""The highest frame version and record version that a record with secrets is likely to reach."""

_MAX_PLAUSIBLE_VERSION = 31
"""Far above the version of any metadata record, and below the printable characters."""


def is_metadata_log(schemas: SchemaSet, data: bytes) -> bool:
    """Return whether at least half of the first records are framed as metadata, and one of those decodes.

    One record is not enough, since some ordinary values decode by chance, such as the little-endian int64 7425.
    Requiring all records to decode would exclude the log of a fork or a later release.
    """
    sampled_count = 0
    framed_count = 0
    has_decoded = False
    # Decompressed records may be far larger than the input, so they are counted and not stored.
    for record in islice(_iter_verified_records(data), _SAMPLED_RECORDS):
        sampled_count += 1
        value = record.value or b""
        if _has_metadata_framing(record.key, value):
            framed_count += 1
            has_decoded = has_decoded or _can_decode(schemas, value)
    return has_decoded and 2 * framed_count >= sampled_count


def may_be_secret_metadata(schemas: SchemaSet, key: bytes | None, value: bytes) -> bool:
    """Return whether a single record may be metadata that holds a secret."""
    # A fork or a later release may have secrets in any type and version.
    if _has_metadata_framing(key, value):
        return True
    # Such a release may also give metadata a key or another frame version. Ordinary records look like that too, so the
    # value must have a secret type, and either plausible versions or content that decodes.
    if not _has_secret_type(schemas, value):
        return False
    frame_version, _, version = value[:_PREFIX_BYTES]
    has_near_versions = max(frame_version, version) <= _MAX_NEAR_VERSION
    # With a key and another first byte, it is more likely a coordinator's value, whose version 4 is 00 04.
    has_one_deviation = key is None or frame_version == METADATA_FRAME_VERSION
    if has_near_versions and has_one_deviation and len(value) >= _MIN_SECRET_RECORD_BYTES:
        return True
    with_known_frame_version = _FRAME_VERSION_BYTE + value[1:]
    return _can_decode(schemas, with_known_frame_version)


def may_be_undecodable_secret(schemas: SchemaSet, key: bytes | None, value: bytes) -> bool:
    """Return whether a value that does not decode as metadata may be a damaged or later record with a secret.

    This is for views of ordinary topics. Unlike `may_be_secret_metadata`, it exempts numbers and text that merely
    begin with the frame version.
    """
    if len(value) < _MIN_SECRET_RECORD_BYTES:
        return False
    if value.startswith(_CONFIG_RECORD_START):
        return True
    version = value[_PREFIX_BYTES - 1]
    has_plausible_prefix = version <= _MAX_PLAUSIBLE_VERSION or _has_secret_type(schemas, value)
    return has_plausible_prefix and may_be_secret_metadata(schemas, key, value)


def _iter_verified_records(data: bytes) -> Iterator[Record]:
    """Yield the readable data records of the batches that have a valid checksum.

    Damaged data proves nothing about the log, so it is skipped without an error.
    """
    with suppress(BatchError):
        for batch in iter_batches(data, verify=False, legacy=True):
            if batch.is_valid and not batch.is_control:
                with suppress(BatchError):
                    yield from batch


def _has_metadata_framing(key: bytes | None, value: bytes) -> bool:
    return key is None and len(value) > _PREFIX_BYTES and value.startswith(_FRAME_VERSION_BYTE)


def _has_secret_type(schemas: SchemaSet, value: bytes) -> bool:
    """Return whether the second byte, which is the type in a metadata record, names a type that may hold secrets."""
    return len(value) > _PREFIX_BYTES and _is_secret_type(schemas, value[1])


@lru_cache(maxsize=256)
def _is_secret_type(schemas: SchemaSet, record_type: int) -> bool:
    try:
        return may_hold_secrets(schemas.record(record_type).NAME)
    except UnknownMessageError:
        return False


def _can_decode(schemas: SchemaSet, value: bytes) -> bool:
    try:
        decode_metadata_record(schemas, value)
    except DecodeError:
        return False
    return True
