"""Builds the benchmark's C and Go programs, if their compilers are available."""

from __future__ import annotations

import os
import shlex
import subprocess
from pathlib import Path

_HERE = Path(__file__).parent
_TIMEOUT_S = 600


def build_load_generator(directory: Path) -> Path | None:
    """Build ``load.c``, which sends requests as fast as a server responds."""
    return _build(directory / "load", [*shlex.split(os.environ.get("CC", "cc")), "-O2", "load.c"], _HERE)


def build_kfake(directory: Path) -> Path | None:
    """Build franz-go's kfake, a mock broker in Go."""
    return _build(directory / "kfake", ["go", "build"], _HERE / "go")


def _build(program: Path, command: list[str], source: Path) -> Path | None:
    """Return the program's path. If the build fails, print the reason and return ``None``."""
    command = [*command, "-o", str(program.resolve())]
    try:
        result = subprocess.run(command, cwd=source, capture_output=True, text=True, check=False, timeout=_TIMEOUT_S)
    except (OSError, subprocess.TimeoutExpired) as error:
        print(f"skipping the rows that need {program.name}: {error}")
        return None
    if result.returncode:
        reason = (result.stderr.strip().splitlines() or ["no reason given"])[-1]
        print(f"skipping the rows that need {program.name}: {reason}")
        return None
    return program
