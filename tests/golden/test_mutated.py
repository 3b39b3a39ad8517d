"""K1, K5: damaged messages are rejected, or read, exactly where Kafka 4.4.0 does (`corpus/mutated.jsonl.gz`)."""

from __future__ import annotations

from collections import Counter

import kafkaproto
from tests.golden.corpora import Row, canonicalize, format_failures, format_row, get_unknown_tags, load_rows

REJECTED = "both reject"
SAME = "same value, remainder and bytes"
UNWRITABLE = "same value and remainder, and neither can write it"


def test_every_mutant_is_decoded_or_rejected_as_in_kafka() -> None:
    outcomes = [(compare_with_kafka(row), row) for row in load_rows("mutated")]
    agreed = (REJECTED, SAME, UNWRITABLE)
    failures = [f"{outcome}\n  {format_row(row)}" for outcome, row in outcomes if outcome not in agreed]
    assert not failures, format_failures(failures)
    assert Counter(outcome for outcome, _ in outcomes) == {REJECTED: 2886, SAME: 2909, UNWRITABLE: 34}


def compare_with_kafka(row: Row) -> str:
    """Return the outcome that the codec shares with Kafka, or a description of the difference."""
    name = row["schema"]
    version = row["version"]
    data = bytes.fromhex(row["hex"])
    try:
        message, consumed = kafkaproto.decode_prefix(name, version, data)
    except kafkaproto.DecodeError as error:
        if not 0 <= error.offset <= len(data):
            return f"the error is reported at {error.offset} of {len(data)} bytes"
        return REJECTED if "error" in row else f"only we reject: {error}"
    if "error" in row:
        return f"only Kafka rejects: {row['error']}"
    value = canonicalize(kafkaproto.to_json(message, version))
    if value != canonicalize(row["value"]):
        return f"the value is {value}"
    if get_unknown_tags(message) != row.get("unknown_tags", {}):
        return f"the unknown tags are {get_unknown_tags(message)}"
    if len(data) - consumed != row["remaining"]:
        return f"{len(data) - consumed} bytes remain"
    try:
        reencoded = kafkaproto.encode(message, version).hex()
    except kafkaproto.EncodeError as error:
        return UNWRITABLE if "again_error" in row else f"only we can't write it: {error}"
    if "again_error" in row:
        return "only Kafka can't write it"
    return SAME if reencoded == row["again"] else f"written again: {reencoded}"
