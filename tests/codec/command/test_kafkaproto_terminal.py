"""``kafkaproto`` adapts to its stdout: colours and a pager on a terminal, and plain text in a pipe.

NAME is UnregisterControllerRequest.
"""

from __future__ import annotations

import os
import pty
import subprocess
import sys

import pytest

from kafkaproto.tools.inspect.kafkaproto_command import main
from tests.support.codec.command_runs import NAME, Capture

BODY = "0000270600"
"""Version 0 of the request: the controller id 9990, and no tagged fields."""
COMMAND = [sys.executable, "-m", "kafkaproto.tools.inspect.kafkaproto_command"]
SIGPIPE_EXIT_CODE = 141


def run_on_terminal(*arguments: str, **environment: str) -> str:
    """Run the command with a terminal as its stdout, and return the output."""
    reader_fd, terminal_fd = pty.openpty()
    env = {key: value for key, value in os.environ.items() if key not in ("NO_COLOR", "TERM", "FORCE_COLOR")}
    command = [*COMMAND, *arguments]
    try:
        subprocess.run(
            command,
            stdout=terminal_fd,
            stdin=subprocess.DEVNULL,
            env={**env, "TERM": "xterm", **environment},
            check=True,
        )
        return os.read(reader_fd, 65536).decode()
    finally:
        os.close(reader_fd)
        os.close(terminal_fd)


def test_redirected_output_has_no_colours(capsys: Capture) -> None:
    main(["explain", NAME, "0", BODY])
    assert "\x1b" not in capsys.readouterr().out


@pytest.mark.extended
def test_output_on_a_terminal_has_colours() -> None:
    output = run_on_terminal("explain", NAME, "0", BODY)
    assert "\x1b[" in output
    assert "9990" in output


@pytest.mark.extended
@pytest.mark.parametrize("environment", [{"NO_COLOR": "1"}, {"TERM": "dumb"}], ids=str)
def test_environment_disables_colours_on_a_terminal(capsys: Capture, environment: dict[str, str]) -> None:
    arguments = ["explain", NAME, "0", BODY]
    main(arguments)
    redirected_output = capsys.readouterr().out
    assert run_on_terminal(*arguments, **environment).replace("\r\n", "\n") == redirected_output


@pytest.mark.extended
def test_long_output_goes_through_the_pager(capsys: Capture) -> None:
    """This pager marks and prints the third line, and exits before it has read the rest."""
    main(["schemas", "list"])
    lines = capsys.readouterr().out.splitlines()
    output = run_on_terminal("schemas", "list", PAGER="sed -n 's/^/| /;3{p;q}'", NO_COLOR="1")
    assert output.splitlines() == [f"| {lines[2]}"]


@pytest.mark.extended
def test_short_output_bypasses_the_pager() -> None:
    assert "|" not in run_on_terminal("explain", NAME, "0", BODY, PAGER="sed 's/^/| /'", NO_COLOR="1")


def test_missing_pager_is_ignored() -> None:
    assert run_on_terminal("schemas", "show", NAME, LINES="3", PAGER="no-such-pager").count("\n") > 3


@pytest.mark.extended
def test_plain_output_imports_no_heavy_dependency() -> None:
    code = (
        "import sys; from kafkaproto.tools.inspect.kafkaproto_command import main; "
        f"main(['explain', '{NAME}', '0', '{BODY}']); "
        "print([name for name in ('rich', 'trio', 'crc32c', 'cramjam') if name in sys.modules])"
    )
    process = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True)
    assert process.stdout.splitlines()[-1] == "[]"


@pytest.mark.extended
def test_closed_pipe_ends_the_command_quietly() -> None:
    command = [*COMMAND, "schemas", "list", "--format", "json"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as process:
        assert process.stdout is not None
        assert process.stderr is not None
        process.stdout.read(10)
        process.stdout.close()
        assert process.stderr.read() == b""
    assert process.returncode == SIGPIPE_EXIT_CODE
