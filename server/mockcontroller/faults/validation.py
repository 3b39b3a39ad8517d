"""Checks a parsed fault against the cluster that it is injected into."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from kafkaproto.schema.model import MessageSchema
from mockcontroller.options.faults import api_keys, check_nodes
from mockcontroller.options.node import NodeConfig
from mockcontroller.options.overlay import load_overlay
from mockcontroller.options.table import OptionError, suggest_name


def check_fault(words: Mapping[str, Any], nodes: Sequence[NodeConfig]) -> None:
    """Raise `OptionError` if a fault names a node or response field that this cluster lacks."""
    check_nodes(words, [node.node_id for node in nodes])
    if isinstance(words.get("edit"), Mapping):
        from kafkaproto.sets import SchemaSet

        overlay, bundled = nodes[0].values["overlay"], nodes[0].overlays
        codec = SchemaSet.bundled(*bundled) if overlay is None else load_overlay(Path(overlay), *bundled)
        response = codec.response(api_keys()[words["api"]])
        _check_fields(response.schema(), response.NAME, words["edit"])


def _check_fields(schema: MessageSchema, struct: str, edits: Mapping[str, Any]) -> None:
    fields = {field.json_name: field for field in schema.struct(struct).fields}
    for name, value in edits.items():
        if name == "where" and isinstance(value, Mapping):
            _check_fields(schema, struct, value)
        elif name not in fields:
            raise OptionError(f"fault: edit: {struct} has no field {name!r}{suggest_name(name, fields)}")
        elif child := schema.struct_of(fields[name]):
            for element in value if isinstance(value, list) else [value]:
                if isinstance(element, Mapping):
                    _check_fields(schema, child.name, element)
