"""Runs the shell step of action.yml the way a GitHub runner does."""

from __future__ import annotations

import os
import signal
import subprocess
import sys
import tomllib
from pathlib import Path

import pytest
import yaml  # type: ignore[import-untyped]

from kafkaproto.tools.kafka import kafka_cluster
from tests.unit.docs.console import ROOT


def test_later_steps_reach_the_mock(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    action = yaml.safe_load((ROOT / "action.yml").read_text("utf-8"))
    (step,) = action["runs"]["steps"]
    output = tmp_path / "output"
    runner = {"RUNNER_TEMP": str(tmp_path), "GITHUB_ACTION_PATH": str(ROOT), "GITHUB_OUTPUT": str(output)}
    options = {"OPTIONS": "--register '9990=4.0' --broker-listen 127.0.0.1:0 --control 127.0.0.1:0"}
    command = ["bash", "--noprofile", "--norc", "-eo", "pipefail", "-c", step["run"]]
    with subprocess.Popen(command, env=os.environ | runner | options, start_new_session=True) as process:
        assert process.wait() == 0
    try:
        outputs = dict(line.split("=", 1) for line in output.read_text("utf-8").splitlines())
        expressions = {"${{ steps.start.outputs." + name + " }}" for name in outputs}
        for declared_output in action["outputs"].values():
            assert declared_output["value"] in expressions

        arguments = ["unregister-controller", "--bootstrap-controller", outputs["bootstrap_controller"], "--id", "9990"]
        assert kafka_cluster.main(arguments) == 0
        assert capsys.readouterr().out == "Controller 9990 is no longer registered.\n"
        assert "UnregisterController" in Path(outputs["log"]).read_text("utf-8")
    finally:
        os.killpg(process.pid, signal.SIGTERM)


def test_an_old_python_is_rejected_with_the_remedy(tmp_path: Path) -> None:
    required = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))["project"]["requires-python"]
    lowest = required.removeprefix(">=")
    older = (3, int(lowest.split(".")[1]) - 1, 99)
    python = tmp_path / "python3"
    python.write_text(f"#!{sys.executable}\nimport sys\nsys.version_info = {older}\nexec(sys.argv[2])\n", "utf-8")
    python.chmod(0o700)
    (step,) = yaml.safe_load((ROOT / "action.yml").read_text("utf-8"))["runs"]["steps"]
    environment = os.environ | {"PATH": f"{tmp_path}{os.pathsep}{os.environ['PATH']}", "RUNNER_TEMP": str(tmp_path)}
    command = ["bash", "--noprofile", "--norc", "-eo", "pipefail", "-c", step["run"]]
    result = subprocess.run(command, env=environment, capture_output=True, text=True, check=False)
    assert result.returncode == 1
    assert f"requires Python {lowest} or later as python3; run actions/setup-python" in result.stdout
