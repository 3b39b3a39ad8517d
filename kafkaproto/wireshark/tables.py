"""Writes the dissector: every version of every request and response as tables of Lua, and the interpreter after them.

``dissector.lua`` documents the tables. Equal structs of several versions share a row.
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

_HEAD = """\
-- Kafka's protocol for Wireshark, written by "kafkaproto wireshark". Put this file into Wireshark's folder for personal
-- plugins (Help > About Wireshark > Folders), or name it: tshark -X lua_script:kafkaproto.lua
"""

_NAMES: Mapping[type[IntEnum], str] = {ErrorCode: "errors", ApiKey: "apis"}


def dissector(schemas: SchemaSet) -> str:
    """The text of ``kafkaproto.lua`` for these definitions."""
    tables = _Tables()
    apis = [_api(tables, schemas, key) for key in sorted(_api_keys(schemas) | _api_keys(removed_schemas()))]
    names = ", ".join(f"{name} = {_names(which)}" for which, name in _NAMES.items())
    interpreter = files(__package__).joinpath("dissector.lua").read_text("utf-8")
    return "\n".join(
        [
            _HEAD,
            f"local NAMES = {{{names}}}",
            *_table("FIELDS", tables.fields),
            *_table("STRUCTS", tables.structs),
            *_table("APIS", apis),
            interpreter,
        ]
    )


def _table(name: str, rows: Iterable[str]) -> Iterator[str]:
    yield f"local {name} = {{"
    yield from (f"{row}," for row in rows)
    yield "}"


def _names(which: type[IntEnum]) -> str:
    return "{" + ",".join(f'[{member.value}]="{member.name}"' for member in which) + "}"


def _api_keys(schemas: SchemaSet) -> set[int]:
    found = (schemas.schema(name) for name in schemas.names)
    return {
        definition.api_key
        for definition in found
        if definition.kind is MessageKind.REQUEST and definition.api_key is not None and definition.valid_versions
    }


def _api(tables: _Tables, schemas: SchemaSet, key: int) -> str:
    """One API: its name, the header and body structs of each request and response version, and labels by version."""
    removed = api_versions(removed_schemas(), key)
    name, requests, responses = "", list[str](), list[str]()
    for version in sorted({*removed, *api_versions(schemas, key)}):
        definitions = schemas_for(schemas, key, version).definitions
        name = definitions.by_key(MessageKind.REQUEST, key).name.removesuffix("Request")
        for kind, rows in ((MessageKind.REQUEST, requests), (MessageKind.RESPONSE, responses)):
            body = definitions.by_key(kind, key)
            if version in body.valid_versions:
                header = tables.message(*frames.header_of(definitions, body, version))
                rows.append(f"[{version}]={{{header},{tables.message(body, version)}}}")
    labels = [f'[{version}]="{LABEL}"' for version in removed]
    columns = ",".join(f"{{{','.join(rows)}}}" for rows in (requests, responses, labels))
    return f'[{key}]={{"{name}",{columns}}}'


class _Tables:
    """The fields and structs collected so far, each a row of its table. Rows count from 1, as in Lua."""

    def __init__(self) -> None:
        self._fields: dict[str, int] = {}
        self._structs: dict[str, int] = {}

    @property
    def fields(self) -> Iterable[str]:
        return self._fields

    @property
    def structs(self) -> Iterable[str]:
        return self._structs

    def message(self, schema: MessageSchema, version: int) -> int:
        # The fields of headers have no message before them, so that a filter finds requests and responses alike.
        is_header = schema.kind is MessageKind.HEADER
        around = 0 if is_header else self._field(0, snake_case(schema.name), "none")
        return self._struct(resolve(schema, version).root, around)

    def _struct(self, struct: nodes.Struct, around: int) -> int:
        fields = ",".join(self._node(field.node, field.attribute, around) for field in struct.fields)
        tagged = () if struct.tags is None else struct.tags.fields
        tags = ",".join(
            f"[{tagged_field.tag}]={self._node(tagged_field.field.node, tagged_field.field.attribute, around)}"
            for tagged_field in tagged
        )
        row = f"{{{{{fields}}}}}" if struct.tags is None else f"{{{{{fields}}},{{{tags}}}}}"
        return self._structs.setdefault(row, len(self._structs) + 1)

    def _node(self, node: nodes.Node, name: str, around: int) -> str:
        match node:
            case nodes.Fixed():
                return f'{{"n",{self._field(around, name, node.scalar.value)}}}'
            case nodes.Text():
                return f'{{"{"S" if node.compact else "s"}",{self._field(around, name, "string")}}}'
            case nodes.Blob():
                return f'{{"{"B" if node.compact else "b"}",{self._field(around, name, "bytes")}}}'
            case nodes.Array():
                return f'{{"{"A" if node.compact else "a"}",{self._node(node.element, name, around)}}}'
            case nodes.NullableStruct():
                field = self._field(around, name, "none")
                return f'{{"{"O" if node.tagged else "o"}",{field},{self._struct(node.struct, field)}}}'
            case nodes.Struct():
                field = self._field(around, name, "none")
                return f'{{"r",{field},{self._struct(node, field)}}}'

    def _field(self, around: int, name: str, kind: str) -> int:
        """The row of a field. ``around`` is that of the struct with this field, and 0 for messages and in headers."""
        shown = name if around else name.removeprefix("request_")
        names = f',"{_NAMES[MEANINGS[name]]}"' if name in MEANINGS else ""
        row = f'{{{around},"{shown}","{kind}"{names}}}'
        return self._fields.setdefault(row, len(self._fields) + 1)
