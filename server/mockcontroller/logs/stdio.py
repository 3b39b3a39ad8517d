"""The standard streams of a process whose reader may be slow, may never read, or may be missing.

Writing to a full pipe or a paused terminal would block the event loop, with all clients and signals. So `Output` writes
only what fits, and a thread writes the rest later. If too much is buffered, lines are dropped and a line reports how
many.
"""

from __future__ import annotations

import atexit
import os
import select
import socket
import stat
import sys
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from threading import Lock, Thread
from typing import TextIO

_MOST_WAITING = 4_194_304
"""The buffer limit: the lines of about 50,000 requests."""

_PATIENCE_S = 0.5
"""How long an exiting process waits for a stalled reader."""


def open_missing() -> None:
    """Open each standard stream that the process was started without on the null device.

    Otherwise the next file or socket would get its number, and with it what others write to the stream.
    """
    while (descriptor := os.open(os.devnull, os.O_RDWR)) <= 2:
        pass
    os.close(descriptor)
    sys.stdout = sys.stdout or open(1, "w", closefd=False)  # noqa: SIM115 - open until the process ends
    sys.stderr = sys.stderr or open(2, "w", closefd=False)  # noqa: SIM115


def print_line(line: str) -> None:
    """Print a line on stdout, which may have no reader."""
    try:
        stream = open_nonblocking(sys.stdout)
        stream.write(line + "\n")
        stream.flush()
    except OSError:
        # Otherwise the interpreter would try again when it exits, and print an error.
        sys.stdout = None


def open_nonblocking(stream: TextIO, left_out: Callable[[int], str] = lambda _: "") -> TextIO | Output:
    """An `Output` that writes to the stream and never waits for a reader. A file has no reader, and is returned itself.

    ``left_out`` builds the line that reports dropped lines.
    """
    try:
        mode = os.fstat(stream.fileno()).st_mode
    except (OSError, ValueError):
        return stream
    if sys.platform != "win32" and (stat.S_ISFIFO(mode) or stat.S_ISSOCK(mode) or stream.isatty()):
        return Output(stream, left_out)
    return stream


class Output:
    """Non-blocking output to a pipe, a terminal or a socket."""

    def __init__(self, stream: TextIO, left_out: Callable[[int], str], *, most_waiting: int = _MOST_WAITING) -> None:
        """`open_nonblocking` explains ``left_out``. At most ``most_waiting`` bytes wait for the reader."""
        self._descriptor = stream.fileno()
        self._write_at_once = _without_waiting_by(self._descriptor)
        self._encoding = stream.encoding
        self._left_out_line = left_out
        self._most_waiting = most_waiting
        self._lock = Lock()
        self._waiting = bytearray()
        self._left_out = 0
        self._writer: Thread | None = None
        atexit.register(self.finish)

    def write(self, text: str) -> None:
        """Write whole lines. Raises OSError if the reader is gone."""
        data = text.encode(self._encoding, "backslashreplace")
        with self._lock:
            if not self._waiting and not self._left_out:
                written = 0
                with suppress(BlockingIOError):
                    written = self._write_at_once(data)
                self._waiting += data[written:]
            elif self._left_out or len(self._waiting) + len(data) > self._most_waiting:
                self._left_out += text.count("\n")
            else:
                self._waiting += data
            if self._waiting and self._writer is None:
                writer = Thread(target=self._write_waiting, name="standard streams", daemon=True)
                # If the system has no thread left, the next line tries again.
                with suppress(RuntimeError):
                    writer.start()
                    self._writer = writer

    def flush(self) -> None:
        """Nothing to do: what can be written is written already."""

    def finish(self) -> None:
        """Wait until everything is written or the reader stalls."""
        while (writer := self._writer) is not None:
            before = len(self._waiting)
            writer.join(_PATIENCE_S)
            if writer.is_alive() and len(self._waiting) == before:
                return

    def _write_waiting(self) -> None:
        """Write what waits for the reader. This runs in a thread of its own, which may wait."""
        while piece := self._next_piece():
            try:
                select.select((), (self._descriptor,), ())
                written = os.write(self._descriptor, piece)
            except BlockingIOError:
                # Another process filled the pipe.
                written = 0
            except OSError:
                # The reader is gone.
                written = len(self._waiting)
            with self._lock:
                del self._waiting[:written]

    def _next_piece(self) -> bytes:
        if sys.platform == "win32":
            raise NotImplementedError("non-blocking output needs POSIX")
        with self._lock:
            if not self._waiting and self._left_out:
                self._waiting += self._left_out_line(self._left_out).encode(self._encoding, "backslashreplace")
                self._left_out = 0
            if not self._waiting:
                self._writer = None
            return bytes(self._waiting[: select.PIPE_BUF])


def _without_waiting_by(descriptor: int) -> Callable[[bytes], int]:
    """A function that writes as much as fits, and returns the byte count.

    It may raise BlockingIOError if nothing fits. The descriptor itself isn't made non-blocking, because that would also
    change it for other processes that share it.
    """
    if sys.platform == "win32":
        raise NotImplementedError("non-blocking output needs POSIX")
    if stat.S_ISSOCK(os.fstat(descriptor).st_mode):
        return partial(_send, socket.socket(fileno=os.dup(descriptor)))
    try:
        # This opens the same pipe or terminal once more, with a mode of its own.
        return partial(os.write, os.open(f"/proc/self/fd/{descriptor}", os.O_WRONLY | os.O_NONBLOCK | os.O_NOCTTY))
    except OSError:
        # Only Linux can do this, and not for the pipes of other users. Otherwise the thread writes everything.
        return lambda _: 0


def _send(stream: socket.socket, data: bytes) -> int:
    if sys.platform == "win32":
        raise NotImplementedError("non-blocking output needs POSIX")
    return stream.send(data, socket.MSG_DONTWAIT)
