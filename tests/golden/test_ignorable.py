"""Tests that a field set at a version that lacks it is dropped or rejected as in Kafka 4.4.0.

Each row of ``corpus/ignorable.jsonl.gz`` has a ``value`` that Kafka read at ``read_version`` and wrote at
``write_version``, which lacks ``field``. The result is in ``hex`` or ``error``. This covers K1 in
docs/dev/requirements.md.
"""

import pytest

import kafkaproto
from tests.support.recordings.corpora import Row, check_rows, load_rows

DROPPED_ROW_COUNT = 246
REJECTED_ROW_COUNT = 203


def check_field_is_dropped(row: Row) -> None:
    message = kafkaproto.from_json(row["schema"], row["read_version"], row["value"])
    assert kafkaproto.encode(message, row["write_version"]).hex() == row["hex"]


def check_field_is_rejected(row: Row) -> None:
    message = kafkaproto.from_json(row["schema"], row["read_version"], row["value"])
    with pytest.raises(kafkaproto.UnsupportedVersionError) as raised:
        kafkaproto.encode(message, row["write_version"])
    # Our path has the form "a_b[0].c", and the row's "/aB/c". Compare only the letters of each step.
    reported_path = [step.partition("[")[0].replace("_", "") for step in raised.value.path.split(".")]
    expected_path = row["field"].lower().removeprefix("/").split("/")
    assert reported_path == expected_path


def test_field_that_kafka_drops_is_dropped() -> None:
    rows = [row for row in load_rows("ignorable") if "error" not in row]
    assert len(rows) == DROPPED_ROW_COUNT
    check_rows(rows, check_field_is_dropped)


def test_field_that_kafka_rejects_is_rejected_with_its_path() -> None:
    rows = [row for row in load_rows("ignorable") if "error" in row]
    assert len(rows) == REJECTED_ROW_COUNT
    check_rows(rows, check_field_is_rejected)
