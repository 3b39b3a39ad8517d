"""Runs the upgrade cases and the claims. Each keeps its result, its commands and its nodes' logs in a directory."""

from __future__ import annotations

import argparse
import shutil
import signal
import sys
import time
import traceback
from fnmatch import fnmatch
from pathlib import Path

import pytest

from .cases import CASES
from .claims import CLAIMS
from .cluster import Cluster


def run(check, directory):
    shutil.rmtree(directory, ignore_errors=True)
    directory.mkdir(parents=True)
    started = time.monotonic()
    try:
        with Cluster(directory) as cluster:
            result, text = "passed", check(cluster) or ""
    except (Exception, pytest.fail.Exception):
        result, text = "failed", traceback.format_exc()
    (directory / result).write_text(text)
    print(f"{result} {directory} ({time.monotonic() - started:.0f} s)", flush=True)


def main():
    checks = CASES | CLAIMS
    parser = argparse.ArgumentParser(description=__doc__, epilog=f"names: {', '.join(checks)}")
    parser.add_argument("patterns", nargs="*", default=["*"], metavar="NAME", help="names or glob patterns")
    parser.add_argument("--resume", action="store_true", help="skip those that have passed")
    parser.add_argument("--output", type=Path, default=Path("build/upgrade-test"))
    options = parser.parse_args()
    names = [name for name in checks if any(fnmatch(name, pattern) for pattern in options.patterns)]
    if not names:
        parser.error("no name matches")
    # Unwinding stops the nodes.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    results = {name: options.output.resolve() / name / "passed" for name in names}
    for name, result in results.items():
        if not (options.resume and result.exists()):
            run(checks[name], result.parent)
    rows = [result.read_text() for result in results.values() if result.exists()]
    print(*filter(None, rows), f"{len(rows)} of {len(names)} passed", sep="\n")
    return len(rows) != len(names)


if __name__ == "__main__":
    sys.exit(main())
