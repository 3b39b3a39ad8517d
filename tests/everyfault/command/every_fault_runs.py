"""Runs ``every-fault`` as a subprocess."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

EVERY_FAULT = Path(sys.executable).with_name("every-fault")
KAFKA_CLUSTER = str(EVERY_FAULT.with_name("kafka-cluster"))
UNREGISTER_COMMAND = (
    KAFKA_CLUSTER,
    "unregister-controller",
    "--bootstrap-controller",
    "{bootstrap_controller}",
    "--id",
    "9990",
)
"""Unregisters the controller that ``--register 9990=4.0`` creates. every-fault fills in the placeholder."""


def run_every_fault(*arguments: str) -> subprocess.CompletedProcess[str]:
    """Run every-fault with these arguments, and capture its output."""
    return subprocess.run([EVERY_FAULT, *arguments], capture_output=True, text=True, timeout=300, check=False)
