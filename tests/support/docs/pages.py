"""Follows a page as its reader would: writes its files and runs its examples, in order and in one directory."""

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

from tests.support.paths import ROOT

from .console import PATH, Session, parse_steps

# A fenced code block, whose language may be followed by a file name. Rendered Markdown hides that name, so the text
# before the block must state it. A name that only tests need has the prefix "test:".
_BLOCK = re.compile(r"^```(?P<language>\w*)(?: (?:test:)?(?P<name>\S+))?\n(?P<text>.*?)^```$", re.MULTILINE | re.DOTALL)
_DOCTEST_OPTIONS = doctest.ELLIPSIS | doctest.NORMALIZE_WHITESPACE


def read_manual() -> dict[str, str]:
    """Return the text of each page for users, by its path in the repository."""
    paths = [ROOT / "README.md", *sorted((ROOT / "docs").rglob("*.md"))]
    pages = {path.relative_to(ROOT).as_posix(): path.read_text("utf-8") for path in paths}
    return {name: text for name, text in pages.items() if not name.startswith("docs/dev/")}


def find_files(page: str) -> dict[str, str]:
    """Return the page's named code blocks, by the file name that follows the language."""
    return {name: text for _, name, text in _BLOCK.findall(page) if name}


def has_examples(page: str) -> bool:
    """Whether `Reader` would run a block of the page."""
    return any(language != "text" and not name for language, name, _ in _BLOCK.findall(page))


class Reader:
    """Runs the code blocks of a page, and raises AssertionError if a result differs from the page."""

    def __init__(self, directory: Path, session: Session) -> None:
        self._directory = directory
        self._session = session
        self._globals: dict[str, Any] = {}
        self._runners: dict[str, Callable[[str], None]] = {
            "console": self._run_console,
            "pycon": self._run_doctest,
            "python": lambda text: self._run_process(sys.executable, "-W", "error", "-c", text),
            "sh": lambda text: self._run_process("sh", "-e", "-u", "-c", text),
        }

    def read(self, page: str) -> None:
        """Write each named block to a file, and run the others. Blocks with tests run last, in one pytest process."""
        tests = []
        for block_index, (language, name, text) in enumerate(_BLOCK.findall(page)):
            if language == "python" and "def test_" in text:
                name = f"test_{block_index}.py"
                tests.append(name)
            if name:
                file = self._directory / name
                file.parent.mkdir(parents=True, exist_ok=True)
                file.write_text(text, "utf-8")
            elif language != "text":
                self._runners[language](text)
        if tests:
            self._run_process(sys.executable, "-m", "pytest", "-q", "-W", "error", "-p", "no:asyncio", *tests)

    def _run_console(self, text: str) -> None:
        for step in parse_steps(text):
            self._session.check(step)

    def _run_doctest(self, text: str) -> None:
        example = doctest.DocTestParser().get_doctest(text, self._globals, name="page", filename=None, lineno=None)
        report: list[str] = []
        with contextlib.chdir(self._directory):
            doctest.DocTestRunner(verbose=False, optionflags=_DOCTEST_OPTIONS).run(
                example, out=report.append, clear_globs=False
            )
        assert not report, "".join(report)
        self._globals = example.globs

    def _run_process(self, *command: str) -> None:
        result = subprocess.run(
            command, cwd=self._directory, env={**os.environ, "PATH": PATH}, capture_output=True, text=True, check=False
        )
        assert result.returncode == 0, result.stdout + result.stderr
