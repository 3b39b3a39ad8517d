"""The properties of a node that mean the same as an option of the mock, and when they set it."""

from __future__ import annotations

from collections.abc import Iterable

from mockcontroller.options.node import AUTO_JOIN
from mockcontroller.options.table import CONTROLLER_SETTINGS, GROUPS, NUMBER


def format_property_value(value: object) -> str:
    """Return a value as server.properties spells it."""
    return str(value).lower() if isinstance(value, bool) else str(value)


def _index_by_property(options: Iterable[str]) -> dict[str, str]:
    return {option.replace("_", "."): option for option in options}


VOTERS = "controller.quorum.voters"
AUTHORIZER = "authorizer.class.name"
LIMIT_PROPERTIES = {
    "socket.request.max.bytes": "max_frame_bytes",
    "max.connections": "max_connections",
    "connections.max.idle.ms": "idle_timeout_ms",
}
REPORTED_OPTIONS = (*CONTROLLER_SETTINGS, AUTO_JOIN)
"""The options that a controller describes as its static configs."""
_TIMERS = [option for option in CONTROLLER_SETTINGS if option.endswith(("_ms", "_seconds"))]
APPLIED_OPTIONS = _index_by_property(option for option in (*REPORTED_OPTIONS, "broker_rack") if option not in _TIMERS)
"""The option that each of these properties sets."""

REQUIRED_OPTIONS = {
    # A production file must neither renumber a test's nodes nor lock out its clients.
    "node.id": "node_id",
    "broker.id": "node_id",
    "process.roles": "roles",
    VOTERS: "static_voters",
    AUTHORIZER: "authorizer",
    **_index_by_property(("super_users", "allow_everyone_if_no_acl_found")),
    # The timers and limits of production can make a test time out.
    **_index_by_property(_TIMERS),
    **LIMIT_PROPERTIES,
    # A file's retention must not delete segments of an existing data directory.
    **_index_by_property(option.name for option in GROUPS["storage"] if option.type is NUMBER),
}
"""The option that a user must give to get the effect of each of these properties."""
