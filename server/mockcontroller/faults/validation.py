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
    """Raise `OptionError` if a fault names a node that this cluster lacks, or has an invalid edit."""
    check_nodes(words, [*(node.node_id for node in nodes), *proxied_ids])
    if isinstance(words.get("edit"), Mapping):
        from kafkaproto.sets import SchemaSet
        from mockcontroller.faults.edit_validation import EditValidator

        overlay, bundled = nodes[0].values["overlay"], nodes[0].overlays
        codec = SchemaSet.bundled(*bundled) if overlay is None else load_overlay(Path(overlay), *bundled)
        EditValidator(codec, codec.response(api_keys()[words["api"]])).check(words["edit"])
