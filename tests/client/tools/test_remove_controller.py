"""``kafka-metadata-quorum remove-controller`` removes a voter, and with --unregister then deletes its registration.

See U4 in docs/dev/requirements.md. ``-i`` is --controller-id, and ``-d`` is --controller-directory-id.
"""

from __future__ import annotations

import uuid

import pytest

from kafkaproto.common.uuids import uuid_to_text
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.tools.kafka.kafka_metadata_quorum import main
from mockcontroller.testing.plugin import MakeMockCluster
from tests.client.tools.quorum_runs import (
    expect_error_line,
    find_directory_id,
    find_last_voters,
    list_received_keys,
    run_at,
)
from tests.support.commands.in_process import run

pytestmark = pytest.mark.usefixtures("short_guard_waits")

THREE_NODES = "3000=4.4/vanilla,3001=4.4/vanilla,3002=4.4/vanilla"
"""Three unpatched 4.4 controllers. By default all are voters of a dynamic quorum, and 3000 is the leader."""
DIRECTORY_ID_A = uuid.UUID(int=1)
DIRECTORY_ID_B = uuid.UUID(int=2**127)
UNREGISTER_HINT = "kafka-cluster unregister-controller --id"


def list_changes(cluster):
    """Return the keys of the changing requests that the first leader has received."""
    changing_keys = (ApiKey.REMOVE_RAFT_VOTER, ApiKey.UNREGISTER_CONTROLLER)
    return [key for key in list_received_keys(cluster, node_id=3000) if key in changing_keys]


def test_removed_voter_stays_registered(make_mock_cluster: MakeMockCluster) -> None:
    cluster = make_mock_cluster(nodes=THREE_NODES)
    directory_id = find_directory_id(cluster, voter_id=3001)
    code, out, _ = run_at(cluster, "remove-controller", "-i", "3001", "-d", directory_id)
    assert code == 0
    assert out == f"Removed KRaft controller 3001 with directory id {directory_id}\n"
    assert 3001 in cluster.registrations


def test_repeated_removal_fails_without_the_hint_to_unregister(make_mock_cluster: MakeMockCluster) -> None:
    cluster = make_mock_cluster(nodes=THREE_NODES)
    directory_id = find_directory_id(cluster, voter_id=3001)
    assert run_at(cluster, "remove-controller", "-i", "3001", "-d", directory_id).code == 0
    repeat_error = expect_error_line(run_at(cluster, "remove-controller", "-i", "3001", "-d", directory_id))
    assert "VOTER_NOT_FOUND (127)" in repeat_error
    assert UNREGISTER_HINT not in repeat_error
    assert 3001 in cluster.registrations


def test_unregister_option_unregisters_after_the_removal_on_the_same_connection(
    make_mock_cluster: MakeMockCluster,
) -> None:
    cluster = make_mock_cluster(nodes=f"{THREE_NODES},3003=4.4/vanilla", killed=[3003])
    directory_id = find_directory_id(cluster, voter_id=3003)
    code, out, err = run_at(cluster, "remove-controller", "-i", "3003", "-d", directory_id, "--unregister")
    assert code == 0
    assert err == ""
    assert (
        out == f"Removed KRaft controller 3003 with directory id {directory_id}\nUnregistered KRaft controller 3003\n"
    )
    assert list_changes(cluster) == [ApiKey.REMOVE_RAFT_VOTER, ApiKey.UNREGISTER_CONTROLLER]
    peers = [
        request.peer
        for request in cluster.nodes[3000].received
        if request.api_key in (ApiKey.REMOVE_RAFT_VOTER, ApiKey.UNREGISTER_CONTROLLER)
    ]
    assert len(set(peers)) == 1
    assert [record.NAME for record in cluster.records[-2:]] == ["VotersRecord", "UnregisterControllerRecord"]


@pytest.mark.parametrize(
    ("options", "node_id", "error"),
    [
        pytest.param({"register": ["9990=4.4"]}, "9990", "VOTER_NOT_FOUND (127)", id="not a voter"),
        pytest.param({"quorum": "static"}, "3001", "UNSUPPORTED_VERSION (35)", id="static quorum"),
    ],
)
def test_failed_removal_skips_the_unregistration_and_gives_a_hint(make_mock_cluster, options, node_id, error):
    cluster = make_mock_cluster(nodes=THREE_NODES, **options)
    result = run_at(cluster, "remove-controller", "-i", node_id, "-d", uuid_to_text(DIRECTORY_ID_A), "--unregister")
    line = expect_error_line(result)
    assert error in line
    assert f"{UNREGISTER_HINT} {node_id}" in line
    assert ApiKey.UNREGISTER_CONTROLLER not in list_received_keys(cluster, node_id=3000)


def test_voter_stays_removed_if_it_was_not_registered(make_mock_cluster: MakeMockCluster) -> None:
    cluster = make_mock_cluster(nodes=THREE_NODES, voters="3000,3001,3003")
    directory_id = find_directory_id(cluster, voter_id=3003)
    result = run_at(cluster, "remove-controller", "-i", "3003", "-d", directory_id, "--unregister")
    assert result.code == 1
    # The simulated voter does not describe its configs, so a warning comes first.
    _, text = result.err.splitlines()
    assert result.out == f"Removed KRaft controller 3003 with directory id {directory_id}\n"
    for phrase in (
        "is removed from the voters and stays so",
        "CONTROLLER_ID_NOT_REGISTERED (136)",
        f"{UNREGISTER_HINT} 3003",
    ):
        assert phrase in text
    assert [voter.voter_id for voter in find_last_voters(cluster).voters] == [3000, 3001]


@pytest.mark.parametrize(
    ("options", "error"),
    [
        pytest.param({"nodes": THREE_NODES, "metadata_version": 32}, "UNSUPPORTED_VERSION (35)", id="old level"),
        pytest.param(
            {"nodes": THREE_NODES.replace("4.4", "4.2")}, "does not support UnregisterController", id="old release"
        ),
    ],
)
def test_voter_stays_removed_if_unregistration_is_unsupported(make_mock_cluster, options, error):
    """Unpatched Kafka unregisters controllers from release 4.4 and metadata.version 33 on."""
    cluster = make_mock_cluster(**options)
    directory_id = find_directory_id(cluster, voter_id=3001)
    result = run_at(cluster, "remove-controller", "-i", "3001", "-d", directory_id, "--unregister")
    assert error in expect_error_line(result)
    assert result.out.startswith("Removed KRaft controller 3001")
    assert 3001 in cluster.registrations


def test_active_controller_is_removed_but_stays_registered(make_mock_cluster: MakeMockCluster) -> None:
    cluster = make_mock_cluster(nodes=THREE_NODES)
    directory_id = find_directory_id(cluster, voter_id=3000)
    result = run_at(cluster, "remove-controller", "-i", "3000", "-d", directory_id, "--unregister")
    assert "INVALID_REQUEST (42)" in expect_error_line(result)
    assert result.out.startswith("Removed KRaft controller 3000")
    assert 3000 in cluster.registrations


def test_dry_run_prints_both_steps_and_sends_nothing(make_mock_cluster: MakeMockCluster) -> None:
    cluster = make_mock_cluster(nodes=THREE_NODES)
    dry_run = ("remove-controller", "-i", "3001", "-d", uuid_to_text(DIRECTORY_ID_B), "--dry-run")
    removal_line = f"DRY RUN of removing KRaft controller 3001 with directory id {uuid_to_text(DIRECTORY_ID_B)}\n"
    assert run_at(cluster, *dry_run) == (0, removal_line, "")
    code, out, _ = run_at(cluster, *dry_run, "--unregister")
    assert code == 0
    assert out == f"{removal_line}DRY RUN of unregistering KRaft controller 3001\n"
    assert list_changes(cluster) == []


def remove(cluster, voter_id, *options, through="--bootstrap-controller"):
    address = cluster.bootstrap if through == "--bootstrap-controller" else cluster.bootstrap_server
    target = ("-i", voter_id, f"-d={find_directory_id(cluster, voter_id)}")
    return run(main, through, address, "remove-controller", *target, *options)


@pytest.mark.extended
@pytest.mark.parametrize("through", ["--bootstrap-controller", "--bootstrap-server"])
@pytest.mark.parametrize("options", [(), ("--dry-run",), ("--unregister",)], ids=["plain", "dry run", "unregister"])
@pytest.mark.parametrize("target", [3000, 3001], ids=["leader", "follower"])
def test_running_voter_is_kept_while_another_is_down(make_mock_cluster, through, options, target):
    cluster = make_mock_cluster(nodes=THREE_NODES, broker_listen="127.0.0.1:0")
    cluster.kill(3002)
    result = remove(cluster, target, *options, through=through)
    assert "lacks voter 3002 " in expect_error_line(result)
    assert result.out == ""
    assert list_changes(cluster) == []

    assert remove(cluster, 3002, *options, through=through).code == 0


def test_simulated_voters_count_as_live(make_mock_cluster):
    cluster = make_mock_cluster(nodes="3000=4.4", voters="3000,3001,3002")
    assert remove(cluster, 3001).code == 0


@pytest.mark.parametrize(
    "voter_state",
    [{"lastFetchTimestamp": 1_800_000_000_000}, {"lastCaughtUpTimestamp": 0}],
    ids=["last fetch is recent but does not advance", "voters fetch but lag"],
)
def test_voter_counts_only_if_it_fetches_again_and_is_caught_up(make_mock_cluster, voter_state):
    cluster = make_mock_cluster(nodes=THREE_NODES)
    cluster.fault("DescribeQuorum", times="always", edit={"topics": {"partitions": {"currentVoters": voter_state}}})
    assert "lacks voter 3002 " in expect_error_line(remove(cluster, 3001))


def test_removal_waits_for_the_first_fetches_after_an_election(make_mock_cluster):
    cluster = make_mock_cluster(nodes=THREE_NODES)
    never_fetched = {"lastFetchTimestamp": -1, "lastCaughtUpTimestamp": -1, "logEndOffset": -1}
    cluster.fault("DescribeQuorum", times=4, edit={"topics": {"partitions": {"currentVoters": never_fetched}}})
    assert remove(cluster, 3001).code == 0


@pytest.mark.extended
@pytest.mark.parametrize("options", [(), ("--dry-run",)], ids=["plain", "dry run"])
@pytest.mark.parametrize("limit", ["default.api.timeout.ms=300", "retries=0"])
@pytest.mark.parametrize(("effect", "cause"), [("error=NOT_LEADER_OR_FOLLOWER", "NOT_LEADER"), ("hold", "timed out")])
def test_removal_is_not_sent_while_the_quorum_has_no_leader(make_mock_cluster, tmp_path, options, limit, effect, cause):
    cluster = make_mock_cluster(nodes=THREE_NODES, fault=f"DescribeQuorum {effect} times=always")
    settings = tmp_path / "client.properties"
    settings.write_text(f"request.timeout.ms=300\n{limit}")
    target = ("-i", 3001, f"-d={find_directory_id(cluster, 3001)}")
    connection = ("--bootstrap-controller", cluster.bootstrap, "--command-config", settings)
    result = run(main, *connection, "remove-controller", *target, *options)
    assert (result.code, result.out) == (1, "")
    assert cause in result.err
    assert list_changes(cluster) == []


@pytest.mark.extended
def test_removal_that_follows_that_of_the_leader_waits_for_the_next_leader(make_mock_cluster):
    cluster = make_mock_cluster(
        nodes=f"{THREE_NODES},3003=4.4/vanilla",
        killed=[3003],
        leaderless_ms=600,
        controller_quorum_fetch_timeout_ms=100,
    )
    assert remove(cluster, 3000).code == 0
    code, _, err = remove(cluster, 3003, "--unregister")
    assert code == 0, err
    assert 3003 not in cluster.registrations
    assert [voter.voter_id for voter in find_last_voters(cluster).voters] == [3001, 3002]


def test_removal_goes_on_with_a_warning_if_the_quorum_cannot_be_read(make_mock_cluster):
    cluster = make_mock_cluster(
        nodes=THREE_NODES, fault="DescribeQuorum error=CLUSTER_AUTHORIZATION_FAILED times=always"
    )
    code, out, err = remove(cluster, 3001)
    assert code == 0
    assert out.startswith("Removed")
    assert "warning: cannot check what the removal of voter 3001 would cost: CLUSTER_AUTHORIZATION" in err


def test_unregister_option_does_not_claim_to_have_deleted_a_marked_registration(make_mock_cluster):
    cluster = make_mock_cluster(nodes="3000=4.2/patched", voters="3000,3001", register=["3001=4.2"])
    code, out, _ = remove(cluster, 3001, "--unregister")
    assert code == 0
    assert "Controller 3001 is still registered" in out
    assert "Unregistered" not in out
