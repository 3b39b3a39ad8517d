"""Upgrades real clusters, and checks the planner's reports and claims on real nodes."""

from __future__ import annotations

import argparse
import random
import shutil
import sys
from fnmatch import fnmatch
from pathlib import Path

from .runner import list_checks, read_attempts, run_checks


def list_names(random_count):
    """Return the names of all checks, which are the same for every seed."""
    return list(list_checks(seed=0, random_count=random_count))


def parse_arguments():
    """Parse the options, and add ``names``, the checks that match the patterns."""
    example_names = ", ".join(list_names(random_count=1))
    parser = argparse.ArgumentParser(description=__doc__, epilog=f"names: {example_names}")
    parser.add_argument("patterns", nargs="*", default=["*"], metavar="NAME", help="names or glob patterns")
    parser.add_argument("--resume", action="store_true", help="keep the seed and the results; skip what has passed")
    parser.add_argument("--jobs", type=int, default=1, help="how many clusters run at a time (default: 1)")
    parser.add_argument("--random", type=int, default=15, metavar="COUNT", help="random clusters (default: 15)")
    parser.add_argument("--seed", type=int, help="of the random clusters (default: a new one)")
    parser.add_argument("--output", type=Path, default=Path("build/upgrade-test"))
    options = parser.parse_args()
    if options.resume and options.seed is not None:
        parser.error("--resume keeps the seed of the earlier run, so it cannot be combined with --seed")
    if options.jobs < 1:
        parser.error("--jobs must be at least 1")
    names = list_names(random_count=options.random)
    for pattern in options.patterns:
        if not any(fnmatch(name, pattern) for name in names):
            parser.error(f"no name matches {pattern}")
    options.names = [name for name in names if any(fnmatch(name, pattern) for pattern in options.patterns)]
    return options


def load_or_replace_seed(options):
    """Return the stored seed, or store a new one and delete the results of the old one's random clusters."""
    path = options.output / "seed"
    repeats_random = not options.resume and any(name.startswith("random-") for name in options.names)
    if path.exists() and not repeats_random:
        return int(path.read_text())
    for directory in options.output.glob("random-*"):
        shutil.rmtree(directory)
    seed = random.getrandbits(32) if options.seed is None else options.seed
    options.output.mkdir(parents=True, exist_ok=True)
    path.write_text(f"{seed}\n")
    return seed


def summarize(histories, seed):
    """Format the table rows and the totals, given each check's attempts."""
    rows = [attempts[-1]["row"] for attempts in histories if attempts[-1]["row"]]
    passed_count = sum(attempts[-1]["passed"] for attempts in histories)
    first_try_count = sum(attempts[0]["passed"] for attempts in histories)
    totals = f"{passed_count} of {len(histories)} passed, {first_try_count} at the first attempt (seed {seed})"
    return "\n".join([*rows, totals])


def has_passed(directory):
    return any(attempt["passed"] for attempt in read_attempts(directory))


def main():
    """Run the selected checks, write the summary, and return the exit code."""
    options = parse_arguments()
    seed = load_or_replace_seed(options)
    print(f"seed {seed}", flush=True)
    directories = [options.output.resolve() / name for name in options.names]
    if not options.resume:
        for directory in directories:
            shutil.rmtree(directory, ignore_errors=True)
    pending = [directory for directory in directories if not has_passed(directory)]
    run_checks(pending, seed, options.random, options.jobs)
    summary = summarize([read_attempts(directory) for directory in directories], seed)
    (options.output / "summary.txt").write_text(f"{summary}\n")
    print(summary)
    return 0 if all(map(has_passed, directories)) else 1


if __name__ == "__main__":
    sys.exit(main())
