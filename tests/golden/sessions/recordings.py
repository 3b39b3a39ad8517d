"""Reads the recordings in this directory. ``README.md`` describes their rows."""

import gzip
import json
from pathlib import Path

from tests.support.recordings.corpora import Row

CLUSTER_ID = "zbYBjy6jQsecZuWVTQWD4g"
"""The id of the recorded clusters, which some requests contain."""


def load_recording(name: str) -> list[Row]:
    """Load the rows of ``NAME.jsonl.gz``."""
    with gzip.open(Path(__file__).with_name(f"{name}.jsonl.gz"), "rt", encoding="utf-8") as lines:
        return [json.loads(line) for line in lines]


def find_response(request: Row, later_rows: list[Row]) -> bytes | None:
    """Return the response frame of a recorded request, or ``None`` if it got none."""
    for row in later_rows:
        is_same_exchange = all(row.get(key) == request.get(key) for key in ("conn", "correlation_id"))
        if is_same_exchange and row["direction"] == "response":
            return bytes.fromhex(row["hex"])
    return None
