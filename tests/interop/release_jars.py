"""Provides the jars of a Kafka release to tests that read them."""

from __future__ import annotations

import os
from functools import cache
from pathlib import Path

import pytest

from kafkaproto.kraft.binaries.distribution import KafkaDistribution
from kafkaproto.kraft.binaries.errors import KafkaUnavailable


@cache
def fetch_jars(release: str) -> Path:
    """Return the directory of a release's jars. If they are unavailable, skip the test, except in CI."""
    try:
        return KafkaDistribution.fetch(release).folder / "lib"
    except KafkaUnavailable as error:
        if os.environ.get("CI"):
            raise
        pytest.skip(str(error))
