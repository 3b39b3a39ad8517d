"""Finds the node addresses in a response.

Clients connect to these addresses, so ``kafkaproto tap`` replaces them with its own.
"""

from __future__ import annotations

from collections.abc import Iterator
from functools import cache
from typing import Protocol, cast

from kafkaproto.messages.base import Struct
from kafkaproto.schema.model import MessageSchema

_NODE_ID_FIELDS = frozenset({"broker_id", "leader_id", "node_id"})


class NamedNode(Protocol):
    """A struct that has the address of a node."""

    host: str
    port: int


@cache
def may_name_nodes(schema: MessageSchema, version: int) -> bool:
    """Return whether this version of a response has a field for a host."""
    for struct in (schema.root, *schema.structs.values()):
        if any(field.name == "Host" and version in field.versions for field in struct.fields):
            return True
    return False


def named_nodes(response: Struct, within_node: bool = False) -> Iterator[NamedNode]:
    """Yield the structs in a response that have the address of a node.

    An address counts only in or below a struct with a node id, because responses also hold the addresses of Kafka
    Streams applications. ``within_node`` is true if an enclosing struct has a node id.
    """
    is_node = within_node or not _NODE_ID_FIELDS.isdisjoint(response.FIELDS)
    if is_node and "host" in response.FIELDS:
        node = cast("NamedNode", response)
        if node.host and node.port > 0:
            yield node

    for name in response.FIELDS:
        value = getattr(response, name)
        elements = value if isinstance(value, list | tuple) else (value,)
        for element in elements:
            if isinstance(element, Struct):
                yield from named_nodes(element, within_node=is_node)
