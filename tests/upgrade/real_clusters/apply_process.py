"""Runs ``kafka-upgrade apply`` as a process whose COMMAND calls back into the test."""

from __future__ import annotations

import json
import os
import shlex
import socket
import subprocess
import sys
from contextlib import ExitStack
from pathlib import Path

from . import restart_command
from .polling import TIMEOUT_S

STATE_FILE = "kafka-upgrade-state.json"
ROLLBACK_LOG = "rollback.log"


class ApplyProcess(ExitStack):
    """One run in the cluster's directory, which is killed on exit. Its events go to the cluster's log."""

    def __init__(self, cluster, arguments, output_format="json"):
        super().__init__()
        self._cluster = cluster
        self._listener = self.enter_context(socket.create_server(("127.0.0.1", 0)))
        self._listener.settimeout(TIMEOUT_S)
        self._stderr_file = cluster.directory / "apply.stderr"
        self._was_killed = False
        _, port = self._listener.getsockname()
        program = Path(sys.executable).with_name("kafka-upgrade")
        command = [str(program), "apply", *arguments, "--yes", "--format", output_format]
        command += ["--", sys.executable, "-I", restart_command.__file__, str(port)]
        cluster.log(f"$ {shlex.join(command)}")
        with self._stderr_file.open("w") as stderr:
            process = subprocess.Popen(command, cwd=cluster.directory, stdout=subprocess.PIPE, stderr=stderr, text=True)
        self._process = self.enter_context(process)
        self.callback(self.kill)

    def kill(self):
        """Send SIGKILL to the run, but not to its COMMAND."""
        self._was_killed = True
        self._process.kill()
        self._process.wait()

    def iter_events(self, command):
        """Yield each event. Whenever COMMAND runs, call ``command`` with the JSON on its stdin."""
        event = {}
        for line in self._process.stdout:
            self._cluster.log(line.rstrip())
            event = json.loads(line)
            yield event
            if event["event"] == "restarting":
                self._serve(command)
        if not self._was_killed:
            assert self._process.wait() == event.get("exitCode"), self._stderr_file.read_text()

    def read_text(self, command, restart_count):
        """Return all that a run in the text format prints."""
        for _ in range(restart_count):
            self._serve(command)
        text, _ = self._process.communicate(timeout=TIMEOUT_S)
        self._cluster.log(text)
        return text

    def roll_back(self, version, command, restart_count, **variables):
        """Run the script that this run has left, whose COMMAND is the same. Returns its exit code."""
        arguments = ["sh", f"{STATE_FILE}.rollback.sh", version]
        options = {"cwd": self._cluster.directory, "env": os.environ | variables}
        with (
            (self._cluster.directory / ROLLBACK_LOG).open("w") as log,
            subprocess.Popen(arguments, stdout=log, stderr=log, **options) as script,
        ):
            try:
                for _ in range(restart_count):
                    self._serve(command)
                # A script that restarts a further node would wait forever for its COMMAND.
                return script.wait(TIMEOUT_S)
            finally:
                script.kill()

    def _serve(self, command):
        connection, _ = self._listener.accept()
        with connection, connection.makefile() as stdin:
            command(json.loads(stdin.readline()))
            connection.sendall(b"0")
