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
from collections.abc import Iterator
from pathlib import Path

from kafkaproto.constants import METADATA_PARTITION, ConfigResourceType
from kafkaproto.messages import (
    ConfigRecord,
    FeatureLevelRecord,
    LeaderChangeMessage,
    NoOpRecord,
    PartitionChangeRecord,
    PartitionRecord,
    RegisterBrokerRecord,
    TopicRecord,
)
from kafkaproto.messages.base import Message
from kafkaproto.messages.leader_change_message import Voter
from kafkaproto.records.entries import control_batch, metadata_batch, read_entries
from kafkaproto.records.log import LogWriter, read_log
from kafkaproto.records.state_files import MetaProperties, write_meta_properties
from mockcontroller.storage.directory import MetadataDirectory
from mockcontroller.storage.loader import load

NODE_ID = 3000
LEVEL = 25
NOW_MS = 1_790_000_000_000
PARTITIONS_PER_TOPIC = 10
DIRECTORY_ID = uuid.UUID(int=9 << 64 | 9, version=4)


def generate_history(count: int, rng: random.Random) -> Iterator[tuple[Message, int]]:
    """Yield records with their versions. The first 5% create topics, and the rest are changes and no-ops."""
    yield FeatureLevelRecord(name="metadata.version", feature_level=LEVEL), 0
    log_dirs = [uuid.UUID(int=50 + broker_id) for broker_id in range(3)]
    for broker_id, log_dir in enumerate(log_dirs):
        broker = RegisterBrokerRecord(
            broker_id=broker_id,
            incarnation_id=uuid.UUID(int=broker_id + 1),
            broker_epoch=1,
            fenced=False,
            log_dirs=[log_dir],
        )
        yield broker, 3
    topics: list[uuid.UUID] = []
    generated = 1 + len(log_dirs)
    while generated < count:
        if generated < count // 20 or not topics:
            topic_id = uuid.UUID(int=rng.getrandbits(128), version=4)
            topics.append(topic_id)
            yield TopicRecord(name=f"topic-{len(topics)}", topic_id=topic_id), 0
            for number in range(PARTITIONS_PER_TOPIC):
                partition = PartitionRecord(
                    topic_id=topic_id,
                    partition_id=number,
                    replicas=[0, 1, 2],
                    isr=[0, 1, 2],
                    leader=number % 3,
                    directories=list(log_dirs),
                )
                yield partition, 2
            generated += 1 + PARTITIONS_PER_TOPIC
            continue
        topic_id = rng.choice(topics)
        kind = rng.random()
        if kind < 0.7:
            change = PartitionChangeRecord(
                topic_id=topic_id, partition_id=rng.randrange(PARTITIONS_PER_TOPIC), isr=[0, 1], leader=rng.randrange(2)
            )
            yield change, 2
        elif kind < 0.75:
            name = f"topic-{rng.randrange(len(topics)) + 1}"
            config = ConfigRecord(
                resource_type=ConfigResourceType.TOPIC.value,
                resource_name=name,
                name="retention.ms",
                value=str(generated),
            )
            yield config, 0
        else:
            yield NoOpRecord(), 0
        generated += 1


def write(root: Path, count: int, batch_records: int) -> None:
    """Write the directory of a static quorum, from which a real controller can also start."""
    write_meta_properties(root / "meta.properties", MetaProperties("zbYBjy6jQsecZuWVTQWD4g", NODE_ID, DIRECTORY_ID))
    voters = [Voter(voter_id=NODE_ID)]
    leader = LeaderChangeMessage(leader_id=NODE_ID, voters=voters, granting_voters=voters)
    with LogWriter(root / METADATA_PARTITION) as log:
        log.append(control_batch([leader], base_offset=0, leader_epoch=1, timestamp=NOW_MS), 1)
        batch: list[tuple[Message, int]] = []
        for entry in generate_history(count, random.Random(1)):
            batch.append(entry)
            if len(batch) == batch_records:
                log.append(metadata_batch(batch, base_offset=0, leader_epoch=1, timestamp=NOW_MS), 1)
                batch = []
        if batch:
            log.append(metadata_batch(batch, base_offset=0, leader_epoch=1, timestamp=NOW_MS), 1)


def _measure(mode: str, root: Path) -> None:
    # Loading is single-threaded, and CPU time is steadier than wall time on a shared machine.
    start = time.process_time()
    if mode == "load":
        loaded = load(MetadataDirectory.find(root))
        count = loaded.progress.records
    else:
        count = sum(1 for batch in read_log(root / METADATA_PARTITION) for _ in read_entries(batch))
    seconds = time.process_time() - start
    peak = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss / 1024
    print(f"{mode:<8} {count:>12,} records {seconds:>8.1f} s {count / seconds:>10,.0f} a second, peak {peak:,.0f} MiB")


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
        write(root, options.records, options.batch)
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
