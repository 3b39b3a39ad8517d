"""The process that ``kafka-upgrade demo`` starts."""

import signal
import sys

from kafkaproto.tools.runner import run_printing
from mockcontroller.demo.story import run_demo


def main() -> int:
    """Run the demo, and return its exit code."""
    # Each request to end becomes Ctrl-C, which every command handles, so that the demo removes its files.
    signal.signal(signal.SIGINT, signal.default_int_handler)
    for name in ("SIGTERM", "SIGHUP"):
        signal.signal(signal.Signals[name], lambda *_: signal.raise_signal(signal.SIGINT))
    return run_printing(run_demo)


if __name__ == "__main__":
    sys.exit(main())
