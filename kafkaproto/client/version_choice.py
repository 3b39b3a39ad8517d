"""Chooses the version in which a caller's request is sent.

Later versions often replace a field: DeleteTopics 6 has ``topics`` where earlier ones have ``topic_names``. The codec
omits an ignorable field that a version lacks, as Kafka does, so in the highest version a request may do nothing.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from contextvars import ContextVar

from kafkaproto.errors import UnsupportedVersionError
from kafkaproto.layout import nodes
from kafkaproto.message_codec import codec_of
from kafkaproto.messages.base import Message, Struct

_pinned: ContextVar[tuple[type[Message], int] | None] = ContextVar("pinned_version", default=None)


@contextmanager
def pin_version(request: type[Message], version: int) -> Iterator[None]:
    """Make this task's connections send such requests in this version.

    It is no argument of ``Connection.request``, because programs override and patch that with its released signature.
    """
    token = _pinned.set((request, version))
    try:
        yield
    finally:
        _pinned.reset(token)


def find_pinned_version(request: type[Message]) -> int | None:
    """The version that `pin_version` has set for such requests, if any."""
    pinned_request, version = _pinned.get() or (None, None)
    return version if pinned_request is request else None


def choose_version(message: Message, versions: Sequence[int]) -> int:
    """The highest of these ascending versions that carries all of the message's values, or else the highest."""
    for version in reversed(versions):
        try:
            layout = codec_of(message.schema(), version).layout
        except UnsupportedVersionError:
            # An external definition may list a version that has no encoding.
            continue
        if _carries_struct(layout.root, message):
            return version
    return versions[-1]


def _carries(node: nodes.Node, value: object) -> bool:
    """Whether a reader gets this value back. An invalid type or range is left to the encoder: no version accepts it."""
    if isinstance(node, nodes.NullableStruct):
        return value is None or _carries(node.struct, value)
    if value is None:
        return isinstance(node, nodes.Text | nodes.Blob | nodes.Array) and node.nullable
    if isinstance(node, nodes.Struct) and isinstance(value, Struct):
        return _carries_struct(node, value)
    if isinstance(node, nodes.Array) and isinstance(value, list | tuple):
        return all(_carries(node.element, element) for element in value)
    return True


def _carries_struct(node: nodes.Struct, struct: Struct) -> bool:
    if not all(_is_default(getattr(struct, absent.attribute), absent.default) for absent in node.absent):
        return False
    if not all(_carries(field.node, getattr(struct, field.attribute)) for field in node.fields):
        return False
    if node.tags is None:
        return not struct.unknown_tagged_fields
    return _carries_tags(node.tags, struct)


def _carries_tags(section: nodes.TagSection, struct: Struct) -> bool:
    # Whether an unknown tag collides with a defined one does not depend on the version, so only known tags count.
    for _, field in section.fields:
        value = getattr(struct, field.attribute)
        # A tagged field with its default is not written.
        if not _is_default(value, field.default) and not _carries(field.node, value):
            return False
    return True


def _is_default(value: object, default: nodes.Default) -> bool:
    if default is nodes.Blank.EMPTY_ARRAY:
        return isinstance(value, list | tuple) and not value
    if default is nodes.Blank.NEW_STRUCT:
        return isinstance(value, Struct) and value == type(value)()
    return value == default
