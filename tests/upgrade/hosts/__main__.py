"""Follows the systemd and Ansible guides on three hosts with real systemd and sshd. Needs Debian and root."""

from __future__ import annotations

import argparse
import os
import shutil
import signal
import subprocess
import sys
import time
from pathlib import Path

from .cases import CASES
from .image import build_image
from .isolation import ENDING_SIGNALS, run_isolated, scratch_directory
from .packages import install_missing_packages

_CASE_TIMEOUT_S = 3600
_INTERRUPTED = 130


def parse_arguments():
    parser = argparse.ArgumentParser(prog="python -m tests.upgrade.hosts", description=__doc__)
    parser.add_argument("names", nargs="*", default=list(CASES), metavar="NAME", help=", ".join(CASES))
    parser.add_argument("--output", type=Path, default=Path("build/hosts-test"), help="the directory for the logs")
    options = parser.parse_args()
    for name in options.names:
        if name not in CASES:
            parser.error(f"no case is named {name}; expected one of {', '.join(CASES)}")
    if os.geteuid() != 0:
        parser.error("only root can create the hosts' namespaces and cgroups")
    return options


def run_case(name, image, directory, log_directory):
    """Run a case on new hosts, and return whether it has passed."""
    shutil.rmtree(log_directory, ignore_errors=True)
    log_directory.mkdir()
    print(f"{name}: follow it in {log_directory / 'commands.log'}", flush=True)
    started = time.monotonic()
    command = [sys.executable, "-m", "tests.upgrade.hosts.worker", name, image, directory, log_directory]
    try:
        has_passed = run_isolated(command, timeout_s=_CASE_TIMEOUT_S, namespaces=["net"]) == 0
    except subprocess.TimeoutExpired:
        print(f"  timed out after {_CASE_TIMEOUT_S} s")
        has_passed = False
    print(f"{name}: {'passed' if has_passed else 'failed'} ({time.monotonic() - started:.0f} s)", flush=True)
    return has_passed


def main():
    """Run the selected cases, and return the exit code."""
    options = parse_arguments()
    for ending_signal in ENDING_SIGNALS:
        signal.signal(ending_signal, lambda *_: sys.exit(_INTERRUPTED))
    # The hosts' own accounts must be able to read the files that the test writes.
    os.umask(0o022)
    output = options.output.resolve()
    output.mkdir(parents=True, exist_ok=True)
    install_missing_packages()
    with scratch_directory() as scratch:
        image = scratch / "image"
        print("Installing the hosts' image.", flush=True)
        build_image(image, output / "image.log")
        case_directory = scratch / "case"
        case_directory.mkdir()
        results = [run_case(name, image, case_directory, output / name) for name in options.names]
    print(f"{results.count(True)} passed, {results.count(False)} failed")
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
