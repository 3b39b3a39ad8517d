"""Finds the nodes that a response names. Clients connect to them, so a tap puts addresses of its own there."""

from __future__ import annotations

from collections.abc import Iterator
from functools import cache
from typing import Protocol, cast

from kafkaproto.messages.base import Struct
from kafkaproto.schema.model import MessageSchema

_IDS = frozenset({"broker_id", "leader_id", "node_id"})


class NamedNode(Protocol):
    """A struct that has the address of a node."""

    host: str
    port: int


@cache
def may_name_nodes(schema: MessageSchema, version: int) -> bool:
    """Whether this version of a response has a field for a host."""
    structs = (schema.root, *schema.structs.values())
    return any(field.name == "Host" and version in field.versions for struct in structs for field in struct.fields)


def named_nodes(answer: Struct, within_node: bool = False) -> Iterator[NamedNode]:
    """The structs in a response that have addresses of nodes.

    Responses also hold addresses of Kafka Streams applications, but those come without a node id.
    """
    is_node = within_node or not _IDS.isdisjoint(answer.FIELDS)
    if is_node and "host" in answer.FIELDS:
        node = cast("NamedNode", answer)
        if node.host and node.port > 0:
            yield node
    for name in answer.FIELDS:
        value = getattr(answer, name)
        for element in value if isinstance(value, list | tuple) else (value,):
            if isinstance(element, Struct):
                yield from named_nodes(element, is_node)
