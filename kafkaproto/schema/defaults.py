"""Parses a field's default, which is a string, number, bool or null."""

from __future__ import annotations

import uuid

from kafkaproto.common.uuids import uuid_from_text
from kafkaproto.schema.model import ArrayType, Default, DefaultForm, FieldType, Primitive, StructType

INT_BOUNDS: dict[Primitive, tuple[int, int]] = {
    Primitive.INT8: (-(2**7), 2**7 - 1),
    Primitive.INT16: (-(2**15), 2**15 - 1),
    Primitive.UINT16: (0, 2**16 - 1),
    Primitive.INT32: (-(2**31), 2**31 - 1),
    Primitive.UINT32: (0, 2**32 - 1),
    Primitive.INT64: (-(2**63), 2**63 - 1),
}
"""Inclusive bounds of each integer type."""


def parse_default(field_type: FieldType, raw: object) -> Default:
    """Convert the ``default`` of a field definition to a value. Raises ``ValueError`` if it does not fit the type.

    Only the string ``null`` means null; JSON's null means that no default is given. Without a default, numbers are
    zero, and strings, bytes and arrays are empty, even if they are nullable. A struct is then a new instance, and
    records are null.
    """
    text = _convert_to_text(raw)
    if isinstance(field_type, ArrayType):
        return _parse_null_only(text, implicit_default=DefaultForm.EMPTY_ARRAY, rule="an array starts empty or null")
    if isinstance(field_type, StructType):
        return _parse_null_only(text, implicit_default=DefaultForm.NEW_STRUCT, rule="a struct starts new or null")
    if field_type in INT_BOUNDS:
        return _parse_integer(field_type, text)

    match field_type:
        case Primitive.BOOL:
            return _parse_boolean(text)
        case Primitive.FLOAT64:
            return _parse_float(text)
        case Primitive.UUID:
            return _parse_uuid(text)
        case Primitive.STRING:
            return None if text == "null" else text
        case Primitive.BYTES:
            return _parse_null_only(text, implicit_default=b"", rule="bytes start empty or null")
        case _:
            return _parse_null_only(text, implicit_default=None, rule="records start null")


def _convert_to_text(raw: object) -> str:
    """Return a JSON default as text, because definitions may write it with or without quotes. No default is ``""``."""
    if raw is None:
        return ""
    if isinstance(raw, bool):
        return str(raw).lower()
    return str(raw)


def _parse_null_only(text: str, *, implicit_default: Default, rule: str) -> Default:
    """Parse the default of a type whose only explicit default is ``null``. Any other text raises with ``rule``."""
    if text == "null":
        return None
    if text:
        raise ValueError(f"default {text!r}: {rule}")
    return implicit_default


def _parse_integer(primitive: Primitive, text: str) -> int:
    if not text:
        return 0
    try:
        value = int(text, base=0)  # Base 0 also accepts a prefix, as in 0x7fffffff.
    except ValueError:
        raise ValueError(f"default {text!r} is not a valid {primitive.value}") from None
    low, high = INT_BOUNDS[primitive]
    if not low <= value <= high:
        raise ValueError(f"default {text} is outside {primitive.value}, {low} to {high}")
    return value


def _parse_boolean(text: str) -> bool:
    if text not in ("", "true", "false"):
        raise ValueError(f"default {text!r} is neither true nor false")
    return text == "true"


def _parse_float(text: str) -> float:
    if not text:
        return 0.0
    try:
        return float(text)
    except ValueError:
        raise ValueError(f"default {text!r} is not a valid float64") from None


def _parse_uuid(text: str) -> uuid.UUID:
    if not text:
        return uuid.UUID(int=0)
    try:
        return uuid_from_text(text)
    except ValueError as error:
        raise ValueError(f"default {error}") from None
