"""``python -m tests.bench.loading [--records N] [--directory DIR]``: measures loading a long metadata log.

The log models a long-lived cluster, with topics, partitions, leader and ISR changes, and configs. The output has the
records per CPU second and the peak memory, for a full load and for a loop that only decodes the records. The difference
is the cost of the metadata image. The directory can be reused, even by a real controller.
"""

from __future__ import annotations

import argparse
import random
import resource
import shutil
import subprocess
import sys
import tempfile
import time
import uuid
from itertools import islice
from pathlib import Path

from kafkaproto.common.constants import METADATA_PARTITION
from kafkaproto.kraft.log_reading.directory import MetadataDirectory
from kafkaproto.kraft.log_reading.loader import load
from kafkaproto.messages import (
    LeaderChangeMessage,
)
from kafkaproto.messages.leader_change_message import Voter
from kafkaproto.records.entries import control_batch, metadata_batch, read_entries
from kafkaproto.records.log import read_log
from kafkaproto.records.state_files import MetaProperties, write_meta_properties
from tests.support.codec.log_history import generate_history
from tests.support.large_cluster import CLUSTER_ID
from tests.support.log_writer import LogWriter

NODE_ID = 3000
NOW_MS = 1_790_000_000_000
DIRECTORY_ID = uuid.UUID(int=9 << 64 | 9, version=4)
LEADER_EPOCH = 1


def write_directory(root: Path, record_count: int, records_per_batch: int) -> None:
    """Write the directory of a static quorum, from which a real controller can also start."""
    write_meta_properties(root / "meta.properties", MetaProperties(CLUSTER_ID, NODE_ID, DIRECTORY_ID))
    voters = [Voter(voter_id=NODE_ID)]
    leader = LeaderChangeMessage(leader_id=NODE_ID, voters=voters, granting_voters=voters)
    with LogWriter(root / METADATA_PARTITION) as log:
        log.append(control_batch([leader], base_offset=0, leader_epoch=LEADER_EPOCH, timestamp=NOW_MS), LEADER_EPOCH)
        history = generate_history(record_count, random.Random(1))
        while batch := list(islice(history, records_per_batch)):
            log.append(metadata_batch(batch, base_offset=0, leader_epoch=LEADER_EPOCH, timestamp=NOW_MS), LEADER_EPOCH)


def _measure(mode: str, root: Path) -> None:
    # Loading is single-threaded, and CPU time is steadier than wall time on a shared machine.
    start = time.process_time()
    if mode == "load":
        record_count = load(MetadataDirectory.find(root)).progress.records
    else:
        record_count = sum(1 for batch in read_log(root / METADATA_PARTITION) for _ in read_entries(batch))
    seconds = time.process_time() - start
    peak_mib = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss / 1024
    rate = record_count / seconds
    print(f"{mode:<8} {record_count:>12,} records {seconds:>8.1f} s {rate:>10,.0f} a second, peak {peak_mib:,.0f} MiB")


def main() -> int:
    """Write the log unless it exists, then take each measurement in a new process."""
    parser = argparse.ArgumentParser(prog="python -m tests.bench.loading", description=__doc__)
    parser.add_argument("--records", type=int, default=1_000_000, metavar="N", help="default: %(default)s")
    parser.add_argument("--batch", type=int, default=50, metavar="N", help="records in each; default: %(default)s")
    parser.add_argument("--directory", type=Path, metavar="DIR", help="kept, and used again; default: a temporary one")
    parser.add_argument("--measure", choices=("load", "read"), help=argparse.SUPPRESS)
    options = parser.parse_args()
    if options.measure:
        _measure(options.measure, options.directory)
        return 0
    root = options.directory or Path(tempfile.mkdtemp(prefix="loading-"))
    root.mkdir(parents=True, exist_ok=True)
    if not (root / METADATA_PARTITION).exists():
        start = time.perf_counter()
        write_directory(root, options.records, options.batch)
        size = sum(path.stat().st_size for path in (root / METADATA_PARTITION).glob("*.log"))
        print(f"written  {size / 2**20:,.0f} MiB in {time.perf_counter() - start:.1f} s", flush=True)
    for mode in ("read", "load"):
        subprocess.run(
            [sys.executable, "-m", "tests.bench.loading", "--measure", mode, "--directory", str(root)], check=True
        )
    if options.directory is None:
        shutil.rmtree(root)
    return 0


if __name__ == "__main__":
    sys.exit(main())
