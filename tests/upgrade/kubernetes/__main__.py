"""Follows the guide for StatefulSets on real Kubernetes. It needs root, Debian, micromamba, a JDK and Maven."""

from __future__ import annotations

import argparse
import os
import shutil
import subprocess
import sys
import time
from pathlib import Path

from kafkaproto.kraft.binaries.distribution import KafkaDistribution

from .images import NEW, OLD
from .namespaces import identify_namespaces, isolate
from .packages import install_packages
from .scenarios import SCENARIOS

_SCENARIO_TIMEOUT_S = 3600
_SHOWN_LINE_COUNT = 30
_INTERRUPTED = 130


def parse_arguments():
    parser = argparse.ArgumentParser(description=__doc__, epilog=f"names: {', '.join(SCENARIOS)}")
    parser.add_argument("names", nargs="*", default=list(SCENARIOS), metavar="NAME", help="scenarios (default: all)")
    parser.add_argument("--output", type=Path, default=Path("build/kubernetes-test"), help="directory for the logs")
    options = parser.parse_args()
    for name in options.names:
        if name not in SCENARIOS:
            parser.error(f"no scenario is named {name}")
    if sys.platform != "linux" or os.geteuid() != 0:
        parser.error("it needs root on Linux, to create namespaces and map user ids")
    return options


def run_scenario(name, directory):
    """Run a scenario in namespaces of its own, print its result, and return whether it has passed."""
    shutil.rmtree(directory, ignore_errors=True)
    directory.mkdir(parents=True)
    transcript = directory / "transcript.log"
    print(f"{name}: running; see {transcript}", flush=True)
    command = [sys.executable, "-u", "-m", f"{__package__}.scenario_process", name, directory, identify_namespaces()]
    start = time.monotonic()
    with transcript.open("w") as log:
        # In another session it gets no Ctrl-C of its own. This call kills it, which ends all that it has started.
        try:
            subprocess.run(
                isolate(command),
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                start_new_session=True,
                timeout=_SCENARIO_TIMEOUT_S,
                check=True,
            )
            has_passed = True
        except (subprocess.CalledProcessError, subprocess.TimeoutExpired):
            has_passed = False
    seconds = time.monotonic() - start
    lines = transcript.read_text("utf-8").splitlines()
    if has_passed:
        print(f"{name}: passed in {seconds:.0f} s. {lines[-1]}", flush=True)
    else:
        print(*lines[-_SHOWN_LINE_COUNT:], f"{name}: FAILED after {seconds:.0f} s", sep="\n", flush=True)
    return has_passed


def main():
    options = parse_arguments()
    # A scenario has no network with which to download anything.
    install_packages()
    for version in (OLD, NEW):
        KafkaDistribution.fetch(version)
    results = [run_scenario(name, options.output.resolve() / name) for name in options.names]
    print(f"{results.count(True)} passed, {results.count(False)} failed")
    return 0 if all(results) else 1


if __name__ == "__main__":
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        sys.exit(_INTERRUPTED)
