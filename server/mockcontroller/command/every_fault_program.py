"""The command ``every-fault``. It is ``mock-controller every-fault`` under a name of its own."""

from __future__ import annotations

import argparse
import sys
from collections.abc import Sequence

from mockcontroller.command import every_fault, every_fault_parser
from mockcontroller.logs import stdio


def build_parser() -> argparse.ArgumentParser:
    """Build the argument parser."""
    return every_fault_parser.build_parser(every_fault_parser.COMMAND)


def main(argv: Sequence[str] | None = None) -> int:
    """Run the command and return its exit code. Raises ``SystemExit`` as `every_fault.main` does."""
    stdio.open_missing()
    return every_fault.main(sys.argv[1:] if argv is None else argv, every_fault_parser.COMMAND)
