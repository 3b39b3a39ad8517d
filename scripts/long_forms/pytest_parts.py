"""Runs each test file of a directory as a part, so that an interrupted form resumes at that file."""

from __future__ import annotations

import argparse
import os
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from scripts.long_forms import failure_pipe
from scripts.long_forms.parts import run_part


def check_file(path: Path) -> Iterator[str]:
    """Run the tests of a file, and yield each failure at once, so that a later interruption does not lose it."""
    reader, writer = os.pipe()
    options = ["-q", "-s", "-p", failure_pipe.__name__, f"{failure_pipe.OPTION}={writer}"]
    process = subprocess.Popen([sys.executable, "-m", "pytest", *options, path], pass_fds=[writer])
    os.close(writer)
    try:
        with os.fdopen(reader, encoding="utf-8") as test_ids:
            for test_id in test_ids:
                yield f"{test_id.rstrip()}: failed"
    finally:
        # Ctrl-C has reached pytest too, which needs time to stop its nodes.
        exit_code = process.wait()
    if exit_code == pytest.ExitCode.NO_TESTS_COLLECTED:
        # As with a missing program, a pass would hide that nothing was checked.
        yield f"{path}: no test ran, since the file is skipped at import or has no selected test"
    elif exit_code:
        yield f"{path}: pytest ended with exit code {exit_code}"


def main() -> None:
    """Run all files, also after one has failed."""
    parser = argparse.ArgumentParser(prog="python -m scripts.long_forms.pytest_parts", description=__doc__)
    parser.add_argument("directory", type=Path)
    directory = parser.parse_args().directory
    paths = sorted(directory.rglob("test_*.py"))
    if not paths:
        parser.error(f"{directory}: has no test files")

    problems = [problem for path in paths for problem in run_part(str(path), check_file, path)]
    if problems:
        raise SystemExit("\n".join(problems))


if __name__ == "__main__":
    main()
