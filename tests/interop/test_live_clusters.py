"""N6: real clusters are read over the wire while they run.

`make live-test` runs this with more releases than the newest.
"""

from __future__ import annotations

import json
import shlex
import shutil
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from kafkaproto.protocol.releases import registered_features, release_of
from mockcontroller import running
from mockcontroller.command.main import main
from mockcontroller.storage.remote_log import read_cluster

from .conftest import RealCluster
from .feature_requests import STALE, register
from .real_kafka import RealController, wait_until

Capture = pytest.CaptureFixture[str]
MakeController = Callable[..., RealController]


def explain(capsys: Capture, target: str, source: str, location: object, *options: str) -> tuple[int, dict[str, Any]]:
    """Return the exit code and report of ``explain-upgrade``. ``source`` is the option that takes ``location``."""
    capsys.readouterr()
    code = main(["explain-upgrade", source, str(location), "--release-version", target, "--format", "json", *options])
    return code, json.loads(capsys.readouterr().out)


def strip_roles(report: dict[str, Any]) -> dict[str, Any]:
    """Drop the roles and the remedies that depend on them, since only a live cluster shows which nodes run."""
    obstacles = []
    for obstacle in report["obstacles"]:
        names = obstacle.keys() - {"role", "remedy"}
        obstacles.append({name: obstacle[name] for name in names})
    return {"blocked": report["blocked"], "obstacles": obstacles}


def test_live_verdict_matches_a_directory_copy_and_kafkas_tool(
    any_release: str, make_real_controller: MakeController, tmp_path: Path, capsys: Capture
) -> None:
    target = release_of(any_release)
    frequent_snapshots = {"metadata.log.max.record.bytes.between.snapshots": "100"}
    real = make_real_controller(any_release, metadata_version="3.9", properties=frequent_snapshots)
    register(real, STALE, registered_features("3.9"))
    connection = ("--bootstrap-controller", real.bootstrap)

    earlier_warnings = real.complaints()
    code, live = explain(capsys, target, *connection)
    assert code == 1
    assert {obstacle["nodeId"] for obstacle in live["obstacles"]} == {STALE}
    assert {obstacle["role"] for obstacle in live["obstacles"]} == {"stale registration"}

    check_directory_copy_agrees(real, live, capsys, copy=tmp_path / "copy")
    check_rehearsal_has_the_registrations(real)
    check_reading_leaves_no_trace(real, earlier_warnings)
    check_kafkas_tool_is_blocked(real)

    register(real, STALE, registered_features(target))
    check_planned_command_succeeds(real, capsys)


def check_directory_copy_agrees(real: RealController, live: dict[str, Any], capsys: Capture, *, copy: Path) -> None:
    target = release_of(real.version)

    def copy_has_same_verdict() -> bool:
        shutil.rmtree(copy, ignore_errors=True)
        shutil.copytree(real.data_folder, copy)
        _, report = explain(capsys, target, "--from", copy)
        return strip_roles(report) == strip_roles(live)

    wait_until(copy_has_same_verdict, "the registration is on the disk")


def check_rehearsal_has_the_registrations(real: RealController) -> None:
    with running(from_controller=real.bootstrap) as rehearsal:
        assert rehearsal.cluster_id == real.cluster_id
        assert rehearsal.registrations.keys() == {real.node_id, STALE}


def check_reading_leaves_no_trace(real: RealController, earlier_warnings: list[str]) -> None:
    wait_until(lambda: read_cluster(real.bootstrap).loaded.snapshot is not None, "it has a snapshot")
    quorum = read_cluster(real.bootstrap).quorum
    assert quorum is not None
    assert quorum.observers == ()
    assert real.complaints() == earlier_warnings


def check_kafkas_tool_is_blocked(real: RealController) -> None:
    target = release_of(real.version)
    rejected = real.tools.features("--bootstrap-controller", real.bootstrap, "upgrade", "--release-version", target)
    assert rejected.returncode == 1
    assert str(STALE) in rejected.stdout


def check_planned_command_succeeds(real: RealController, capsys: Capture) -> None:
    code, plan = explain(capsys, release_of(real.version), "--bootstrap-controller", real.bootstrap, "--plan")
    assert code == 0
    (step,) = plan["plan"]
    _, *arguments = shlex.split(step["command"])
    assert real.tools.features(*arguments).returncode == 0


def test_running_old_observer_is_reported_as_an_obstacle(make_real_controller: MakeController, capsys: Capture) -> None:
    real = make_real_controller(metadata_version="3.9")
    make_real_controller("4.2.1", node_id=3001, join=real)
    _, report = explain(capsys, "4.4", "--bootstrap-controller", real.bootstrap)
    assert {(obstacle["nodeId"], obstacle["role"]) for obstacle in report["obstacles"]} == {(3001, "observer")}


def test_report_through_a_broker_matches_report_through_a_controller(
    real_cluster: RealCluster, capsys: Capture
) -> None:
    _, by_broker = explain(capsys, "4.4", "--bootstrap-server", real_cluster.broker.bootstrap)
    _, by_controller = explain(capsys, "4.4", "--bootstrap-controller", real_cluster.controller.bootstrap)
    assert strip_roles(by_broker) == strip_roles(by_controller)
    assert by_broker["nodes"] == by_controller["nodes"]


def test_missing_permission_is_reported_in_one_line(make_real_controller: MakeController, capsys: Capture) -> None:
    authorizer = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"
    real = make_real_controller(properties={"authorizer.class.name": authorizer})
    with pytest.raises(SystemExit, match="2"):
        main(["explain-upgrade", "--bootstrap-controller", real.bootstrap, "--release-version", "4.4"])
    out, err = capsys.readouterr()
    assert "the check is incomplete" in out
    assert err.count("\n") == 1
    assert "needs the permission CLUSTER_ACTION on the cluster" in err
