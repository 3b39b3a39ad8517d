"""Compares our validation of group and client metrics configs with Kafka's, under default node configs (C3, C4)."""

from __future__ import annotations

import base64
import random
from collections.abc import Iterator

from kafkaproto.config.builtin import definitions
from mockcontroller.testing.plugin import GetKafkaTools
from tests.differential.config_steps import GROUP, METRICS, get_value_pool
from tests.interop.java_programs import run_java

SEED = 20267
ALPHABET = "0123456789+-.,eE \t_"
DURATION_ALPHABET = "PTDHMSpt0123456789+-.,"
FIXED_VALUES = (
    "",
    " ",
    ",",
    "a",
    "a,b",
    "a, a",
    "true",
    "FALSE",
    "0",
    "1",
    "-1",
    "sticky",
    "latest",
    "__x",
    "1.0",
    "client_id=x",
)
BOUNDS = (1, 2, 10, 20, 99, 100, 1000, 5000, 15000, 30000, 45000, 60000, 300000, 3600000, 2**31 - 1)


def _generate_cases(rng: random.Random) -> Iterator[tuple[str, str, str]]:
    pools = {"group": get_value_pool(GROUP), "client_metrics": get_value_pool(METRICS)}
    for resource, pool in pools.items():
        for name in definitions(resource).keys:
            texts = [*FIXED_VALUES, *pool.get(name, ())]
            texts += [str(bound + step) for bound in BOUNDS for step in (-1, 0, 1)]
            texts += ["".join(rng.choices(ALPHABET, k=rng.randint(1, 7))) for _ in range(20)]
            if name == "share.auto.offset.reset":
                durations = ["".join(rng.choices(DURATION_ALPHABET, k=rng.randint(1, 9))) for _ in range(3000)]
                texts += [
                    f"by_duration:{prefix}{duration}"
                    for duration in durations
                    for prefix in ("", "P", "PT", "-P", "P1DT")
                ]
            yield from ((resource, name, text) for text in texts)


def test_each_config_accepts_the_same_values_as_kafka(kafka_tools: GetKafkaTools) -> None:
    print(f"seed {SEED}")
    cases = list(_generate_cases(random.Random(SEED)))
    lines = [f"{resource}\t{name}\t{base64.b64encode(text.encode()).decode()}" for resource, name, text in cases]

    verdicts = run_java(kafka_tools("4.4.0"), "GroupConfigs.java", lines)

    assert verdicts.count("OK") > 100
    assert verdicts.count("NO") > 100
    differences = []
    for (resource, name, text), expected in zip(cases, verdicts, strict=True):
        actual = "NO" if definitions(resource).violations(name, text, None) else "OK"
        if actual != expected:
            differences.append(f"{resource} {name} {text!r}: {actual}, Kafka {expected}")
    assert differences == []
