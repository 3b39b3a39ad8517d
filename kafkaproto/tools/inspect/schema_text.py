"""Formats message definitions: a list of all messages, one message with all its versions, or one version's layout.

A *layout* has the fields of one version of a message, with their order and encoding.
"""

from __future__ import annotations

import uuid
from collections.abc import Iterable, Iterator

from kafkaproto.common.uuids import uuid_to_text
from kafkaproto.explanation.text import value_text
from kafkaproto.explanation.types import type_name
from kafkaproto.jsonform import JsonValue
from kafkaproto.layout import nodes
from kafkaproto.schema.model import ArrayType, DefaultForm, FieldSpec, FieldType, MessageSchema, StructSpec, StructType

Line = list[tuple[str, str]]
"""A line of output, as pairs of a style and a text."""

_INDENT = "  "
_COLUMN_GAP = "  "

_USUAL_DEFAULTS: tuple[object, ...] = (
    False,
    0,
    0.0,
    "",
    b"",
    uuid.UUID(int=0),
    nodes.Blank.EMPTY_ARRAY,
    nodes.Blank.NEW_STRUCT,
    DefaultForm.EMPTY_ARRAY,
    DefaultForm.NEW_STRUCT,
)
"""The defaults of fields that declare none. They are not shown."""


def table(heads: tuple[str, ...], rows: Iterable[tuple[str, ...]], styles: tuple[str, ...]) -> Iterator[Line]:
    """Yield a line with the column headings, and a line for each row. Each column is as wide as its widest entry."""
    all_rows = list(rows)
    widths = [max(map(len, column)) for column in zip(heads, *all_rows, strict=True)]
    headings = [heading.ljust(width) for heading, width in zip(heads, widths, strict=True)]
    yield [("head", _COLUMN_GAP.join(headings).rstrip())]
    for row in all_rows:
        yield [(style, cell.ljust(width) + _COLUMN_GAP) for style, cell, width in zip(styles, row, widths, strict=True)]


def facts(schema: MessageSchema) -> dict[str, JsonValue]:
    """Return a definition's properties other than its fields, by their JSON names."""
    return {
        "name": schema.name,
        "type": schema.kind.value,
        "apiKey": schema.api_key,
        "validVersions": str(schema.valid_versions),
        "flexibleVersions": str(schema.flexible_versions),
        "latestVersionUnstable": schema.latest_version_unstable,
        "listeners": list(schema.listeners),
        "file": schema.file,
    }


def list_lines(schemas: Iterable[MessageSchema]) -> Iterator[Line]:
    """Return the lines of a table with a row for each message."""
    return table(
        heads=("name", "type", "key", "versions", "flexible"),
        rows=map(_build_message_row, schemas),
        styles=("name", "type", "value", "value", "value"),
    )


def _build_message_row(schema: MessageSchema) -> tuple[str, ...]:
    api_key = "" if schema.api_key is None else str(schema.api_key)
    return schema.name, schema.kind.value, api_key, str(schema.valid_versions), str(schema.flexible_versions)


def definition_lines(schema: MessageSchema) -> Iterator[Line]:
    """Yield the lines of a message's definition: its title, its properties, and its fields with their versions."""
    about = f": {schema.about}" if schema.about else ""
    yield [("title", schema.name), ("note", about)]
    for key, value in facts(schema).items():
        is_in_title = key == "name"
        # False is compared by identity, since it equals 0, which is the API key of Produce.
        is_unset = value is False or value in (None, "", [])
        if not is_in_title and not is_unset:
            yield [("type", f"{_INDENT}{key}: "), ("value", _format_fact(value))]
    if schema.valid_versions:
        yield from table(
            heads=("field", "type", "versions", "more"),
            rows=_iter_definition_rows(schema, schema.root, depth=0),
            styles=("name", "type", "value", "note"),
        )


def _format_fact(value: JsonValue) -> str:
    if isinstance(value, list):
        return ", ".join(map(str, value))
    if value is True:
        return "true"
    return str(value)


def _iter_definition_rows(schema: MessageSchema, struct: StructSpec, depth: int) -> Iterator[tuple[str, ...]]:
    for spec in struct.fields:
        notes = ", ".join(_iter_field_notes(spec))
        yield _INDENT * depth + spec.name, _format_type(spec.type), str(spec.versions), notes

        element_type = spec.type.element if isinstance(spec.type, ArrayType) else spec.type
        if isinstance(element_type, StructType):
            yield from _iter_definition_rows(schema, schema.struct(element_type.name), depth + 1)


def _format_type(field_type: FieldType) -> str:
    """Return the type as a definition spells it, such as ``[]int32``."""
    if isinstance(field_type, ArrayType):
        return f"[]{_format_type(field_type.element)}"
    if isinstance(field_type, StructType):
        return field_type.name
    return field_type.value


def _iter_field_notes(spec: FieldSpec) -> Iterator[str]:
    if spec.nullable:
        yield f"nullable {spec.nullable}"
    if spec.tag is not None:
        yield f"tag {spec.tag} in {spec.tagged}"
    if spec.default not in _USUAL_DEFAULTS:
        yield f"default {default_text(spec.default)}"
    if spec.ignorable:
        yield "ignorable"


def layout_lines(layout: nodes.Layout) -> Iterator[Line]:
    """Yield the lines of one version's layout, with the fields in the order of their bytes.

    Each struct ends with its tagged fields, and then the fields that this version lacks.
    """
    flexibility = "flexible" if layout.flexible else "not flexible"
    yield [("title", f"{layout.message}, version {layout.version}"), ("note", f" ({flexibility})")]
    rows = list(_iter_struct_rows(layout.root, depth=0))
    if rows:
        yield from table(heads=("field", "type", "more"), rows=rows, styles=("name", "type", "note"))
    else:
        yield [("note", f"{_INDENT}no fields, no bytes")]


def _iter_struct_rows(struct: nodes.Struct, depth: int) -> Iterator[tuple[str, ...]]:
    indent = _INDENT * depth
    for field in struct.fields:
        yield from _iter_field_rows(field, depth)
    if struct.tags is not None:
        yield f"{indent}tagged fields", "unsigned varint", ""
        for tagged in struct.tags.fields:
            yield from _iter_field_rows(tagged.field, depth + 1, tag_note=f"tag {tagged.tag}")
    for absent in struct.absent:
        rule = "dropped if set" if absent.ignorable else "rejected if set"
        yield f"{indent}{absent.attribute}", "not in this version", f"{rule}{default_note(absent.default)}"


def _iter_field_rows(field: nodes.Field, depth: int, tag_note: str = "") -> Iterator[tuple[str, ...]]:
    note = f"{tag_note}{default_note(field.default)}".removeprefix(", ")
    yield _INDENT * depth + field.attribute, type_name(field.node), note
    struct = _find_nested_struct(field)
    if struct is not None:
        yield from _iter_struct_rows(struct, depth + 1)


def _find_nested_struct(field: nodes.Field) -> nodes.Struct | None:
    """Return the struct that the field holds, whether directly, as a nullable struct or as an array's element."""
    node = field.node
    if isinstance(node, nodes.Array):
        node = node.element
    if isinstance(node, nodes.NullableStruct):
        node = node.struct
    return node if isinstance(node, nodes.Struct) else None


def default_note(default: nodes.Default) -> str:
    """Return the note that follows a field's type, such as ``, default -1``. It is empty for a usual default."""
    return "" if default in _USUAL_DEFAULTS else f", default {default_text(default)}"


def default_text(default: nodes.Default | DefaultForm) -> str:
    """Format a default like the values of ``explain``. An empty array is ``[]``, and a new struct is ``{}``."""
    if isinstance(default, nodes.Blank | DefaultForm):
        return str(default.value)
    return value_text(default, full=True)


def layout_json(layout: nodes.Layout) -> dict[str, JsonValue]:
    """Return one version's layout as a JSON value, with the order and nesting of its fields."""
    return {
        "name": layout.message,
        "version": layout.version,
        "flexible": layout.flexible,
        **_build_struct_json(layout.root),
    }


def _build_struct_json(struct: nodes.Struct) -> dict[str, JsonValue]:
    members: dict[str, JsonValue] = {"fields": [_build_field_json(field) for field in struct.fields]}
    if struct.tags is not None:
        members["tagged"] = [{"tag": tagged.tag, **_build_field_json(tagged.field)} for tagged in struct.tags.fields]
    members["absent"] = [{"name": absent.name, "ignorable": absent.ignorable} for absent in struct.absent]
    return members


def _build_field_json(field: nodes.Field) -> dict[str, JsonValue]:
    members: dict[str, JsonValue] = {
        "name": field.name,
        "attribute": field.attribute,
        "jsonName": field.json_name,
        "type": type_name(field.node),
        "default": _build_default_json(field.default),
    }
    struct = _find_nested_struct(field)
    if struct is not None:
        members["struct"] = _build_struct_json(struct)
    return members


def _build_default_json(default: nodes.Default) -> JsonValue:
    match default:
        case uuid.UUID():
            return uuid_to_text(default)
        case bytes():
            return default.hex()
        case nodes.Blank():
            return [] if default is nodes.Blank.EMPTY_ARRAY else {}
        case _:
            return default
