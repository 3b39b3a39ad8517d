"""Checks a parsed fault against the cluster that it is injected into."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from pathlib import Path
from typing import Any

from mockcontroller.options.api_names import api_keys
from mockcontroller.options.fault_syntax import check_nodes
from mockcontroller.options.node import NodeConfig
from mockcontroller.options.overlay import load_overlay


def check_fault(words: Mapping[str, Any], nodes: Sequence[NodeConfig], proxied_ids: Collection[int] = ()) -> None:
    """Raise `OptionError` if a fault's parameters (``words``) name an unknown node, or have an invalid edit."""
    node_ids = [node.node_id for node in nodes]
    check_nodes(words, [*node_ids, *proxied_ids])
    edit = words.get("edit")
    if isinstance(edit, Mapping):
        # All nodes of a cluster have the same message definitions.
        _check_edit(edit, words["api"], nodes[0])


def _check_edit(edit: Mapping[str, object], api: str, node: NodeConfig) -> None:
    # Imported here, since most mocks start without an edit.
    from kafkaproto.sets import SchemaSet
    from mockcontroller.faults.edit_validation import EditValidator

    user_overlay = node.values["overlay"]
    if user_overlay is None:
        codec = SchemaSet.bundled(*node.overlays)
    else:
        codec = load_overlay(Path(user_overlay), *node.overlays)
    response_type = codec.response(api_keys()[api])
    EditValidator(codec, response_type).check(edit)
