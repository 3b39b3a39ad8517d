"""A booted host and its Kafka node, which the test reaches only by ssh, as an operator does."""

from __future__ import annotations

import re
import shlex

from javaproperties import dumps

from mockcontroller.real_kafka.main_classes import main_class
from tests.upgrade.real_clusters.node import COMBINED, MIN_ISR, VOTERS

from .network import NODE_IDS, format_host_name

_BROKER_PORT = 9092
_CONTROLLER_PORT = 9093
_CONFIG_PATH = "/etc/kafka/server.properties"
_DATA_DIRECTORY = "/var/lib/kafka"


class Host:
    """One combined node. ``roles`` and ``broker_address`` are what `Topics` needs of a node."""

    roles = COMBINED

    def __init__(self, node_id, workstation):
        self.node_id = node_id
        self.name = format_host_name(node_id)
        self.broker_address = f"{self.name}:{_BROKER_PORT}"
        self._workstation = workstation

    def run(self, command, typed=""):
        """Run a command as root, and return its output."""
        return self._workstation.run(self._format_ssh(command), typed)

    def succeeds(self, command):
        return self._workstation.try_to_run(self._format_ssh(command)).returncode == 0

    def run_tool(self, tool, arguments):
        """Run one of Kafka's own tools, from the release of the symlink."""
        version = self.run("readlink /opt/kafka").strip().rpartition("-")[2]
        java = "/opt/kafka/bin/kafka-run-class.sh -Dorg.slf4j.simpleLogger.defaultLogLevel=warn"
        return self.run(f"sudo -u kafka {java} {main_class(tool, version)} {arguments}")

    def set_up_node(self, cluster_id):
        self.run(f"tee {_CONFIG_PATH}", typed=dumps(self._build_properties(), timestamp=False))
        self.run(f"install -d -o kafka {_DATA_DIRECTORY} /var/log/kafka")
        self.run_tool("kafka-storage", f"format --cluster-id={cluster_id} --config {_CONFIG_PATH}")

    def read_unit_property(self, name):
        return self.run(f"systemctl show --value --property {name} kafka").strip()

    def read_running_version(self):
        """Return the version of the jar that the unit's process has open, since the symlink may differ from it."""
        main_pid = self.read_unit_property("MainPID")
        jars = self.run(f'find /proc/{main_pid}/fd -lname "*/libs/kafka_2.13-*.jar" -printf %l -quit')
        (version,) = re.findall(r"kafka_2\.13-([\d.]+)\.jar", jars)
        return version

    def count_starts(self):
        """Return how often systemd has started the unit, including its own restarts after a crash."""
        return self._read_journal().count("Started kafka.service")

    def count_kills(self):
        """Return how often the unit has ended by SIGKILL, and thus without a controlled shutdown."""
        return self._read_journal().count("status=9/KILL")

    def _read_journal(self):
        return self.run("journalctl --unit kafka")

    def _format_ssh(self, command):
        return shlex.join(["ssh", "-o", "BatchMode=yes", self.name, f"sudo -n {command}"])

    def _build_properties(self):
        """Return a config that keeps Kafka's default timeouts, with which the guides' waits must cope."""
        voters = [f"{node_id}@{format_host_name(node_id)}:{_CONTROLLER_PORT}" for node_id in NODE_IDS]
        return {
            "node.id": str(self.node_id),
            "process.roles": self.roles,
            VOTERS: ",".join(voters),
            "listeners": f"PLAINTEXT://{self.broker_address},CONTROLLER://{self.name}:{_CONTROLLER_PORT}",
            "controller.listener.names": "CONTROLLER",
            "log.dirs": _DATA_DIRECTORY,
            MIN_ISR: "2",
            # The default takes a third of the small heap.
            "log.cleaner.dedupe.buffer.size": "2097152",
        }
