"""The Containerfile builds from what it copies, and starts a mock that its check finds ready.

No test runs it as a whole, since that takes an engine and a registry.
"""

from __future__ import annotations

import json
import os
import re
import shutil
import socket
import subprocess
import sys
from pathlib import Path

import pytest

from mockcontroller.real_kafka.process import reserve_port
from tests.support.docs.console import PATH
from tests.support.paths import ROOT

_CONTAINERFILE = (ROOT / "Containerfile").read_text("utf-8")


def _copy(source: Path, *, destination: Path) -> None:
    """Copy a file or the contents of a directory, as COPY does, but without build products."""
    if source.is_dir():
        shutil.copytree(source, destination, ignore=shutil.ignore_patterns("__pycache__", "*.so"))
    else:
        shutil.copy(source, destination)


@pytest.mark.extended
def test_copied_files_suffice_to_build_the_wheel(tmp_path: Path) -> None:
    for arguments in re.findall(r"^COPY (?!--)(.*)$", _CONTAINERFILE, re.MULTILINE):
        *names, destination = arguments.split()
        for name in names:
            _copy(ROOT / name, destination=tmp_path / destination)
    build = [sys.executable, "-m", "hatchling", "build", "--target", "wheel"]
    subprocess.run(build, cwd=tmp_path, env=os.environ | {"KAFKAPROTO_PURE": "1"}, check=True)
    (wheel,) = (tmp_path / "dist").iterdir()
    assert wheel.stat().st_size > 1_000_000


def _read_command(instruction: str, port: int) -> list[str]:
    """Return the arguments of an instruction in exec form, with another port."""
    arguments_json = re.search(rf"\b{instruction} (\[.*\])$", _CONTAINERFILE, re.MULTILINE)[1]
    return json.loads(arguments_json.replace("9093", str(port)))


def _check_health(port: int) -> int:
    return subprocess.run(_read_command("CMD", port), env=os.environ | {"PATH": PATH}, check=False).returncode


@pytest.mark.extended
@pytest.mark.parametrize(
    "options", ["", "--sasl-user alice=secret", "--tls auto", "--tls auto --sasl-user alice=secret"]
)
def test_the_health_check_passes_without_a_request_or_a_warning(options: str) -> None:
    """The fault detects requests: at its exit, the mock warns that none has triggered it."""
    port = reserve_port()
    start = [*_read_command("ENTRYPOINT", port), *options.split(), "--fault", "ApiVersions drop=before"]
    environment = os.environ | {"PATH": PATH}
    with subprocess.Popen(start, env=environment, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as mock:
        assert mock.stdout is not None
        ready = mock.stdout.readline()
        exit_code = _check_health(port)
        mock.terminate()
        _, log = mock.communicate()
    assert json.loads(ready)["bootstrap_controller"] == f"127.0.0.1:{port}"
    assert exit_code == 0
    # With SASL the mock warns about the fault itself when it starts.
    (warning,) = [line for line in log.splitlines() if "WARN" in line and "may not reach its requests" not in line]
    assert "no request triggered the fault ApiVersions" in warning


def test_the_health_check_fails_if_nothing_listens() -> None:
    with socket.socket() as bound:
        bound.bind(("127.0.0.1", 0))
        assert _check_health(bound.getsockname()[1]) == 1
