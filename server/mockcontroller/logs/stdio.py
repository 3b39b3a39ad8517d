"""Writes to the standard streams of a process whose reader may be slow, stalled or missing.

Writing to a full pipe or a paused terminal would block the event loop, with all clients and signals. So `Output` writes
only what fits, and a thread writes the rest later. If too much is buffered, lines are dropped and a line reports how
many.

`Output` is never used on Windows. Its platform checks let mypy accept the POSIX-only names there.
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

_MAX_BUFFER_BYTES = 4_194_304
"""The buffer limit: the lines of about 50,000 requests."""

_STALL_TIMEOUT_S = 0.5
"""How long an exiting process waits for a stalled reader."""

_STDOUT_DESCRIPTOR = 1
_STDERR_DESCRIPTOR = 2


def open_missing() -> None:
    """Open each standard stream that the process was started without on the null device.

    Otherwise the next file or socket would get that descriptor, and would receive the output meant for the stream.
    """
    # Each open takes the lowest free descriptor, so this fills the gaps among the three standard ones.
    descriptor = os.open(os.devnull, os.O_RDWR)
    while descriptor <= _STDERR_DESCRIPTOR:
        descriptor = os.open(os.devnull, os.O_RDWR)
    os.close(descriptor)

    sys.stdout = sys.stdout or open(_STDOUT_DESCRIPTOR, "w", closefd=False)  # noqa: SIM115 - open until exit
    sys.stderr = sys.stderr or open(_STDERR_DESCRIPTOR, "w", closefd=False)  # noqa: SIM115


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
    """Wrap a pipe, socket or terminal in an `Output`, which never waits for the reader.

    Any other stream has no reader to wait for, and is returned unchanged, as is every stream on Windows. ``left_out``
    formats the line that reports a number of dropped lines.
    """
    try:
        mode = os.fstat(stream.fileno()).st_mode
    except (OSError, ValueError):
        # The stream has no descriptor, or is closed.
        return stream
    needs_wrapper = sys.platform != "win32" and (stat.S_ISFIFO(mode) or stat.S_ISSOCK(mode) or stream.isatty())
    if needs_wrapper:
        return Output(stream, left_out)
    return stream


class Output:
    """Non-blocking output to a pipe, a terminal or a socket.

    At most ``most_waiting`` bytes are buffered for the reader. Once they would be exceeded, all lines are dropped until
    the buffer has drained. ``left_out`` then formats the line that reports their number.
    """

    def __init__(
        self, stream: TextIO, left_out: Callable[[int], str], *, most_waiting: int = _MAX_BUFFER_BYTES
    ) -> None:
        self._descriptor = stream.fileno()
        self._write_nonblocking = _build_nonblocking_writer(self._descriptor)
        self._encoding = stream.encoding
        self._format_dropped_notice = left_out
        self._max_buffer_bytes = most_waiting
        self._lock = Lock()
        self._buffer = bytearray()
        self._dropped_count = 0
        self._writer: Thread | None = None
        atexit.register(self.finish)

    def write(self, text: str) -> None:
        """Write whole lines. Raises OSError if the reader is gone."""
        data = text.encode(self._encoding, "backslashreplace")
        with self._lock:
            is_dropping = self._dropped_count > 0
            if not self._buffer and not is_dropping:
                written = 0
                with suppress(BlockingIOError):
                    written = self._write_nonblocking(data)
                self._buffer += data[written:]
            elif is_dropping or len(self._buffer) + len(data) > self._max_buffer_bytes:
                self._dropped_count += text.count("\n")
            else:
                self._buffer += data

            if self._buffer and self._writer is None:
                self._start_writer()

    def _start_writer(self) -> None:
        """Start the thread that drains the buffer. The caller holds the lock."""
        writer = Thread(target=self._drain_buffer, name="standard streams", daemon=True)
        # If the system has no thread left, the next line tries again.
        with suppress(RuntimeError):
            writer.start()
            self._writer = writer

    def flush(self) -> None:
        """Do nothing, since `write` has already written as much as fits."""

    def finish(self) -> None:
        """Wait until everything is written or the reader stalls."""
        while (writer := self._writer) is not None:
            size_before = len(self._buffer)
            writer.join(_STALL_TIMEOUT_S)
            if writer.is_alive() and len(self._buffer) == size_before:
                return

    def _drain_buffer(self) -> None:
        """Write the buffer until it is empty. This runs in its own thread, so it may block."""
        while chunk := self._next_chunk():
            try:
                select.select((), (self._descriptor,), ())
                written = os.write(self._descriptor, chunk)
            except BlockingIOError:
                # Another process filled the pipe.
                written = 0
            except OSError:
                # The reader is gone, so the whole buffer is discarded.
                written = len(self._buffer)
            with self._lock:
                del self._buffer[:written]

    def _next_chunk(self) -> bytes:
        """Return the next bytes to write, and leave them in the buffer. An empty result ends the writer thread."""
        if sys.platform == "win32":
            raise NotImplementedError("non-blocking output needs POSIX")
        with self._lock:
            if not self._buffer and self._dropped_count:
                notice = self._format_dropped_notice(self._dropped_count)
                self._buffer += notice.encode(self._encoding, "backslashreplace")
                self._dropped_count = 0
            if not self._buffer:
                self._writer = None
            return bytes(self._buffer[: select.PIPE_BUF])


def _build_nonblocking_writer(descriptor: int) -> Callable[[bytes], int]:
    """Return a function that writes as many bytes as fit, and returns their number.

    The function may raise BlockingIOError if nothing fits. The descriptor itself is not made non-blocking, because that
    would also affect other processes that share it.
    """
    if sys.platform == "win32":
        raise NotImplementedError("non-blocking output needs POSIX")
    if stat.S_ISSOCK(os.fstat(descriptor).st_mode):
        return partial(_send_nonblocking, socket.socket(fileno=os.dup(descriptor)))
    try:
        # This opens the same pipe or terminal again, with its own blocking mode.
        reopened_descriptor = os.open(f"/proc/self/fd/{descriptor}", os.O_WRONLY | os.O_NONBLOCK | os.O_NOCTTY)
    except OSError:
        # Only Linux can do this, and not for the pipes of other users. Otherwise the thread writes everything.
        return lambda _: 0
    return partial(os.write, reopened_descriptor)


def _send_nonblocking(stream: socket.socket, data: bytes) -> int:
    if sys.platform == "win32":
        raise NotImplementedError("non-blocking output needs POSIX")
    return stream.send(data, socket.MSG_DONTWAIT)
