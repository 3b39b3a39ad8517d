"""Runs the tests of the example operator on the mock and on real nodes, and prints the time on each side."""

import argparse
import os
import subprocess
import sys
import tempfile
from pathlib import Path
from xml.etree import ElementTree

from tests.support.paths import ROOT
from tests.support.releases import NEWEST_RELEASE


def run_example(release, *options):
    """Return whether pytest has succeeded, and the seconds of each test that has passed, by name."""
    with tempfile.TemporaryDirectory() as directory:
        report = Path(directory) / "report.xml"
        command = [sys.executable, "-m", "pytest", "-q", f"--junitxml={report}", "examples", *options]
        result = subprocess.run(command, cwd=ROOT, env={**os.environ, "KAFKA_RELEASE": release}, check=False)
        cases = ElementTree.parse(report).iter("testcase")
    # A case has a child element only if it has failed or was skipped.
    return result.returncode == 0, {case.get("name"): float(case.get("time")) for case in cases if len(case) == 0}


def main():
    parser = argparse.ArgumentParser(prog="python -m tests.interop.operator_times", description=__doc__)
    parser.add_argument("releases", nargs="*", default=[NEWEST_RELEASE, "4.2", "3.9"], help="default: %(default)s")
    exit_code = 0
    for release in parser.parse_args().releases:
        has_mock_passed, mock_times = run_example(release)
        has_kafka_passed, kafka_times = run_example(release, "--real-nodes")
        names = mock_times.keys() & kafka_times.keys()
        if not (has_mock_passed and has_kafka_passed and names):
            exit_code = 1
        mock_s = sum(mock_times[name] for name in names)
        kafka_s = sum(kafka_times[name] for name in names)
        times = f"{mock_s:.1f} s on the mock and {kafka_s:.0f} s on Kafka"
        print(f"{release}: {len(names)} tests pass on both sides, in {times}", flush=True)
    return exit_code


if __name__ == "__main__":
    sys.exit(main())
