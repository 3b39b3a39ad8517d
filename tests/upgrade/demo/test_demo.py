"""``kafka-upgrade demo`` as a process: its story, its picture in the README, and what it leaves behind."""

import os
import re
import signal
import subprocess
import sys
from contextlib import contextmanager
from itertools import takewhile
from pathlib import Path

import pytest

from scripts.site.demo_picture import PICTURE, draw, select_excerpt
from tests.support.terminals import ROWS, list_wide_prose, running_on_terminal

pytestmark = pytest.mark.extended


PROGRAM = Path(sys.executable).with_name("kafka-upgrade")
TIMEOUT_S = 180


@contextmanager
def running_demo(directory, *arguments):
    """Start the demo with this directory as its working, home and temporary directory, and without Java."""
    environment = {name: value for name, value in os.environ.items() if name.startswith("KAFKAPROTO_")}
    environment |= {"HOME": str(directory), "TMPDIR": str(directory), "PATH": "/bin", "JAVA_HOME": "/nonexistent"}
    options = {"stdin": subprocess.DEVNULL, "stdout": subprocess.PIPE, "stderr": subprocess.PIPE, "text": True}
    with subprocess.Popen([PROGRAM, "demo", *arguments], cwd=directory, env=environment, **options) as process:
        try:
            yield process
        finally:
            process.kill()


@pytest.fixture(scope="module")
def output(tmp_path_factory):
    directory = tmp_path_factory.mktemp("a user's directory")
    (directory / "trio.py").write_text("raise SystemExit('imported from the working directory')")
    with running_demo(directory) as process:
        stdout, stderr = process.communicate(timeout=TIMEOUT_S)

    assert (process.returncode, stderr) == (0, ""), stdout
    assert [path.name for path in directory.iterdir()] == ["trio.py"]
    return stdout


def test_demo_stops_at_the_broken_node_then_holds_and_completes(output):
    milestones = re.findall(
        r"^(\$ kafka-upgrade \w+|Failed|Held|Completed)|(Restart node \d) with", output, re.MULTILINE
    )

    assert "simulated nodes" in output.partition("\n")[0]
    assert list(map("".join, milestones)) == [
        *("$ kafka-upgrade plan", "$ kafka-upgrade apply", "Restart node 2", "Restart node 3", "Failed"),
        *("$ kafka-upgrade apply", "Restart node 1", "Held"),
        *("$ kafka-upgrade apply", "Completed"),
    ]


def test_demo_shuts_its_nodes_down_without_a_warning(output):
    assert "Warning" not in output


def test_demo_fits_a_terminal_and_pauses_with_the_cause_on_screen(tmp_path):
    columns = 80
    with running_on_terminal(["demo"], columns, tmp_path) as screen:
        lines = list(takewhile(lambda line: not re.fullmatch(r"#.* command\.", line), screen))
    rows = [line[start : start + columns] for line in lines for start in range(0, len(line) or 1, columns)]
    # The comment's last line and the cursor take a row each.
    visible_rows = rows[-(ROWS - 2) :]

    assert list_wide_prose(lines, columns) == []
    assert "Node 3 has returned without its data." in "\n".join(visible_rows)


def test_picture_shows_what_the_demo_prints(output):
    def hide_times_and_ports(svg):
        return re.sub(r"\d\d:\d\d:\d\d|:\d{4,5}\b", "", svg)

    drawn = draw(select_excerpt(output))

    assert hide_times_and_ports(PICTURE.read_text("utf-8")) == hide_times_and_ports(drawn), "run make pictures"


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM, signal.SIGHUP], ids=lambda number: number.name)
@pytest.mark.parametrize("last_line", ["$ kafka-upgrade plan", "Restart node 2 with"])
def test_interrupted_demo_removes_its_files(number, last_line, tmp_path):
    with running_demo(tmp_path) as process:
        assert any(last_line in line for line in process.stdout)
        process.send_signal(number)
        _, stderr = process.communicate(timeout=TIMEOUT_S)

    assert (process.returncode, stderr) == (130, "")
    assert list(tmp_path.iterdir()) == []


@pytest.mark.parametrize("last_line", ["$ kafka-upgrade plan", "Restart node 2 with"])
def test_demo_ends_once_its_reader_has_left(last_line, tmp_path):
    with running_demo(tmp_path) as process:
        assert any(last_line in line for line in process.stdout)
        process.stdout.close()
        stderr = process.stderr.read()

        assert process.wait(TIMEOUT_S) == 141
    assert "Held" not in stderr
    assert list(tmp_path.iterdir()) == []


def test_demo_takes_no_address(tmp_path):
    with running_demo(tmp_path, "--bootstrap-controller", "127.0.0.1:1") as process:
        stdout, stderr = process.communicate(timeout=TIMEOUT_S)

    assert (process.returncode, stdout) == (2, "")
    assert "--bootstrap-controller" in stderr
