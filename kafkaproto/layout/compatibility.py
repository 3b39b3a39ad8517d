"""Decides whether two layouts of one version can read each other's bytes."""

from __future__ import annotations

from collections.abc import Mapping

from kafkaproto.layout import nodes


def is_compatible(first: nodes.Node, second: nodes.Node) -> bool:
    """Return whether each node reads every value of the other with the same meaning.

    Names are not on the wire, so a field may be renamed. A tagged field may be added, since a reader skips it.
    """
    match first, second:
        case nodes.Struct(), nodes.Struct():
            return _are_structs_compatible(first, second)
        case nodes.NullableStruct(), nodes.NullableStruct():
            return _are_structs_compatible(first.struct, second.struct)
        case nodes.Array(), nodes.Array():
            has_same_count = (first.compact, first.nullable) == (second.compact, second.nullable)
            return has_same_count and is_compatible(first.element, second.element)
        case nodes.Blob(), nodes.Blob():
            return (first.compact, first.nullable) == (second.compact, second.nullable)
    return type(first) is type(second) and first == second


def _are_structs_compatible(first: nodes.Struct, second: nodes.Struct) -> bool:
    if len(first.fields) != len(second.fields):
        return False
    if not _are_common_fields_compatible(dict(enumerate(first.fields)), dict(enumerate(second.fields))):
        return False
    if first.tags is None or second.tags is None:
        return first.tags is second.tags

    first_fields = dict(first.tags.fields)
    second_fields = dict(second.tags.fields)
    # A reader does not skip a tag that its other versions define.
    if first.tags.elsewhere & second_fields.keys() or second.tags.elsewhere & first_fields.keys():
        return False
    # A missing tag means the default.
    common_tags = first_fields.keys() & second_fields.keys()
    if any(first_fields[tag].default != second_fields[tag].default for tag in common_tags):
        return False
    return _are_common_fields_compatible(first_fields, second_fields)


def _are_common_fields_compatible(first: Mapping[int, nodes.Field], second: Mapping[int, nodes.Field]) -> bool:
    """Compare the fields that have the same place, which is a position or a tag. No field may have moved."""
    first_places = {field.attribute: place for place, field in first.items()}
    if any(first_places.get(field.attribute, place) != place for place, field in second.items()):
        return False
    return all(is_compatible(first[place].node, second[place].node) for place in first.keys() & second.keys())
