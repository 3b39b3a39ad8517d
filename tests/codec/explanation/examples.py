"""Finds and runs the example commands in examples.md.

``python -m tests.codec.explanation.examples`` updates their outputs on that page.
"""

from __future__ import annotations

import contextlib
import io
import re
import shlex
from pathlib import Path

from kafkaproto.tools.inspect.kafkaproto_command import main

PAGE = Path(__file__).with_suffix(".md")
_BLOCK = re.compile(r"^```console\n\$ kafkaproto (?P<command>.*)\n(?P<output>(?:.*\n)*?)```$", re.MULTILINE)


def find_examples(text: str) -> list[tuple[str, str]]:
    """Return each command, without the program's name, and the output below it."""
    return [(match["command"], match["output"]) for match in _BLOCK.finditer(text)]


def run_example(command: str) -> str:
    """Return what the command prints on stdout, whatever its exit code."""
    with contextlib.redirect_stdout(io.StringIO()) as printed:
        main(shlex.split(command))
    return printed.getvalue()


def regenerate(text: str) -> str:
    """Return the page with the current output of each command."""

    def render_block(match: re.Match[str]) -> str:
        command = match["command"]
        return f"```console\n$ kafkaproto {command}\n{run_example(command)}```"

    return _BLOCK.sub(render_block, text)


if __name__ == "__main__":
    PAGE.write_text(regenerate(PAGE.read_text("utf-8")), "utf-8")
