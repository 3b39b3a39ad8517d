"""A disposable real broker that cannot outlive this process."""

from __future__ import annotations

import os
import subprocess
import sys
from collections.abc import Mapping
from typing import Any

from mockcontroller.real_kafka import supervisor
from mockcontroller.real_kafka.process_group import IN_NEW_GROUP, kill_group
from mockcontroller.real_kafka.quorum_member import JoiningNode, Quorum


class SupervisedBroker(JoiningNode):
    """A broker that runs under ``supervisor.py``.

    ``overrides`` replace any property, including the listeners. ``pid`` is that of the supervisor.
    """

    heap_mb = 512

    def __init__(self, version: str, quorum: Quorum, node_id: int, overrides: Mapping[str, str]) -> None:
        super().__init__(version, "broker", quorum, node_id)
        self._overrides = overrides

    def properties(self) -> dict[str, str]:
        return {**super().properties(), **self._overrides}

    def _spawn(self, command: list[str], **options: Any) -> subprocess.Popen[bytes]:
        if sys.platform == "win32":
            # There SIGTERM cannot be handled, so it would end the supervisor and leave the broker running.
            return super()._spawn(command, **options)
        supervised = supervisor.build_command(os.getpid(), self.folder, command)
        # In its own session, the supervisor survives a signal to our process group, and cleans up.
        return super()._spawn(supervised, **IN_NEW_GROUP, **options)

    def kill(self) -> None:
        """Kill the broker through its supervisor, which does that on SIGTERM."""
        self.terminate()
        if self._process is not None and self._process.wait() != 0:
            # The supervisor itself was killed, so the broker may still run.
            kill_group(self._process)
        self._remove_from_running()
        self._process = None
