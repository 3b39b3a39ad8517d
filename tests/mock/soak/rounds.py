"""The shared command line of the soak tests that run in seeded rounds."""

from __future__ import annotations

import argparse
import logging
import random
import shutil
import tempfile
import time
from collections.abc import Callable
from pathlib import Path


def run_rounds(run_round: Callable[[Path, int], int], *, name: str, doc: str | None, counted: str) -> int:
    """Run each round with a new directory and seed. The directory is kept if the round fails.

    A round returns how many events it checked, and ``counted`` names them in the summary.
    ``name`` is the name of the calling module in this package.
    """
    parser = argparse.ArgumentParser(prog=f"python -m tests.mock.soak.{name}", description=doc)
    parser.add_argument("--rounds", type=int, default=100, metavar="N", help="default: %(default)s")
    parser.add_argument("--seed", type=int, default=random.randrange(2**32), metavar="N", help="of the first round")
    options = parser.parse_args()
    # Thousands of mocks would log their crash recovery.
    logging.disable()
    started = time.monotonic()
    count = 0
    for seed in range(options.seed, options.seed + options.rounds):
        directory = Path(tempfile.mkdtemp(prefix=f"{name}-"))
        print(f"seed {seed}, directory {directory}", flush=True)
        count += run_round(directory, seed)
        shutil.rmtree(directory)
    print(f"{count:,} {counted}, nothing lost; {time.monotonic() - started:.0f} s")
    return 0
