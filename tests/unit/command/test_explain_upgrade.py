"""``mock-controller explain-upgrade``: exit codes, text and JSON, of directories in Kafka's own form (F2)."""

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
from kafkaproto.constants import AclOperation, AclPermission, AclResourceType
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
from tests.unit.command.explain_upgrade_runs import Capture, explain, report_of
from tests.unit.decisions.features.contexts import OF_4_0, OF_4_4, broker, controller
from tests.unit.upgrade.config_records import config


def directory(root: Path, *records: Message, dynamic: bool = True, metadata_version: int = 21) -> Path:
    """A log folder whose log has an election of 3000 and 3001, and these records."""
    control: list[Message] = [LeaderChangeMessage(leader_id=3000, voters=[Voter(voter_id=one) for one in (3000, 3001)])]
    if dynamic:
        control.append(KRaftVersionRecord(kraft_version=1))
        control.append(VotersRecord(voters=[RecordedVoter(one).entry() for one in (3000, 3001)]))
    level = FeatureLevelRecord(name="metadata.version", feature_level=metadata_version)
    own = [controller(one, OF_4_4) for one in (3000, 3001)]
    with LogWriter(root / "__cluster_metadata-0") as log:
        log.append(control_batch(control, base_offset=0, leader_epoch=1, timestamp=0), 1)
        messages = [(one, 0) for one in (level, *own, *records)]
        log.append(metadata_batch(messages, base_offset=0, leader_epoch=1, timestamp=0), 1)
    return root


def test_nothing_blocks(tmp_path: Path, capsys: Capture) -> None:
    assert explain(directory(tmp_path)) == 0
    out, err = capsys.readouterr()
    assert out.splitlines()[0] == "Upgrade from 21 (3.9-IV0) to 29 (4.2-IV1): not blocked"
    assert err == ""


def test_every_node_that_blocks(tmp_path: Path, capsys: Capture) -> None:
    marked = controller(9992, OF_4_0, marker=True)
    root = directory(tmp_path, controller(9990, OF_4_0), broker(5, OF_4_0), controller(3001, OF_4_0), marked)
    before = sorted((one, one.stat().st_mtime_ns) for one in root.rglob("*"))
    assert explain(root) == 1
    lines = capsys.readouterr().out.splitlines()
    for facts in (
        ("Broker 5", "metadata.version 7 (3.3-IV3) to 25 (4.0-IV3)", "--gone 5"),
        ("Controller 3001", "Restart with Kafka 4.2"),
        ("decommission-controller --bootstrap-controller", "--controller-id 9990 --reregister"),
        ("9992  non-voter  decommissioned",),
    ):
        assert any(all(fact in line for fact in facts) for line in lines), facts
    assert sorted((one, one.stat().st_mtime_ns) for one in root.rglob("*")) == before


def test_as_json(tmp_path: Path, capsys: Capture) -> None:
    assert explain(directory(tmp_path, controller(9990, OF_4_0)), "--format", "json") == 1
    value = json.loads(capsys.readouterr().out)
    assert value["blocked"] is True
    assert {one["nodeId"] for one in value["obstacles"]} == {9990}
    assert {"feature": "metadata.version", "level": 29} in value["updates"]


def test_the_static_list(tmp_path: Path, capsys: Capture) -> None:
    """In a static quorum the voters of the last election, unless the option says which."""
    root = directory(tmp_path, dynamic=False)
    assert explain(root, version="3.9") == 0
    assert explain(root, "--static-voters", "3000,7", version="3.9") == 1
    assert "controller 7 is in controller.quorum.voters and has not registered" in capsys.readouterr().out
    assert explain(root, "--static-voters", "", version="3.9") == 0


def test_a_static_list_is_the_voter_set_of_a_static_quorum(tmp_path: Path, capsys: Capture) -> None:
    """An id that is out of the list is no voter, though the last election named it."""
    root = directory(tmp_path, controller(3001, OF_4_0), dynamic=False)
    assert report_of(capsys, root)["obstacles"][0]["role"] == "voter"
    assert report_of(capsys, root, "--static-voters", "3000")["obstacles"][0]["role"] == "registration without a voter"
    # In a dynamic quorum the log says who the voters are.
    root = directory(tmp_path / "dynamic", controller(3001, OF_4_0))
    assert report_of(capsys, root, "--static-voters", "3000")["obstacles"][0]["role"] == "voter"


def test_d16_a_marker_does_not_imply_the_fork(tmp_path: Path) -> None:
    root = directory(tmp_path, controller(9990, OF_4_0, marker=True))
    assert explain(root) == 1
    assert explain(root, "--behaviour", "patched") == 0


@pytest.mark.parametrize(("behaviour", "code"), [("patched", 0), ("vanilla", 1)])
def test_api_versions_reveal_the_fork(tmp_path, behaviour, code):
    root = directory(tmp_path, controller(9990, OF_4_0, marker=True))
    with running(from_=root, release="4.2", behaviour=behaviour) as mock:
        assert explain(mock.bootstrap) == code


def test_unregistered_controllers_are_asked_or_reported_as_unchecked(tmp_path, capsys):
    with running(data_dir=tmp_path, release="4.2", metadata_version="3.6") as mock:
        assert report_of(capsys, mock.bootstrap, version="4.4")["obstacles"][0]["supported"] == {"min": 7, "max": 29}
    report = report_of(capsys, tmp_path, version="4.4")
    assert "the check is incomplete" in report["verdict"]
    assert any(line.startswith("The release of node 3000") for line in report["notChecked"])


def test_a_truncated_copy_is_no_all_clear(tmp_path, capsys):
    with LogWriter(directory(tmp_path) / "__cluster_metadata-0") as log:
        log.append(metadata_batch([(controller(9990, OF_4_0), 0)], base_offset=0, leader_epoch=1, timestamp=0), 1)
    (segment,) = tmp_path.rglob("*.log")
    segment.write_bytes(segment.read_bytes()[:-9])
    report = report_of(capsys, tmp_path)
    assert report["complete"] is False
    assert "not blocked" not in report["verdict"]
    assert "truncated" in report["notChecked"][0]


def test_a_log_without_metadata_version_gets_no_verdict(tmp_path, capsys):
    assert explain(directory(tmp_path, metadata_version=0)) == 2
    assert "has a metadata.version" in capsys.readouterr().err


@pytest.mark.parametrize(("killed", "code"), [("at the start", 1), ("before an election", 1), ("after reporting", 0)])
def test_a_dead_static_voter_blocks_kraft_version_until_it_has_reported(killed, code):
    options = {"killed": [3002]} if killed == "at the start" else {}
    with running_cluster(nodes="3000=4.4,3001=4.4,3002=4.4", quorum="static", **options) as cluster:
        if not options:
            cluster.kill(3002)
        if killed == "before an election":
            cluster.elect(3001)
        assert explain(cluster.bootstrap, version="4.4") == code
        upgrade = ["--bootstrap-controller", cluster.bootstrap, "upgrade", "--release-version", "4.4"]
        assert kafka_features.main(upgrade) == code


def test_n6_a_running_cluster(tmp_path: Path, capsys: Capture) -> None:
    """The same verdict as from its directory, and who runs: 3001 does, 9990 doesn't."""
    root = directory(tmp_path, controller(3001, OF_4_0), controller(9990, OF_4_0), broker(5, OF_4_0))
    with running(from_=root) as mock:
        assert explain(root, "--format", "json") == 1
        on_disk = json.loads(capsys.readouterr().out)
        assert explain(mock.bootstrap, "--format", "json") == 1
        live = json.loads(capsys.readouterr().out)
    roles = {
        one["nodeId"]: (one["role"], two["role"])
        for one, two in zip(on_disk["obstacles"], live["obstacles"], strict=True)
    }
    assert roles == {
        5: ("fenced broker", "fenced broker"),
        3001: ("voter", "voter that is gone"),
        9990: ("registration without a voter", "stale registration"),
    }
    for one in (on_disk, live):
        for obstacle in one["obstacles"]:
            del obstacle["role"], obstacle["remedy"]
    assert on_disk["obstacles"] == live["obstacles"]


def test_n6_an_observer_that_runs(capsys: Capture) -> None:
    with running_cluster(nodes="3000=4.4,3001=4.0", voters="3000", metadata_version="3.9") as cluster:
        assert explain(cluster.bootstrap) == 1
    assert "to 25 (4.0-IV3). Restart with Kafka 4.2." in capsys.readouterr().out


def test_n6_interrupted_while_it_tries_again() -> None:
    """It says why it waits, and ends without a word."""
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        address = f"127.0.0.1:{closed.getsockname()[1]}"
        # Python takes no notice of SIGINT if the tests themselves run in the background of a shell.
        program = (
            "import signal, sys; signal.signal(signal.SIGINT, signal.default_int_handler)\n"
            "from mockcontroller.command.main import main; sys.exit(main())"
        )
        command = [sys.executable, "-c", program, "explain-upgrade", "--release-version", "4.2"]
        with subprocess.Popen([*command, "--bootstrap-controller", address], stderr=subprocess.PIPE, text=True) as tool:
            assert tool.stderr is not None
            assert "Connection refused; trying again for up to 60 s" in tool.stderr.readline()
            tool.send_signal(signal.SIGINT)
            assert tool.wait() == 130
            assert tool.stderr.read() == ""


@pytest.mark.parametrize(("options", "code"), [({}, 0), ({"guards": "live"}, 1)])
def test_stock_kafka_after_4_4_does_not_unregister_a_voter(options, code):
    with running(behaviour="vanilla", voters="3000,3001", register="3001=4.4", **options) as mock:
        assert kafka_cluster.main(["unregister-controller", "-C", mock.bootstrap, "--id", "3001"]) == code


def test_users_text_stays_text(tmp_path, capsys):
    name = "listener.name.a$(echo  hi);b.max.connections"
    root = directory(tmp_path, config(4, "", name, "[link](x) ![i](y.png) &amp; http://z\n# title"))
    assert explain(root, "--config-validation", "on", "--format", "markdown") == 1
    out = capsys.readouterr().out
    assert r"\[link\](x) !\[i\](y.png) \&amp; http\://z\n# title" in out
    assert shlex.split(out.split("```sh")[1].split("```")[0])[-2:] == ["--delete-config", name]


def test_the_commands_of_a_plan_run_as_printed(capsys, monkeypatch):
    monkeypatch.setattr(decommission, "SILENCE_S", 0.01)
    monkeypatch.setattr(decommission, "READ_BACK_S", 0)
    mains = {
        "kafka-cluster": kafka_cluster.main,
        "kafka-features": kafka_features.main,
        "kafka-metadata-quorum": kafka_metadata_quorum.main,
    }
    with running_cluster(
        nodes="3000=4.4/vanilla", voters="3000,9991", register=["9990=4.0", "9991=4.1"], metadata_version="3.9"
    ) as cluster:
        assert explain(cluster.bootstrap, "--gone", "3000") == 2
        report = report_of(capsys, cluster.bootstrap, "--gone", "9991", version="4.4")
        steps = json.dumps(report["steps"]).replace("--fallback ", "")
        assert json.loads(steps) == report["plan"]
        for step in report["plan"]:
            program, *arguments = shlex.split(step["command"])
            assert mains[program](arguments) == 0, step
        assert cluster.active.registrations.keys() == {3000}


def test_n6_a_rehearsal_that_may_not_read() -> None:
    with running(authorizer="standard") as closed:
        command = [sys.executable, "-m", "mockcontroller", "--listen", "127.0.0.1:0"]
        done = subprocess.run(
            [*command, "--from-controller", closed.bootstrap], capture_output=True, text=True, timeout=60, check=False
        )
    assert done.returncode == 1
    assert done.stdout == ""
    assert done.stderr.count("\n") == 1
    assert "needs the permission CLUSTER_ACTION on the cluster" in done.stderr


def test_n6_rights(tmp_path: Path, capsys: Capture) -> None:
    """CLUSTER_ACTION is enough for the verdict. Who runs is told only with DESCRIBE."""
    acl = AccessControlEntryRecord(
        id=uuid.UUID(int=7), resource_type=AclResourceType.CLUSTER, resource_name="kafka-cluster", pattern_type=3,
        principal="User:ANONYMOUS", host="*", operation=AclOperation.CLUSTER_ACTION,
        permission_type=AclPermission.ALLOW,
    )  # fmt: skip
    with running(authorizer="standard") as closed:
        assert explain(closed.bootstrap, version="4.4") == 2
        out, err = capsys.readouterr()
        assert "the check is incomplete" in out
        assert err.count("\n") == 1
        assert "needs the permission CLUSTER_ACTION on the cluster" in err
    with running(from_=directory(tmp_path, controller(9990, OF_4_0), acl), authorizer="standard") as mock:
        assert explain(mock.bootstrap) == 1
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
def test_wrong_usage(tmp_path: Path, capsys: Capture, arguments: list[str]) -> None:
    assert explain(directory(tmp_path), *arguments) == 2
    out, err = capsys.readouterr()
    assert out == ""
    assert err.count("\n") == 1
    assert err.startswith("mock-controller explain-upgrade: ")


def test_a_folder_without_metadata(tmp_path: Path, capsys: Capture) -> None:
    assert explain(tmp_path) == 2
    assert "--from: " in capsys.readouterr().err
