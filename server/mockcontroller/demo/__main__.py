"""The process that ``kafka-upgrade demo`` starts."""

import signal
import sys

from kafkaproto.tools.runner import run_printing
from kafkaupgrade.commands.gate_commands import PROGRAM


def main() -> int:
    """Run the demo, and return its exit code."""
    sys.argv[0] = PROGRAM
    # Each request to end becomes Ctrl-C, which every command handles, so that the demo removes its files.
    signal.signal(signal.SIGINT, signal.default_int_handler)
    for name in ("SIGTERM", "SIGHUP"):
        number = signal.Signals[name]
        if signal.getsignal(number) is signal.SIG_DFL:
            signal.signal(number, lambda *_: signal.raise_signal(signal.SIGINT))
    return run_printing(_import_and_run)


def _import_and_run() -> int:
    """Import here, where Ctrl-C prints no traceback."""
    from mockcontroller.demo.story import run_demo

    return run_demo()


if __name__ == "__main__":
    sys.exit(main())
