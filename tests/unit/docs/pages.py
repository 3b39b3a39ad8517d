"""A page as its reader uses it: files are written, commands and examples run, all in one folder and in order."""

from __future__ import annotations

import contextlib
import doctest
import os
import re
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any

from .console import PATH, Session, steps

_BLOCK = re.compile(r"^```(\w*)(?: (\S+))?\n(.*?)^```$", re.MULTILINE | re.DOTALL)
_DOCTEST_OPTIONS = doctest.ELLIPSIS | doctest.NORMALIZE_WHITESPACE

WITH_ASYNCIO = ("-p", "asyncio", "-o", "asyncio_default_fixture_loop_scope=function")
"""The options of pytest that load pytest-asyncio, with the setting that it warns about if missing."""

_STAND_IN = """\
import subprocess
from types import SimpleNamespace
import pytest

class OwnTools:
    def cluster(self, *arguments):
        return subprocess.run(["kafka-cluster", *arguments], capture_output=True, text=True)

@pytest.fixture
def kafka_tools():
    return lambda version: OwnTools()

@pytest.fixture
def real_broker():
    return lambda mock, version="4.4.0", **properties: SimpleNamespace(version=version, bootstrap="127.0.0.1:9092")
"""
"""Real Kafka is left to the interop tests."""


class Reader:
    """Does what a page says, in a folder.  AssertionError where something else happens than the page shows."""

    def __init__(self, folder: Path, session: Session) -> None:
        self._folder = folder
        self._session = session
        self._names: dict[str, Any] = {}
        self._runners: dict[str, Callable[[str], None]] = {
            "console": self._console,
            "pycon": self._interpreter,
            "python": lambda text: self._process(sys.executable, "-W", "error", "-c", text),
            "sh": lambda text: self._process("sh", "-e", "-u", "-c", text),
        }

    def read(self, page: str) -> None:
        """A block with a name is a file, each other is run; tests at the end, by one run of pytest."""
        tests = []
        for number, (language, name, text) in enumerate(_BLOCK.findall(page)):
            if language == "python" and "def test_" in text:
                name = f"test_{number}.py"
                tests.append(name)
            if name:
                file = self._folder / name
                file.parent.mkdir(parents=True, exist_ok=True)
                file.write_text(text, "utf-8")
            else:
                self._runners[language](text)
        if tests:
            (self._folder / "conftest.py").write_text(_STAND_IN, "utf-8")
            plugins = WITH_ASYNCIO if "pytest.mark.asyncio" in page else ("-p", "no:asyncio")
            self._process(sys.executable, "-m", "pytest", "-q", "-W", "error", *plugins, *tests)

    def _console(self, text: str) -> None:
        for step in steps(text):
            self._session.check(step)

    def _interpreter(self, text: str) -> None:
        example = doctest.DocTestParser().get_doctest(text, self._names, "page", None, None)
        report: list[str] = []
        with contextlib.chdir(self._folder):
            doctest.DocTestRunner(verbose=False, optionflags=_DOCTEST_OPTIONS).run(
                example, out=report.append, clear_globs=False
            )
        assert not report, "".join(report)
        self._names = example.globs

    def _process(self, *command: str) -> None:
        done = subprocess.run(
            command, cwd=self._folder, env={**os.environ, "PATH": PATH}, capture_output=True, text=True, check=False
        )
        assert done.returncode == 0, done.stdout + done.stderr
