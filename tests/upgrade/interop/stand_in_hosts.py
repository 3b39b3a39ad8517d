"""Hosts that are directories, with stand-ins for ssh, sudo and systemctl. The real programs never run."""

import os
import subprocess
import sys
import threading
from contextlib import contextmanager
from xmlrpc.server import SimpleXMLRPCServer

from tests.support.docs.console import PATH

# Runs the remote command locally, with /opt and /etc in its stdin moved to the host's directory.
SSH = """#!/bin/sh -eu
case "$*" in *BatchMode=yes*) ;; *) echo "ssh could prompt" >&2; exit 255;; esac
while [ "$1" != -- ]; do shift; done
export STAND_IN_HOST="$2"
shift 2
sed -E "s#/(opt|etc)/#$PWD/$STAND_IN_HOST&#g" | sh -c "$*"
"""
SUDO = """#!/bin/sh -eu
[ "$1" = -n ] || { echo "sudo could prompt" >&2; exit 1; }
shift
exec "$@"
"""
# Calls `Hosts.run_systemctl`, since the test's process owns the nodes.
SYSTEMCTL = """#!/usr/bin/env python3
import os, sys, xmlrpc.client
manager = xmlrpc.client.ServerProxy(os.environ["STAND_IN_MANAGER"])
exit_code, output = manager.run_systemctl(os.environ["STAND_IN_HOST"], sys.argv[1:])
print(output, end="")
sys.exit(exit_code)
"""


def _write_program(path, text):
    path.parent.mkdir(exist_ok=True)
    path.write_text(text)
    path.chmod(0o755)


class Host:
    """The files and the unit of one node. ``nodes`` has ``stop(node_id)`` and ``start(node_id, version)``."""

    def __init__(self, parent, node_id, nodes, version):
        self.node_id = node_id
        self.name = f"kafka{node_id}"
        self.state = "active"
        self.crashes_at_start = False
        self._nodes = nodes
        root = parent / self.name
        self.link = root / "opt/kafka"
        self.link.symlink_to(self.unpack(version))
        (root / "etc/kafka").mkdir(parents=True)
        (root / "etc/kafka/server.properties").write_text(f"node.id={node_id}\n")
        # On Ansible's local connections, the interpreter tells systemctl which host it is on.
        self.python = root / "python"
        _write_program(self.python, f'#!/bin/sh\nSTAND_IN_HOST={self.name} exec "{sys.executable}" "$@"\n')

    @property
    def version(self):
        return self.link.resolve(strict=True).name.removeprefix("kafka_2.13-")

    def unpack(self, version):
        """Create a release's directory. Its jar is empty, since the directory's name selects the binaries."""
        directory = self.link.with_name(f"kafka_2.13-{version}")
        (directory / "libs").mkdir(parents=True)
        (directory / f"libs/{directory.name}.jar").touch()
        return directory

    def stop(self):
        if self.state == "active":
            self._nodes.stop(self.node_id)
            self.state = "inactive"

    def start(self):
        """Return without an error if the process crashes, as for a unit of Type=simple."""
        if self.crashes_at_start:
            self.state = "failed"
        elif self.state == "inactive":
            self._nodes.start(self.node_id, self.version)
            self.state = "active"


class Hosts:
    """A cluster's hosts. ``actions`` has each stop and start, with the node and the version of its symlink."""

    def __init__(self, directory, nodes, manager_url):
        self.directory = directory
        self.bootstrap = nodes.bootstrap
        self.by_id = {node_id: Host(directory, node_id, nodes, version) for node_id, version in nodes.versions.items()}
        self.actions = []
        for name, text in {"ssh": SSH, "sudo": SUDO, "systemctl": SYSTEMCTL}.items():
            _write_program(directory / "bin" / name, text)
        self._environment = os.environ | {"PATH": f"{directory}/bin:{PATH}", "STAND_IN_MANAGER": manager_url}

    def unpack(self, version):
        for host in self.by_id.values():
            host.unpack(version)

    def run(self, script, **variables):
        """Run a shell script with the stand-ins. The result's stdout includes stderr."""
        return subprocess.run(
            ["sh", "-eu", "-c", script],
            cwd=self.directory,
            env=self._environment | variables,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            check=False,
        )

    def run_systemctl(self, host_name, arguments):
        """Return the exit code and the output. A failed unit counts as having reached its start limit."""
        (host,) = (host for host in self.by_id.values() if host.name == host_name)
        match arguments:
            case ["show", "kafka"]:
                return 0, f"LoadState=loaded\nActiveState={host.state}\n"
            case ["is-failed", "--quiet", "kafka"]:
                return int(host.state != "failed"), ""
            case ["reset-failed", "kafka"] if host.state == "failed":
                host.state = "inactive"
            case ["stop", "kafka"]:
                self.actions.append(("stop", host.node_id, host.version))
                host.stop()
            case ["start", "kafka"] if host.state != "failed":
                self.actions.append(("start", host.node_id, host.version))
                host.start()
            case _:
                return 1, f"The stand-in rejects {arguments} for a unit that is {host.state}.\n"
        return 0, ""


@contextmanager
def running_hosts(directory, nodes):
    """Yield the `Hosts` of the nodes, while a thread serves their systemctl."""
    with SimpleXMLRPCServer(("127.0.0.1", 0), logRequests=False) as server:
        hosts = Hosts(directory, nodes, f"http://127.0.0.1:{server.server_address[1]}")
        server.register_function(hosts.run_systemctl)
        thread = threading.Thread(target=server.serve_forever, kwargs={"poll_interval": 0.02})
        thread.start()
        try:
            yield hosts
        finally:
            server.shutdown()
            thread.join()
