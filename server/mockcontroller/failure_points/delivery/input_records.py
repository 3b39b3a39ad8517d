"""The records that each run finds in its input topic."""

from __future__ import annotations

import time
from os import PathLike

from kafkaproto.kraft.controller_rules.options import OptionError
from kafkaproto.records import Record
from kafkaproto.text_files import TextFileError, read_text_file

NUMBERED_COUNT = 20
"""Enough for several batches, and few enough for an application that commits after each record."""


def load_input_records(path: str | PathLike[str] | None) -> list[Record]:
    """Return a record for each line of the file that is not blank, or else numbered ones. Raises `OptionError`.

    The key is the line's number. All runs share one timestamp, since an application may copy it into its output.
    """
    if path is None:
        lines = [str(number) for number in range(1, NUMBERED_COUNT + 1)]
    else:
        lines = _read_lines(path)
    timestamp = int(time.time() * 1000)
    return [
        Record(line.encode(), key=str(number).encode(), timestamp=timestamp)
        for number, line in enumerate(lines, start=1)
        if line.strip()
    ]


def _read_lines(path: str | PathLike[str]) -> list[str]:
    try:
        # splitlines() would also split at the separators that a JSON string may contain.
        return read_text_file(path, kind="a file of input records").split("\n")
    except OSError as error:
        raise OptionError(f"--input {path}: {error.strerror}") from None
    except TextFileError as error:
        raise OptionError(f"--input {path}: {error}") from None
