"""Builders of small message definitions, and helpers for tests of decoding."""

from __future__ import annotations

import json
from collections.abc import Callable

import kafkaproto

Definition = dict[str, object]


def build_field(name: str, kind: str = "int32", versions: str = "0+", **extra_keys: object) -> Definition:
    """Build a field. ``extra_keys`` are spelled as in Kafka's JSON definitions."""
    return {"name": name, "type": kind, "versions": versions, **extra_keys}


def build_definition(*fields: Definition, **extra_keys: object) -> Definition:
    """Build a definition, by default of a flexible data message `Sample` with versions 0 to 2."""
    return {
        "type": "data",
        "name": "Sample",
        "validVersions": "0-2",
        "flexibleVersions": "0+",
        "fields": list(fields),
        **extra_keys,
    }


def dump_definition(value: Definition) -> str:
    """Serialize a definition with one key per line."""
    return json.dumps(value, indent=1)


def catch_decode_error(call: Callable[[], object]) -> kafkaproto.DecodeError:
    """Return the `DecodeError` that the call must raise."""
    try:
        result = call()
    except kafkaproto.DecodeError as error:
        return error
    raise AssertionError(f"no DecodeError, but {result!r}")


def encode_varint(value: int) -> bytes:
    """Encode an unsigned varint, as used by compact lengths and tags."""
    encoded = bytearray()
    while value > 0x7F:
        encoded.append(value & 0x7F | 0x80)
        value >>= 7
    return bytes((*encoded, value))
