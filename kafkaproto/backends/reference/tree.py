"""Builds the construct tree of a layout, with one construct for each node.

A *layout* describes the bytes of one version of a message, as a tree with a *node* for the type of each field.
"""

from __future__ import annotations

from functools import singledispatch
from typing import Any

import construct as cs

from kafkaproto.backends.reference import primitives
from kafkaproto.backends.reference.primitives import ConstructBase
from kafkaproto.backends.reference.tag_section import TAGGED, TagSection
from kafkaproto.layout import nodes

_FIELDS: dict[nodes.Scalar, Any] = {
    nodes.Scalar.BOOL: primitives.AnyNonZero(cs.Int8ub),
    nodes.Scalar.INT8: cs.Int8sb,
    nodes.Scalar.INT16: cs.Int16sb,
    nodes.Scalar.UINT16: cs.Int16ub,
    nodes.Scalar.INT32: cs.Int32sb,
    nodes.Scalar.UINT32: cs.Int32ub,
    nodes.Scalar.INT64: cs.Int64sb,
    nodes.Scalar.FLOAT64: cs.Float64b,
    nodes.Scalar.UUID: primitives.Uuid(cs.Bytes(16)),
}
_SCALARS = {scalar: primitives.Value(field, scalar) for scalar, field in _FIELDS.items()}


@singledispatch
def construct_of(node: object) -> ConstructBase:
    """Return the construct that reads and writes a node of a layout."""
    raise TypeError(f"no rendering of {type(node).__name__}")


@construct_of.register
def _build_scalar(node: nodes.Fixed) -> ConstructBase:
    return _SCALARS[node.scalar]


@construct_of.register
def _build_text(node: nodes.Text) -> ConstructBase:
    return primitives.text(node.compact, node.nullable)


@construct_of.register
def _build_blob(node: nodes.Blob) -> ConstructBase:
    return primitives.blob(node.compact, node.nullable)


@construct_of.register
def _build_array(node: nodes.Array) -> ConstructBase:
    return primitives.BoundedArray(node.compact, node.nullable, construct_of(node.element))


@construct_of.register
def _build_nullable_struct(node: nodes.NullableStruct) -> ConstructBase:
    return primitives.NullableStruct(construct_of(node.struct), tagged=node.tagged)


@construct_of.register
def _build_struct(node: nodes.Struct) -> ConstructBase:
    members = [cs.Renamed(construct_of(field.node), newname=field.attribute) for field in node.fields]
    if node.tags is not None:
        members.append(cs.Renamed(construct_of(node.tags), newname=TAGGED))
    return cs.Struct(*members)


@construct_of.register
def _build_tag_section(node: nodes.TagSection) -> ConstructBase:
    fields_by_tag = {tag: (field.attribute, construct_of(field.node)) for tag, field in node.fields}
    return TagSection(fields_by_tag, node.elsewhere)
