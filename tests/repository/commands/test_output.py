"""Programs cope with a stdout that is full, or that is not UTF-8."""

import io
import json
import os
import subprocess
import sys
from contextlib import redirect_stdout
from pathlib import Path

import pytest

from kafkaproto.tools.inspect.kafkaproto_command import main
from kafkaproto.tools.runner import json_text, run_tool
from tests.support.user_files.samples import DATA

FULL_DEVICE = Path("/dev/full")
SEGMENT = DATA / "every-format.segment"
TEXT = "é日😀"
WRITE_ERROR_EXIT_CODE = 120


def capture_with_encoding(encoding, run):
    """Return the bytes that ``run`` prints to a stdout with this encoding."""
    stdout = io.TextIOWrapper(io.BytesIO(), encoding=encoding)
    with redirect_stdout(stdout):
        assert run() == 0
    return stdout.buffer.getvalue()


@pytest.mark.parametrize(("encoding", "is_ascii"), [("ascii", True), ("cp1252", True), ("UTF8", False)])
@pytest.mark.parametrize("command", [["explain", "--json"], ["decode"]], ids=" ".join)
def test_json_is_escaped_unless_stdout_is_utf_8(command, encoding, is_ascii):
    name = TEXT.encode()
    # The number of topics, and the only topic's name with its length.
    request = (1).to_bytes(4) + len(name).to_bytes(2) + name
    printed = capture_with_encoding(encoding, lambda: main([*command, "MetadataRequest", "1", request.hex()]))
    assert TEXT in json.dumps(json.loads(printed), ensure_ascii=False)
    assert printed.isascii() == is_ascii


def test_json_of_kafkas_tools_is_valid_in_any_encoding():
    async def command():
        print(json_text([TEXT]))
        return 0

    assert json.loads(capture_with_encoding("cp1252", lambda: run_tool("tool", command))) == [TEXT]


@pytest.mark.extended
@pytest.mark.skipif(not FULL_DEVICE.exists(), reason="needs /dev/full")
@pytest.mark.parametrize("unbuffered", ["", "1"], ids=["buffered", "unbuffered"])
@pytest.mark.parametrize(
    "command",
    [
        "explain --json UnregisterControllerRequest 0 0000270600",
        "explain --file 0.log",
        "dump-log --print-data-log 0.log 0.log",
        "kafka-storage random-uuid",
        "tap --listen 127.0.0.1:0 --to 127.0.0.1:1",
        "--version",
    ],
)
def test_full_disk_is_a_one_line_error(command, unbuffered, tmp_path):
    (tmp_path / "0.log").write_bytes(SEGMENT.read_bytes())
    program = Path(sys.executable).with_name("kafkaproto")
    environment = {**os.environ, "PYTHONUNBUFFERED": unbuffered}
    with FULL_DEVICE.open("wb") as stdout:
        process = subprocess.run(
            [program, *command.split()],
            stdout=stdout,
            stderr=subprocess.PIPE,
            text=True,
            cwd=tmp_path,
            env=environment,
            timeout=60,
            check=False,
        )
    assert process.returncode == WRITE_ERROR_EXIT_CODE
    assert process.stderr == "kafkaproto: cannot write the output: No space left on device\n"
