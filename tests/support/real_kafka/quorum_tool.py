"""Runs our ``kafka-metadata-quorum``, and makes its output comparable with that of Kafka's tool."""

from __future__ import annotations

import re
import subprocess

from .our_tools import run_our_tool

_VARYING = re.compile(r"(HighWatermark:|MaxFollowerLagTimeMs:) +-?\d+|\d+ ms ago|\d{13}")
"""Matches the high watermark, a lag, or a timestamp in milliseconds since the epoch."""


def run_our_quorum_tool(*arguments: str) -> subprocess.CompletedProcess[str]:
    return run_our_tool("kafka_metadata_quorum", *arguments)


def normalize_output(text: str) -> list[str]:
    """Mask offsets and timestamps, and collapse the column padding that depends on them."""
    return [" ".join(_VARYING.sub("<varies>", line).split()) for line in text.splitlines()]
