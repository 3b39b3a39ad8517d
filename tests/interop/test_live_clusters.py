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
from mockcontroller.testing.plugin import GetKafkaTools

from .conftest import RealCluster
from .feature_requests import STALE, register
from .real_kafka import RealController, wait_until

Capture = pytest.CaptureFixture[str]
MakeController = Callable[..., RealController]


def explain(capsys: Capture, target: str, source: str, location: object, *options: str) -> tuple[int, dict[str, Any]]:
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
    any_release: str, make_real_controller: MakeController, kafka_tools: GetKafkaTools, tmp_path: Path, capsys: Capture
) -> None:
    target = release_of(any_release)
    frequent_snapshots = {"metadata.log.max.record.bytes.between.snapshots": "100"}
    real = make_real_controller(any_release, metadata_version="3.9", properties=frequent_snapshots)
    register(real, STALE, registered_features("3.9"))
    connection = ("--bootstrap-controller", real.bootstrap)

    before = real.complaints()
    code, live = explain(capsys, target, *connection)
    assert code == 1
    assert {obstacle["nodeId"] for obstacle in live["obstacles"]} == {STALE}
    assert {obstacle["role"] for obstacle in live["obstacles"]} == {"stale registration"}

    def copy_has_same_verdict() -> bool:
        copy = tmp_path / "copy"
        shutil.rmtree(copy, ignore_errors=True)
        shutil.copytree(real.data_folder, copy)
        _, report = explain(capsys, target, "--from", copy)
        return strip_roles(report) == strip_roles(live)

    wait_until(copy_has_same_verdict, "the registration is on the disk")
    with running(from_controller=real.bootstrap) as rehearsal:
        assert rehearsal.cluster_id == real.cluster_id
        assert rehearsal.registrations.keys() == {real.node_id, STALE}

    # Reading leaves no trace in the quorum or in the node's log.
    wait_until(lambda: read_cluster(real.bootstrap).loaded.snapshot is not None, "it has a snapshot")
    quorum = read_cluster(real.bootstrap).quorum
    assert quorum is not None
    assert quorum.observers == ()
    assert real.complaints() == before

    rejected = kafka_tools(any_release).features(*connection, "upgrade", "--release-version", target)
    assert rejected.returncode == 1
    assert str(STALE) in rejected.stdout

    # Once nothing blocks, the planned command succeeds.
    register(real, STALE, registered_features(target))
    code, plan = explain(capsys, target, *connection, "--plan")
    assert code == 0
    (step,) = plan["plan"]
    _, *arguments = shlex.split(step["command"])
    assert kafka_tools(any_release).features(*arguments).returncode == 0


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
