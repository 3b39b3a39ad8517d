"""Finds the error codes in an answer: at its top, in each of its results, or wherever else its definition has them."""

from __future__ import annotations

from collections.abc import Iterator
from functools import cache

from kafkaproto.messages.base import Message, Struct
from kafkaproto.schema.model import ArrayType, FieldSpec, MessageSchema

ERROR_CODE = "ErrorCode"


def errors_of(response: Message) -> list[int]:
    """Every error code other than 0 in a response, each once, in the order of the fields."""
    return list(dict.fromkeys(code for code in _codes(response, response.schema(), response.NAME) if code))


def _codes(value: Struct, schema: MessageSchema, struct: str) -> Iterator[int]:
    for field in fields_with_errors(schema, struct):
        found = getattr(value, field.attribute)
        if field.name == ERROR_CODE:
            yield found
        elif found is not None:
            child = schema.struct_of(field)
            assert child is not None
            for element in found if isinstance(field.type, ArrayType) else [found]:
                yield from _codes(element, schema, child.name)


@cache
def fields_with_errors(schema: MessageSchema, struct: str) -> tuple[FieldSpec, ...]:
    """The fields that are an error code or contain one. Most of a long response has none, and need not be searched."""
    return tuple(field for field in schema.struct(struct).fields if leads_to_error(field, schema))


def leads_to_error(field: FieldSpec, schema: MessageSchema) -> bool:
    """Whether the field is an error code or contains one."""
    child = schema.struct_of(field)
    if child is None:
        return field.name == ERROR_CODE
    return any(leads_to_error(field, schema) for field in child.fields)
