"""Compares our validation of group and client metrics configs with Kafka's, under default node configs.

Covers C3 and C4 of docs/dev/requirements.md.
"""

from __future__ import annotations

import base64
import random
from collections.abc import Iterator

from kafkaproto.config.builtin import definitions
from mockcontroller.testing.plugin import GetKafkaTools
from tests.interop.differential.config_steps import GROUP, METRICS, get_value_pool
from tests.support.real_kafka.java_programs import run_java
from tests.support.releases import NEWEST

SEED = 20267
NUMBER_ALPHABET = "0123456789+-.,eE \t_"
DURATION_ALPHABET = "PTDHMSpt0123456789+-.,"
DURATION_PREFIXES = ("", "P", "PT", "-P", "P1DT")
"""Beginnings of ISO 8601 durations, which make a random text more likely to be valid."""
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
"""Likely limits of numeric configs. Each is tried with its two neighbours."""

# The verdicts that GroupConfigs.java prints. Both must be common for the comparison to be meaningful.
ACCEPTED = "OK"
REJECTED = "NO"
MIN_CASES_PER_VERDICT = 100


def _draw_text(rng: random.Random, alphabet: str, *, max_length: int) -> str:
    return "".join(rng.choices(alphabet, k=rng.randint(1, max_length)))


def _draw_values(rng: random.Random, name: str) -> list[str]:
    values = [str(bound + step) for bound in BOUNDS for step in (-1, 0, 1)]
    values += [_draw_text(rng, NUMBER_ALPHABET, max_length=7) for _ in range(20)]
    if name == "share.auto.offset.reset":
        # This config also accepts a duration, whose syntax needs many more samples.
        for _ in range(3000):
            duration = _draw_text(rng, DURATION_ALPHABET, max_length=9)
            values += [f"by_duration:{prefix}{duration}" for prefix in DURATION_PREFIXES]
    return values


def _generate_cases(rng: random.Random) -> Iterator[tuple[str, str, str]]:
    """Yield the resource type, config name and value of each case."""
    for resource, resource_type in {"group": GROUP, "client_metrics": METRICS}.items():
        samples_by_config = get_value_pool(resource_type)
        for name in definitions(resource).keys:
            values = [*FIXED_VALUES, *samples_by_config.get(name, ()), *_draw_values(rng, name)]
            for value in values:
                yield resource, name, value


def _get_our_verdict(resource: str, name: str, text: str) -> str:
    violations = definitions(resource).violations(name, text, metadata_version=None)
    return REJECTED if violations else ACCEPTED


def test_each_config_accepts_the_same_values_as_kafka(kafka_tools: GetKafkaTools) -> None:
    print(f"seed {SEED}")
    cases = list(_generate_cases(random.Random(SEED)))
    lines = [f"{resource}\t{name}\t{base64.b64encode(text.encode()).decode()}" for resource, name, text in cases]

    verdicts = run_java(kafka_tools(NEWEST), "GroupConfigs.java", lines)

    assert verdicts.count(ACCEPTED) > MIN_CASES_PER_VERDICT
    assert verdicts.count(REJECTED) > MIN_CASES_PER_VERDICT
    differences = []
    for (resource, name, text), expected in zip(cases, verdicts, strict=True):
        actual = _get_our_verdict(resource, name, text)
        if actual != expected:
            differences.append(f"{resource} {name} {text!r}: {actual}, Kafka {expected}")
    assert differences == []
