"""``kafka-upgrade demo``: hands this process over to the mock's package, which this one must not import."""

from __future__ import annotations

import argparse
import os
import sys
from typing import NoReturn

from kafkaproto.tools.arguments import USAGE
from kafkaupgrade.commands.gate_commands import PROGRAM
from kafkaupgrade.commands.terminal import print_message

_DESCRIPTION = """\
Show a whole upgrade on three simulated nodes, in about half a minute. It needs no Java and no cluster.

One node returns without its data, and the run stops. After a repair it resumes, holds and finalizes.
The demo listens on loopback only, and deletes its files.

Exit codes: 0 completed; 1 a step had an unexpected result; 2 invalid options; 130 interrupted.
"""


def describe(parser: argparse.ArgumentParser) -> None:
    """Set the help of ``demo``. It has no options, so that it can never reach a real cluster."""
    parser.description = _DESCRIPTION


def run() -> NoReturn:
    """Replace this process with the demo, which thus gets its signals and sets its exit code."""
    if sys.platform == "win32":
        from kafkaupgrade.rollout.errors import UNSUPPORTED_PLATFORM

        print_message(PROGRAM, UNSUPPORTED_PLATFORM)
        raise SystemExit(USAGE)
    # Without -P, a module in the working directory could take the place of one that the demo imports.
    os.execv(sys.executable, [sys.executable, "-P", "-m", "mockcontroller.demo"])
