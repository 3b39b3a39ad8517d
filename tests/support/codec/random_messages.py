"""Generates random messages from their layouts, with a seeded generator or that of hypothesis.

Values favour the boundaries of the encoding: integer limits, lengths around 127, 128 and 16,384, null and empty, tagged
fields with and without their default, and unknown tags in every struct that has a tag section.

A *layout* describes the bytes of one version of a message, as a tree with a *node* for the type of each field.
"""

from __future__ import annotations

import math
import random
import struct
import uuid
from collections.abc import Mapping
from functools import cache

from kafkaproto import Message, SchemaSet, Struct, UnknownTag
from kafkaproto.layout import nodes
from kafkaproto.layout.resolve import resolve

BUNDLED = SchemaSet.bundled()
PAIRS = [(name, version) for name in BUNDLED.names for version in BUNDLED.schema(name).valid_versions]
"""The name and version of every bundled message version."""


_BITS = {nodes.Scalar.INT8: 8, nodes.Scalar.INT16: 16, nodes.Scalar.INT32: 32, nodes.Scalar.INT64: 64}
_TEXTS = ("", "a", "é", "日本", "😀", "\0", "\x7f", "\u2028", '"\\/', "a" * 126, "a" * 127, "a" * 128, "é" * 8192)
_TAGS = (0, 1, 2, 3, 5, 127, 128, 16383, 16384, 2**21, 2**28, 2**31 - 2)
_MAX_DEPTH = 4
_BOUNDARY_BYTES = (
    b"\x80",  # an unfinished varint
    b"\x81\x00",  # an overlong varint
    b"\x7f\xff\xff\xff",  # the largest int32
    b"\xff\xff\xff\xff",  # the int32 -1, the length of null
    b"\xff\xff\xff\xff\x0f",  # the varint 2**32 - 1
    b"\xff\xff\xff\xff\x07",  # the varint 2**31 - 1
    b"\x80\x80\x80\x80\x10",  # the varint 2**32
    b"\x80\x80\x80\x80\x80",  # a varint of more than five bytes
    b"\x02\x00\x00\x00\x00",  # a tag section with a duplicate tag
    b"\xed\xa0\x80\xed\xb0",  # surrogates, which are invalid in UTF-8
)
_DAMAGE_KINDS = ("truncate", "extend", "delete", "duplicate", "replace", "overwrite bytes", "overwrite bytes")
"""A repeated entry is drawn more often, here and in the other choices of this module."""


@cache
def get_layout(name: str, version: int) -> nodes.Layout:
    return resolve(BUNDLED.schema(name), version)


def random_message(rng: random.Random, name: str, version: int) -> Message:
    """Draw a message that survives a round trip in this version, so it has no NaN or lone surrogate."""
    message_class = BUNDLED.message(name)
    generator = _MessageGenerator(rng, {**message_class.STRUCTS, name: message_class})
    message = generator.draw_struct(get_layout(name, version).root, depth=0)
    assert isinstance(message, message_class)
    return message


def random_damage(rng: random.Random, data: bytes) -> bytes:
    """Return the bytes truncated, extended, or with a piece deleted, duplicated or replaced."""
    damaged = bytearray(data)
    position = rng.randrange(len(damaged) + 1)
    match rng.choice(_DAMAGE_KINDS):
        case "truncate":
            del damaged[position:]
        case "extend":
            damaged += random_bytes(rng, rng.randrange(1, 4))
        case "delete":
            del damaged[position : position + rng.randrange(1, 4)]
        case "duplicate":
            start = rng.randrange(len(damaged) + 1)
            length = rng.randrange(1, 12)
            damaged[position:position] = damaged[start : start + length]
        case "replace":
            damaged[position : position + rng.randrange(5)] = rng.choice(_BOUNDARY_BYTES)
        case "overwrite bytes" if damaged:
            for _ in range(rng.choice((1, 1, 2, 4))):
                byte = rng.choice((0, 1, 2, 127, 128, 255, rng.randrange(256)))
                damaged[rng.randrange(len(damaged))] = byte
    return bytes(damaged)


def random_bytes(rng: random.Random, size: int) -> bytes:
    return bytes(rng.randrange(256) for _ in range(size))


class _MessageGenerator:
    def __init__(self, rng: random.Random, classes: Mapping[str, type[Struct]]) -> None:
        self.rng = rng
        self.classes = classes

    def draw_struct(self, node: nodes.Struct, depth: int) -> Struct:
        instance = self.classes[node.name]()
        for field in node.fields:
            setattr(instance, field.attribute, self.draw_value(field.node, depth + 1))
        if node.tags is not None:
            for tagged in node.tags.fields:
                if self.chance(0.6):
                    setattr(instance, tagged.field.attribute, self.draw_value(tagged.field.node, depth + 1))
            if self.chance(0.25):
                instance.unknown_tagged_fields = self.draw_unknown_tags(node.tags)
        return instance

    def draw_unknown_tags(self, section: nodes.TagSection) -> tuple[UnknownTag, ...]:
        known = {tagged.tag for tagged in section.fields} | section.elsewhere
        tags = {self.rng.choice(_TAGS) for _ in range(self.rng.randrange(1, 4))} - known
        unknown_tags = []
        for tag in sorted(tags):
            size = self.rng.choice((0, 1, 2, 127, 128))
            unknown_tags.append(UnknownTag(tag, random_bytes(self.rng, size)))
        return tuple(unknown_tags)

    def draw_value(self, node: nodes.Node, depth: int) -> object:
        if isinstance(node, nodes.NullableStruct):
            return None if self.chance(0.3) else self.draw_struct(node.struct, depth)
        if not isinstance(node, nodes.Fixed | nodes.Struct) and node.nullable and self.chance(0.2):
            return None
        match node:
            case nodes.Fixed():
                return self.draw_scalar(node.scalar)
            case nodes.Text():
                return self.draw_text()
            case nodes.Blob():
                return random_bytes(self.rng, self.rng.choice((0, 1, 3, 127, 128)))
            case nodes.Array():
                return [self.draw_value(node.element, depth) for _ in range(self.draw_size(node, depth))]
            case nodes.Struct():
                return self.draw_struct(node, depth)

    def draw_size(self, node: nodes.Array, depth: int) -> int:
        if depth > _MAX_DEPTH:
            return self.rng.choice((0, 1))
        if not isinstance(node.element, nodes.Struct | nodes.Text) and self.chance(0.05):
            return self.rng.choice((126, 127, 128))
        return self.rng.choice((0, 1, 1, 2, 3))

    def draw_text(self) -> str:
        if self.chance(0.6):
            return self.rng.choice(_TEXTS)
        characters = []
        for _ in range(self.rng.randrange(9)):
            # Code points below these limits take up to one, two and three bytes of UTF-8.
            limit = self.rng.choice((0x80, 0x800, 0xD800))
            characters.append(chr(self.rng.randrange(limit)))
        return "".join(characters)

    def draw_scalar(self, scalar: nodes.Scalar) -> object:
        if scalar in _BITS:
            half = 2 ** (_BITS[scalar] - 1)
            return self.rng.choice((0, 0, 1, -1, half - 1, -half, self.rng.randrange(-half, half)))
        match scalar:
            case nodes.Scalar.BOOL:
                return self.chance(0.5)
            case nodes.Scalar.UINT16:
                return self.rng.choice((0, 2**16 - 1, 2**15, self.rng.randrange(2**16)))
            case nodes.Scalar.UINT32:
                return self.rng.choice((0, 2**32 - 1, 2**31, self.rng.randrange(2**32)))
            case nodes.Scalar.UUID:
                return uuid.UUID(int=self.rng.choice((0, 1, 2**128 - 1, self.rng.randrange(2**128))))
            case _:
                (number,) = struct.unpack(">d", random_bytes(self.rng, size=8))
                if math.isnan(number):
                    number = -1.0
                return self.rng.choice((0.0, -0.0, 1.5, 1e308, 5e-324, float("inf"), number))

    def chance(self, probability: float) -> bool:
        return self.rng.random() < probability
