"""The reports and errors of ``every-fault``. If one cannot be written, the others still are."""

from __future__ import annotations

import io
import json
import os
import sys
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import NamedTuple, TextIO, cast

from rich.console import Console

from everyfault.process.client_output import strip_control_codes
from everyfault.report.junit import write_junit
from everyfault.report.page import write_page
from everyfault.report.results import WIDE, Report
from kafkaproto.common.command_options import OptionError
from kafkaproto.tools.output_errors import redirect_to_devnull
from kafkaproto.tools.runner import print_error


class TolerantStream(io.TextIOBase):
    """Wraps a standard stream whose terminal or reader may go away. It keeps the ``error`` instead of raising it."""

    def __init__(self, stream: TextIO) -> None:
        self.error: OSError | None = None
        self._stream = stream

    @property
    def encoding(self) -> str:  # type: ignore[override]
        return self._stream.encoding or "utf-8"

    def isatty(self) -> bool:
        return self._stream.isatty()

    def fileno(self) -> int:
        return self._stream.fileno()

    def write(self, text: str) -> int:
        try:
            self._stream.write(text.encode(self.encoding, "backslashreplace").decode(self.encoding))
            self._stream.flush()
        except OSError as error:
            self.error = error
            redirect_to_devnull(self._stream)
        return len(text)


class ReportOptions(NamedTuple):
    """The format on stdout, and the files of the other reports."""

    form: str
    junit_xml: str | None
    html: str | None

    @property
    def _paths(self) -> dict[str, str]:
        paths = {"--junit-xml": self.junit_xml, "--html": self.html}
        # A shell does not expand --html=~/NAME. Path would drop a trailing slash, which marks a directory.
        expand = os.path.expanduser
        return {option: expand(path) for option, path in paths.items() if path is not None}

    def prepare(self) -> None:
        """Create the directories of the files. Raises `OptionError` if one of them could not be written."""
        for option, path in self._paths.items():
            try:
                _prepare_file(path)
            except OSError as error:
                raise OptionError(_describe_write_error(f"{option} {path}", error)) from None
        files = [os.path.realpath(path) for path in self._paths.values() if not Path(path).is_char_device()]
        if len(set(files)) < len(files):
            raise OptionError(f"--html {self.html}: is already the file of --junit-xml")

    def write_files(self, report: Report, title: str) -> list[str]:
        """Write each requested file. Returns an error for each that has failed."""
        errors = []
        writers: dict[str, Callable[[str], None]] = {
            "--junit-xml": partial(write_junit, report, name=title),
            "--html": partial(write_page, report, title=title),
        }
        for option, path in self._paths.items():
            try:
                # The command may have removed the directory, as a clean build does.
                _create_parents(path)
                writers[option](path)
            except OSError as error:
                errors.append(_describe_write_error(f"{option} {path}", error))
        return errors

    def print_report(self, report: Report) -> list[str]:
        """Print the report on stdout. Returns an error if that has failed."""
        stdout = TolerantStream(sys.stdout)
        if self.form == "json":
            print(json.dumps(report.as_json()), file=stdout)
        else:
            width = None if stdout.isatty() else WIDE
            report.print_to(Console(file=cast("TextIO", stdout), width=width, highlight=False))
        # A reader such as head closes the pipe once it has all that it wants.
        if stdout.error is None or isinstance(stdout.error, BrokenPipeError):
            return []
        return [_describe_write_error("standard output", stdout.error)]


def print_failure(program: str, text: str) -> None:
    """Print an error whose first line is its cause. Its further lines keep their breaks and indentation."""
    cause, *details = strip_control_codes(text).splitlines() or [""]
    print_error(program, cause)
    for line in details:
        print(line, file=sys.stderr)


def _prepare_file(path: str) -> None:
    """Raise `OSError` unless the file can be written. It keeps an earlier report, and no empty one is left."""
    _create_parents(path)
    if Path(path).is_fifo():
        # Its reader would take a first close for the end of the report.
        return
    is_new = not Path(path).exists()
    os.close(os.open(path, os.O_WRONLY | os.O_CREAT))
    if is_new:
        Path(path).resolve().unlink()


def _create_parents(path: str) -> None:
    # If a file is in the way, opening the path gives the clearer error.
    with suppress(FileExistsError):
        Path(path).parent.mkdir(parents=True)


def _describe_write_error(target: str, error: OSError) -> str:
    return f"{target}: cannot write the report: {error.strerror}"
