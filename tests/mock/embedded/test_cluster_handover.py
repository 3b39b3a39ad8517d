"""The actions of a cluster, and our admin client, wait for the leader that a handover brings."""

from __future__ import annotations

import time

import pytest

from kafkaproto.client.blocking import AdminClient
from mockcontroller import running_cluster

NODES = "1=4.4,2=4.4,3=4.4"
LEADERLESS_MS = 200


@pytest.mark.parametrize(("action", "arguments", "leader_id"), [("stop", [1], 2), ("resign", [], 2), ("elect", [3], 3)])
def test_action_returns_with_the_next_leader_in_office(action: str, arguments: list[int], leader_id: int) -> None:
    with running_cluster(nodes=NODES, leaderless_ms=LEADERLESS_MS) as cluster:
        start_time = time.monotonic()
        getattr(cluster, action)(*arguments)
        assert time.monotonic() - start_time >= LEADERLESS_MS / 1000
        assert cluster.active_id == leader_id


@pytest.mark.extended
def test_admin_client_finds_the_next_leader_after_it_has_seen_none() -> None:
    with (
        running_cluster(nodes=NODES, leaderless_ms=600, controller_quorum_fetch_timeout_ms=100) as cluster,
        AdminClient(bootstrap_controllers=cluster.bootstrap) as admin,
    ):
        admin.remove_raft_voter(1, admin.describe_metadata_quorum().voters[0].directory_id)
        assert admin.describe_metadata_quorum().leader_id == 2


def test_mock_ends_without_waiting_for_a_handover() -> None:
    leaderless_s = 60
    start_time = time.monotonic()
    with (
        running_cluster(nodes=NODES, leaderless_ms=leaderless_s * 1000, broker_listen="127.0.0.1:0") as cluster,
        AdminClient(bootstrap_controllers=cluster.bootstrap) as admin,
    ):
        admin.remove_raft_voter(1, admin.describe_metadata_quorum().voters[0].directory_id)
    assert time.monotonic() - start_time < leaderless_s / 2
