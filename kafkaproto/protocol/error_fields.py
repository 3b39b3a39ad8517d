"""Finds the error codes at any depth of a response."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from functools import cache
from typing import Any

from kafkaproto.messages.base import Message
from kafkaproto.schema.model import ArrayType, FieldSpec, MessageSchema

ERROR_CODE = "ErrorCode"
PARTITION_ERROR_CODE = "PartitionErrorCode"
"""The name that it has in the results of AddPartitionsToTxn."""
ACKNOWLEDGE_ERROR_CODE = "AcknowledgeErrorCode"
"""The second error code in the results of ShareFetch."""


def errors_of(response: Message) -> list[int]:
    """Every error code other than 0 in a response, each once, in the order of the fields."""
    codes: dict[int, None] = {}
    _compile_collector(response.schema(), response.NAME)((response,), codes)
    return list(codes)


@cache
def _compile_collector(schema: MessageSchema, struct: str) -> Callable[[Iterable[Any], dict[int, None]], None]:
    """A function that adds the codes in structs of one type to an ordered set. Every logged response passes it."""
    steps = [
        (field.attribute, isinstance(field.type, ArrayType), child and _compile_collector(schema, child.name))
        for field in fields_with_errors(schema, struct)
        for child in [schema.struct_of(field)]
    ]

    def collect_own(items: Iterable[Any], codes: dict[int, None]) -> None:
        for item in items:
            if item.error_code:
                codes[item.error_code] = None

    def collect(items: Iterable[Any], codes: dict[int, None]) -> None:
        for item in items:
            for attribute, is_array, collect_children in steps:
                if not (value := getattr(item, attribute)):
                    continue
                if collect_children is None:
                    codes[value] = None
                else:
                    collect_children(value if is_array else (value,), codes)

    return collect_own if steps == [("error_code", False, None)] else collect


@cache
def fields_with_errors(schema: MessageSchema, struct: str) -> tuple[FieldSpec, ...]:
    """The fields that are an error code or contain one. Most of a long response has none, and need not be searched."""
    return tuple(field for field in schema.struct(struct).fields if leads_to_error(field, schema))


def leads_to_error(field: FieldSpec, schema: MessageSchema) -> bool:
    """Whether the field is an error code or contains one."""
    child = schema.struct_of(field)
    if child is None:
        return field.name in (ERROR_CODE, PARTITION_ERROR_CODE, ACKNOWLEDGE_ERROR_CODE)
    return any(leads_to_error(field, schema) for field in child.fields)
