"""Passes on what COMMAND writes, and keeps its last lines, which usually say why it has failed."""

from __future__ import annotations

import codecs
import os
import re
import sys
from collections.abc import Callable
from contextlib import suppress
from typing import IO

import trio

from kafkaupgrade.rollout.errors import UNSUPPORTED_PLATFORM, RolloutError

_POLL_S = 0.2
_CHUNK_BYTES = 2**20
_TAIL_CHARACTERS = 4096
_LAST_LINE_COUNT = 2
_MAX_LINE_CHARACTERS = 160
_LINE_END = re.compile(r"\r?\n|\r(?=[^\n])")
"""A carriage return would overwrite the prefix. One at the end may be half of a line end."""


def write_to_stderr(text: str) -> None:
    """Copy output of COMMAND. No lost output may abort a restart."""
    with suppress(OSError, ValueError):
        sys.stderr.write(text)
        sys.stderr.flush()


class LinePrefixer:
    """Passes on whole lines with a prefix, so that the output of several COMMANDs does not mix within a line."""

    def __init__(self, prefix: str, on_output: Callable[[str], object]) -> None:
        self._prefix = prefix
        self._on_output = on_output
        self._unfinished_line = ""

    def write(self, text: str) -> None:
        """Pass on the lines that this text completes."""
        *lines, self._unfinished_line = _LINE_END.split(self._unfinished_line + text)
        if lines:
            self._on_output("".join(f"{self._prefix}{line}\n" for line in lines))
        if len(self._unfinished_line) > _TAIL_CHARACTERS:
            self.close()

    def close(self) -> None:
        """End an unfinished line."""
        if self._unfinished_line:
            self.write("\n")


class CommandOutput:
    """Reads the file to which one COMMAND writes."""

    def __init__(self, file: IO[bytes], on_output: Callable[[str], object]) -> None:
        self._file = file
        self._on_output = on_output
        self._decoder = codecs.getincrementaldecoder("utf-8")(errors="replace")
        self._position = 0
        self._tail = ""

    @property
    def last_lines(self) -> list[str]:
        """The last lines that are not empty, shortened to fit a screen."""
        lines = [line.strip() for line in self._tail.splitlines() if line.strip()]
        return [line[:_MAX_LINE_CHARACTERS] for line in lines[-_LAST_LINE_COUNT:]]

    async def follow(self, process: trio.Process) -> int:
        """Pass on the output until the process ends, and return its exit code."""
        exit_code = None
        while exit_code is None:
            with trio.move_on_after(_POLL_S):
                exit_code = await process.wait()
            self._copy_new_output()
        return exit_code

    def _copy_new_output(self) -> None:
        if sys.platform == "win32":
            raise RolloutError(UNSUPPORTED_PLATFORM)
        # What COMMAND leaves running may write for ever.
        size = os.fstat(self._file.fileno()).st_size
        # The writer shares the file's offset, which pread does not move.
        while data := os.pread(self._file.fileno(), max(0, min(_CHUNK_BYTES, size - self._position)), self._position):
            self._position += len(data)
            text = self._decoder.decode(data)
            self._tail = (self._tail + text)[-_TAIL_CHARACTERS:]
            self._on_output(text)
