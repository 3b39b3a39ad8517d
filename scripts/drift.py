"""Writes generated files, or checks whether they are outdated."""

from __future__ import annotations

import argparse
import subprocess
import sys
from collections.abc import Mapping
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent


def write_or_check(module: str, files: Mapping[Path, str]) -> int:
    """Run the command ``python -m MODULE [--check]`` for these files and their expected texts.

    Returns the exit code, which is 1 if ``--check`` finds an outdated file, and otherwise 0.
    """
    parser = argparse.ArgumentParser(prog=f"python -m {module}")
    parser.add_argument("--check", action="store_true", help="write nothing; name the files that differ, exit 1 if any")
    check_only = parser.parse_args().check
    outdated = [path for path, text in files.items() if not path.exists() or path.read_text("utf-8") != text]
    if check_only:
        for path in outdated:
            print(f"drifted: {path.relative_to(ROOT)} (run `make generate`)", file=sys.stderr)
        return 1 if outdated else 0
    for path in outdated:
        path.write_text(files[path], "utf-8")
        print(f"written: {path.relative_to(ROOT)}")
    return 0


def format_with_ruff(source: str, path: Path) -> str:
    """Return the source of a generated module, formatted as the project's code is."""
    command = [sys.executable, "-m", "ruff", "format", "--quiet", "--stdin-filename", str(path), "-"]
    return subprocess.run(command, input=source, capture_output=True, text=True, check=True, cwd=ROOT).stdout
