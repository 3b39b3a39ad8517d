"""The Debian packages that the machine itself needs. None of them has a system service."""

from __future__ import annotations

import os
import shutil
import subprocess

_PACKAGES_BY_PROGRAM = {
    "ip": "iproute2",
    "java": "default-jdk-headless",
    "mmdebstrap": "mmdebstrap",
    "mvn": "maven",
    "ssh": "openssh-client",
}


def install_missing_packages():
    missing = [package for program, package in _PACKAGES_BY_PROGRAM.items() if shutil.which(program) is None]
    if missing:
        _run_apt("update")
        _run_apt("install", "--yes", "--no-install-recommends", *missing)


def list_debian_sources():
    """Return the machine's sources of Debian's own packages, as lines of ``sources.list``."""
    sources = _read_debian_sources()
    if not sources:
        # apt knows the origin of a source only once it has fetched its index.
        _run_apt("update")
        sources = _read_debian_sources()
    if not sources:
        raise SystemExit("hosts-test: apt has no source with Debian's packages, from which the hosts are installed")
    return sources


def _read_debian_sources():
    query = ["apt-get", "indextargets", "--format", "deb $(REPO_URI) $(RELEASE) main"]
    lines = subprocess.check_output([*query, "Created-By: Packages", "Origin: Debian"], text=True).splitlines()
    return list(dict.fromkeys(lines))


def _run_apt(*arguments):
    environment = os.environ | {"DEBIAN_FRONTEND": "noninteractive"}
    subprocess.run(["apt-get", "--quiet", *arguments], env=environment, check=True)
