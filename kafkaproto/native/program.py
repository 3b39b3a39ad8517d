"""Turns a layout into the tuples that the C code makes its own layout of. ``layout.c`` reads them."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, NamedTuple

from kafkaproto.layout import nodes
from kafkaproto.messages.base import Struct
from kafkaproto.native import _native

Classes = Mapping[str, type[Struct]]
"""The class of each struct, by its name."""

_FIXED = {scalar: kind for kind, scalar in enumerate(nodes.Scalar)}
_TEXT, _BLOB, _ARRAY, _NULLABLE_STRUCT, _STRUCT, _REST = range(len(_FIXED), len(_FIXED) + 6)
"""The enum ``Kind`` of ``native.h``."""

_CONSTANT, _EMPTY_ARRAY, _NEW_STRUCT = range(3)
"""The enum ``Blank`` of ``native.h``."""


class _Node(NamedTuple):
    kind: int
    compact: bool = False
    nullable: bool = False
    inner: _Node | _Struct | None = None


class _Field(NamedTuple):
    attribute: str
    node: _Node | None
    blank: int = _CONSTANT
    value: object = None
    ignorable: bool = False
    tag: int = 0
    json_name: str = ""


class _Struct(NamedTuple):
    type: type
    fields: tuple[_Field, ...] = ()
    absent: tuple[_Field, ...] = ()
    tagged: tuple[_Field, ...] = ()
    elsewhere: tuple[int, ...] = ()
    flexible: bool = False


def program(layout: nodes.Layout, classes: Classes) -> _native.Program:
    """Reads and writes this version of the message with ``decode`` and ``encode``."""
    return _native.Program(_struct(layout.root, classes))


def frame_reader(
    header: nodes.Layout, body: nodes.Layout, classes: tuple[Classes, Classes], holder: type
) -> _native.Program:
    """Reads whole frames into a ``holder`` with ``decode_frame``. ``classes`` are those of the header and the body."""
    parts = (
        _Field("header", _Node(_STRUCT, inner=_struct(header.root, classes[0]))),
        _Field("body", _Node(_STRUCT, inner=_struct(body.root, classes[1]))),
        _Field("trailing", _Node(_REST)),
    )
    return _native.Program(_Struct(holder, parts, (_Field("header_version", None, value=header.version),)))


def frame_writer(
    header: nodes.Layout, body: nodes.Layout, classes: tuple[Classes, Classes], values: Mapping[str, str]
) -> _native.Program:
    """Writes whole frames with ``encode_frame``.

    ``values`` has an expression for each attribute of the header: a number, or the name of an argument that
    ``encode_frame`` gets after the message.
    """
    assert not (header.root.tags and header.root.tags.fields)
    expressions = [values[field.attribute] for field in header.root.fields]
    given = tuple(None if expression.isidentifier() else int(expression) for expression in expressions)
    return _native.Program(_struct(body.root, classes[1]), _struct(header.root, classes[0]), given)


def _struct(node: nodes.Struct, classes: Classes) -> _Struct:
    tags = node.tags or nodes.TagSection((), frozenset())
    return _Struct(
        classes[node.name],
        tuple(_Field(field.attribute, _node(field.node, classes), json_name=field.json_name) for field in node.fields),
        tuple(
            _Field(absent.attribute, None, *_blank(absent.default, absent.struct, classes), absent.ignorable)
            for absent in node.absent
        ),
        tuple(_tagged(field, classes) for field in tags.fields),
        tuple(tags.elsewhere),
        node.tags is not None,
    )


def _tagged(tagged: nodes.TaggedField, classes: Classes) -> _Field:
    field = tagged.field
    inner = field.node.struct if isinstance(field.node, nodes.NullableStruct) else field.node
    struct = inner.name if isinstance(inner, nodes.Struct) else ""
    blank = _blank(field.default, struct, classes)
    return _Field(field.attribute, _node(field.node, classes), *blank, tag=tagged.tag, json_name=field.json_name)


def _node(node: nodes.Node, classes: Classes) -> _Node:
    match node:
        case nodes.Fixed():
            return _Node(_FIXED[node.scalar])
        case nodes.Text():
            return _Node(_TEXT, node.compact, node.nullable)
        case nodes.Blob():
            return _Node(_BLOB, node.compact, node.nullable)
        case nodes.Array():
            return _Node(_ARRAY, node.compact, node.nullable, _node(node.element, classes))
        case nodes.NullableStruct():
            return _Node(_NULLABLE_STRUCT, node.tagged, True, _struct(node.struct, classes))
        case nodes.Struct():
            return _Node(_STRUCT, inner=_struct(node, classes))


def _blank(default: nodes.Default, struct: str, classes: Classes) -> tuple[int, Any]:
    if default is nodes.Blank.EMPTY_ARRAY:
        return _EMPTY_ARRAY, None
    if default is nodes.Blank.NEW_STRUCT:
        return _NEW_STRUCT, _unset(classes[struct]())
    return _CONSTANT, default


def _unset(value: Struct) -> _Struct:
    """Describes a struct with its default values, so that the C code can make new ones and compare with it."""
    fields = []
    for attribute in value.FIELDS:
        held = getattr(value, attribute)
        if isinstance(held, Struct):
            fields.append(_Field(attribute, None, _NEW_STRUCT, _unset(held)))
        else:
            fields.append(_Field(attribute, None, _EMPTY_ARRAY if held == [] else _CONSTANT, held))
    return _Struct(type(value), absent=tuple(fields))
