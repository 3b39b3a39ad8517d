"""Compares our config definitions with Kafka's: the values that each config accepts, and their text form.

Covers C3 and C7 of docs/dev/requirements.md.
"""

from __future__ import annotations

import base64
import random
from collections.abc import Iterator
from typing import NamedTuple

import pytest

from kafkaproto.config.builtin import definitions
from kafkaproto.config.definitions import ConfigDef, ConfigKey, ConfigType
from kafkaproto.config.values import ConfigError, text_of
from kafkaproto.protocol.releases import REGISTERING_RELEASES, get_measured_version
from mockcontroller.testing.plugin import GetKafkaTools
from scripts.import_release.config_sweep import PROGRAM
from tests.support.real_kafka.java_programs import run_java

SEED = 20266
NUMBER_ALPHABET = "0123456789+-.eEdDxpNaInfty \t\u00a0\u0663_,"
"""The characters of Java's number syntax, and near misses such as a no-break space and an Arabic digit."""
INTEGER_BITS = (4, 8, 15, 16, 24, 31, 32, 63, 64)
"""Magnitudes within and just beyond the ranges of SHORT, INT and LONG."""
FIXED_VALUES = (
    "", " ", ",", "*", "a", "a,b", "a, a", "true", "FALSE", "NaN", "0", "1", "-1", "-2", "-3", "0.5", "1.5", "0:1,1:2",
    "1:", "*,", "compact", "compact,delete", "delete,", "gzip", "lz4 ", "CreateTime", "bidirectional", "UPGRADE",
    "rs256", "requested", "PLAINTEXT", "classic,consumer", "broker,controller", "broker,broker", "PLAINTEXT://:9092",
    "*,*", "compact,compact",
)  # fmt: skip
# The quorum's addresses are validated by the node rules instead of their definitions.
# We do not validate the three version configs that Kafka 4.0 removed.
NOT_COMPARED = {
    "controller.quorum.voters", "controller.quorum.bootstrap.servers", "inter.broker.protocol.version",
    "log.message.format.version", "message.format.version",
}  # fmt: skip


class Case(NamedTuple):
    """A text to parse as the value of a broker or topic config."""

    resource: str
    definitions: ConfigDef
    key: ConfigKey
    text: str


@pytest.mark.parametrize("release", REGISTERING_RELEASES)
def test_each_config_accepts_the_same_values_as_kafka(kafka_tools: GetKafkaTools, release: str) -> None:
    print(f"seed {SEED}")
    cases = list(_generate_cases(random.Random(SEED), release))
    lines = [f"{case.resource}\t{case.key.name}\t{_encode_base64(case.text)}" for case in cases]

    kafka_results = run_java(kafka_tools(get_measured_version(release)), PROGRAM, lines)

    differences = []
    for case, expected in zip(cases, kafka_results, strict=True):
        actual = _parse(case)
        if actual != expected and not _differs_only_in_digits(case.key, actual, expected):
            differences.append(f"{case.resource} {case.key.name} {case.text!r}: {actual}, Kafka {expected}")
    assert differences == []


def _generate_cases(rng: random.Random, release: str) -> Iterator[Case]:
    for resource in ("broker", "topic"):
        configs = definitions(resource, release)
        for key in filter(_is_compared, configs.keys.values()):
            for text in _draw_texts(rng):
                yield Case(resource, configs, key, text)


def _is_compared(key: ConfigKey) -> bool:
    # Kafka would try to load the value of a CLASS config.
    return key.type is not ConfigType.CLASS and key.name not in NOT_COMPARED


def _draw_texts(rng: random.Random) -> list[str]:
    number_like = ["".join(rng.choices(NUMBER_ALPHABET, k=rng.randint(1, 7))) for _ in range(20)]
    integers = [str(rng.randint(-(2**bits), 2**bits)) for bits in INTEGER_BITS]
    doubles = [repr(rng.uniform(-2, 2) * 10 ** rng.randint(-9, 12)) for _ in range(5)]
    return [*FIXED_VALUES, *number_like, *integers, *doubles]


def _encode_base64(text: str) -> str:
    return base64.b64encode(text.encode()).decode()


def _parse(case: Case) -> str:
    """Return the result as the Java program prints it: TYPE (unparsable), NO (invalid), or OK and the base64 text."""
    try:
        value = case.definitions.parse(case.key.name, case.text)
    except ConfigError:
        return "TYPE"
    if case.definitions.violations(case.key.name, case.text, metadata_version=None):
        return "NO"
    canonical_text = text_of(value) or ""
    return f"OK {_encode_base64(canonical_text)}"


def _differs_only_in_digits(key: ConfigKey, actual: str, expected: str) -> bool:
    """Return whether both results are the same double. Before version 19, Java may print more digits than needed."""
    if key.type is not ConfigType.DOUBLE or not (actual.startswith("OK ") and expected.startswith("OK ")):
        return False
    shorter = base64.b64decode(actual.removeprefix("OK ")).decode()
    longer = base64.b64decode(expected.removeprefix("OK ")).decode()
    return len(shorter) < len(longer) and float(shorter) == float(longer)
