"""Tests that Kafka's tools reach the current leader of a mock quorum, whose first node leads initially.

A "patched" controller simulates the fork, which decommissions a controller by adding a marker feature to its
registration (docs/guides/upgrades/stale-controller.md). A "vanilla" controller behaves like Apache Kafka.

Covers S1, D2 and D16 of docs/dev/requirements.md.
"""

from __future__ import annotations

import pytest

from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.releases import DECOMMISSION_MARKER
from mockcontroller.testing.plugin import GetKafkaTools, MakeMockCluster
from tests.support.releases import NEWEST

STALE_ID = 9990
"""A controller that is registered, but does not run."""
FOLLOWER_CASES = [
    pytest.param(3001, 3000, id="follower of the initial leader"),
    pytest.param(3000, 3002, id="former leader"),
]
"""The id of the follower that the tool bootstraps from, and of the active controller."""


@pytest.mark.parametrize("version", [NEWEST, "4.2.1"])
@pytest.mark.parametrize(("follower_id", "active_id"), FOLLOWER_CASES)
def test_list_endpoints_works_through_a_follower(version, follower_id, active_id, make_mock_cluster, kafka_tools):
    cluster = make_mock_cluster(nodes="3000=4.4,3001=4.4,3002=4.4", register=[f"{STALE_ID}=4.0", "9991=4.0"])
    cluster.elect(active_id)
    connection = ("--bootstrap-controller", cluster.nodes[follower_id].bootstrap)

    result = kafka_tools(version).cluster("list-endpoints", *connection)

    _heading, *rows = result.stdout.splitlines()
    assert {row.split()[0] for row in rows if row.strip()} >= {"3000", "3001", "3002"}


def unregister_stale_controller(kafka_tools, bootstrap):
    return kafka_tools(NEWEST).cluster(
        "unregister-controller", "--bootstrap-controller", bootstrap, "--id", str(STALE_ID)
    )


@pytest.mark.parametrize(("follower_id", "active_id"), FOLLOWER_CASES)
def test_unregister_finds_the_active_controller_through_a_follower(
    follower_id, active_id, make_mock_cluster, kafka_tools
):
    cluster = make_mock_cluster(nodes="3000=4.4,3001=4.4,3002=4.4", register=[f"{STALE_ID}=4.0", "9991=4.0"])
    cluster.elect(active_id)

    result = unregister_stale_controller(kafka_tools, cluster.nodes[follower_id].bootstrap)

    assert result.returncode == 0
    assert result.stdout.strip() == f"Controller {STALE_ID} is no longer registered."
    assert ApiKey.UNREGISTER_CONTROLLER in {request.api_key for request in cluster.nodes[active_id].received}
    assert ApiKey.UNREGISTER_CONTROLLER not in {request.api_key for request in cluster.nodes[follower_id].received}
    assert STALE_ID not in cluster.registrations


@pytest.fixture
def mixed_quorum(make_mock_cluster):
    """A quorum whose 4.2 nodes keep it below 4.4-IV2, which vanilla 4.4 needs to unregister a controller."""
    return make_mock_cluster(nodes="3000=4.2/vanilla,3001=4.2/patched,3002=4.4/vanilla", register=[f"{STALE_ID}=4.0"])


def test_unregister_is_unsupported_while_vanilla_4_2_leads(mixed_quorum, kafka_tools):
    result = unregister_stale_controller(kafka_tools, mixed_quorum.bootstrap)
    assert result.returncode == 0
    assert "not support" in result.stdout


def test_marker_of_a_patched_leader_survives_unregister_at_a_vanilla_4_4_leader(mixed_quorum, kafka_tools):
    mixed_quorum.elect(3001)
    assert unregister_stale_controller(kafka_tools, mixed_quorum.bootstrap).returncode == 0
    assert DECOMMISSION_MARKER in str(mixed_quorum.registrations[STALE_ID])

    mixed_quorum.elect(3002)
    result = unregister_stale_controller(kafka_tools, mixed_quorum.bootstrap)

    assert result.returncode == 0
    assert "not support" in result.stdout
    assert DECOMMISSION_MARKER in str(mixed_quorum.registrations[STALE_ID])


@pytest.mark.parametrize(
    ("encoding", "exit_code", "output"),
    [
        pytest.param("A", 1, str(STALE_ID), id="marker alone"),
        pytest.param("A+G", 0, "can be upgraded", id="widened ranges"),
    ],
)
def test_marked_registration_blocks_a_vanilla_leader_unless_its_ranges_are_widened(
    encoding: str, exit_code: int, output: str, make_mock_cluster: MakeMockCluster, kafka_tools: GetKafkaTools
) -> None:
    """A patched leader skips a marked registration, while a vanilla one checks its ranges (D2, D16)."""
    tools = kafka_tools("4.2.1")
    cluster = make_mock_cluster(
        nodes="3000=4.2/patched,3001=4.2/vanilla",
        metadata_version="3.9",
        encoding=encoding,
        register=[f"{STALE_ID}=4.0"],
    )
    connection = ("--bootstrap-controller", cluster.bootstrap)
    upgrade = (*connection, "upgrade", "--release-version", "4.2", "--dry-run")
    assert tools.features(*upgrade).returncode == 1
    assert unregister_stale_controller(kafka_tools, cluster.bootstrap).returncode == 0
    assert tools.features(*upgrade).returncode == 0, "the patched node leads"

    cluster.elect(3001)
    result = tools.features(*upgrade)
    assert result.returncode == exit_code
    assert output in result.stdout + result.stderr
    assert ApiKey.UPDATE_FEATURES in {request.api_key for request in cluster.nodes[3001].received}

    cluster.elect(3000)
    assert tools.features(*upgrade).returncode == 0
