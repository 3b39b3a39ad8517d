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
from itertools import islice
from pathlib import Path

from kafkaproto.common.constants import METADATA_PARTITION, ConfigResourceType
from kafkaproto.kraft.log_reading.directory import MetadataDirectory
from kafkaproto.kraft.log_reading.loader import load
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
from kafkaproto.records.log import read_log
from kafkaproto.records.state_files import MetaProperties, write_meta_properties
from tests.large_cluster import CLUSTER_ID
from tests.log_writer import LogWriter

NODE_ID = 3000
METADATA_VERSION_4_0 = 25
NOW_MS = 1_790_000_000_000
PARTITIONS_PER_TOPIC = 10
DIRECTORY_ID = uuid.UUID(int=9 << 64 | 9, version=4)
LEADER_EPOCH = 1
BROKER_IDS = (0, 1, 2)
LOG_DIRS = tuple(uuid.UUID(int=50 + broker_id) for broker_id in BROKER_IDS)
RECORD_VERSIONS = {RegisterBrokerRecord.NAME: 3, PartitionRecord.NAME: 2, PartitionChangeRecord.NAME: 2}
"""All other records have version 0."""


def generate_history(count: int, rng: random.Random) -> Iterator[tuple[Message, int]]:
    """Yield about ``count`` records, each with its version."""
    for record in _generate_records(count, rng):
        yield record, RECORD_VERSIONS.get(record.NAME, 0)


def _generate_records(record_count: int, rng: random.Random) -> Iterator[Message]:
    """Yield the records. The first 5% create topics, and the rest are changes and no-ops."""
    yield FeatureLevelRecord(name="metadata.version", feature_level=METADATA_VERSION_4_0)
    for broker_id, log_dir in zip(BROKER_IDS, LOG_DIRS, strict=True):
        yield RegisterBrokerRecord(
            broker_id=broker_id,
            incarnation_id=uuid.UUID(int=broker_id + 1),
            broker_epoch=1,
            fenced=False,
            log_dirs=[log_dir],
        )
    topic_ids: list[uuid.UUID] = []
    record_index = 1 + len(BROKER_IDS)
    while record_index < record_count:
        if record_index < record_count // 20 or not topic_ids:
            topic_id = uuid.UUID(int=rng.getrandbits(128), version=4)
            topic_ids.append(topic_id)
            yield from _generate_topic(f"topic-{len(topic_ids)}", topic_id)
            record_index += 1 + PARTITIONS_PER_TOPIC
        else:
            yield _draw_change(rng, topic_ids, retention_ms=record_index)
            record_index += 1


def _generate_topic(name: str, topic_id: uuid.UUID) -> Iterator[Message]:
    yield TopicRecord(name=name, topic_id=topic_id)
    for partition_id in range(PARTITIONS_PER_TOPIC):
        yield PartitionRecord(
            topic_id=topic_id,
            partition_id=partition_id,
            replicas=list(BROKER_IDS),
            isr=list(BROKER_IDS),
            leader=partition_id % len(BROKER_IDS),
            directories=list(LOG_DIRS),
        )


def _draw_change(rng: random.Random, topic_ids: list[uuid.UUID], *, retention_ms: int) -> Message:
    """Draw a partition change (70%), a config change (5%) or a no-op."""
    topic_id = rng.choice(topic_ids)
    chance = rng.random()
    if chance < 0.7:
        return PartitionChangeRecord(
            topic_id=topic_id, partition_id=rng.randrange(PARTITIONS_PER_TOPIC), isr=[0, 1], leader=rng.randrange(2)
        )
    if chance < 0.75:
        return ConfigRecord(
            resource_type=ConfigResourceType.TOPIC.value,
            resource_name=f"topic-{rng.randrange(len(topic_ids)) + 1}",
            name="retention.ms",
            value=str(retention_ms),
        )
    return NoOpRecord()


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
