"""The base classes of all messages and of the structs in them."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from operator import attrgetter
from types import MappingProxyType
from typing import TYPE_CHECKING, Any, ClassVar, NamedTuple
from uuid import UUID

if TYPE_CHECKING:
    from kafkaproto.schema.model import MessageSchema

UNSET: Any = object()
"""Marks a default that is created per object: an empty list or a new struct."""

ZERO_UUID = UUID(int=0)
"""The default of uuid fields."""

_MAX_REPR_BYTES = 256
"""A repr shows only the length of longer bytes."""


class UnknownTag(NamedTuple):
    """An unknown tagged field, with its bytes unchanged."""

    tag: int
    data: bytes


class Struct:
    """The base of messages and of the structs in them.

    Two objects are equal if they have the same class and equal fields, including unknown tagged fields (KIP-482).
    """

    __slots__ = ("unknown_tagged_fields",)
    FIELDS: ClassVar[tuple[str, ...]] = ()
    """Attribute names in the order of the definition, without ``unknown_tagged_fields``."""

    unknown_tagged_fields: Sequence[UnknownTag]

    _get_values: ClassVar[Callable[[Any], Any]]

    def __init_subclass__(cls) -> None:
        # This gets all fields in one call in C, since tests of messages spend most of their time on equality.
        cls._get_values = attrgetter("__class__", *cls.FIELDS)

    def __eq__(self, other: object) -> bool:
        if not isinstance(other, Struct) or other.__class__ is not self.__class__:
            return NotImplemented
        # The getter is not a method, so it is read from the class and passed the object.
        get_values = type(self)._get_values
        if get_values(self) != get_values(other):
            return False
        return _have_equal_tags(self.unknown_tagged_fields, other.unknown_tagged_fields)

    __hash__ = None  # type: ignore[assignment]

    def __repr__(self) -> str:
        """Return the call that creates an equal object, without the fields that have their default value.

        Long byte strings show only their length, and secrets are ``[hidden]``.
        """
        # This is imported late, because only programs that print messages need it.
        from kafkaproto.schema.secrets import HIDDEN, hides_alone, may_be_in

        def get_sibling(name: str) -> object:
            return getattr(self, name, None)

        struct_name = type(self).__name__
        defaults = type(self).__init__.__kwdefaults__ or {}
        arguments = []
        for name in (*self.FIELDS, "unknown_tagged_fields"):
            value = getattr(self, name)
            if _is_default(value, defaults.get(name, UNSET)):
                continue
            if name == "unknown_tagged_fields":
                is_secret = may_be_in(struct_name)
            else:
                is_secret = hides_alone(struct_name, name, get_sibling)
            text = HIDDEN if is_secret and value is not None else _format_value(value)
            arguments.append(f"{name}={text}")
        return f"{struct_name}({', '.join(arguments)})"


def _have_equal_tags(tags: object, other_tags: object) -> bool:
    """Whether the tagged fields are equal. One side may be a list and the other a tuple."""
    if tags == other_tags:
        return True
    return isinstance(tags, list | tuple) and isinstance(other_tags, list | tuple) and list(tags) == list(other_tags)


def _is_default(value: object, default: object) -> bool:
    if default is not UNSET:
        return type(value) is type(default) and value == default
    if isinstance(value, Struct):
        # A repr omits every field that has its default.
        return repr(value) == f"{type(value).__name__}()"
    return value == []


def _format_value(value: object) -> str:
    if isinstance(value, bytes) and len(value) > _MAX_REPR_BYTES:
        return f"<{len(value)} bytes>"
    return repr(value)


class Message(Struct):
    """The base of all messages. A message has one class for all its versions."""

    __slots__ = ()
    NAME: ClassVar[str] = ""
    OVERLAY: ClassVar[str] = ""
    """The bundled overlay that defines the message. Empty for Kafka's own messages."""

    STRUCTS: ClassVar[Mapping[str, type[Struct]]] = MappingProxyType({})
    """The classes of the message's structs, by their names in the definition."""

    _schema: ClassVar[MessageSchema | None] = None

    @classmethod
    def schema(cls) -> MessageSchema:
        """Return the definition that the class was generated from."""
        if cls._schema is None:
            # The definition is loaded on first use, since many programs create messages and never need it.
            from kafkaproto.schema.definitions import bundled_definition

            cls._schema = bundled_definition(cls.NAME, cls.OVERLAY)
        return cls._schema

    @classmethod
    def bind(cls, schema: MessageSchema) -> None:
        """Set the definition of a class that was generated at run time."""
        cls._schema = schema


def link(message: type[Message], *structs: type[Struct]) -> None:
    """Link a message class to its struct classes. Each generated module ends with this call."""
    message.STRUCTS = MappingProxyType({struct.__name__: struct for struct in structs})
