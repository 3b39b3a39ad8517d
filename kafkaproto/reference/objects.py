"""Converts between message objects and the containers of the construct tree.

A field that the version lacks decodes as its default, and is omitted or rejected when encoding. A tagged field with its
default value is omitted.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from kafkaproto.errors import EncodeError, UnsupportedVersionError
from kafkaproto.layout import nodes
from kafkaproto.messages.base import Struct, UnknownTag
from kafkaproto.reference.tag_section import TAGGED

Classes = Mapping[str, type[Struct]]
"""The class of each struct of one message, and that of the message itself, by their names."""


def default_value(default: nodes.Default, struct: str, classes: Classes) -> Any:
    """A field's default. Each call creates new lists and structs."""
    if default is nodes.Blank.EMPTY_ARRAY:
        return []
    if default is nodes.Blank.NEW_STRUCT:
        return classes[struct]()
    return default


def field_default(field: nodes.Field, classes: Classes) -> Any:
    """The default of a field that the version has."""
    node = field.node.struct if isinstance(field.node, nodes.NullableStruct) else field.node
    return default_value(field.default, node.name if isinstance(node, nodes.Struct) else "", classes)


def to_object(node: nodes.Node, value: Any, classes: Classes) -> Any:
    """Convert what the tree parsed to the value in the message object."""
    if isinstance(node, nodes.Array):
        return value if value is None else [to_object(node.element, item, classes) for item in value]
    if isinstance(node, nodes.NullableStruct):
        return value if value is None else to_object(node.struct, value, classes)
    if not isinstance(node, nodes.Struct):
        return value
    made = object.__new__(classes[node.name])
    for field in node.fields:
        setattr(made, field.attribute, to_object(field.node, value[field.attribute], classes))
    for absent in node.absent:
        setattr(made, absent.attribute, default_value(absent.default, absent.struct, classes))
    made.unknown_tagged_fields = ()
    if node.tags is not None:
        section = value[TAGGED]
        for tagged in node.tags.fields:
            field = tagged.field
            if field.attribute in section["known"]:
                setattr(made, field.attribute, to_object(field.node, section["known"][field.attribute], classes))
            else:
                setattr(made, field.attribute, field_default(field, classes))
        if section["unknown"]:
            made.unknown_tagged_fields = tuple(UnknownTag(tag, data) for tag, data in section["unknown"])
    return made


class Writer:
    """Converts message objects to containers for the tree, and checks that the version can have their values."""

    def __init__(self, layout: nodes.Layout, classes: Classes) -> None:
        self.layout, self.classes = layout, classes

    def to_container(self, node: nodes.Node, value: Any, path: str = "") -> Any:
        """Convert a value.

        Raises ``EncodeError`` for a missing struct, and ``UnsupportedVersionError`` for a field of another version.
        """
        if isinstance(node, nodes.Array) and isinstance(node.element, nodes.Struct) and isinstance(value, list | tuple):
            return [self.to_container(node.element, item, f"{path}[{index}]") for index, item in enumerate(value)]
        if isinstance(node, nodes.NullableStruct):
            return value if value is None else self.to_container(node.struct, value, path)
        if not isinstance(node, nodes.Struct):
            return value
        wanted = self.classes[node.name]
        if not isinstance(value, wanted):
            raise EncodeError(f"{_shown(value)}, expected {wanted.__name__}", path, message=self.layout.message)
        self._check_absent(node, value, path)
        dot = f"{path}." if path else ""
        container = {
            field.attribute: self.to_container(field.node, getattr(value, field.attribute), dot + field.attribute)
            for field in node.fields
        }
        if node.tags is not None:
            known = {}
            for tagged in node.tags.fields:
                field = tagged.field
                held = getattr(value, field.attribute)
                if _differs(held, field_default(field, self.classes)):
                    known[field.attribute] = self.to_container(field.node, held, dot + field.attribute)
            container[TAGGED] = {"known": known, "unknown": self._unknown(value, path)}
        elif value.unknown_tagged_fields:
            raise EncodeError(
                f"unknown tagged fields, but version {self.layout.version} has no tag section",
                path,
                message=self.layout.message,
            )
        return container

    def _unknown(self, value: Struct, path: str) -> list[tuple[int, bytes]]:
        unknown: list[tuple[int, bytes]] = []
        held: object = value.unknown_tagged_fields or ()
        for item in held if isinstance(held, list | tuple) else [held]:
            match item:
                case (int() as tag, bytes() | bytearray() | memoryview() as data):
                    unknown.append((tag, bytes(data)))
                case _:
                    reason = f"{_shown(item)} among the unknown tagged fields, expected a tag and its bytes"
                    raise EncodeError(reason, path, message=self.layout.message)
        return unknown

    def _check_absent(self, node: nodes.Struct, value: Struct, path: str) -> None:
        for absent in node.absent:
            if absent.ignorable:
                continue
            default = default_value(absent.default, absent.struct, self.classes)
            if _differs(getattr(value, absent.attribute), default):
                where = f"{path}.{absent.attribute}" if path else absent.attribute
                raise UnsupportedVersionError(self.layout.message, self.layout.version, path=where)


def _differs(held: object, default: object) -> bool:
    # A tuple is written like a list, so it is compared like one.
    return (list(held) if isinstance(held, tuple) else held) != default


def _shown(value: object) -> str:
    return "null" if value is None else type(value).__name__
