"""Times Kafka's own serializers on the sample messages, in a warmed-up JVM.

The samples are those of cases.py. For UnregisterController, Java uses UnregisterBroker, which has the same layout.
"""

from __future__ import annotations

import subprocess
from pathlib import Path

from kafkaproto.kraft.binaries.distribution import KafkaDistribution
from kafkaproto.kraft.binaries.errors import KafkaUnavailable
from kafkaproto.kraft.binaries.java import find_java
from tests.support.releases import NEWEST

_HERE = Path(__file__).parent
_TIMEOUT_S = 300


def measure() -> dict[str, dict[str, float]]:
    """Return the µs to decode and to encode each case, by letter. If Java cannot run, print why and return nothing."""
    try:
        classpath = KafkaDistribution.fetch(NEWEST).classpath
        command = [str(find_java()), "-cp", classpath, str(_HERE / "Warm.java"), str(_HERE / "samples")]
    except KafkaUnavailable as error:
        print(f"skipping the Java rows: {error}")
        return {}
    result = subprocess.run(command, capture_output=True, text=True, check=False, timeout=_TIMEOUT_S)
    if result.returncode:
        errors = result.stderr.strip().splitlines() or ["no reason given"]
        print(f"skipping the Java rows: {errors[0]}")
        return {}
    times = {}
    for line in result.stdout.splitlines():
        case, decode, encode = line.split()
        times[case] = {"decode": float(decode), "encode": float(encode)}
    return times
