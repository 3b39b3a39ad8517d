"""A script that keeps a node from outliving its owner: ``supervisor.py OWNER_PID DIRECTORY COMMAND...``.

SIGTERM kills the node. So does the owner's death, after which the node's directory is removed too. The owner is polled:
its forked children would keep a pipe open, and a parent-death signal exists only on Linux.

SIGINT asks the node to shut down in order. Without a COMMAND, the script only removes the directory of a dead owner.

The node's process id is written to DIRECTORY, because this script could not pass on SIGSTOP, which has no handler.
"""

import contextlib
import os
import shutil
import signal
import subprocess
import sys
import threading
import time
from pathlib import Path

POLL_S = 0.2
PID_FILE = "node.pid"


def build_command(owner_pid: int, directory: os.PathLike[str], command: list[str]) -> list[str]:
    """Return the command line that runs ``command`` under this script."""
    # The script needs only the standard library, so -I and -S keep the environment and site packages out.
    return [sys.executable, "-I", "-S", __file__, str(owner_pid), os.fspath(directory), *command]


def supervise(owner_pid: int, directory: str, command: list[str]) -> None:
    """Run the command, and return when it has exited."""
    if command:
        _run_node(owner_pid, directory, command)
    else:
        _wait_for_owner_exit(owner_pid)
    if os.getppid() != owner_pid:
        shutil.rmtree(directory, ignore_errors=True)


def _wait_for_owner_exit(owner_pid: int) -> None:
    while os.getppid() == owner_pid:
        time.sleep(POLL_S)


def _run_node(owner_pid: int, directory: str, command: list[str]) -> None:
    node = subprocess.Popen(command)
    signal.signal(signal.SIGTERM, lambda *_: node.kill())
    signal.signal(signal.SIGINT, lambda *_: node.terminate())

    def watch_owner() -> None:
        _wait_for_owner_exit(owner_pid)
        node.kill()

    threading.Thread(target=watch_owner, daemon=True).start()
    # The node must not lose its supervisor to a full disk, or to a directory that was just removed.
    with contextlib.suppress(OSError):
        Path(directory, PID_FILE).write_text(str(node.pid))
    node.wait()


if __name__ == "__main__":
    supervise(owner_pid=int(sys.argv[1]), directory=sys.argv[2], command=sys.argv[3:])
