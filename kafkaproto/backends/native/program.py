"""Converts a layout into the tuples from which the C codec builds its own. ``layout.c`` reads them by position.

A *layout* describes the bytes of one version of a message, as a tree with a *node* for the type of each field.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import NamedTuple

from kafkaproto.backends.native import _native
from kafkaproto.layout import nodes
from kafkaproto.messages.base import Struct

Classes = Mapping[str, type[Struct]]
"""The class of each struct, by its name."""

# The enum Kind of native.h: the scalars in their order, then these. _REST is the number of bytes after a frame's body.
_SCALAR_KINDS = {scalar: kind for kind, scalar in enumerate(nodes.Scalar)}
_TEXT, _BLOB, _ARRAY, _NULLABLE_STRUCT, _STRUCT, _REST = range(len(_SCALAR_KINDS), len(_SCALAR_KINDS) + 6)

# The enum Blank of native.h: how a field's default is created.
_CONSTANT, _EMPTY_ARRAY, _NEW_STRUCT = range(3)


class _Node(NamedTuple):
    """The encoding of a value. ``inner`` is an array's element or a struct's description."""

    kind: int
    compact: bool = False
    nullable: bool = False
    inner: _Node | _Struct | None = None


class _Field(NamedTuple):
    """An attribute of a struct."""

    attribute: str
    node: _Node | None = None
    """The field's encoding, or ``None`` if the field is not on the wire."""
    blank: int = _CONSTANT
    """How the default is created: ``_CONSTANT``, ``_EMPTY_ARRAY`` or ``_NEW_STRUCT``."""
    value: object = None
    """The constant default, or the description of the default struct."""
    ignorable: bool = False
    """Whether a version that lacks the field may drop a value other than the default."""
    tag: int = 0
    """The tag, which only a tagged field uses."""
    json_name: str = ""


class _Struct(NamedTuple):
    """A class and its fields, grouped as in `nodes.Struct` and `nodes.TagSection`."""

    type: type
    fields: tuple[_Field, ...] = ()
    absent: tuple[_Field, ...] = ()
    """The fields that are not on the wire, and get their defaults."""
    tagged: tuple[_Field, ...] = ()
    elsewhere: tuple[int, ...] = ()
    """The tags that only other versions define, which are rejected."""
    flexible: bool = False


def program(layout: nodes.Layout, classes: Classes) -> _native.Program:
    """Build the program whose ``decode`` and ``encode`` read and write this version of a message."""
    return _native.Program(_convert_struct(layout.root, classes))


def frame_reader(
    header: nodes.Layout, body: nodes.Layout, classes: tuple[Classes, Classes], holder: type
) -> _native.Program:
    """Build the program whose ``decode_frame`` reads a whole frame into a ``holder``.

    ``classes`` has the classes of the header and those of the body.
    """
    header_classes, body_classes = classes
    fields = (
        _Field("header", _convert_node(header.root, header_classes)),
        _Field("body", _convert_node(body.root, body_classes)),
        _Field("trailing", _Node(_REST)),
    )
    header_version = _Field("header_version", value=header.version)
    return _native.Program(_Struct(holder, fields, absent=(header_version,)))


def frame_writer(
    header: nodes.Layout, body: nodes.Layout, classes: tuple[Classes, Classes], values: nodes.HeaderValues
) -> _native.Program:
    """Build the program whose ``encode_frame`` writes a whole frame."""
    header_classes, body_classes = classes
    header_struct = _convert_struct(header.root, header_classes)
    defaults = header_classes[header.root.name]()

    def find_source(attribute: str) -> tuple[int | str | None, object]:
        """Return the pair that ``header.c`` describes."""
        if attribute in values.constants:
            return None, values.constants[attribute]
        if attribute in values.arguments:
            return values.arguments.index(attribute), None
        return attribute, getattr(defaults, attribute)

    fields = (*header_struct.fields, *header_struct.absent, *header_struct.tagged)
    sources = tuple(find_source(field.attribute) for field in fields)
    return _native.Program(_convert_struct(body.root, body_classes), header_struct, sources)


def _convert_struct(node: nodes.Struct, classes: Classes) -> _Struct:
    tags = node.tags or nodes.TagSection(fields=(), elsewhere=frozenset())
    return _Struct(
        classes[node.name],
        fields=tuple(_convert_field(field, classes) for field in node.fields),
        absent=tuple(_convert_absent_field(field, classes) for field in node.absent),
        tagged=tuple(_convert_tagged_field(field, classes) for field in tags.fields),
        elsewhere=tuple(tags.elsewhere),
        flexible=node.tags is not None,
    )


def _convert_field(field: nodes.Field, classes: Classes) -> _Field:
    return _Field(field.attribute, _convert_node(field.node, classes), json_name=field.json_name)


def _convert_absent_field(field: nodes.Absent, classes: Classes) -> _Field:
    blank, value = _convert_default(field.default, field.struct, classes)
    return _Field(field.attribute, blank=blank, value=value, ignorable=field.ignorable)


def _convert_tagged_field(tagged: nodes.TaggedField, classes: Classes) -> _Field:
    field = tagged.field
    blank, value = _convert_default(field.default, nodes.find_struct_name(field.node), classes)
    return _convert_field(field, classes)._replace(blank=blank, value=value, tag=tagged.tag)


def _convert_node(node: nodes.Node, classes: Classes) -> _Node:
    match node:
        case nodes.Fixed():
            return _Node(_SCALAR_KINDS[node.scalar])
        case nodes.Text():
            return _Node(_TEXT, node.compact, node.nullable)
        case nodes.Blob():
            return _Node(_BLOB, node.compact, node.nullable)
        case nodes.Array():
            return _Node(_ARRAY, node.compact, node.nullable, inner=_convert_node(node.element, classes))
        case nodes.NullableStruct():
            # The null marker of a tagged struct is a varint, like a compact length.
            return _Node(
                _NULLABLE_STRUCT, compact=node.tagged, nullable=True, inner=_convert_struct(node.struct, classes)
            )
        case nodes.Struct():
            return _Node(_STRUCT, inner=_convert_struct(node, classes))


def _convert_default(default: nodes.Default, struct_name: str, classes: Classes) -> tuple[int, object]:
    """Return the ``blank`` and ``value`` of a field with this default."""
    if default is nodes.Blank.EMPTY_ARRAY:
        return _EMPTY_ARRAY, None
    if default is nodes.Blank.NEW_STRUCT:
        return _NEW_STRUCT, _describe_default_struct(classes[struct_name]())
    return _CONSTANT, default


def _describe_default_struct(struct: Struct) -> _Struct:
    """Describe a struct with its default values, so that the C code can create new ones and compare with it."""
    fields = []
    for attribute in struct.FIELDS:
        value = getattr(struct, attribute)
        if isinstance(value, Struct):
            fields.append(_Field(attribute, blank=_NEW_STRUCT, value=_describe_default_struct(value)))
        elif value == []:
            fields.append(_Field(attribute, blank=_EMPTY_ARRAY, value=value))
        else:
            fields.append(_Field(attribute, blank=_CONSTANT, value=value))
    return _Struct(type(struct), absent=tuple(fields))
