"""Tests the line on which a terminal shows progress."""

import errno
import io
import sys
from types import SimpleNamespace

import pytest

from kafkaproto.tools import status_line
from kafkaproto.tools.status_line import StatusLine
from tests.support.codec.loaded_modules import list_loaded_modules
from tests.support.terminals import ERASE_LINE

COLUMNS = 40


class Terminal(io.StringIO):
    is_hung_up = False

    def isatty(self):
        return True

    def write(self, text):
        if self.is_hung_up:
            raise OSError(errno.EIO, "Input/output error")
        return super().write(text)

    def get_line(self):
        return self.getvalue().rpartition(ERASE_LINE)[2].rpartition("\x1b[?25h")[2]


@pytest.fixture
def open_terminal(monkeypatch):
    """Return a function, since pytest replaces stderr again between the fixtures and the test."""

    def open_terminal(kind="xterm"):
        monkeypatch.setenv("TERM", kind)
        monkeypatch.setenv("COLUMNS", str(COLUMNS))
        monkeypatch.setattr(sys, "stderr", Terminal())
        return sys.stderr, StatusLine()

    return open_terminal


@pytest.mark.parametrize(
    ("text", "shown"),
    [
        ("[node 2] [red]a[/b] :smile: 12", "[node 2] [red]a[/b] :smile: 12"),
        ("a\x1b[31m\nb", r"a\x1b[31m\nb"),
        ("word " * 7 + "x" * 50, "word " * 7 + "x" * 5),
        ("語" * COLUMNS, "語" * (COLUMNS // 2)),
    ],
    ids=["markup", "control characters", "long", "wide"],
)
def test_text_is_shown_literally_on_one_line(open_terminal, text, shown):
    terminal, line = open_terminal()
    line.show("earlier")
    line.show(text)
    assert terminal.get_line() == shown


def test_line_is_erased_and_can_be_shown_again(open_terminal):
    terminal, line = open_terminal()
    line.show("first")
    line.erase()
    assert (terminal.get_line(), line.is_shown) == ("", False)
    line.show("second")
    assert (terminal.get_line(), line.is_shown) == ("second", True)


def test_cursor_stays_visible(open_terminal):
    terminal, line = open_terminal()
    line.show("text")
    assert terminal.getvalue().rfind("\x1b[?25h") > terminal.getvalue().rfind("\x1b[?25l")


def test_progress_appears_after_a_second_and_is_updated_at_intervals(open_terminal, monkeypatch):
    terminal, line = open_terminal()
    report = line.follow(str)
    screens = []
    for now in (50.0, 50.9, 51.0, 51.1, 51.3):
        monkeypatch.setattr(status_line, "time", SimpleNamespace(monotonic=lambda now=now: now))
        report(now)
        screens.append(terminal.get_line())
    assert screens == ["", "", "51.0", "51.0", "51.3"]


def test_dumb_terminal_shows_nothing(open_terminal):
    terminal, line = open_terminal("dumb")
    line.show("text")
    assert not line.is_shown
    line.erase()
    assert terminal.getvalue() == ""


def test_closed_terminal_does_not_abort_the_work(open_terminal):
    terminal, line = open_terminal()
    line.show("first")
    terminal.is_hung_up = True
    line.show("second")
    line.erase()
    line.show("third")
    assert not line.is_shown


def test_rich_is_not_imported_without_a_terminal():
    code = "from kafkaproto.tools.status_line import StatusLine\nStatusLine().show('text')"
    assert "rich" not in list_loaded_modules(code)
