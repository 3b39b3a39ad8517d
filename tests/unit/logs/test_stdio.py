"""Output never waits for a reader, and tells one who comes late what is missing."""

from __future__ import annotations

import os
import pty
import socket
from collections.abc import Callable, Iterator
from contextlib import suppress
from typing import TextIO

import pytest

from mockcontroller.logs import stdio
from mockcontroller.logs.stdio import Output, open_nonblocking

LINE = "x" * 99 + "\n"
LINES = 20_000
"""More than any pipe, socket or terminal takes by itself."""


def _socket_pair() -> tuple[int, int]:
    one, other = socket.socketpair()
    return one.detach(), other.detach()


@pytest.fixture(params=[os.pipe, pty.openpty, _socket_pair], ids=["pipe", "terminal", "socket"])
def unread(request: pytest.FixtureRequest) -> Iterator[tuple[int, TextIO]]:
    """The descriptor of a reader who has not read yet, and the stream whose lines it gets."""
    open_both: Callable[[], tuple[int, int]] = request.param
    reader, writer = open_both()
    with os.fdopen(writer, "w", encoding="utf-8") as stream:
        yield reader, stream
        with suppress(OSError):
            os.close(reader)


@pytest.fixture(params=[True, False], ids=["at once", "by the thread alone"])
def _every_way(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> None:
    """Not every system lets a stream be written to without waiting."""
    if not request.param:
        monkeypatch.setattr(stdio, "_build_nonblocking_writer", lambda _: lambda _: 0)


def read_to(reader: int, end: str) -> list[str]:
    """The lines up to the one with that end."""
    text = ""
    while not text.rstrip().endswith(end):
        text += os.read(reader, 65_536).decode()
    return text.splitlines()


@pytest.mark.usefixtures("_every_way")
def test_nobody_waits_for_a_reader_and_no_line_is_lost(unread: tuple[int, TextIO]) -> None:
    reader, stream = unread
    output = open_nonblocking(stream)
    assert isinstance(output, Output)
    for _ in range(LINES):
        output.write(LINE)
    output.write("the end\n")
    assert os.get_blocking(stream.fileno()), "other processes that have the stream would no longer wait"
    lines = read_to(reader, "the end")
    assert lines == [LINE.rstrip()] * LINES + ["the end"]


def test_lines_that_are_too_many_are_left_out_and_counted(unread: tuple[int, TextIO]) -> None:
    reader, stream = unread
    output = Output(stream, "{} are missing\n".format, most_waiting=10_000)
    for _ in range(LINES):
        output.write(LINE)
    *lines, last = read_to(reader, " are missing")
    assert set(lines) == {LINE.rstrip()}
    assert last == f"{LINES - len(lines)} are missing"
    assert len(lines) < LINES
    # There is room again, so nothing more is left out.
    output.write("the end\n")
    assert read_to(reader, "the end") == ["the end"]


def test_the_end_does_not_wait_for_a_reader_who_takes_nothing(
    unread: tuple[int, TextIO], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(stdio, "_STALL_TIMEOUT_S", 0.01)
    _, stream = unread
    output = Output(stream, str)
    for _ in range(LINES):
        output.write(LINE)
    output.finish()


def test_a_reader_who_goes_away_ends_the_waiting() -> None:
    reader, writer = os.pipe()
    with os.fdopen(writer, "w", encoding="utf-8") as stream:
        output = Output(stream, str)
        for _ in range(LINES):
            output.write(LINE)
        os.close(reader)
        output.finish()
        with pytest.raises(BrokenPipeError):
            output.write(LINE)
