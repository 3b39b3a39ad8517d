"""Installs the programs of Kubernetes into a directory, so that no service of the machine starts."""

from __future__ import annotations

import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

DIRECTORY = Path(sys.prefix) / "kubernetes"
PROGRAM_DIRECTORIES = ("conda/bin", "debian/usr/bin", "debian/usr/sbin")
"""Relative to DIRECTORY."""

_CONDA_PACKAGES = (
    "kubernetes-server=1.34.3",
    "kubernetes-client=1.34.3",
    "kubernetes-helm=4.2.0",
    "etcd=3.4.16",
    "coredns=1.8.4",
)
_DEBIAN_PACKAGES = ("containerd", "runc", "containernetworking-plugins", "busybox-static")


def install_packages():
    """Install the packages, unless an earlier run has completed that for the same list."""
    if not shutil.which("ip"):
        _run_apt("update")
        _run_apt("install", "--yes", "--no-install-recommends", "iproute2")
    record = DIRECTORY / "installed.txt"
    names = "".join(f"{name}\n" for name in (*_CONDA_PACKAGES, *_DEBIAN_PACKAGES))
    if record.exists() and record.read_text() == names:
        return
    if not shutil.which("micromamba"):
        sys.exit("kubernetes-test: micromamba is missing, which installs Kubernetes from conda-forge")
    print(f"Installing Kubernetes into {DIRECTORY}", flush=True)
    shutil.rmtree(DIRECTORY, ignore_errors=True)
    DIRECTORY.mkdir()
    _install_from_conda(DIRECTORY / "conda")
    _unpack_from_debian(DIRECTORY / "debian")
    # The node runs under other user ids.
    subprocess.run(["chmod", "-R", "a+rX", DIRECTORY], check=True)
    record.write_text(names)


def _install_from_conda(prefix):
    options = ["--quiet", "--yes", "--prefix", prefix, "--override-channels", "--channel", "conda-forge"]
    subprocess.run(["micromamba", "create", *options, *_CONDA_PACKAGES], check=True)


def _unpack_from_debian(destination):
    _run_apt("update")
    with tempfile.TemporaryDirectory(dir=DIRECTORY) as downloads:
        _run_apt("download", *_DEBIAN_PACKAGES, directory=downloads)
        for archive in Path(downloads).glob("*.deb"):
            subprocess.run(["dpkg-deb", "--extract", archive, destination], check=True)


def _run_apt(*arguments, directory=None):
    subprocess.run(["apt-get", "-qq", *arguments], cwd=directory, check=True)
