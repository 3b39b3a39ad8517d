"""Tests that oversized input is rejected cleanly. Commands run with at most 500 MB of memory and 10 s of CPU time."""

import subprocess
import sys
import tarfile
from http import HTTPStatus

import pytest

from mockcontroller.node.plan import Plan
from tests.support.mocks.control_port import control_port
from tests.support.user_files.samples import ANY_PORT, save

MAIN_WITH_RESOURCE_LIMITS = """
import resource, sys
resource.setrlimit(resource.RLIMIT_CPU, (10, 10))
if sys.platform == "linux":
    resource.setrlimit(resource.RLIMIT_AS, (500 * 2**20, 500 * 2**20))
from mockcontroller.command.main import main
sys.exit(main())
"""
DEEP_ARRAY = "[" * 50_000 + "]" * 50_000
NODES_MAX = 100
TOTAL_PARTITIONS_MAX = 500_000
PARTITIONS_PER_TOPIC = 10_000
TOPICS_MAX = TOTAL_PARTITIONS_MAX // PARTITIONS_PER_TOPIC
TOPICS = [f"t{number}:{PARTITIONS_PER_TOPIC}" for number in range(5_000)]
NODES = [f"{number}=4.4" for number in range(20_000)]
FAILURE_EXIT_CODE = 1
USAGE_EXIT_CODE = 2


def write_oversized_files(directory):
    """Write the files that the command lines below name. The huge ones take almost no disk space."""
    save(directory / "deep.toml", f"a = {DEEP_ARRAY}")
    save(directory / "dotted.toml", "a." * 100_000 + "a = 1")
    with (directory / "huge").open("wb") as file:
        file.truncate(600 * 2**20)
    member = tarfile.TarInfo(f"{0:020}.log")
    member.size = 2**40
    save(directory / "huge.tar", member.tobuf())


@pytest.mark.extended
@pytest.mark.parametrize(
    ("arguments", "error"),
    [
        (["--scenario", "deep.toml"], "more than 100 levels"),
        (["--config-constraints", "dotted.toml"], "more than 100 levels"),
        (["--fault", f'drop=before where={{"a":{DEEP_ARRAY}}}'], "too deeply nested"),
        (["--config", "huge"], "larger than 16 MiB"),
        (["--from", "huge.tar"], "more than 8 GiB"),
        (["--topic", "t:100000000"], "from 1 to 10000"),
        ([f"--topic={topic}" for topic in TOPICS[: TOPICS_MAX + 1]], "the limit is 500,000"),
        (["--nodes", ",".join(NODES[: NODES_MAX + 1])], "1 to 100 nodes"),
    ],
)
def test_command_rejects_oversized_input_in_one_line(arguments, error, tmp_path):
    write_oversized_files(tmp_path)
    command = [sys.executable, "-c", MAIN_WITH_RESOURCE_LIMITS, "--listen", ANY_PORT, *arguments]
    process = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, timeout=120, check=False)
    (line,) = process.stderr.splitlines()
    assert error in line
    assert process.returncode in (FAILURE_EXIT_CODE, USAGE_EXIT_CODE)


def test_control_port_rejects_oversized_or_invalid_bodies_and_keeps_serving():
    bodies = {
        "nested too deeply": DEEP_ARRAY.encode(),
        "too many partitions": {"topic": TOPICS},
        "too many nodes": {"nodes": NODES},
        "no nodes": {"nodes": []},
        "too many registrations": {"register": NODES},
        "number instead of a path": {"config": 1},
        "too many voters": {"voters": [*range(5_000)]},
        "lone surrogate": {"behaviour": "\ud800"},
    }
    with control_port() as port:
        for defect, body in bodies.items():
            assert port.request("POST", "/clusters", body).status == HTTPStatus.BAD_REQUEST, defect
        assert port.request("GET", "/clusters").status == HTTPStatus.OK


def test_limits_themselves_are_accepted():
    assert len(Plan.of({"topic": TOPICS[:TOPICS_MAX], "nodes": NODES[:NODES_MAX]}).nodes) == NODES_MAX
