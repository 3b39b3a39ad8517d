"""The base classes of all messages and of the structs in them."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from functools import cache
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

    def __init_subclass__(cls) -> None:
        # A subclass without fields of its own inherits the comparison, which may be a program's own.
        if "FIELDS" in vars(cls) and "__eq__" not in vars(cls):
            _compile_equality_on_first_use(cls)

    __hash__ = None  # type: ignore[assignment]

    def __repr__(self) -> str:
        """Return the call that creates an equal object, without the fields that have their default value.

        Long byte strings show only their length, and secrets are ``[hidden]``.
        """
        struct_class = type(self)
        arguments = []
        for name, default, is_secret in _list_shown_fields(struct_class):  # type: ignore[arg-type]  # a class is hashable
            value = getattr(self, name)
            if value is default or (type(value) is type(default) and value == default):
                continue
            if is_secret is not None and value is not None and is_secret(self):
                text = _get_hidden_text()
            elif isinstance(value, bytes) and len(value) > _MAX_REPR_BYTES:
                text = f"<{len(value)} bytes>"
            else:
                text = repr(value)
            # The repr of a struct has no arguments if each of its fields has its default.
            if default is UNSET and (text == "[]" or (isinstance(value, Struct) and text.endswith("()"))):
                continue
            arguments.append(f"{name}={text}")
        return f"{struct_class.__name__}({', '.join(arguments)})"


_EQUALITY_SOURCE = """
def __eq__(self, other):
    if other.__class__ is not self.__class__:
        return NotImplemented
{comparisons}
    tags = self.unknown_tagged_fields
    return tags is other.unknown_tagged_fields or have_equal_tags(tags, other.unknown_tagged_fields)
"""
_FIELD_COMPARISON = "    if self.{0} is not other.{0} and not self.{0} == other.{0}: return False"
"""Compares one field as a list compares its items, so a NaN is equal to itself."""


def _compile_equality_on_first_use(struct_class: type[Struct]) -> None:
    """Give the class an ``__eq__`` that names each field, which is several times as fast as a loop over the fields.

    Most classes are never compared, and compiling their methods would slow each import.
    """

    def compile_and_compare(self: Struct, other: object) -> object:
        source = _EQUALITY_SOURCE.format(comparisons="\n".join(map(_FIELD_COMPARISON.format, struct_class.FIELDS)))
        namespace: dict[str, Any] = {"have_equal_tags": _have_equal_tags}
        exec(compile(source, f"<equality of {struct_class.__name__}>", "exec"), namespace)
        struct_class.__eq__ = namespace["__eq__"]  # type: ignore[method-assign]
        return namespace["__eq__"](self, other)

    struct_class.__eq__ = compile_and_compare  # type: ignore[method-assign, assignment]


def _have_equal_tags(tags: object, other_tags: object) -> bool:
    """Whether the tagged fields are equal. One side may be a list and the other a tuple."""
    if tags == other_tags:
        return True
    return isinstance(tags, list | tuple) and isinstance(other_tags, list | tuple) and list(tags) == list(other_tags)


# A struct without fields inherits this comparison.
_compile_equality_on_first_use(Struct)

_ShownField = tuple[str, object, Callable[[Struct], bool] | None]
"""A field's name, its default, and for a field that may be a secret, the function that says whether it is one."""


@cache
def _list_shown_fields(struct_class: type[Struct]) -> list[_ShownField]:
    """Return what ``repr`` needs to know about each field of a class, including ``unknown_tagged_fields``."""
    # This is imported late, because only programs that print messages need it.
    from kafkaproto.schema.secrets import hides_alone, may_be_in, may_hide_alone

    struct_name = struct_class.__name__

    def find_secret_check(name: str) -> Callable[[Struct], bool] | None:
        if name == "unknown_tagged_fields":
            return lambda _: may_be_in(struct_name)
        if may_hide_alone(struct_name, name):
            return lambda struct: hides_alone(struct_name, name, lambda sibling: getattr(struct, sibling, None))
        return None

    defaults = struct_class.__init__.__kwdefaults__ or {}
    names = (*struct_class.FIELDS, "unknown_tagged_fields")
    return [(name, defaults.get(name, UNSET), find_secret_check(name)) for name in names]


def _get_hidden_text() -> str:
    from kafkaproto.schema.secrets import HIDDEN

    return HIDDEN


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
