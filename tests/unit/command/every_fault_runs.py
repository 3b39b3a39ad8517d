"""Runs ``mock-controller every-fault`` as a subprocess."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

PROGRAM = Path(sys.executable).with_name("mock-controller")
EVERY_FAULT = (str(PROGRAM), "every-fault")
TOOL = str(PROGRAM.with_name("kafka-cluster"))
RETIRE = (TOOL, "unregister-controller", "--bootstrap-controller", "{bootstrap_controller}", "--id", "9990")


def run(*arguments: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run([*EVERY_FAULT, *arguments], capture_output=True, text=True, timeout=300, check=False)
