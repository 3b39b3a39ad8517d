"""``python -m tests.bench.kafka_home``: compares the time and memory of a plan with and without ``--kafka-home``."""

import json
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from typing import NamedTuple

from kafkaproto.kraft.binaries.distribution import KafkaDistribution
from tests.bench import outdated_cluster
from tests.support.releases import NEWEST, NEWEST_RELEASE

PARTITION_COUNTS = (20_000, 200_000)
BROKER_COUNT = 100
ROUNDS = 3
_COMMAND = """\
import json, resource, sys
from kafkaupgrade.commands.kafka_upgrade import main
main(sys.argv[1:])
usages = map(resource.getrusage, (resource.RUSAGE_SELF, resource.RUSAGE_CHILDREN))
print(json.dumps([usage.ru_maxrss / 1024 for usage in usages]))
"""


class Usage(NamedTuple):
    """The wall time and the peak memory of one plan."""

    seconds: float
    python_mb: float
    java_mb: float


def measure_plan(directory, *options):
    """Plan an upgrade in a new process, and return its resource usage."""
    arguments = ["plan", "--from", directory, "--release-version", NEWEST_RELEASE, "--format", "json", *options]
    start = time.perf_counter()
    result = subprocess.run([sys.executable, "-c", _COMMAND, *arguments], capture_output=True, text=True, check=True)
    seconds = time.perf_counter() - start
    report, memory = map(json.loads, result.stdout.splitlines())
    assert not any(" rejects " in blocker for blocker in report["blockers"]), "a replay that ends early would be fast"
    return Usage(seconds, *memory)


def main():
    """Print the fastest run of each kind for each cluster size."""
    home = KafkaDistribution.fetch(NEWEST).directory
    for partition_count in PARTITION_COUNTS:
        with tempfile.TemporaryDirectory() as directory:
            outdated_cluster.write_directory(
                Path(directory), partition_count=partition_count, broker_count=BROKER_COUNT, gone_ids=frozenset()
            )
            plain_runs = []
            java_runs = []
            for _ in range(ROUNDS):
                plain_runs.append(measure_plan(directory))
                java_runs.append(measure_plan(directory, "--kafka-home", home))
        plain_s, plain_mb, _ = min(plain_runs)
        seconds, python_mb, java_mb = min(java_runs)
        print(
            f"{partition_count:>7,} partitions: {seconds:.1f} s against {plain_s:.1f} s ({seconds / plain_s:.1f}×); "
            f"{python_mb:.0f} MB and Java's {java_mb:.0f} MB against {plain_mb:.0f} MB "
            f"({(python_mb + java_mb) / plain_mb:.1f}×)"
        )


if __name__ == "__main__":
    main()
