"""Tests the exit codes, text and JSON of ``mock-controller explain-upgrade``, for directories and live mocks (F2)."""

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
from kafkaproto.constants import AclOperation, AclPermission, AclResourceType, ConfigResourceType, PatternType
from kafkaproto.messages import (
    AccessControlEntryRecord,
    FeatureLevelRecord,
    KRaftVersionRecord,
    LeaderChangeMessage,
    VotersRecord,
)
from kafkaproto.messages.base import Message
from kafkaproto.messages.leader_change_message import Voter
from kafkaproto.records.entries import control_batch, metadata_batch
from kafkaproto.records.log import LogWriter
from kafkaproto.tools.kafka import kafka_cluster, kafka_features, kafka_metadata_quorum
from mockcontroller import running, running_cluster
from mockcontroller.metadata.quorum import Voter as RecordedVoter
from tests.unit.command.explain_upgrade_runs import BLOCKED, NO_VERDICT, NOT_BLOCKED, Capture, explain, read_json_report
from tests.unit.decisions.features.contexts import RANGES_4_0, RANGES_4_4, build_broker, build_controller
from tests.unit.upgrade.config_records import build_config

RECORD_VERSION = 0
LEVEL_3_9 = 21


def write_log(root: Path, *records: Message, dynamic: bool = True, metadata_version: int = LEVEL_3_9) -> Path:
    """Write a log with an election among the voters 3000 and 3001, followed by ``records``. Return ``root``."""
    control: list[Message] = [
        LeaderChangeMessage(leader_id=3000, voters=[Voter(voter_id=node_id) for node_id in (3000, 3001)])
    ]
    if dynamic:
        control.append(KRaftVersionRecord(kraft_version=1))
        control.append(VotersRecord(voters=[RecordedVoter(node_id).entry() for node_id in (3000, 3001)]))
    level = FeatureLevelRecord(name="metadata.version", feature_level=metadata_version)
    registrations = [build_controller(node_id, RANGES_4_4) for node_id in (3000, 3001)]
    with LogWriter(root / "__cluster_metadata-0") as log:
        log.append(control_batch(control, base_offset=0, leader_epoch=1, timestamp=0), leader_epoch=1)
        messages = [(record, RECORD_VERSION) for record in (level, *registrations, *records)]
        log.append(metadata_batch(messages, base_offset=0, leader_epoch=1, timestamp=0), leader_epoch=1)
    return root


def test_upgrade_without_obstacles_is_not_blocked(tmp_path: Path, capsys: Capture) -> None:
    assert explain(write_log(tmp_path)) == NOT_BLOCKED
    out, err = capsys.readouterr()
    assert out.splitlines()[0] == "Upgrade from 21 (3.9-IV0) to 29 (4.2-IV1): not blocked"
    assert err == ""


def test_report_lists_every_blocking_node(tmp_path: Path, capsys: Capture) -> None:
    marked = build_controller(9992, RANGES_4_0, marker=True)
    root = write_log(
        tmp_path,
        build_controller(9990, RANGES_4_0),
        build_broker(5, RANGES_4_0),
        build_controller(3001, RANGES_4_0),
        marked,
    )
    before = sorted((path, path.stat().st_mtime_ns) for path in root.rglob("*"))
    assert explain(root) == BLOCKED
    lines = capsys.readouterr().out.splitlines()
    for facts in (
        ("Broker 5", "metadata.version 7 (3.3-IV3) to 25 (4.0-IV3)", "--gone 5"),
        ("Controller 3001", "Restart with Kafka 4.2"),
        ("decommission-controller --bootstrap-controller", "--controller-id 9990 --reregister"),
        ("9992  non-voter  decommissioned",),
    ):
        assert any(all(fact in line for fact in facts) for line in lines), facts
    assert sorted((path, path.stat().st_mtime_ns) for path in root.rglob("*")) == before


def test_json_report_lists_obstacles_and_updates(tmp_path: Path, capsys: Capture) -> None:
    assert explain(write_log(tmp_path, build_controller(9990, RANGES_4_0)), "--format", "json") == BLOCKED
    report = json.loads(capsys.readouterr().out)
    assert report["blocked"] is True
    assert {obstacle["nodeId"] for obstacle in report["obstacles"]} == {9990}
    assert {"feature": "metadata.version", "level": 29} in report["updates"]


def test_static_voters_default_to_those_of_the_last_election(tmp_path: Path, capsys: Capture) -> None:
    root = write_log(tmp_path, dynamic=False)
    assert explain(root, version="3.9") == NOT_BLOCKED
    assert explain(root, "--static-voters", "3000,7", version="3.9") == BLOCKED
    assert "controller 7 is in controller.quorum.voters and has not registered" in capsys.readouterr().out
    assert explain(root, "--static-voters", "", version="3.9") == NOT_BLOCKED


def test_static_list_is_the_voter_set_of_a_static_quorum(tmp_path: Path, capsys: Capture) -> None:
    """A node that is missing from the list is not a voter, even if it was one in the last election."""
    root = write_log(tmp_path, build_controller(3001, RANGES_4_0), dynamic=False)
    report = read_json_report(capsys, root)
    assert report["obstacles"][0]["role"] == "voter"
    report = read_json_report(capsys, root, "--static-voters", "3000")
    assert report["obstacles"][0]["role"] == "registration without a voter"


def test_static_list_does_not_change_the_voters_of_a_dynamic_quorum(tmp_path: Path, capsys: Capture) -> None:
    root = write_log(tmp_path / "dynamic", build_controller(3001, RANGES_4_0))
    report = read_json_report(capsys, root, "--static-voters", "3000")
    assert report["obstacles"][0]["role"] == "voter"


def test_d16_marker_does_not_imply_the_fork(tmp_path: Path) -> None:
    root = write_log(tmp_path, build_controller(9990, RANGES_4_0, marker=True))
    assert explain(root) == BLOCKED
    assert explain(root, "--behaviour", "patched") == NOT_BLOCKED


@pytest.mark.parametrize(("behaviour", "code"), [("patched", NOT_BLOCKED), ("vanilla", BLOCKED)])
def test_api_versions_reveal_the_fork(tmp_path, behaviour, code):
    root = write_log(tmp_path, build_controller(9990, RANGES_4_0, marker=True))
    with running(from_=root, release="4.2", behaviour=behaviour) as mock:
        assert explain(mock.bootstrap) == code


def test_unregistered_controllers_are_asked_or_reported_as_unchecked(tmp_path, capsys):
    with running(data_dir=tmp_path, release="4.2", metadata_version="3.6") as mock:
        report = read_json_report(capsys, mock.bootstrap, version="4.4")
        assert report["obstacles"][0]["supported"] == {"min": 7, "max": 29}
    report = read_json_report(capsys, tmp_path, version="4.4")
    assert "the check is incomplete" in report["verdict"]
    assert any(line.startswith("The release of node 3000") for line in report["notChecked"])


def test_truncated_log_gives_an_incomplete_report(tmp_path, capsys):
    with LogWriter(write_log(tmp_path) / "__cluster_metadata-0") as log:
        stale = build_controller(9990, RANGES_4_0)
        log.append(
            metadata_batch([(stale, RECORD_VERSION)], base_offset=0, leader_epoch=1, timestamp=0), leader_epoch=1
        )
    (segment,) = tmp_path.rglob("*.log")
    segment.write_bytes(segment.read_bytes()[:-9])
    report = read_json_report(capsys, tmp_path)
    assert report["complete"] is False
    assert "not blocked" not in report["verdict"]
    assert "truncated" in report["notChecked"][0]


def test_log_without_metadata_version_gets_no_verdict(tmp_path, capsys):
    assert explain(write_log(tmp_path, metadata_version=0)) == NO_VERDICT
    assert "has a metadata.version" in capsys.readouterr().err


STATIC_QUORUM = {"nodes": "3000=4.4,3001=4.4,3002=4.4", "quorum": "static"}


def check_explanation_and_upgrade(cluster, expected_code):
    """Check the exit code of explain-upgrade, and that the upgrade itself ends with the same one."""
    assert explain(cluster.bootstrap, version="4.4") == expected_code
    upgrade = ["--bootstrap-controller", cluster.bootstrap, "upgrade", "--release-version", "4.4"]
    assert kafka_features.main(upgrade) == expected_code


def test_static_voter_that_never_ran_blocks_kraft_version():
    with running_cluster(**STATIC_QUORUM, killed=[3002]) as cluster:
        check_explanation_and_upgrade(cluster, BLOCKED)


def test_static_voter_that_died_before_the_election_blocks_kraft_version():
    with running_cluster(**STATIC_QUORUM) as cluster:
        cluster.kill(3002)
        cluster.elect(3001)
        check_explanation_and_upgrade(cluster, BLOCKED)


def test_static_voter_that_died_after_reporting_to_the_leader_does_not_block_kraft_version():
    with running_cluster(**STATIC_QUORUM) as cluster:
        cluster.kill(3002)
        check_explanation_and_upgrade(cluster, NOT_BLOCKED)


def test_n6_live_cluster_has_the_obstacles_of_its_directory(tmp_path: Path, capsys: Capture) -> None:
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
        3001: ("voter", "voter that is gone"),
        9990: ("registration without a voter", "stale registration"),
    }

    for report in (on_disk, live):
        for obstacle in report["obstacles"]:
            del obstacle["role"], obstacle["remedy"]
    assert on_disk["obstacles"] == live["obstacles"]


def test_n6_running_observer_of_an_old_release_must_be_restarted(capsys: Capture) -> None:
    with running_cluster(nodes="3000=4.4,3001=4.0", voters="3000", metadata_version="3.9") as cluster:
        assert explain(cluster.bootstrap) == BLOCKED
    assert "to 25 (4.0-IV3). Restart with Kafka 4.2." in capsys.readouterr().out


def test_n6_interrupt_during_retries_exits_silently() -> None:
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


@pytest.mark.parametrize(
    ("options", "code"),
    [pytest.param({}, 0, id="Kafka 4.4"), pytest.param({"guards": "live"}, 1, id="Kafka after 4.4")],
)
def test_vanilla_node_rejects_unregistering_a_voter_only_with_the_live_guard(options, code):
    with running(behaviour="vanilla", voters="3000,3001", register="3001=4.4", **options) as mock:
        assert kafka_cluster.main(["unregister-controller", "-C", mock.bootstrap, "--id", "3001"]) == code


def test_markdown_report_escapes_config_names_and_values(tmp_path, capsys):
    name = "listener.name.a$(echo  hi);b.max.connections"
    root = write_log(
        tmp_path, build_config(ConfigResourceType.BROKER, "", name, "[link](x) ![i](y.png) &amp; http://z\n# title")
    )
    assert explain(root, "--config-validation", "on", "--format", "markdown") == BLOCKED
    out = capsys.readouterr().out
    assert r"\[link\](x) !\[i\](y.png) \&amp; http\://z\n# title" in out
    _, _, after_fence = out.partition("```sh")
    command, _, _ = after_fence.partition("```")
    assert shlex.split(command)[-2:] == ["--delete-config", name]


CLUSTER_WITH_STALE_CONTROLLERS = {
    "nodes": "3000=4.4/vanilla",
    "voters": "3000,9991",
    "register": ["9990=4.0", "9991=4.1"],
    "metadata_version": "3.9",
}


def test_running_node_cannot_be_declared_gone():
    with running_cluster(**CLUSTER_WITH_STALE_CONTROLLERS) as cluster:
        assert explain(cluster.bootstrap, "--gone", "3000") == NO_VERDICT


def test_commands_of_a_plan_run_as_printed(capsys, monkeypatch):
    monkeypatch.setattr(decommission, "SILENCE_S", 0.01)
    monkeypatch.setattr(decommission, "READ_BACK_S", 0)
    mains = {
        "kafka-cluster": kafka_cluster.main,
        "kafka-features": kafka_features.main,
        "kafka-metadata-quorum": kafka_metadata_quorum.main,
    }
    with running_cluster(**CLUSTER_WITH_STALE_CONTROLLERS) as cluster:
        report = read_json_report(capsys, cluster.bootstrap, "--gone", "9991", version="4.4")
        # "steps" has the same commands as "plan", apart from the option --fallback.
        steps = json.dumps(report["steps"]).replace("--fallback ", "")
        assert json.loads(steps) == report["plan"]
        for step in report["plan"]:
            program, *arguments = shlex.split(step["command"])
            assert mains[program](arguments) == 0, step
        assert cluster.active.registrations.keys() == {3000}


def test_n6_copying_a_cluster_without_permission_fails_in_one_line() -> None:
    with running(authorizer="standard") as restricted:
        command = [sys.executable, "-m", "mockcontroller", "--listen", "127.0.0.1:0"]
        result = subprocess.run(
            [*command, "--from-controller", restricted.bootstrap],
            capture_output=True,
            text=True,
            timeout=60,
            check=False,
        )
    assert result.returncode == 1
    assert result.stdout == ""
    assert result.stderr.count("\n") == 1
    assert "needs the permission CLUSTER_ACTION on the cluster" in result.stderr


def test_n6_verdict_needs_cluster_action_and_liveness_needs_describe(tmp_path: Path, capsys: Capture) -> None:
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
    with running(authorizer="standard") as restricted:
        assert explain(restricted.bootstrap, version="4.4") == NO_VERDICT
        out, err = capsys.readouterr()
        assert "the check is incomplete" in out
        assert err.count("\n") == 1
        assert "needs the permission CLUSTER_ACTION on the cluster" in err

    with running(from_=write_log(tmp_path, build_controller(9990, RANGES_4_0), acl), authorizer="standard") as mock:
        assert explain(mock.bootstrap) == BLOCKED
        out, err = capsys.readouterr()
        assert re.search("the state of nodes 3001, 9990.*: that needs DESCRIBE permission", out, re.IGNORECASE)


@pytest.mark.parametrize(
    "arguments",
    [
        ["--release-version", "nope"],
        ["--release-version", "4.5-IV0"],
        ["--static-voters", "x"],
        ["--format", "yaml"],
        ["--from", "/nowhere/at/all"],
        ["surplus"],
        ["--gone", "77"],
        ["--gone", "3001"],
        ["--server-properties", "/nowhere"],
        ["--server-properties", "/dev/null"],
        ["--schemas", "/nowhere"],
    ],
)
def test_invalid_usage_is_reported_in_one_line(tmp_path: Path, capsys: Capture, arguments: list[str]) -> None:
    assert explain(write_log(tmp_path), *arguments) == NO_VERDICT
    out, err = capsys.readouterr()
    assert out == ""
    assert err.count("\n") == 1
    assert err.startswith("mock-controller explain-upgrade: ")


def test_directory_without_metadata_gets_no_verdict(tmp_path: Path, capsys: Capture) -> None:
    assert explain(tmp_path) == NO_VERDICT
    assert "--from: " in capsys.readouterr().err
