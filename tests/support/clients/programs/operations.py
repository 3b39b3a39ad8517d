"""The interface of the client drivers in every language: ``PROGRAM BOOTSTRAP OPERATION...``

``BOOTSTRAP`` is a list of HOST:PORT. The operations run in the given order:

- ``topics`` lists the topics, and ``create`` creates one.
- ``configs`` describes that topic's configs, and ``alter`` changes one of them.
- ``cluster``, ``features`` and ``quorum`` call the corresponding describe API.
- ``unregister`` unregisters controller 9990, whose stale registration the cluster must have.

The driver prints one line per operation: ``done``, ``lacks`` if the client has no such call, or ``failed`` with the
error. It exits with 0 if all are done.

Connections use TLS if ``CA_FILE`` is set, and SCRAM-SHA-512 if ``SASL_USER`` and ``SASL_PASSWORD`` are set.
"""

from __future__ import annotations

import os
import sys
from collections.abc import Callable

TOPIC = "orders"
CONFIG = ("retention.ms", "60000")

BOOTSTRAP = sys.argv[1]
CA_FILE = os.environ.get("CA_FILE", "")
USER = os.environ.get("SASL_USER", "")
PASSWORD = os.environ.get("SASL_PASSWORD", "")


def run(**operations: Callable[[], object]) -> None:
    """Run the operations on the command line, and exit."""
    all_done = True
    for name in sys.argv[2:]:
        outcome = "lacks"
        if name in operations:
            try:
                operations[name]()
                outcome = "done"
            except Exception as error:
                outcome = f"failed {type(error).__name__}: {error}".replace("\n", " ")
        print(outcome, flush=True)
        all_done &= outcome == "done"
    # Some clients leave threads running that would block a normal exit.
    os._exit(0 if all_done else 1)
