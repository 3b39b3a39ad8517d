"""A bridge in the case's network namespace, and a further namespace for each host. None has a route to elsewhere."""

from __future__ import annotations

import subprocess

from .isolation import mount

NODE_IDS = (1, 2, 3)
_BRIDGE = "hosts"
_WORKSTATION_NUMBER = 100


def format_host_name(node_id):
    return f"kafka{node_id}"


def format_hosts_file():
    lines = [f"{_format_address(node_id)} {format_host_name(node_id)}\n" for node_id in NODE_IDS]
    return "".join(["127.0.0.1 localhost\n", *lines])


def create_network():
    """Connect the hosts' namespaces to this one. Each is named after its host, in a /run that only the case sees."""
    mount("--types", "tmpfs", "tmpfs", "/run")
    _run_ip("link set lo up")
    _run_ip(f"link add {_BRIDGE} up type bridge")
    _run_ip(f"address add {_format_address(_WORKSTATION_NUMBER)}/24 dev {_BRIDGE}")
    for node_id in NODE_IDS:
        name = format_host_name(node_id)
        _run_ip(f"netns add {name}")
        _run_ip(f"link add {name} up master {_BRIDGE} type veth peer name eth0 netns {name}")
        _run_ip(f"-netns {name} address add {_format_address(node_id)}/24 dev eth0")
        _run_ip(f"-netns {name} link set eth0 up")
        _run_ip(f"-netns {name} link set lo up")


def _format_address(number):
    """Return an address that is reserved for documentation (RFC 5737)."""
    return f"192.0.2.{number}"


def _run_ip(arguments):
    subprocess.run(["ip", *arguments.split()], check=True)
