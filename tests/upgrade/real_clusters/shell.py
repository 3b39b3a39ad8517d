"""Runs command-line tools against a real cluster."""

from __future__ import annotations

import os
import shlex
import subprocess
import sys
from pathlib import Path

_COMMAND_TIMEOUT_S = 150


class Shell:
    """Runs commands, and writes them and their output to the cluster's log."""

    def __init__(self, cluster):
        self._cluster = cluster

    def run(self, command):
        """Run a command line as an operator would paste it."""
        path = f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}"
        self._cluster.log(f"$ {command}")
        result = subprocess.run(
            ["sh", "-c", command],
            env=os.environ | {"PATH": path},
            capture_output=True,
            text=True,
            timeout=_COMMAND_TIMEOUT_S,
            check=False,
        )
        self._cluster.log(f"exit code {result.returncode}\n{result.stdout}{result.stderr}")
        return result

    def run_at_brokers(self, tool, arguments):
        connection = shlex.join(
            ["--bootstrap-server", self._cluster.broker_addresses, *self._cluster.broker_credentials]
        )
        return self.run(f"{tool} {connection} {arguments}")

    def run_at_controllers(self, tool, arguments):
        connection = shlex.join(
            ["--bootstrap-controller", self._cluster.controller_addresses, *self._cluster.connect_to_options]
        )
        return self.run(f"{tool} {connection} {arguments}")

    def run_features(self, arguments):
        return self.run_at_brokers("kafka-features", arguments)

    def upgrade_metadata_version(self, level):
        """Request this level with kafka-features, and return the completed process, which may have failed."""
        return self.run_features(f"upgrade --feature metadata.version={level}")

    def alter_configs(self, entity, configs):
        result = self.run_at_brokers("kafka-configs", f"--alter {entity} --add-config {configs}")
        assert result.returncode == 0, result.stderr
