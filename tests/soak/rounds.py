"""The long runs as commands: one round after the other, each with a seed that is printed."""

from __future__ import annotations

import argparse
import logging
import random
import shutil
import tempfile
import time
from collections.abc import Callable
from pathlib import Path


def run_rounds(one_round: Callable[[Path, int], int], *, name: str, doc: str | None, counted: str) -> int:
    """Call it with a new folder and a seed each time; the folder is kept where something was lost."""
    parser = argparse.ArgumentParser(prog=f"make {name}", description=doc)
    parser.add_argument("--rounds", type=int, default=100, metavar="N", help="default: %(default)s")
    parser.add_argument("--seed", type=int, default=random.randrange(2**32), metavar="N", help="of the first round")
    options = parser.parse_args()
    # Of thousands of mocks that find what a crash left.
    logging.disable()
    began = time.monotonic()
    count = 0
    for seed in range(options.seed, options.seed + options.rounds):
        folder = Path(tempfile.mkdtemp(prefix=f"{name}-"))
        print(f"seed {seed}, folder {folder}", flush=True)
        count += one_round(folder, seed)
        shutil.rmtree(folder)
    print(f"{count:,} {counted}, nothing lost; {time.monotonic() - began:.0f} s")
    return 0
