"""Where a fault applies when the mock sees both a client's request and its broker's traffic.

A request must trigger a fault once, although it passes a proxy or a mock broker and may then be forwarded to the
controller. And a fault for clients must not disturb a real broker's replication of the metadata log.
"""

from __future__ import annotations

import enum
from collections.abc import Collection
from typing import TYPE_CHECKING

from kafkaproto.protocol.releases import RELEASES, release_facts
from mockcontroller.options.api_names import api_keys

if TYPE_CHECKING:
    from mockcontroller.faults.fault import Fault

CONTROLLER_ONLY_APIS = frozenset(
    key for key, api in release_facts(RELEASES[-1]).apis.items() if "broker" not in api.listeners
)


class Route(enum.Enum):
    """How a request came to the mock."""

    DIRECT = enum.auto()
    """To a listener of a mock node, without a proxied broker."""
    PROXIED = enum.auto()
    """From a client to the proxy."""
    INTERNAL = enum.auto()
    """From a proxied broker to the controller: replication, heartbeats and Envelopes."""
    FORWARDED = enum.auto()
    """Inside a proxied broker's Envelope."""
    FROM_OTHER_NODE = enum.auto()
    """From a mock broker to the active controller of another node: an Envelope, or the request inside it."""
    FROM_SAME_NODE = enum.auto()
    """The same within one node. A fault that names the node has already seen the request at the broker listener."""

    def admits(self, fault: Fault) -> bool:
        """Whether the fault may match requests that came this way."""
        names_node = fault["node"] is not None
        # Only the controller commits, so such a fault lets its request pass the proxy.
        needs_controller = fault["commit"] is not None
        match self:
            case Route.DIRECT:
                return True
            case Route.PROXIED:
                return not needs_controller
            case Route.FORWARDED:
                return names_node or needs_controller
            case Route.INTERNAL:
                return names_node or api_keys().get(fault["api"]) in CONTROLLER_ONLY_APIS
            case Route.FROM_OTHER_NODE:
                return names_node or fault["api"] == "Envelope"
            case Route.FROM_SAME_NODE:
                return bool(fault["api"] == "Envelope")


def is_broker_client_id(client_id: str | None, broker_ids: Collection[int]) -> bool:
    """Whether one of these brokers uses that client id at the controller, for its Raft client or its other requests."""
    if client_id is None:
        return False
    node_id_text = client_id.removeprefix("raft-client-")
    return any(node_id_text == str(broker_id) for broker_id in broker_ids)
