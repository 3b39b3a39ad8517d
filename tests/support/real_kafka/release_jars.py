"""Provides the jars of a Kafka release to tests that read them."""

from __future__ import annotations

from functools import cache
from pathlib import Path

from kafkaproto.kraft.binaries.distribution import KafkaDistribution
from kafkaproto.kraft.binaries.errors import KafkaUnavailable
from tests.support.programs import skip_or_fail


@cache
def require_release(release: str) -> KafkaDistribution:
    """Fetch a release. If it is unavailable, skip the test, or fail it in CI."""
    try:
        return KafkaDistribution.fetch(release)
    except KafkaUnavailable as error:
        skip_or_fail(str(error))


def fetch_jars(release: str) -> Path:
    """Return the directory of a release's jars, which `require_release` fetches."""
    return require_release(release).directory / "lib"
