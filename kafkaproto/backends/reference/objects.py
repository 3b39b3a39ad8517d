"""Converts between message objects and the containers of the construct tree.

A field that the version lacks decodes as its default, and is omitted or rejected when encoding. A tagged field with its
default value is omitted.

A *layout* describes the bytes of one version of a message, as a tree with a *node* for the type of each field.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from kafkaproto.backends.reference.tag_section import TAGGED
from kafkaproto.errors import EncodeError, UnsupportedVersionError
from kafkaproto.layout import nodes
from kafkaproto.messages.base import Struct, UnknownTag

Classes = Mapping[str, type[Struct]]
"""The class of each struct of one message, and that of the message itself, by their names."""


def default_value(default: nodes.Default, struct: str, classes: Classes) -> object:
    """Return the value of a default. Each call creates a new list, or a new struct of the class named ``struct``."""
    if default is nodes.Blank.EMPTY_ARRAY:
        return []
    if default is nodes.Blank.NEW_STRUCT:
        return classes[struct]()
    return default


def field_default(field: nodes.Field, classes: Classes) -> object:
    """Return the default of a field that the version has."""
    return default_value(field.default, nodes.find_struct_name(field.node), classes)


def to_object(node: nodes.Node, value: Any, classes: Classes) -> Any:
    """Convert a value that the tree parsed to the value in the message object."""
    if isinstance(node, nodes.Struct):
        return _build_struct(node, value, classes)
    if value is None:
        return None
    if isinstance(node, nodes.Array):
        return [to_object(node.element, item, classes) for item in value]
    if isinstance(node, nodes.NullableStruct):
        return _build_struct(node.struct, value, classes)
    return value


def _build_struct(node: nodes.Struct, container: Mapping[str, Any], classes: Classes) -> Struct:
    # Every attribute is set below, so the constructor is skipped.
    struct = object.__new__(classes[node.name])
    for field in node.fields:
        setattr(struct, field.attribute, to_object(field.node, container[field.attribute], classes))
    for absent in node.absent:
        setattr(struct, absent.attribute, default_value(absent.default, absent.struct, classes))
    struct.unknown_tagged_fields = ()
    if node.tags is None:
        return struct

    known_values = container[TAGGED]["known"]
    for _, field in node.tags.fields:
        if field.attribute in known_values:
            value = to_object(field.node, known_values[field.attribute], classes)
        else:
            value = field_default(field, classes)
        setattr(struct, field.attribute, value)
    struct.unknown_tagged_fields = tuple(UnknownTag(tag, data) for tag, data in container[TAGGED]["unknown"])
    return struct


class Writer:
    """Converts message objects to containers for the tree, and checks that the version can carry their values."""

    def __init__(self, layout: nodes.Layout, classes: Classes) -> None:
        self.layout = layout
        self.classes = classes

    def to_container(self, node: nodes.Node, value: object, path: str = "") -> Any:
        """Convert the value at ``path``. A value that contains no struct is returned as it is, for the tree to check.

        Raises ``EncodeError`` for a missing struct, and ``UnsupportedVersionError`` for a field of another version.
        """
        if isinstance(node, nodes.Struct):
            return self._convert_struct(node, value, path)
        if isinstance(node, nodes.NullableStruct) and value is not None:
            return self._convert_struct(node.struct, value, path)
        if isinstance(node, nodes.Array) and isinstance(node.element, nodes.Struct) and isinstance(value, list | tuple):
            return [self._convert_struct(node.element, item, f"{path}[{index}]") for index, item in enumerate(value)]
        return value

    def _convert_struct(self, node: nodes.Struct, struct: object, path: str) -> dict[str, object]:
        expected_class = self.classes[node.name]
        if not isinstance(struct, expected_class):
            raise self._build_error(f"{_describe_type(struct)}, expected {expected_class.__name__}", path)
        self._check_absent_fields(node, struct, path)

        container = {field.attribute: self._convert_field(field, struct, path) for field in node.fields}
        if node.tags is not None:
            container[TAGGED] = self._convert_tag_section(node.tags, struct, path)
        elif struct.unknown_tagged_fields:
            raise self._build_error(
                f"unknown tagged fields, but version {self.layout.version} has no tag section", path
            )
        return container

    def _convert_field(self, field: nodes.Field, struct: Struct, path: str) -> object:
        return self.to_container(field.node, getattr(struct, field.attribute), _join_path(path, field.attribute))

    def _convert_tag_section(self, section: nodes.TagSection, struct: Struct, path: str) -> dict[str, object]:
        known_values = {}
        for _, field in section.fields:
            if _differs(getattr(struct, field.attribute), field_default(field, self.classes)):
                known_values[field.attribute] = self._convert_field(field, struct, path)
        return {"known": known_values, "unknown": self._convert_unknown_tags(struct, path)}

    def _convert_unknown_tags(self, struct: Struct, path: str) -> list[tuple[int, bytes]]:
        # A program may have assigned anything. What is not a sequence is reported as an invalid item.
        assigned: object = struct.unknown_tagged_fields or ()
        items = assigned if isinstance(assigned, list | tuple) else [assigned]
        unknown_tags = []
        for item in items:
            match item:
                case (int() as tag, bytes() | bytearray() | memoryview() as data):
                    unknown_tags.append((tag, bytes(data)))
                case _:
                    reason = f"{_describe_type(item)} among the unknown tagged fields, expected a tag and its bytes"
                    raise self._build_error(reason, path)
        return unknown_tags

    def _check_absent_fields(self, node: nodes.Struct, struct: Struct, path: str) -> None:
        for absent in node.absent:
            if absent.ignorable:
                continue
            default = default_value(absent.default, absent.struct, self.classes)
            if _differs(getattr(struct, absent.attribute), default):
                field_path = _join_path(path, absent.attribute)
                raise UnsupportedVersionError(self.layout.message, self.layout.version, path=field_path)

    def _build_error(self, reason: str, path: str) -> EncodeError:
        return EncodeError(reason, path, message=self.layout.message)


def _join_path(path: str, attribute: str) -> str:
    return f"{path}.{attribute}" if path else attribute


def _differs(value: object, default: object) -> bool:
    # A tuple is written like a list, so it is compared like one.
    if isinstance(value, tuple):
        value = list(value)
    return value != default


def _describe_type(value: object) -> str:
    return "null" if value is None else type(value).__name__
