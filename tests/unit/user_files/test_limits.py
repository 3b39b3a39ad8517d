"""Tests that oversized input is rejected cleanly. Commands run with at most 500 MB of memory and 10 s of CPU time."""

import subprocess
import sys
import tarfile
from http import HTTPStatus

import pytest

from mockcontroller.node.plan import Plan
from tests.unit.control.harness import control_port
from tests.unit.user_files.samples import ANY_PORT, save

MAIN_WITH_RESOURCE_LIMITS = """
import resource, sys
resource.setrlimit(resource.RLIMIT_CPU, (10, 10))
if sys.platform == "linux":
    resource.setrlimit(resource.RLIMIT_AS, (500 * 2**20, 500 * 2**20))
from mockcontroller.command.main import main
sys.exit(main())
"""
DEEP_ARRAY = "[" * 50_000 + "]" * 50_000
TOPICS = [f"t{number}:10000" for number in range(5_000)]
NODES = [f"{number}=4.4" for number in range(20_000)]


@pytest.mark.parametrize(
    ("arguments", "error"),
    [
        (["--scenario", "deep.toml"], "more than 100 levels"),
        (["--config-constraints", "dotted.toml"], "more than 100 levels"),
        (["--fault", f'drop=before where={{"a":{DEEP_ARRAY}}}'], "too deeply nested"),
        (["--config", "huge"], "larger than 16 MiB"),
        (["--from", "huge.tar"], "more than 8 GiB"),
        (["--topic", "t:100000000"], "from 1 to 10000"),
        ([f"--topic={topic}" for topic in TOPICS[:51]], "the limit is 500,000"),
        (["--nodes", ",".join(NODES[:101])], "1 to 100 nodes"),
    ],
)
def test_command_rejects_oversized_input_in_one_line(arguments, error, tmp_path):
    save(tmp_path / "deep.toml", f"a = {DEEP_ARRAY}")
    save(tmp_path / "dotted.toml", "a." * 100_000 + "a = 1")
    with (tmp_path / "huge").open("wb") as file:
        file.truncate(600 * 2**20)
    member = tarfile.TarInfo(f"{0:020}.log")
    member.size = 2**40
    save(tmp_path / "huge.tar", member.tobuf())
    command = [sys.executable, "-c", MAIN_WITH_RESOURCE_LIMITS, "--listen", ANY_PORT, *arguments]
    process = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, timeout=120, check=False)
    (line,) = process.stderr.splitlines()
    assert error in line
    assert process.returncode in (1, 2)


def test_control_port_rejects_oversized_or_invalid_bodies_and_keeps_serving():
    bodies = [
        DEEP_ARRAY.encode(),
        {"topic": TOPICS},
        {"nodes": NODES},
        {"nodes": []},
        {"register": NODES},
        {"config": 1},
        {"voters": [*range(5_000)]},
        {"behaviour": "\ud800"},
    ]
    with control_port() as port:
        for body in bodies:
            assert port.request("POST", "/clusters", body).status == HTTPStatus.BAD_REQUEST
        assert port.request("GET", "/clusters").status == HTTPStatus.OK


def test_limits_themselves_are_accepted():
    assert len(Plan.of({"topic": TOPICS[:50], "nodes": NODES[:100]}).nodes) == 100
