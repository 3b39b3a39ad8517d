"""Tests which responses are recognized as containing the addresses of Kafka nodes."""

from __future__ import annotations

from collections.abc import Iterator

from kafkaproto import Message, SchemaSet, Struct
from kafkaproto.captures.nodes import named_nodes
from kafkaproto.layout import nodes
from kafkaproto.layout.resolve import resolve
from kafkaproto.schema.model import MessageKind

BUNDLED = SchemaSet.bundled()


def build_with_addresses(struct_class: type[Struct], node: nodes.Struct, structs: dict[str, type[Struct]]) -> Struct:
    """Build a struct with an address wherever one fits, and one element in each array of structs."""
    tagged = () if node.tags is None else tuple(entry.field for entry in node.tags.fields)
    struct = struct_class()
    for field in (*node.fields, *tagged):
        inner = field.node.element if isinstance(field.node, nodes.Array) else field.node
        if isinstance(inner, nodes.NullableStruct):
            inner = inner.struct
        if isinstance(inner, nodes.Struct):
            value = build_with_addresses(structs[inner.name], inner, structs)
            setattr(struct, field.attribute, [value] if isinstance(field.node, nodes.Array) else value)
        elif field.attribute == "host":
            struct.host = "h"
        elif field.attribute == "port":
            struct.port = 9
    return struct


def iter_responses() -> Iterator[Message]:
    for name in BUNDLED.names:
        schema = BUNDLED.schema(name)
        if schema.kind is MessageKind.RESPONSE and schema.valid_versions:
            response_class = BUNDLED.message(name)
            response = build_with_addresses(
                response_class, resolve(schema, schema.valid_versions.highest).root, dict(response_class.STRUCTS)
            )
            assert isinstance(response, Message)
            yield response


def test_only_addresses_of_kafka_nodes_are_found() -> None:
    """Other responses, such as those for Streams groups, contain the addresses of applications."""
    apis = {response.NAME.removesuffix("Response") for response in iter_responses() if list(named_nodes(response))}
    assert apis == {
        "BeginQuorumEpoch",
        "DescribeCluster",
        "DescribeQuorum",
        "EndQuorumEpoch",
        "Fetch",
        "FetchSnapshot",
        "FindCoordinator",
        "Metadata",
        "Produce",
        "ShareAcknowledge",
        "ShareFetch",
        "UpdateRaftVoter",
        "Vote",
    }
