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


def explain(capsys: Capture, target: str, source: str, where: object, *more: str) -> tuple[int, dict[str, Any]]:
    capsys.readouterr()
    code = main(["explain-upgrade", source, str(where), "--release-version", target, "--format", "json", *more])
    return code, json.loads(capsys.readouterr().out)


def without_roles(report: dict[str, Any]) -> dict[str, Any]:
    """Only a running cluster tells who runs, and that decides what helps."""
    kept = [{name: one[name] for name in one.keys() - {"role", "remedy"}} for one in report["obstacles"]]
    return {"blocked": report["blocked"], "obstacles": kept}


def test_the_verdict_of_a_running_cluster(
    any_release: str, make_real_controller: MakeController, kafka_tools: GetKafkaTools, tmp_path: Path, capsys: Capture
) -> None:
    """It is that of a copy of its folder, and that of Kafka's own tool. Nobody sees the reader."""
    target = release_of(any_release)
    often = {"metadata.log.max.record.bytes.between.snapshots": "100"}
    real = make_real_controller(any_release, metadata_version="3.9", properties=often)
    register(real, STALE, registered_features("3.9"))
    at = ("--bootstrap-controller", real.bootstrap)

    before = real.complaints()
    code, live = explain(capsys, target, *at)
    assert code == 1
    assert {one["nodeId"] for one in live["obstacles"]} == {STALE}
    assert {one["role"] for one in live["obstacles"]} == {"stale registration"}

    def copied() -> bool:
        copy = tmp_path / "copy"
        shutil.rmtree(copy, ignore_errors=True)
        shutil.copytree(real.data_folder, copy)
        return without_roles(explain(capsys, target, "--from", copy)[1]) == without_roles(live)

    wait_until(copied, "the registration is on the disk")
    with running(from_controller=real.bootstrap) as rehearsal:
        assert rehearsal.cluster_id == real.cluster_id
        assert rehearsal.registrations.keys() == {real.node_id, STALE}
    wait_until(lambda: read_cluster(real.bootstrap).loaded.snapshot is not None, "it has a snapshot")
    quorum = read_cluster(real.bootstrap).quorum
    assert quorum is not None
    assert quorum.observers == ()
    assert real.complaints() == before
    refused = kafka_tools(any_release).features(*at, "upgrade", "--release-version", target)
    assert refused.returncode == 1
    assert str(STALE) in refused.stdout

    register(real, STALE, registered_features(target))
    code, plan = explain(capsys, target, *at, "--plan")
    assert code == 0
    (step,) = plan["plan"]
    assert kafka_tools(any_release).features(*shlex.split(step["command"])[1:]).returncode == 0


def test_an_observer_that_runs(make_real_controller: MakeController, capsys: Capture) -> None:
    real = make_real_controller(metadata_version="3.9")
    make_real_controller("4.2.1", 3001, join=real)
    _, report = explain(capsys, "4.4", "--bootstrap-controller", real.bootstrap)
    assert {(one["nodeId"], one["role"]) for one in report["obstacles"]} == {(3001, "observer")}


def test_by_a_broker(real_cluster: RealCluster, capsys: Capture) -> None:
    """It names the controllers, which have the log."""
    by_broker = explain(capsys, "4.4", "--bootstrap-server", real_cluster.broker.bootstrap)
    by_controller = explain(capsys, "4.4", "--bootstrap-controller", real_cluster.controller.bootstrap)
    assert without_roles(by_broker[1]) == without_roles(by_controller[1])
    assert by_broker[1]["nodes"] == by_controller[1]["nodes"]


def test_without_the_right(make_real_controller: MakeController, capsys: Capture) -> None:
    """One line says which one is missing."""
    authorizer = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"
    real = make_real_controller(properties={"authorizer.class.name": authorizer})
    with pytest.raises(SystemExit, match="2"):
        main(["explain-upgrade", "--bootstrap-controller", real.bootstrap, "--release-version", "4.4"])
    out, err = capsys.readouterr()
    assert "the check is incomplete" in out
    assert err.count("\n") == 1
    assert "needs the permission CLUSTER_ACTION on the cluster" in err
