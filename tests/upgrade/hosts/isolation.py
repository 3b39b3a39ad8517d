"""Namespaces and cgroups that keep the test from changing the machine.

No namespace has a name on the machine, so the kernel removes each with its last process.
"""

from __future__ import annotations

import ctypes
import os
import signal
import subprocess
import tempfile
from contextlib import contextmanager
from pathlib import Path

from tests.upgrade.real_clusters.polling import eventually

ENDING_SIGNALS = (signal.SIGHUP, signal.SIGINT, signal.SIGTERM)
_CLONE_NEWNS = 0x20000


def mount(*arguments):
    subprocess.run(["mount", *arguments], check=True)


@contextmanager
def scratch_directory():
    """Yield a tmpfs that only this process and its children see."""
    libc = ctypes.CDLL(None, use_errno=True)
    if libc.unshare(_CLONE_NEWNS) != 0:
        raise SystemExit(f"hosts-test: cannot create a mount namespace: {os.strerror(ctypes.get_errno())}")
    mount("--make-rprivate", "/")
    with tempfile.TemporaryDirectory(prefix="kafkaproto-hosts-") as directory:
        mount("--types", "tmpfs", "--options", "mode=755", "tmpfs", directory)
        try:
            yield Path(directory)
        finally:
            with _deferring_signals():
                subprocess.run(["umount", "--lazy", directory], check=True)


def find_own_cgroup():
    """Return the directory of this process's cgroup, in the hierarchy of version 2."""
    query = ["findmnt", "--noheadings", "--first-only", "--types", "cgroup2", "--output", "TARGET"]
    mount_point = subprocess.run(query, capture_output=True, text=True, check=False).stdout.strip()
    if not mount_point:
        raise SystemExit("hosts-test: no cgroup2 file system is mounted, which the hosts' systemd needs")
    memberships = Path("/proc/self/cgroup").read_text().splitlines()
    (path,) = [line.removeprefix("0::") for line in memberships if line.startswith("0::")]
    return Path(mount_point + path)


def build_isolated_command(command, cgroup, namespaces=()):
    """Return a command that joins the cgroup, and runs in new mount and PID namespaces, and in these further ones.

    All its processes die with the caller, even if that gets SIGKILL.
    """
    join_cgroup = ["sh", "-ec", 'echo $$ >"$0/cgroup.procs"; exec "$@"', cgroup]
    follow_caller = ["setpriv", "--pdeathsig", "KILL"]
    unshare = ["unshare", "--mount", "--pid", "--mount-proc", "--kill-child", *(f"--{name}" for name in namespaces)]
    return [*join_cgroup, *follow_caller, *unshare, *command]


def run_isolated(command, *, timeout_s, namespaces=(), **options):
    """Run a command in its own namespaces and cgroup, and return its exit code once no process of it is left."""
    cgroup = find_own_cgroup() / f"kafkaproto-hosts-{os.getpid()}"
    cgroup.mkdir()
    try:
        # Ctrl-C must reach only this process, which then ends the others together.
        return subprocess.run(
            build_isolated_command(command, cgroup, namespaces),
            stdin=subprocess.DEVNULL,
            start_new_session=True,
            timeout=timeout_s,
            check=False,
            **options,
        ).returncode
    finally:
        with _deferring_signals():
            _remove_cgroup(cgroup)


def _remove_cgroup(cgroup):
    (cgroup / "cgroup.kill").write_text("1")
    eventually(lambda: "populated 0" in (cgroup / "cgroup.events").read_text(), f"{cgroup} has no processes")
    for directory, _, _ in os.walk(cgroup, topdown=False):
        Path(directory).rmdir()


@contextmanager
def _deferring_signals():
    """Keep a repeated Ctrl-C from interrupting a removal."""
    earlier_mask = signal.pthread_sigmask(signal.SIG_BLOCK, ENDING_SIGNALS)
    try:
        yield
    finally:
        signal.pthread_sigmask(signal.SIG_SETMASK, earlier_mask)
