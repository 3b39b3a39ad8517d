"""The COMMAND of the demo: a shell script that asks this process to restart a mock node.

They communicate through named pipes, since the control port needs an extra.
"""

from __future__ import annotations

import os
import sys
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

from kafkaupgrade.rollout.errors import UNSUPPORTED_PLATFORM, RolloutError

_NAME = "restart-node"
_SCRIPT = """\
echo "$1 $2" >requests
read -r exit_code <responses
exit "$exit_code"
"""
COMMAND = ("sh", _NAME, "{node_id}", "{release}")
"""It names the shell, since the temporary directory may be mounted with noexec."""


@contextmanager
def serve_restart_script(restart: Callable[[int, str], None]) -> Iterator[None]:
    """Write the script into the working directory. Each of its runs calls ``restart`` with a node id and a release."""
    if sys.platform == "win32":
        raise RolloutError(UNSUPPORTED_PLATFORM)
    Path(_NAME).write_text(_SCRIPT, "utf-8")
    os.mkfifo("requests")
    os.mkfifo("responses")
    # With both ends of a pipe open here, opening it never blocks.
    with Path("requests").open("r+b", buffering=0) as requests, Path("responses").open("r+b", buffering=0) as responses:

        def serve() -> None:
            while request := requests.readline().split():
                node_id, release = request
                try:
                    restart(int(node_id), release.decode())
                except Exception as error:
                    # The script would otherwise wait forever.
                    print(f"{_NAME}: {error}", file=sys.stderr)
                    responses.write(b"1\n")
                else:
                    responses.write(b"0\n")

        thread = threading.Thread(target=serve, daemon=True)
        thread.start()
        try:
            yield
        finally:
            # An empty line ends the thread.
            requests.write(b"\n")
            thread.join()
