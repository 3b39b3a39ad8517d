"""Explanations of the golden corpora cover every byte, and agree with decoding (K4 in docs/dev/requirements.md)."""

from __future__ import annotations

import json
from collections.abc import Iterator

import pytest

import kafkaproto
from kafkaproto import Explanation, SchemaSet
from kafkaproto.explanation import Kind
from tests.codec.explanation.row_search import find_gaps
from tests.support.recordings.corpora import format_failures, format_row, load_rows

MAX_VARINT_BYTES = 5


def find_wrong_values(explanation: Explanation, schema_name: str, expected: dict) -> Iterator[str]:
    """Describe each top-level field whose value differs from Kafka's JSON form."""
    schema = SchemaSet.bundled().schema(schema_name)
    json_names = {spec.attribute: spec.json_name for spec in schema.root.fields}
    for row in explanation.rows:
        json_name = json_names.get(row.name)
        if row.kind is Kind.FIELD and row.depth == 0 and json_name in expected:
            value = row.to_json(show_secrets=True)["value"]
            if value != expected[json_name]:
                yield f"{row.name} is {value!r}"


def find_error_differences(explanation: Explanation, schema_name: str, version: int) -> Iterator[str]:
    """Describe how the explanation's fault differs from the result of decoding the same data."""
    fault = explanation.fault
    try:
        kafkaproto.decode(schema_name, version, explanation.data)
    except kafkaproto.DecodeError as error:
        if fault is None or (fault.path, fault.offset, fault.reason) != (error.path, error.offset, error.reason):
            yield f"explained as {fault}, decoded: {error}"
        # A tag whose size can't be read has no row, so the error may be one varint after the last row.
        if not explanation.end <= error.offset <= explanation.end + MAX_VARINT_BYTES:
            yield f"the rows end at {explanation.end}, the fault is at {error.offset}"
    else:
        if fault is not None:
            yield str(fault)


def check_views_are_printable(explanation: Explanation) -> None:
    """Check that the JSON view can be serialized, and that the text view has no control characters."""
    json.dumps(explanation.to_json())
    assert all(line.isprintable() for line in str(explanation).split("\n")), explanation.data.hex()


@pytest.mark.extended
def test_every_recorded_message_is_explained_completely_with_kafkas_values() -> None:
    failures = []
    for row in load_rows("messages"):
        data = bytes.fromhex(row["hex"])
        explanation = kafkaproto.explain(row["schema"], row["version"], data)
        problems = list(find_gaps(explanation))
        if explanation.fault is not None or explanation.rest:
            problems.append(f"{explanation.fault}, {len(explanation.rest)} bytes left over")
        problems += find_wrong_values(explanation, row["schema"], row["value"])
        if problems:
            failures.append(f"{'; '.join(problems)}\n  {format_row(row)}")
    assert not failures, format_failures(failures)


@pytest.mark.extended
def test_every_mutated_message_gets_a_printable_explanation_that_agrees_with_decoding() -> None:
    failures = []
    for row in load_rows("mutated"):
        data = bytes.fromhex(row["hex"])
        explanation = kafkaproto.explain(row["schema"], row["version"], data)
        problems = list(find_gaps(explanation))
        problems += find_error_differences(explanation, row["schema"], row["version"])
        check_views_are_printable(explanation)
        if problems:
            failures.append(f"{'; '.join(problems)}\n  {format_row(row)}")
    assert not failures, format_failures(failures)
