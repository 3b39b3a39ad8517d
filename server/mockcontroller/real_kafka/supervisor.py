"""A script that keeps a node from outliving its owner: ``supervisor.py OWNER_PID DIRECTORY COMMAND...``.

SIGTERM kills the node. So does the owner's death, after which the node's directory is removed too. The owner is polled:
its forked children would keep a pipe open, and a parent-death signal exists only on Linux.
"""

import os
import shutil
import signal
import subprocess
import sys
import threading
import time

POLL_S = 0.2


def supervise(owner_pid: int, directory: str, command: list[str]) -> None:
    """Run the command, and return when it has exited."""
    node = subprocess.Popen(command)
    signal.signal(signal.SIGTERM, lambda *_: node.kill())

    def watch_owner() -> None:
        while os.getppid() == owner_pid:
            time.sleep(POLL_S)
        node.kill()

    threading.Thread(target=watch_owner, daemon=True).start()
    node.wait()
    if os.getppid() != owner_pid:
        shutil.rmtree(directory, ignore_errors=True)


if __name__ == "__main__":
    supervise(int(sys.argv[1]), sys.argv[2], sys.argv[3:])
