"""Starts the cluster of a history, by the same call for Kafka and for the mock."""

from __future__ import annotations

from contextlib import AbstractContextManager

from mockcontroller import MockCluster, running_cluster
from tests.interop.differential.quorum_histories.steps import BROKER_ID, BROKER_IDS, CONTROLLER_IDS
from tests.support.releases import NEWEST_RELEASE

# These times are multiples of the fetch timeout.
_FORWARDING_TIMEOUT = 2.5
"""How long a broker waits for a paused controller. Kafka's default of 30 s would slow each history."""
_SESSION_TIMEOUT = 4.5
"""How long a broker may be silent before it is fenced, which is Kafka's default."""
_LEADERLESS = 0.5
"""How long an election of the mock takes. A watcher on a busy machine would miss the default."""


def format_node(node_id: int) -> str:
    """Return a node's entry in the option ``nodes``. Each node has one role."""
    role = "broker" if node_id in BROKER_IDS else "controller"
    return f"{node_id}={NEWEST_RELEASE}/vanilla/roles={role}"


def running_quorum(
    *, real_nodes: bool, fetch_timeout_ms: int, has_auto_join: bool, leader_id: int = CONTROLLER_IDS[0]
) -> AbstractContextManager[MockCluster]:
    """Run three controllers, which begin as the voters of a dynamic quorum, and a broker."""
    # The first voter leads.
    voter_ids = sorted(CONTROLLER_IDS, key=lambda node_id: node_id != leader_id)
    mock_options = {} if real_nodes else {"leaderless_ms": round(_LEADERLESS * fetch_timeout_ms)}
    return running_cluster(
        real_nodes=real_nodes,
        nodes=[format_node(node_id) for node_id in (*voter_ids, BROKER_ID)],
        voters=CONTROLLER_IDS,
        controller_quorum_auto_join_enable=has_auto_join,
        controller_quorum_fetch_timeout_ms=fetch_timeout_ms,
        controller_socket_timeout_ms=round(_FORWARDING_TIMEOUT * fetch_timeout_ms),
        broker_session_timeout_ms=round(_SESSION_TIMEOUT * fetch_timeout_ms),
        **mock_options,
    )
