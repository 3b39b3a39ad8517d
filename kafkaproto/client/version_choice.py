"""Chooses the version in which a caller's request is sent.

Later versions often replace a field: DeleteTopics 6 has ``topics`` where earlier ones have ``topic_names``. The codec
omits an ignorable field that a version lacks, as Kafka does, so in the highest version a request may do nothing.

A *layout* has the fields of one version of a message, with their order and encoding.
"""

from __future__ import annotations

from collections.abc import Iterable

from kafkaproto.errors import UnsupportedVersionError
from kafkaproto.layout import nodes
from kafkaproto.message_codec import codec_of
from kafkaproto.messages.base import Message, Struct


def sort_by_preference(request: type[Message], versions: Iterable[int]) -> list[int]:
    """Return the versions from the highest down. An unstable one comes last, since its format may still change."""
    stable_versions = request.schema().stable_versions
    return sorted(versions, key=lambda version: (version in stable_versions, version), reverse=True)


def choose_version(message: Message, versions: Iterable[int]) -> int:
    """Return the first version in order of preference that can carry all of the message's values.

    If no version can, the first one is returned.
    """
    preferred_versions = sort_by_preference(type(message), versions)
    for version in preferred_versions:
        try:
            layout = codec_of(message.schema(), version).layout
        except UnsupportedVersionError:
            # An external definition may list a version that has no encoding.
            continue
        if _can_carry_struct(layout.root, message):
            return version
    return preferred_versions[0]


def _can_carry(node: nodes.Node, value: object) -> bool:
    """Return whether the value survives encoding with this layout node.

    An invalid type or range is left for the encoder to report, since no version accepts it.
    """
    if isinstance(node, nodes.NullableStruct):
        return value is None or _can_carry(node.struct, value)
    if value is None:
        return isinstance(node, nodes.Text | nodes.Blob | nodes.Array) and node.nullable
    if isinstance(node, nodes.Struct) and isinstance(value, Struct):
        return _can_carry_struct(node, value)
    if isinstance(node, nodes.Array) and isinstance(value, list | tuple):
        return all(_can_carry(node.element, element) for element in value)
    return True


def _can_carry_struct(node: nodes.Struct, struct: Struct) -> bool:
    # A field that the version lacks loses nothing if it has its default.
    if not all(_is_default(getattr(struct, absent.attribute), absent.default) for absent in node.absent):
        return False
    if not all(_can_carry(field.node, getattr(struct, field.attribute)) for field in node.fields):
        return False
    if node.tags is None:
        return not struct.unknown_tagged_fields
    return _can_carry_tags(node.tags, struct)


def _can_carry_tags(section: nodes.TagSection, struct: Struct) -> bool:
    # Whether an unknown tag collides with a defined one does not depend on the version, so only known tags count.
    for _, field in section.fields:
        value = getattr(struct, field.attribute)
        # A tagged field with its default is not written.
        if not _is_default(value, field.default) and not _can_carry(field.node, value):
            return False
    return True


def _is_default(value: object, default: nodes.Default) -> bool:
    if default is nodes.Blank.EMPTY_ARRAY:
        return isinstance(value, list | tuple) and not value
    if default is nodes.Blank.NEW_STRUCT:
        return isinstance(value, Struct) and value == type(value)()
    return value == default
