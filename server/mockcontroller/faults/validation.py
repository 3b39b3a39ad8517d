"""Checks a parsed fault against the cluster that it is injected into."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Any

from kafkaproto.common.command_options import OptionError
from mockcontroller.options.api_names import api_keys
from mockcontroller.options.fault_syntax import check_nodes
from mockcontroller.options.node import NodeConfig
from mockcontroller.options.overlay import load_overlay

if TYPE_CHECKING:
    from kafkaproto.sets import SchemaSet

_MAX_THROTTLE_TIME_MS = 2**31 - 1


def check_fault(parameters: Mapping[str, Any], nodes: Sequence[NodeConfig], proxied_ids: Collection[int] = ()) -> None:
    """Raise `OptionError` if a fault's parameters name an unknown node, or do not fit the response."""
    node_ids = [node.node_id for node in nodes]
    check_nodes(parameters, [*node_ids, *proxied_ids])
    # All nodes of a cluster have the same message definitions.
    node = nodes[0]

    edit = parameters.get("edit")
    if isinstance(edit, Mapping):
        _check_edit(edit, parameters["api"], node)

    throttle_time_ms = parameters.get("throttle_time_ms", 0)
    if throttle_time_ms > _MAX_THROTTLE_TIME_MS and _may_report_throttle_time(parameters, node):
        reason = f"expected at most {_MAX_THROTTLE_TIME_MS}, since the response's field is an int32"
        raise OptionError(f"fault: throttle_time_ms={throttle_time_ms}: {reason}")


def _check_edit(edit: Mapping[str, object], api: str, node: NodeConfig) -> None:
    # Imported here, since most mocks start without an edit.
    from mockcontroller.faults.edit_validation import EditValidator

    codec = _load_codec(node)
    response_type = codec.response(api_keys()[api])
    EditValidator(codec, response_type).check(edit)


def _may_report_throttle_time(parameters: Mapping[str, Any], node: NodeConfig) -> bool:
    """Whether a selected response can have the field. Without it, the fault only mutes, for any length of time."""
    if "api" not in parameters:
        return True
    response_type = _load_codec(node).response(api_keys()[parameters["api"]])
    for field in response_type.schema().struct(response_type.NAME).fields:
        if field.name == "ThrottleTimeMs":
            return "version" not in parameters or parameters["version"] in field.versions
    return False


def _load_codec(node: NodeConfig) -> SchemaSet:
    # Imported here, to keep the codec out of start-up.
    from kafkaproto.sets import SchemaSet

    user_overlay = node.values["overlay"]
    if user_overlay is None:
        return SchemaSet.bundled(*node.overlays)
    return load_overlay(Path(user_overlay), *node.overlays)
