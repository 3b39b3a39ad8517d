"""The step of ``action.yml``: starts a mock that outlives the step, and writes the step's outputs.

    python github_action.py MOCK_CONTROLLER LOG_FILE

It reads the mock's options from ``$OPTIONS``, and appends to the file ``$GITHUB_OUTPUT``. It runs as a single file, so
it imports only the standard library.
"""

from __future__ import annotations

import json
import os
import re
import subprocess
import sys
from collections.abc import Mapping, Sequence
from pathlib import Path

# shlex is no substitute: it has no line continuations, and takes a "#" inside an argument for a comment.
_ARGUMENT_PART = re.compile(
    r"""
      '(?P<single_quoted> [^']* )'
    | "(?P<double_quoted> (?: \\. | [^"\\] )* )"
    | \\\n
    | \\(?P<escaped> . )
    | (?P<plain> [^\s'"\\]+ )
    """,
    re.VERBOSE | re.DOTALL,
)
_SEPARATOR = re.compile(r"\s|\\\n|#[^\n]*")
"""White space, a line continuation or a comment between arguments."""
_ESCAPE_IN_DOUBLE_QUOTES = re.compile(r'\\\n|\\([$`"\\])')


def split_options(text: str) -> list[str]:
    """Split a command line into arguments. Raises ValueError for an unclosed quote.

    Quotes, backslashes and comments work as in a shell, but nothing is expanded or run.
    """
    text = text.replace("\r\n", "\n") + "\n"
    arguments = []
    position = 0
    while position < len(text):
        if separator := _SEPARATOR.match(text, position):
            position = separator.end()
            continue
        if not _ARGUMENT_PART.match(text, position):
            raise ValueError(f"unclosed quote at character {position + 1}")
        argument = ""
        while part := _ARGUMENT_PART.match(text, position):
            argument += _unquote(part)
            position = part.end()
        arguments.append(argument)
    return arguments


def _unquote(part: re.Match[str]) -> str:
    if part["double_quoted"] is not None:
        return _ESCAPE_IN_DOUBLE_QUOTES.sub(r"\1", part["double_quoted"])
    # A line continuation matches no group, and adds nothing.
    return part["single_quoted"] or part["escaped"] or part["plain"] or ""


def start_mock(program: str, options: Sequence[str], log_file: Path) -> dict[str, object] | None:
    """Start the mock in the background. Return the fields of its ready line, or ``None`` if it exited without one."""
    command = [program, "--listen", "127.0.0.1:0", *options]
    with log_file.open("wb") as log:
        process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=log)
    assert process.stdout is not None
    with process.stdout:
        ready_line = process.stdout.readline()
    if not ready_line:
        process.wait()
        return None
    fields: dict[str, object] = json.loads(ready_line)
    return fields


def format_outputs(outputs: Mapping[str, object]) -> str:
    """Format outputs as the lines of ``$GITHUB_OUTPUT``."""
    lines = []
    for name, value in outputs.items():
        text = str(value)
        # A line break would start another output, so such a value stays JSON.
        if not text.isprintable():
            text = json.dumps(value)
        lines.append(f"{name}={text}\n")
    return "".join(lines)


def main(program: str, log_path: str) -> int:
    """Run the step, and return its exit code. If the mock does not start, print its log."""
    try:
        options = split_options(os.environ["OPTIONS"])
    except ValueError as error:
        print(f"options: {error}")
        return 1
    log_file = Path(log_path)
    ready_fields = start_mock(program, options, log_file)
    if ready_fields is None:
        sys.stdout.buffer.write(log_file.read_bytes())
        return 1
    with Path(os.environ["GITHUB_OUTPUT"]).open("a", encoding="utf-8") as output:
        output.write(format_outputs({**ready_fields, "log": log_path}))
    return 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
