"""Tests where the log is written, and that only a terminal gets colours."""

from __future__ import annotations

import io
import logging
import sys

import pytest

from mockcontroller.logs import formatters


class Terminal(io.StringIO):
    def isatty(self) -> bool:
        return True


@pytest.mark.parametrize(
    ("stream", "environment", "coloured"),
    [
        pytest.param(Terminal(), {}, True, id="terminal"),
        pytest.param(Terminal(), {"NO_COLOR": ""}, True, id="empty NO_COLOR"),
        pytest.param(Terminal(), {"NO_COLOR": "1"}, False, id="NO_COLOR"),
        pytest.param(Terminal(), {"TERM": "dumb"}, False, id="dumb terminal"),
        pytest.param(io.StringIO(), {}, False, id="not a terminal"),
    ],
)
def test_colours_are_used_only_on_a_capable_terminal(
    stream: io.StringIO, environment: dict[str, str], coloured: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.delenv("NO_COLOR", raising=False)
    monkeypatch.setenv("TERM", "xterm")
    for name, value in environment.items():
        monkeypatch.setenv(name, value)
    formatters.configure("text", stream=stream)
    logging.getLogger("mockcontroller").warning("x")
    assert ("\x1b[" in stream.getvalue()) is coloured


def test_by_default_lines_go_to_stderr(capsys: pytest.CaptureFixture[str]) -> None:
    formatters.configure("text")
    assert sys.stderr is not sys.stdout
    logging.getLogger("mockcontroller").warning("x")
    captured = capsys.readouterr()
    assert captured.out == ""
    assert captured.err.endswith(" WARNING x\n")
