"""The properties of a node that mean the same as an option of the mock, and when they set it."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any

from mockcontroller.options.table import CONTROLLER_SETTINGS, GROUPS, NUMBER


def _index_by_property(options: Iterable[str]) -> dict[str, str]:
    return {option.replace("_", "."): option for option in options}


AUTHORIZER = "authorizer.class.name"
LIMIT_PROPERTIES = {
    "socket.request.max.bytes": "max_frame_bytes",
    "max.connections": "max_connections",
    "connections.max.idle.ms": "idle_timeout_ms",
}
_GENERAL = _index_by_property((*CONTROLLER_SETTINGS, "broker_rack")) | LIMIT_PROPERTIES
_OF_AUTHORIZER = _index_by_property(("super_users", "allow_everyone_if_no_acl_found"))
_OF_STORAGE = _index_by_property(option.name for option in GROUPS["storage"] if option.type is NUMBER)

REQUIRED_OPTIONS = {
    # Programs written for earlier releases rely on the mock's own ids, and on access without ACLs.
    "node.id": "node_id",
    "broker.id": "node_id",
    "controller.quorum.voters": "static_voters",
    AUTHORIZER: "authorizer",
    **dict.fromkeys(_OF_AUTHORIZER, "authorizer"),
    **dict.fromkeys(_OF_STORAGE, "data_dir"),
}
"""The option that a user must give to get the effect of each of these properties."""


def select_applied(options: Mapping[str, Any]) -> dict[str, str]:
    """Return the option that each property sets, in a mock with these explicit options."""
    applied = dict(_GENERAL)
    if options.get("authorizer") == "standard":
        applied |= _OF_AUTHORIZER
    if "data_dir" in options:
        applied |= _OF_STORAGE
    return applied
