"""Tests ``kafka-upgrade`` against running mocks.

``write_log`` writes a cluster at metadata.version 3.9 with the voters 3000 and 3001. A mock that starts from it runs
only 3000, and simulates 3001. The target is 4.2 unless a test gives ``version``, so a node of Kafka 4.0 blocks it.

Covers F2, N6 of docs/dev/requirements.md.
"""

from __future__ import annotations

import re
import shlex
import signal
import socket
import subprocess
import sys
import uuid
from pathlib import Path

import pytest

from kafkaproto.client import decommission
from kafkaproto.common.constants import AclOperation, AclPermission, AclResourceType, PatternType
from kafkaproto.messages import (
    AccessControlEntryRecord,
)
from kafkaproto.tools.kafka import kafka_cluster, kafka_features, kafka_metadata_quorum
from kafkaproto.tools.kafka.feature_levels import upgrade_levels
from kafkaupgrade import Goal, check_cluster, inspect_cluster
from kafkaupgrade.facts.members import find_release_ranges
from mockcontroller import running, running_cluster
from tests.support.kraft.contexts import RANGES_4_0, build_broker, build_controller
from tests.support.plan_texts import unwrap
from tests.support.upgrade.kafka_upgrade_runs import BLOCKED, ERROR, INCOMPLETE, check, plan_as_json
from tests.upgrade.commands.upgrade_logs import write_log

LEVEL_3_3_IV3 = 7
LEVEL_4_2 = 29
STATIC_QUORUM = {"nodes": "3000=4.4,3001=4.4,3002=4.4", "quorum": "static"}
CLUSTER_WITH_STALE_CONTROLLERS = {
    "nodes": "3000=4.4/vanilla,3001=4.4/vanilla",
    "voters": "3000,3001,9991",
    "absent_voters": "down",
    "register": ["9990=4.0", "9991=4.1"],
    "metadata_version": "3.9",
}


@pytest.mark.extended
@pytest.mark.parametrize(("behaviour", "is_blocked"), [("patched", False), ("vanilla", True)])
def test_decommissioned_controller_blocks_only_a_vanilla_cluster(tmp_path, behaviour, is_blocked):
    """Only patched Kafka honours the decommission marker. ApiVersions shows whether a cluster is patched."""
    marked = build_controller(9990, RANGES_4_0, marker=True)
    root = write_log(tmp_path, marked, build_controller(3001, find_release_ranges("4.2")))
    with running(from_=root, release="4.2", behaviour=behaviour) as mock:
        assert plan_as_json(mock.bootstrap)["blocked"] is is_blocked


def test_unregistered_controller_is_asked_for_its_supported_levels(tmp_path):
    """Controllers register only from metadata.version 3.7."""
    with running(data_dir=tmp_path, release="4.2", metadata_version="3.6") as mock:
        report = plan_as_json(mock.bootstrap, version="4.4")
        assert report["obstacles"][0]["supported"] == {"min": LEVEL_3_3_IV3, "max": LEVEL_4_2}


def predict_then_upgrade(cluster, *, is_rejected):
    """Check whether the planner predicts a rejection, and that the upgrade itself has the same result."""
    facts = inspect_cluster(bootstrap_controllers=cluster.bootstrap)
    assert bool(check_cluster(facts, Goal(release_version="4.4", predicts_kafka=True)).blockers) is is_rejected
    # With --release-version, this project's tool would leave kraft.version out, unlike Kafka's.
    features = [f"--feature={name}={level}" for name, level in upgrade_levels("4.4").items()]
    assert kafka_features.main(["--bootstrap-controller", cluster.bootstrap, "upgrade", *features]) == int(is_rejected)


def test_static_voter_that_never_ran_blocks_kraft_version():
    with running_cluster(**STATIC_QUORUM, killed=[3002]) as cluster:
        predict_then_upgrade(cluster, is_rejected=True)


def test_static_voter_that_died_before_the_election_blocks_kraft_version():
    with running_cluster(**STATIC_QUORUM) as cluster:
        cluster.kill(3002)
        cluster.elect(3001)
        predict_then_upgrade(cluster, is_rejected=True)


@pytest.mark.extended
def test_static_voter_that_died_after_reporting_to_the_leader_does_not_block_kraft_version():
    with running_cluster(**STATIC_QUORUM) as cluster:
        cluster.kill(3002)
        predict_then_upgrade(cluster, is_rejected=False)


def test_live_cluster_has_the_obstacles_of_its_directory(tmp_path: Path) -> None:
    """Only the roles and remedies differ, because a live cluster shows which nodes are gone."""
    root = write_log(
        tmp_path, build_controller(3001, RANGES_4_0), build_controller(9990, RANGES_4_0), build_broker(5, RANGES_4_0)
    )
    with running(from_=root) as mock:
        on_disk = plan_as_json(root)
        live = plan_as_json(mock.bootstrap)

    roles = {
        offline["nodeId"]: (offline["role"], online["role"])
        for offline, online in zip(on_disk["obstacles"], live["obstacles"], strict=True)
    }
    assert roles == {
        5: ("fenced broker", "fenced broker"),
        3001: ("voter", "voter"),
        9990: ("registration without a voter", "stale registration"),
    }

    for report in (on_disk, live):
        for obstacle in report["obstacles"]:
            del obstacle["role"], obstacle["remedy"]
    assert on_disk["obstacles"] == live["obstacles"]


def test_running_observer_of_an_old_release_must_be_restarted() -> None:
    with running_cluster(nodes="3000=4.4,3001=4.0", voters="3000", metadata_version="3.9") as cluster:
        report = plan_as_json(cluster.bootstrap)
    assert {(obstacle["nodeId"], obstacle["role"]) for obstacle in report["obstacles"]} == {(3001, "observer")}
    assert [(restart["nodeId"], restart["release"]) for restart in report["plan"][0]["restarts"]] == [(3001, "4.2")]


@pytest.mark.extended
def test_interrupt_during_retries_exits_silently() -> None:
    with socket.socket() as refusing_socket:
        refusing_socket.bind(("127.0.0.1", 0))
        address = f"127.0.0.1:{refusing_socket.getsockname()[1]}"
        # Python ignores SIGINT if the tests themselves run in the background of a shell.
        program = (
            "import signal, sys; signal.signal(signal.SIGINT, signal.default_int_handler)\n"
            "from kafkaupgrade.commands.kafka_upgrade import main; sys.exit(main())"
        )
        command = [sys.executable, "-c", program, "check", "--release-version", "4.2"]
        with subprocess.Popen([*command, "--bootstrap-controller", address], stderr=subprocess.PIPE, text=True) as tool:
            assert tool.stderr is not None
            assert "Connection refused; trying again for up to 10 s" in tool.stderr.readline()
            tool.send_signal(signal.SIGINT)
            assert tool.wait() == 128 + signal.SIGINT
            assert tool.stderr.read() == ""


def test_running_node_cannot_be_declared_gone():
    with running_cluster(**CLUSTER_WITH_STALE_CONTROLLERS) as cluster:
        assert check(cluster.bootstrap, "--gone", "3000").code == ERROR


@pytest.mark.extended
def test_commands_of_a_plan_run_as_printed(monkeypatch):
    # Shorten the waits before and after a decommission.
    monkeypatch.setattr(decommission, "SILENCE_S", 0.01)
    monkeypatch.setattr(decommission, "READ_BACK_S", 0)
    mains = {
        "kafka-cluster": kafka_cluster.main,
        "kafka-features": kafka_features.main,
        "kafka-metadata-quorum": kafka_metadata_quorum.main,
    }
    with running_cluster(**CLUSTER_WITH_STALE_CONTROLLERS) as cluster:
        report = plan_as_json(cluster.bootstrap, "--gone", "9991", version="4.4")
        for step in report["plan"]:
            program, *arguments = shlex.split(step["command"])
            assert mains[program](arguments) == 0, step
        assert cluster.active.registrations.keys() == {3000, 3001}


def test_missing_cluster_action_permission_gives_an_incomplete_report():
    with running(authorizer="standard") as restricted:
        code, out, _ = check(restricted.bootstrap, version="4.4")
    assert code == INCOMPLETE
    assert "needs the permission CLUSTER_ACTION on the cluster" in unwrap(out)


def test_missing_describe_permission_leaves_the_state_of_nodes_unchecked(tmp_path):
    acl = AccessControlEntryRecord(
        id=uuid.UUID(int=7),
        resource_type=AclResourceType.CLUSTER,
        resource_name="kafka-cluster",
        pattern_type=PatternType.LITERAL,
        principal="User:ANONYMOUS",
        host="*",
        operation=AclOperation.CLUSTER_ACTION,
        permission_type=AclPermission.ALLOW,
    )

    with running(from_=write_log(tmp_path, build_controller(9990, RANGES_4_0), acl), authorizer="standard") as mock:
        code, out, _ = check(mock.bootstrap)
        assert code == BLOCKED
        assert re.search("the state of nodes 3001, 9990.*: that needs DESCRIBE permission", out, re.IGNORECASE)
