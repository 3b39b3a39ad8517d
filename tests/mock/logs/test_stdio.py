"""Tests that output never blocks on its reader, and that dropped lines are counted."""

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
LINE_COUNT = 20_000
"""More than any pipe, socket or terminal can buffer."""


def _open_socket_pair() -> tuple[int, int]:
    reader, writer = socket.socketpair()
    return reader.detach(), writer.detach()


@pytest.fixture(params=[os.pipe, pty.openpty, _open_socket_pair], ids=["pipe", "terminal", "socket"])
def unread_stream(request: pytest.FixtureRequest) -> Iterator[tuple[int, TextIO]]:
    """Yield the descriptor of the reading end, and a stream for the writing end."""
    open_pair: Callable[[], tuple[int, int]] = request.param
    reader, writer = open_pair()
    with os.fdopen(writer, "w", encoding="utf-8") as stream:
        yield reader, stream
        with suppress(OSError):
            os.close(reader)


@pytest.fixture(params=["non-blocking writes", "background thread only"])
def _each_write_mode(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> None:
    """Run with and without non-blocking writes, which not every system supports."""

    def write_nothing(_data: bytes) -> int:
        return 0

    if request.param == "background thread only":
        monkeypatch.setattr(stdio, "_build_nonblocking_writer", lambda _descriptor: write_nothing)


def format_dropped_notice(line_count: int) -> str:
    return f"{line_count} are missing\n"


def read_until(reader: int, end: str) -> list[str]:
    """Read lines until one ends with ``end``."""
    text = ""
    while not text.rstrip().endswith(end):
        text += os.read(reader, 65_536).decode()
    return text.splitlines()


@pytest.mark.usefixtures("_each_write_mode")
def test_writes_do_not_block_and_no_line_is_lost(unread_stream: tuple[int, TextIO]) -> None:
    reader, stream = unread_stream
    output = open_nonblocking(stream)
    assert isinstance(output, Output)
    for _ in range(LINE_COUNT):
        output.write(LINE)
    output.write("the end\n")
    assert os.get_blocking(stream.fileno()), "the stream must stay blocking for other processes"
    lines = read_until(reader, "the end")
    assert lines == [LINE.rstrip()] * LINE_COUNT + ["the end"]


def test_excess_lines_are_dropped_and_counted(unread_stream: tuple[int, TextIO]) -> None:
    reader, stream = unread_stream
    output = Output(stream, left_out=format_dropped_notice, most_waiting=10_000)
    for _ in range(LINE_COUNT):
        output.write(LINE)
    *lines, last = read_until(reader, " are missing")
    assert set(lines) == {LINE.rstrip()}
    assert last == f"{LINE_COUNT - len(lines)} are missing"
    assert len(lines) < LINE_COUNT
    # The backlog is drained, so no more lines are dropped.
    output.write("the end\n")
    assert read_until(reader, "the end") == ["the end"]


def test_finish_does_not_wait_for_a_stalled_reader(
    unread_stream: tuple[int, TextIO], monkeypatch: pytest.MonkeyPatch
) -> None:
    """Nothing reads the stream, so this test hangs if `finish` waits for the backlog to drain."""
    monkeypatch.setattr(stdio, "_STALL_TIMEOUT_S", 0.01)
    _, stream = unread_stream
    output = Output(stream, left_out=format_dropped_notice)
    for _ in range(LINE_COUNT):
        output.write(LINE)
    output.finish()


def test_finish_returns_when_the_reader_closes() -> None:
    reader, writer = os.pipe()
    with os.fdopen(writer, "w", encoding="utf-8") as stream:
        output = Output(stream, left_out=format_dropped_notice)
        for _ in range(LINE_COUNT):
            output.write(LINE)
        os.close(reader)
        output.finish()
        with pytest.raises(BrokenPipeError):
            output.write(LINE)
