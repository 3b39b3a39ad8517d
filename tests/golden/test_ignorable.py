"""K1: a field set at a version that lacks it is dropped or rejected as in Kafka 4.4.0 (`corpus/ignorable.jsonl.gz`)."""

from __future__ import annotations

from collections import Counter

import kafkaproto
from tests.golden.corpora import Row, format_failures, format_row, load_rows

DROPPED = "dropped"
REJECTED = "rejected"


def test_field_that_a_version_lacks_is_dropped_or_rejected_as_in_kafka() -> None:
    outcomes = [(compare_with_kafka(row), row) for row in load_rows("ignorable")]
    failures = [f"{outcome}\n  {format_row(row)}" for outcome, row in outcomes if outcome not in (DROPPED, REJECTED)]
    assert not failures, format_failures(failures)
    assert Counter(outcome for outcome, _ in outcomes) == {DROPPED: 246, REJECTED: 203}


def compare_with_kafka(row: Row) -> str:
    """Return the outcome that the codec shares with Kafka, or a description of the difference."""
    message = kafkaproto.from_json(row["schema"], row["read_version"], row["value"])
    try:
        data = kafkaproto.encode(message, row["write_version"]).hex()
    except kafkaproto.UnsupportedVersionError as error:
        if "error" not in row:
            return f"only we reject: {error}"
        # Our path has the form "a_b[0].c", and the row's "/aB/c". Compare only the letters of each step.
        reported_path = [step.partition("[")[0].replace("_", "") for step in error.path.split(".")]
        expected_path = [step.lower() for step in row["field"].split("/")[1:]]
        return REJECTED if reported_path == expected_path else f"the path is {error.path}"
    if "error" in row:
        return f"only Kafka rejects: ours is {data}"
    return DROPPED if data == row["hex"] else f"ours is {data}"
