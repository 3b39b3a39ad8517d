"""Tests ``mock-controller explain-upgrade`` against running mocks.

``write_log`` writes a cluster at metadata.version 3.9 with the voters 3000 and 3001. A mock that starts from it runs
only 3000, and simulates 3001. The target is 4.2 unless a test gives ``version``, so a node of Kafka 4.0 blocks it.

Covers F2, N6 of docs/dev/requirements.md.
"""

from __future__ import annotations

import json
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
from kafkaproto.constants import AclOperation, AclPermission, AclResourceType, PatternType
from kafkaproto.messages import (
    AccessControlEntryRecord,
)
from kafkaproto.tools.kafka import kafka_cluster, kafka_features, kafka_metadata_quorum
from mockcontroller import running, running_cluster
from tests.unit.command.explain_upgrade_runs import BLOCKED, NO_VERDICT, NOT_BLOCKED, Capture, explain, explain_as_json
from tests.unit.kafkaupgrade.commands.upgrade_logs import write_log
from tests.unit.kraft.controller_rules.contexts import RANGES_4_0, build_broker, build_controller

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


@pytest.mark.parametrize(("behaviour", "code"), [("patched", NOT_BLOCKED), ("vanilla", BLOCKED)])
def test_decommissioned_controller_blocks_only_a_vanilla_cluster(tmp_path, behaviour, code):
    """Only patched Kafka honours the decommission marker. ApiVersions shows whether a cluster is patched."""
    root = write_log(tmp_path, build_controller(9990, RANGES_4_0, marker=True))
    with running(from_=root, release="4.2", behaviour=behaviour) as mock:
        assert explain(mock.bootstrap) == code


def test_unregistered_controller_is_asked_for_its_supported_levels(tmp_path, capsys):
    """Controllers register only from metadata.version 3.7."""
    with running(data_dir=tmp_path, release="4.2", metadata_version="3.6") as mock:
        report = explain_as_json(capsys, mock.bootstrap, version="4.4")
        assert report["obstacles"][0]["supported"] == {"min": LEVEL_3_3_IV3, "max": LEVEL_4_2}


def explain_then_upgrade(cluster, expected_code):
    """Check the exit code of explain-upgrade, and that the upgrade itself ends with the same one."""
    assert explain(cluster.bootstrap, version="4.4") == expected_code
    upgrade = ["--bootstrap-controller", cluster.bootstrap, "upgrade", "--release-version", "4.4"]
    assert kafka_features.main(upgrade) == expected_code


def test_static_voter_that_never_ran_blocks_kraft_version():
    with running_cluster(**STATIC_QUORUM, killed=[3002]) as cluster:
        explain_then_upgrade(cluster, BLOCKED)


def test_static_voter_that_died_before_the_election_blocks_kraft_version():
    with running_cluster(**STATIC_QUORUM) as cluster:
        cluster.kill(3002)
        cluster.elect(3001)
        explain_then_upgrade(cluster, BLOCKED)


def test_static_voter_that_died_after_reporting_to_the_leader_does_not_block_kraft_version():
    with running_cluster(**STATIC_QUORUM) as cluster:
        cluster.kill(3002)
        explain_then_upgrade(cluster, NOT_BLOCKED)


def test_live_cluster_has_the_obstacles_of_its_directory(tmp_path: Path, capsys: Capture) -> None:
    """Only the roles and remedies differ, because a live cluster shows which nodes are gone."""
    root = write_log(
        tmp_path, build_controller(3001, RANGES_4_0), build_controller(9990, RANGES_4_0), build_broker(5, RANGES_4_0)
    )
    with running(from_=root) as mock:
        assert explain(root, "--format", "json") == BLOCKED
        on_disk = json.loads(capsys.readouterr().out)
        assert explain(mock.bootstrap, "--format", "json") == BLOCKED
        live = json.loads(capsys.readouterr().out)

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


def test_running_observer_of_an_old_release_must_be_restarted(capsys: Capture) -> None:
    with running_cluster(nodes="3000=4.4,3001=4.0", voters="3000", metadata_version="3.9") as cluster:
        assert explain(cluster.bootstrap) == BLOCKED
    assert "to 25 (4.0-IV3). Restart with Kafka 4.2." in capsys.readouterr().out


def test_interrupt_during_retries_exits_silently() -> None:
    with socket.socket() as refusing_socket:
        refusing_socket.bind(("127.0.0.1", 0))
        address = f"127.0.0.1:{refusing_socket.getsockname()[1]}"
        # Python ignores SIGINT if the tests themselves run in the background of a shell.
        program = (
            "import signal, sys; signal.signal(signal.SIGINT, signal.default_int_handler)\n"
            "from mockcontroller.command.main import main; sys.exit(main())"
        )
        command = [sys.executable, "-c", program, "explain-upgrade", "--release-version", "4.2"]
        with subprocess.Popen([*command, "--bootstrap-controller", address], stderr=subprocess.PIPE, text=True) as tool:
            assert tool.stderr is not None
            assert "Connection refused; trying again for up to 60 s" in tool.stderr.readline()
            tool.send_signal(signal.SIGINT)
            assert tool.wait() == 128 + signal.SIGINT
            assert tool.stderr.read() == ""


def test_running_node_cannot_be_declared_gone():
    with running_cluster(**CLUSTER_WITH_STALE_CONTROLLERS) as cluster:
        assert explain(cluster.bootstrap, "--gone", "3000") == NO_VERDICT


def test_commands_of_a_plan_run_as_printed(capsys, monkeypatch):
    # Shorten the waits before and after a decommission.
    monkeypatch.setattr(decommission, "SILENCE_S", 0.01)
    monkeypatch.setattr(decommission, "READ_BACK_S", 0)
    mains = {
        "kafka-cluster": kafka_cluster.main,
        "kafka-features": kafka_features.main,
        "kafka-metadata-quorum": kafka_metadata_quorum.main,
    }
    with running_cluster(**CLUSTER_WITH_STALE_CONTROLLERS) as cluster:
        report = explain_as_json(capsys, cluster.bootstrap, "--gone", "9991", version="4.4")
        # "steps" has the same commands as "plan", apart from the option --fallback, the gates and the argument lists.
        for step in report["plan"]:
            for key in ("health", "healthArgs", "commandArgs", "dryRunArgs", "instructionsArgs"):
                del step[key]
        steps = json.dumps(report["steps"]).replace("--fallback ", "")
        assert json.loads(steps) == report["plan"]
        for step in report["plan"]:
            program, *arguments = shlex.split(step["command"])
            assert mains[program](arguments) == 0, step
        assert cluster.active.registrations.keys() == {3000, 3001}


def test_missing_cluster_action_permission_gives_no_verdict(capsys):
    with running(authorizer="standard") as restricted:
        assert explain(restricted.bootstrap, version="4.4") == NO_VERDICT
        out, err = capsys.readouterr()
        assert "the check is incomplete" in out
        assert err.count("\n") == 1
        assert "needs the permission CLUSTER_ACTION on the cluster" in err


def test_missing_describe_permission_leaves_the_state_of_nodes_unchecked(tmp_path, capsys):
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
        assert explain(mock.bootstrap) == BLOCKED
        out = capsys.readouterr().out
        assert re.search("the state of nodes 3001, 9990.*: that needs DESCRIBE permission", out, re.IGNORECASE)
