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
from tests.support.paths import ROOT

ACTION = yaml.safe_load((ROOT / "action.yml").read_text("utf-8"))
(STEP,) = ACTION["runs"]["steps"]
STEP_COMMAND = ["bash", "--noprofile", "--norc", "-eo", "pipefail", "-c", STEP["run"]]
STALE_CONTROLLER_ID = "9990"

FAKE_PYTHON = """\
#!{interpreter}
import sys
sys.version_info = {version_info}
exec(sys.argv[2])
"""
"""A ``python3`` that runs ``-c CODE``, and reports another version to that code."""


@pytest.fixture(scope="module")
def step_outputs(tmp_path_factory):
    """Run the step, which leaves a mock running, and yield the outputs that it set."""
    directory = tmp_path_factory.mktemp("runner")
    output_file = directory / "output"
    environment = os.environ | {
        "RUNNER_TEMP": str(directory),
        "GITHUB_ACTION_PATH": str(ROOT),
        "GITHUB_OUTPUT": str(output_file),
        "OPTIONS": f"--register '{STALE_CONTROLLER_ID}=4.0' --broker-listen 127.0.0.1:0 --control 127.0.0.1:0",
    }
    with subprocess.Popen(STEP_COMMAND, env=environment, start_new_session=True) as shell:
        assert shell.wait() == 0
    try:
        lines = output_file.read_text("utf-8").splitlines()
        yield dict(line.split("=", maxsplit=1) for line in lines)
    finally:
        # The mock is still in the shell's process group.
        os.killpg(shell.pid, signal.SIGTERM)


def read_lowest_supported_python():
    """Return the major and minor version that pyproject.toml requires."""
    project = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))["project"]
    major, minor = project["requires-python"].removeprefix(">=").split(".")
    return int(major), int(minor)


def test_step_sets_every_declared_output(step_outputs):
    expressions = {"${{ steps.start.outputs." + name + " }}" for name in step_outputs}
    for declared_output in ACTION["outputs"].values():
        assert declared_output["value"] in expressions


def test_later_steps_reach_the_mock(step_outputs, capsys):
    connection = ["--bootstrap-controller", step_outputs["bootstrap_controller"]]
    assert kafka_cluster.main(["unregister-controller", *connection, "--id", STALE_CONTROLLER_ID]) == 0
    assert capsys.readouterr().out == f"Controller {STALE_CONTROLLER_ID} is no longer registered.\n"
    assert "UnregisterController" in Path(step_outputs["log"]).read_text("utf-8")


def test_an_old_python_is_rejected_with_the_remedy(tmp_path):
    major, minor = read_lowest_supported_python()
    unsupported_version = (major, minor - 1, 99)
    python = tmp_path / "python3"
    python.write_text(FAKE_PYTHON.format(interpreter=sys.executable, version_info=unsupported_version), "utf-8")
    python.chmod(0o700)
    environment = os.environ | {"PATH": f"{tmp_path}{os.pathsep}{os.environ['PATH']}", "RUNNER_TEMP": str(tmp_path)}

    result = subprocess.run(STEP_COMMAND, env=environment, capture_output=True, text=True, check=False)

    assert result.returncode == 1
    assert f"requires Python {major}.{minor} or later as python3; run actions/setup-python" in result.stdout
