"""Runs the command ``every-fault``, and keeps its JSON report."""

from __future__ import annotations

import json
import subprocess
import sys
import time
from collections.abc import Sequence
from pathlib import Path
from typing import Any, NamedTuple

EVERY_FAULT = Path(sys.executable).with_name("every-fault")
BROKER_COUNT = 2
"""The fewest brokers with which the default cases move leaders and coordinators."""
_VERDICT_EXIT_CODES = (0, 1)
_SIGNAL_EXIT_CODE_BASE = 128


class Run(NamedTuple):
    """The result of one ``every-fault`` command."""

    exit_code: int
    seconds: float
    report: dict[str, Any]
    """The JSON output, which is empty if there was none."""
    faults: str = ""
    """The value of ``--faults``, which is empty for the default cases."""

    @property
    def has_verdict(self) -> bool:
        """Whether the application was judged in full."""
        return self.exit_code in _VERDICT_EXIT_CODES and bool(self.report) and self.report["error"] is None

    @property
    def was_interrupted(self) -> bool:
        """Whether a signal has ended ``every-fault``."""
        return not 0 <= self.exit_code <= _SIGNAL_EXIT_CODE_BASE

    @property
    def cases(self) -> list[dict[str, Any]]:
        """The cases of the report."""
        return self.report.get("cases", [])

    def describe_unmet_faults(self, faults: Sequence[str]) -> list[str]:
        """Return a remark for each of these faults that has no counted case."""
        # Parameters may follow the name of a fault.
        counted_faults = {case["fault"].split()[0] for case in self.cases if case["outcome"] != "not-met"}
        return [f"`{fault}` is not met" for fault in faults if fault not in counted_faults]


def run_every_fault(arguments: Sequence[str], *, faults: str = "", directory: Path | None = None) -> Run:
    """Run ``every-fault`` with these arguments, in a working directory."""
    start_time = time.monotonic()
    command = build_command(["--format", "json", *arguments], faults=faults)
    result = subprocess.run(command, cwd=directory, stdout=subprocess.PIPE, text=True, check=False)
    return Run(result.returncode, time.monotonic() - start_time, json.loads(result.stdout or "{}"), faults)


def build_command(arguments: Sequence[str], *, faults: str = "") -> list[str]:
    """Return the ``every-fault`` command for these faults, or for the default cases."""
    return [str(EVERY_FAULT), *(["--faults", faults] if faults else []), *arguments]


def format_case(case: dict[str, Any]) -> str:
    """Format a case of a report as ``--faults`` takes it."""
    return f"{case['fault']}@{case['api']}#{case['nth']}"
