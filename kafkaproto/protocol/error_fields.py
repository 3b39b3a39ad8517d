"""Finds the error codes at any depth of a response."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from functools import cache
from typing import Any

from kafkaproto.messages.base import Message
from kafkaproto.schema.model import ArrayType, FieldSpec, MessageSchema

ERROR_CODE = "ErrorCode"
PARTITION_ERROR_CODE = "PartitionErrorCode"
"""The name of the error code in the results of AddPartitionsToTxn."""
ACKNOWLEDGE_ERROR_CODE = "AcknowledgeErrorCode"
"""The name of the second error code in the results of ShareFetch."""

_Collector = Callable[[Iterable[Any], dict[int, None]], None]
"""A function that adds the error codes of some structs to a dict, which serves as an ordered set."""


def errors_of(response: Message) -> list[int]:
    """Return the distinct non-zero error codes in a response, in field order."""
    codes: dict[int, None] = {}
    collect = _compile_collector(response.schema(), response.NAME)
    collect((response,), codes)
    return list(codes)


@cache
def _compile_collector(schema: MessageSchema, struct_name: str) -> _Collector:
    """Build the collector for one struct type. It is cached, because every logged response is searched."""
    # Each step has an attribute name, whether the field is an array, and the collector of its struct type, if any.
    # Plain tuples unpack faster than named ones.
    steps: list[tuple[str, bool, _Collector | None]] = []
    for field in fields_with_errors(schema, struct_name):
        child = schema.struct_of(field)
        child_collector = None if child is None else _compile_collector(schema, child.name)
        steps.append((field.attribute, isinstance(field.type, ArrayType), child_collector))

    def collect_own_codes(structs: Iterable[Any], codes: dict[int, None]) -> None:
        for struct in structs:
            if struct.error_code:
                codes[struct.error_code] = None

    def collect_recursively(structs: Iterable[Any], codes: dict[int, None]) -> None:
        for struct in structs:
            for attribute, is_array, collect_children in steps:
                value = getattr(struct, attribute)
                if not value:
                    continue
                if collect_children is None:
                    codes[value] = None
                elif is_array:
                    collect_children(value, codes)
                else:
                    collect_children((value,), codes)

    # A struct whose only relevant field is its own error code gets the faster collector.
    has_only_error_code = steps == [("error_code", False, None)]
    return collect_own_codes if has_only_error_code else collect_recursively


@cache
def fields_with_errors(schema: MessageSchema, struct: str) -> tuple[FieldSpec, ...]:
    """Return the fields of a struct that are or contain an error code.

    Most fields of a long response contain none, so a search can skip them.
    """
    return tuple(field for field in schema.struct(struct).fields if leads_to_error(field, schema))


def leads_to_error(field: FieldSpec, schema: MessageSchema) -> bool:
    """Return whether a field is an error code or contains one at any depth."""
    child = schema.struct_of(field)
    if child is None:
        return field.name in (ERROR_CODE, PARTITION_ERROR_CODE, ACKNOWLEDGE_ERROR_CODE)
    return any(leads_to_error(child_field, schema) for child_field in child.fields)
