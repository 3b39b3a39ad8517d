"""Compares our config definitions with Kafka's: the values that each config accepts, and their text form (C3, C7)."""

from __future__ import annotations

import base64
import random
from collections.abc import Iterator

import pytest

from kafkaproto.config.builtin import definitions
from kafkaproto.config.definitions import ConfigDef, ConfigKey, ConfigType
from kafkaproto.config.values import ConfigError, text_of
from kafkaproto.protocol.releases import REGISTERING_RELEASES, get_measured_version
from mockcontroller.testing.plugin import GetKafkaTools
from scripts.import_release.config_sweep import PROGRAM
from tests.interop.java_programs import run_java

SEED = 20266
ALPHABET = "0123456789+-.eEdDxpNaInfty \t\u00a0\u0663_,"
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


@pytest.mark.parametrize("release", REGISTERING_RELEASES)
def test_each_config_accepts_the_same_values_as_kafka(kafka_tools: GetKafkaTools, release: str) -> None:
    print(f"seed {SEED}")
    cases = list(_generate_cases(random.Random(SEED), release))
    lines = [f"{resource}\t{key.name}\t{base64.b64encode(text.encode()).decode()}" for resource, _, key, text in cases]
    differences = []
    kafka_results = run_java(kafka_tools(get_measured_version(release)), PROGRAM, lines)
    for (resource, configs, key, text), expected in zip(cases, kafka_results, strict=True):
        actual = _parse(configs, key, text)
        if actual != expected and not _differs_only_in_digits(key, actual, expected):
            differences.append(f"{resource} {key.name} {text!r}: {actual}, Kafka {expected}")
    assert differences == []


def _generate_cases(rng: random.Random, release: str) -> Iterator[tuple[str, ConfigDef, ConfigKey, str]]:
    for resource in ("broker", "topic"):
        configs = definitions(resource, release)
        for key in configs.keys.values():
            # Kafka would try to load the class.
            if key.type is ConfigType.CLASS or key.name in NOT_COMPARED:
                continue
            texts = list(FIXED_VALUES)
            texts += ["".join(rng.choices(ALPHABET, k=rng.randint(1, 7))) for _ in range(20)]
            texts += [str(rng.randint(-(2**bits), 2**bits)) for bits in (4, 8, 15, 16, 24, 31, 32, 63, 64)]
            texts += [repr(rng.uniform(-2, 2) * 10 ** rng.randint(-9, 12)) for _ in range(5)]
            yield from ((resource, configs, key, text) for text in texts)


def _parse(configs: ConfigDef, key: ConfigKey, text: str) -> str:
    """Return the result as the Java program prints it: TYPE (unparsable), NO (invalid), or OK and the base64 text."""
    try:
        value = configs.parse(key.name, text)
    except ConfigError:
        return "TYPE"
    if configs.violations(key.name, text, None):
        return "NO"
    return f"OK {base64.b64encode((text_of(value) or '').encode()).decode()}"


def _differs_only_in_digits(key: ConfigKey, actual: str, expected: str) -> bool:
    """Before Java 19 a number may be written with more digits than it needs."""
    if key.type is not ConfigType.DOUBLE or not (actual.startswith("OK ") and expected.startswith("OK ")):
        return False
    shorter = base64.b64decode(actual.removeprefix("OK ")).decode()
    longer = base64.b64decode(expected.removeprefix("OK ")).decode()
    return len(shorter) < len(longer) and float(shorter) == float(longer)
