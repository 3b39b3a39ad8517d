"""Tests that damaged messages are rejected or decoded exactly as in Kafka 4.4.0.

Each row of ``corpus/mutated.jsonl.gz`` has the damaged bytes in ``hex``, and Kafka's ``error`` or decoded ``value``.
Kafka then encoded that value, which gave the bytes in ``again`` or the error in ``again_error``.
This covers K1 and K5 in docs/dev/requirements.md.
"""

import pytest

import kafkaproto
from tests.support.recordings.corpora import Row, canonicalize, check_rows, get_unknown_tags, load_rows


def check_is_rejected(row: Row) -> None:
    data = bytes.fromhex(row["hex"])
    with pytest.raises(kafkaproto.DecodeError) as raised:
        kafkaproto.decode_prefix(row["schema"], row["version"], data)
    assert 0 <= raised.value.offset <= len(data)


def decode_and_compare(row: Row) -> kafkaproto.Message:
    """Decode the row's bytes, check that the result is Kafka's, and return the message."""
    data = bytes.fromhex(row["hex"])
    message, consumed = kafkaproto.decode_prefix(row["schema"], row["version"], data)
    assert canonicalize(kafkaproto.to_json(message, row["version"])) == canonicalize(row["value"])
    assert get_unknown_tags(message) == row.get("unknown_tags", {})
    assert len(data) - consumed == row["remaining"]
    return message


def check_decodes_and_encodes(row: Row) -> None:
    message = decode_and_compare(row)
    assert kafkaproto.encode(message, row["version"]).hex() == row["again"]


def check_decodes_but_does_not_encode(row: Row) -> None:
    message = decode_and_compare(row)
    with pytest.raises(kafkaproto.EncodeError):
        kafkaproto.encode(message, row["version"])


def select_rows(*, having: str, expected_count: int) -> list[Row]:
    """Return the rows that have a key. The count ensures that none is left out unnoticed."""
    rows = [row for row in load_rows("mutated") if having in row]
    assert len(rows) == expected_count
    return rows


def test_bytes_that_kafka_rejects_are_rejected() -> None:
    check_rows(select_rows(having="error", expected_count=2886), check_is_rejected)


def test_bytes_that_kafka_accepts_give_its_value_and_encoding() -> None:
    check_rows(select_rows(having="again", expected_count=2909), check_decodes_and_encodes)


def test_value_that_kafka_can_only_decode_fails_to_encode() -> None:
    check_rows(select_rows(having="again_error", expected_count=34), check_decodes_but_does_not_encode)
