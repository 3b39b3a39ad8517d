"""Generates the dissector: Lua tables for every version of every request and response, followed by the interpreter.

``dissector.lua`` documents the tables. Identical structs of several versions share a row.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from enum import IntEnum
from importlib.resources import files

from kafkaproto.explanation.tracing import MEANINGS
from kafkaproto.layout import nodes
from kafkaproto.layout.resolve import resolve
from kafkaproto.protocol import frames
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.removed_versions import LABEL, api_versions, removed_schemas, schemas_for
from kafkaproto.schema.model import MessageKind, MessageSchema
from kafkaproto.schema.names import snake_case
from kafkaproto.sets import SchemaSet

_FILE_COMMENT = """\
-- Kafka's protocol for Wireshark, written by "kafkaproto wireshark". Put this file into Wireshark's folder for personal
-- plugins (Help > About Wireshark > Folders), or name it: tshark -X lua_script:kafkaproto.lua
"""

_ENUM_TABLES: Mapping[type[IntEnum], str] = {ErrorCode: "errors", ApiKey: "apis"}
"""The name of each enum's table within the Lua table ``NAMES``."""

_NO_PARENT = 0
"""The parent row of messages and of the fields in headers. Real rows count from 1."""

# The letters by which ``dissector.lua`` knows the forms of nodes.
_SCALAR = "n"
_STRING = "s"
_BYTES = "b"
_ARRAY = "a"
_NULLABLE_STRUCT = "o"
_STRUCT = "r"


def dissector(schemas: SchemaSet) -> str:
    """Return the text of ``kafkaproto.lua`` for these definitions."""
    tables = _Tables()
    api_keys = _collect_api_keys(schemas) | _collect_api_keys(removed_schemas())
    api_rows = [_add_api(tables, schemas, api_key) for api_key in sorted(api_keys)]
    enums = ", ".join(f"{name} = {_format_enum(enum)}" for enum, name in _ENUM_TABLES.items())
    interpreter = files(__package__).joinpath("dissector.lua").read_text("utf-8")
    return "\n".join(
        [
            _FILE_COMMENT,
            f"local NAMES = {_format_table(enums)}",
            *_declare_table("FIELDS", tables.fields),
            *_declare_table("STRUCTS", tables.structs),
            *_declare_table("APIS", api_rows),
            interpreter,
        ]
    )


def _declare_table(name: str, rows: Iterable[str]) -> Iterator[str]:
    """Yield the lines that declare a local Lua table, with a line for each row."""
    yield f"local {name} = {{"
    yield from (f"{row}," for row in rows)
    yield "}"


def _format_table(*items: str | int) -> str:
    """Return a Lua table constructor. Each item is a number or Lua source text."""
    return "{" + ",".join(map(str, items)) + "}"


def _quote(text: str) -> str:
    return f'"{text}"'


def _format_enum(enum: type[IntEnum]) -> str:
    entries = [f"[{member.value}]={_quote(member.name)}" for member in enum]
    return _format_table(*entries)


def _collect_api_keys(schemas: SchemaSet) -> set[int]:
    """Return the keys of the APIs whose request has at least one version."""
    api_keys = set()
    for name in schemas.names:
        schema = schemas.schema(name)
        if schema.kind is MessageKind.REQUEST and schema.api_key is not None and schema.valid_versions:
            api_keys.add(schema.api_key)
    return api_keys


def _add_api(tables: _Tables, schemas: SchemaSet, api_key: int) -> str:
    """Add the fields and structs of an API's messages to ``tables``, and return its row of ``APIS``.

    The row has the API's name, the header and body structs of each request and response version, and the labels of the
    removed versions.
    """
    removed_versions = api_versions(removed_schemas(), api_key)
    name = ""
    requests: list[str] = []
    responses: list[str] = []
    for version in sorted({*removed_versions, *api_versions(schemas, api_key)}):
        definitions = schemas_for(schemas, api_key, version).definitions
        name = definitions.by_key(MessageKind.REQUEST, api_key).name.removesuffix("Request")
        for kind, entries in ((MessageKind.REQUEST, requests), (MessageKind.RESPONSE, responses)):
            body = definitions.by_key(kind, api_key)
            if version in body.valid_versions:
                header, header_version = frames.header_of(definitions, body, version)
                header_row = tables.add_message(header, header_version)
                body_row = tables.add_message(body, version)
                entries.append(f"[{version}]={_format_table(header_row, body_row)}")

    labels = [f"[{version}]={_quote(LABEL)}" for version in removed_versions]
    row = _format_table(_quote(name), _format_table(*requests), _format_table(*responses), _format_table(*labels))
    return f"[{api_key}]={row}"


def _format_node(form: str, *items: str | int, is_flexible: bool = False) -> str:
    """Return a node of the given form, which is a letter. A capital letter selects the flexible encoding."""
    if is_flexible:
        form = form.upper()
    return _format_table(_quote(form), *items)


class _Tables:
    """Collects the distinct rows of the Lua tables ``FIELDS`` and ``STRUCTS``.

    Row numbers count from 1, as in Lua. A ``parent`` is the row in ``FIELDS`` of the enclosing message or struct.
    """

    def __init__(self) -> None:
        # Each of these maps the text of a row to its number.
        self._fields: dict[str, int] = {}
        self._structs: dict[str, int] = {}

    @property
    def fields(self) -> Iterable[str]:
        """The rows of ``FIELDS``, in order."""
        return self._fields

    @property
    def structs(self) -> Iterable[str]:
        """The rows of ``STRUCTS``, in order."""
        return self._structs

    def add_message(self, schema: MessageSchema, version: int) -> int:
        """Add one version of a message, and return the row of its root struct."""
        if schema.kind is MessageKind.HEADER:
            # Header fields have no message name in their path, so that one filter finds requests and responses.
            parent = _NO_PARENT
        else:
            parent = self._add_field(_NO_PARENT, snake_case(schema.name), field_type="none")
        return self._add_struct(resolve(schema, version).root, parent)

    def _add_struct(self, struct: nodes.Struct, parent: int) -> int:
        """Add a struct with all of its fields, and return its row."""
        field_nodes = [self._add_node(field.node, field.attribute, parent) for field in struct.fields]
        columns = [_format_table(*field_nodes)]
        if struct.tags is not None:
            tagged_nodes = []
            for tagged in struct.tags.fields:
                node = self._add_node(tagged.field.node, tagged.field.attribute, parent)
                tagged_nodes.append(f"[{tagged.tag}]={node}")
            columns.append(_format_table(*tagged_nodes))
        return _intern_row(self._structs, _format_table(*columns))

    def _add_node(self, node: nodes.Node, name: str, parent: int) -> str:
        """Add the fields and structs of a node, and return the node as Lua source text."""
        match node:
            case nodes.Fixed():
                field_row = self._add_field(parent, name, field_type=node.scalar.value)
                return _format_node(_SCALAR, field_row)
            case nodes.Text():
                field_row = self._add_field(parent, name, field_type="string")
                return _format_node(_STRING, field_row, is_flexible=node.compact)
            case nodes.Blob():
                field_row = self._add_field(parent, name, field_type="bytes")
                return _format_node(_BYTES, field_row, is_flexible=node.compact)
            case nodes.Array():
                element = self._add_node(node.element, name, parent)
                return _format_node(_ARRAY, element, is_flexible=node.compact)
            case nodes.NullableStruct():
                field_row = self._add_field(parent, name, field_type="none")
                struct_row = self._add_struct(node.struct, field_row)
                return _format_node(_NULLABLE_STRUCT, field_row, struct_row, is_flexible=node.tagged)
            case nodes.Struct():
                field_row = self._add_field(parent, name, field_type="none")
                struct_row = self._add_struct(node, field_row)
                return _format_node(_STRUCT, field_row, struct_row)

    def _add_field(self, parent: int, name: str, field_type: str) -> int:
        """Add a field, and return its row. The type ``none`` is for messages and structs, which have no value."""
        # The request header's request_api_key and request_api_version get names that also suit a response.
        display_name = name.removeprefix("request_") if parent == _NO_PARENT else name
        columns: list[str | int] = [parent, _quote(display_name), _quote(field_type)]
        if name in MEANINGS:
            enum_table = _ENUM_TABLES[MEANINGS[name]]
            columns.append(_quote(enum_table))
        return _intern_row(self._fields, _format_table(*columns))


def _intern_row(numbers_by_row: dict[str, int], row: str) -> int:
    """Add the row unless an equal one exists, and return its number."""
    return numbers_by_row.setdefault(row, len(numbers_by_row) + 1)
