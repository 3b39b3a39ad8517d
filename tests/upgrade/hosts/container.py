"""Boots a host with systemd-nspawn, from its own layer over the image."""

from __future__ import annotations

import subprocess
import uuid

from .image import USER
from .isolation import build_isolated_command, find_own_cgroup, mount
from .network import format_hosts_file

# systemd-nspawn comes from the image, since installing it on the machine could upgrade the machine's systemd.
# It sees only cgroups of version 2, as it would otherwise create its own in each of the machine's older hierarchies.
_BOOT_SCRIPT = """
image=$1
shift
mount --types tmpfs tmpfs /run
mount --types cgroup2 cgroup2 /sys/fs/cgroup
mount --bind --read-only "$image/usr" /usr
exec /usr/bin/systemd-nspawn "$@"
"""
# The machine need not run systemd, so nothing is registered there.
_NSPAWN_OPTIONS = (
    "--boot",
    "--register=no",
    "--keep-unit",
    "--link-journal=no",
    "--resolv-conf=off",
    "--timezone=off",
    "--console=read-only",
)


def boot(name, *, image, directory, log_directory, public_key):
    """Start a host in the network namespace of its name, and return the process. It ends with the case's namespaces."""
    root = _mount_root(image, directory)
    (root / "etc/hostname").write_text(f"{name}\n")
    (root / "etc/machine-id").write_text(f"{uuid.uuid4().hex}\n")
    (root / "etc/hosts").write_text(format_hosts_file())
    ssh_directory = root / "home" / USER / ".ssh"
    ssh_directory.mkdir()
    (ssh_directory / "authorized_keys").write_text(public_key)

    cgroup = find_own_cgroup() / name
    cgroup.mkdir()
    log_directory.mkdir()
    options = [*_NSPAWN_OPTIONS, f"--machine={name}", f"--directory={root}", f"--bind={log_directory}:/var/log/kafka"]
    nspawn = ["nsenter", f"--net=/run/netns/{name}", "sh", "-ec", _BOOT_SCRIPT, "sh", image, *options]
    with (log_directory / "console.log").open("w") as console:
        return subprocess.Popen(
            build_isolated_command(nspawn, cgroup, namespaces=["cgroup"]),
            stdin=subprocess.DEVNULL,
            stdout=console,
            stderr=subprocess.STDOUT,
        )


def _mount_root(image, directory):
    root, changes, work = (directory / name for name in ("root", "changes", "work"))
    for path in (root, changes, work):
        path.mkdir(parents=True)
    mount("--types", "overlay", "--options", f"lowerdir={image},upperdir={changes},workdir={work}", "overlay", root)
    return root
