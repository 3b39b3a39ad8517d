"""The hosts of a scenario, each of which is a set of Linux namespaces.

The scenario's own process stands for an application beside the cluster. It and the workstation each have one link, to
the node. No interface of the machine is in any of the three, so nothing leads outside.
"""

from __future__ import annotations

import os
import subprocess
from pathlib import Path

from . import packages

SCRATCH = Path("/run/kubernetes-test")
"""A directory in memory that all three hosts share."""
PACKAGES = SCRATCH / "packages"
"""The installed packages, at a path that the node's user ids can reach."""
PATH = os.pathsep.join([*(str(PACKAGES / name) for name in packages.PROGRAM_DIRECTORIES), "/usr/sbin:/usr/bin:/bin"])

NODE_NAME = "node"
POD_NETWORK = "10.201.0.0/24"
APPLICATION_NETWORK = "10.201.1.0/24"
DNS_ADDRESS = "10.201.1.1"
"""The node's address towards the application. Pods reach it too, but the workstation does not."""
API_ADDRESS = "10.201.2.1"
"""The node's address towards the workstation."""
_APPLICATION_ADDRESS = "10.201.1.2"
_WORKSTATION_ADDRESS = "10.201.2.2"

# The node's root is an unprivileged user of the machine. As real root, the kubelet would set the kernel's parameters.
_NODE_ROOT_ID = 1_900_000_000
_NODE_ID_COUNT = 65_536
_ISOLATED_KINDS = ("mnt", "net", "pid")


def identify_namespaces():
    """Return the ids of this process's namespaces, as one argument for `enter_scratch_space`."""
    return ",".join(str(Path("/proc/self/ns", kind).readlink()) for kind in _ISOLATED_KINDS)


def isolate(command):
    """Return a command line that runs ``command`` in new namespaces.

    Once it or its parent ends, even by SIGKILL, the kernel ends every process in them and frees their mounts and links.
    """
    unshare = ["unshare", "--mount", "--net", "--pid", "--mount-proc", "--fork", "--kill-child"]
    # As process 1, the shell reaps the orphans of the container runtime.
    init = ["sh", "-c", '"$@"; exit $?', "init"]
    return ["setpriv", "--pdeathsig", "KILL", *unshare, *init, *command]


def enter_scratch_space(machine_namespaces):
    """Mount SCRATCH, and make this process resolve names through the cluster's DNS."""
    shared = {*identify_namespaces().split(",")} & {*machine_namespaces.split(",")}
    if shared:
        raise RuntimeError(f"a scenario needs namespaces of its own, but shares {', '.join(sorted(shared))}")
    os.umask(0o022)
    _run("mount", "-t", "tmpfs", "-o", f"mode=755,uid={_NODE_ROOT_ID},gid={_NODE_ROOT_ID}", "tmpfs", "/run")
    PACKAGES.mkdir(parents=True)
    _run("mount", "--bind", "-o", "ro", packages.DIRECTORY, PACKAGES)

    settings = SCRATCH / "resolv.conf"
    settings.write_text(f"nameserver {DNS_ADDRESS}\n")
    destination = Path("/etc/resolv.conf").resolve()
    if destination.is_relative_to("/run"):
        # With systemd-resolved it is a link into the directory that has just been covered.
        destination.parent.mkdir(parents=True, exist_ok=True)
        destination.touch()
    _run("mount", "--bind", settings, destination)


class Host:
    """New namespaces, which last until the scenario's process ends. ``kinds`` are options of unshare and nsenter."""

    def __init__(self, *kinds):
        self._kinds = kinds
        command = ["unshare", *kinds, "sh", "-c", "echo; exec cat"]
        self._holder = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        assert self._holder.stdout.readline(), f"the kernel does not permit unshare {' '.join(kinds)}"
        self.pid = self._holder.pid

    def wrap(self, *command):
        """Return the command line that runs ``command`` on this host."""
        return ["nsenter", "--target", str(self.pid), *self._kinds, *map(str, command)]

    def run(self, *command):
        _run(*self.wrap(*command))


def create_node():
    """Return the host for Kubernetes, with a link from this process and a route to its pods."""
    node = Host("--user", "--mount", "--net", "--uts", "--ipc")
    for name in ("uid_map", "gid_map"):
        Path(f"/proc/{node.pid}/{name}").write_text(f"0 {_NODE_ROOT_ID} {_NODE_ID_COUNT}\n")
    node.run("hostname", NODE_NAME)
    for directory in ("/var/lib", "/var/log"):
        node.run("mount", "-t", "tmpfs", "-o", "mode=755", "tmpfs", directory)
    # Containers must see the volumes that the kubelet mounts.
    node.run("mount", "--make-rshared", "/")
    node.run("ip", "link", "set", "lo", "up")

    _link_to_node(_run, node, name="application", own_address=_APPLICATION_ADDRESS, node_address=DNS_ADDRESS)
    _run("ip", "route", "add", POD_NETWORK, "via", DNS_ADDRESS)
    _run("ip", "route", "add", API_ADDRESS, "via", DNS_ADDRESS)
    return node


def create_workstation(node):
    """Return the operator's host. It has a route to the API server, but none to the pods or their DNS."""
    workstation = Host("--net")
    _link_to_node(workstation.run, node, name="workstation", own_address=_WORKSTATION_ADDRESS, node_address=API_ADDRESS)
    return workstation


def _link_to_node(run, node, *, name, own_address, node_address):
    """Connect the host on which ``run`` runs commands to the node."""
    run("ip", "link", "add", "uplink", "type", "veth", "peer", "name", name, "netns", str(node.pid))
    run("ip", "address", "add", f"{own_address}/24", "dev", "uplink")
    run("ip", "link", "set", "uplink", "up")
    run("ip", "link", "set", "lo", "up")
    node.run("ip", "address", "add", f"{node_address}/24", "dev", name)
    node.run("ip", "link", "set", name, "up")


def _run(*command):
    subprocess.run(command, env={"PATH": PATH}, check=True)
