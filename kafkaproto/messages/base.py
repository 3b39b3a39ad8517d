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

    _values: ClassVar[Callable[[Any], Any]]

    def __init_subclass__(cls) -> None:
        # This gets all fields in one call in C, since tests of messages spend most of their time on equality.
        cls._values = attrgetter("__class__", *cls.FIELDS)

    def __eq__(self, other: object) -> bool:
        if not isinstance(other, Struct) or other.__class__ is not self.__class__:
            return NotImplemented
        # The getter is not a method, so it is read from the class and passed the object.
        values = type(self)._values
        return bool(values(self) == values(other)) and _same_tags(
            self.unknown_tagged_fields, other.unknown_tagged_fields
        )

    __hash__ = None  # type: ignore[assignment]

    def __repr__(self) -> str:
        """The call that makes an equal object. Fields with their default value are left out.

        Long byte strings show only their length, and secrets are ``[hidden]``.
        """
        # This is imported late, because only programs that print messages need it.
        from kafkaproto.secrets import HIDDEN, hides_alone, may_be_in

        def find(name: str) -> object:
            return getattr(self, name, None)

        kind = type(self).__name__
        defaults = type(self).__init__.__kwdefaults__ or {}
        shown = []
        for name in (*self.FIELDS, "unknown_tagged_fields"):
            value = getattr(self, name)
            if _is_default(value, defaults.get(name, UNSET)):
                continue
            hidden = may_be_in(kind) if name == "unknown_tagged_fields" else hides_alone(kind, name, find)
            shown.append(f"{name}={HIDDEN if hidden and value is not None else _shown(value)}")
        return f"{kind}({', '.join(shown)})"


def _same_tags(tags: object, other: object) -> bool:
    """Whether the tagged fields are equal. One may be a list and the other a tuple."""
    return tags == other or (
        isinstance(tags, list | tuple) and isinstance(other, list | tuple) and list(tags) == list(other)
    )


def _is_default(value: object, default: object) -> bool:
    if default is not UNSET:
        return type(value) is type(default) and value == default
    return repr(value) == f"{type(value).__name__}()" if isinstance(value, Struct) else value == []


def _shown(value: object) -> str:
    if isinstance(value, bytes) and len(value) > _MOST_SHOWN:
        return f"<{len(value)} bytes>"
    return repr(value)


_MOST_SHOWN = 256
"""Longer bytes are only counted in a repr."""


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
        """The definition that the class was made from."""
        if cls._schema is None:
            # The definition is loaded only now, since many programs make messages and never need it.
            from kafkaproto.schema.definitions import bundled_definition

            cls._schema = bundled_definition(cls.NAME, cls.OVERLAY)
        return cls._schema

    @classmethod
    def bind(cls, schema: MessageSchema) -> None:
        """Give the class its definition, if it was made at run time."""
        cls._schema = schema


def link(message: type[Message], *structs: type[Struct]) -> None:
    """Link a message class to its struct classes. Each generated module ends with this call."""
    message.STRUCTS = MappingProxyType({struct.__name__: struct for struct in structs})
