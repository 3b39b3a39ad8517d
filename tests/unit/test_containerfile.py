"""The Containerfile builds from what it copies, and starts a mock that its check finds ready.

No test runs it as a whole, since that takes an engine and a registry.
"""

from __future__ import annotations

import json
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

from mockcontroller.real_kafka.process import free_port
from tests.unit.docs.console import PATH, ROOT

_FILE = (ROOT / "Containerfile").read_text("utf-8")


def test_what_it_copies_is_enough_for_a_wheel(tmp_path: Path) -> None:
    for words in re.findall(r"^COPY (?!--)(.*)$", _FILE, re.MULTILINE):
        *names, folder = words.split()
        for name in names:
            if (ROOT / name).is_dir():
                shutil.copytree(ROOT / name, tmp_path / folder, ignore=shutil.ignore_patterns("__pycache__", "*.so"))
            else:
                shutil.copy(ROOT / name, tmp_path / folder)
    build = [sys.executable, "-m", "hatchling", "build", "--target", "wheel"]
    subprocess.run(build, cwd=tmp_path, env=os.environ | {"KAFKAPROTO_PURE": "1"}, check=True)
    (wheel,) = (tmp_path / "dist").iterdir()
    assert wheel.stat().st_size > 1_000_000


def test_its_check_finds_the_mock_that_it_starts() -> None:
    port, environment = str(free_port()), os.environ | {"PATH": PATH}
    check, start = (
        json.loads(re.findall(rf"\b{name} (\[.*\])$", _FILE, re.MULTILINE)[0].replace("9093", port))
        for name in ("CMD", "ENTRYPOINT")
    )
    with subprocess.Popen(start, env=environment, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as mock:
        assert mock.stdout is not None
        ready = mock.stdout.readline()
        checked = subprocess.run(check, env=environment, check=False)
        mock.terminate()
    assert json.loads(ready)["bootstrap_controller"] == f"127.0.0.1:{port}"
    assert checked.returncode == 0
