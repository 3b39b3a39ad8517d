"""Fixtures that run ``kafkaproto dump-log``."""

from __future__ import annotations

from typing import NamedTuple

import pytest

from kafkaproto.tools.inspect import dump_log


class DumpResult(NamedTuple):
    """The exit code, the lines of stdout, and stderr."""

    code: int
    lines: list[str]
    err: str


@pytest.fixture
def dump(capsys: pytest.CaptureFixture[str]):
    """A function that runs the command with the given arguments."""

    def run(*args: object) -> DumpResult:
        code = dump_log.main([str(arg) for arg in args])
        captured = capsys.readouterr()
        return DumpResult(code, captured.out.splitlines(), captured.err)

    return run


@pytest.fixture
def dump_files(dump, tmp_path, monkeypatch):
    """A function that writes files, given as contents by name, and runs the command, by default on all of them."""
    monkeypatch.chdir(tmp_path)

    def run(files, *arguments):
        for name, data in files.items():
            (tmp_path / name).write_bytes(data)
        return dump(*(arguments or files))

    return run
