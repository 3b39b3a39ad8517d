"""Tests that raw frames close the same connections, and get as many responses, as on real nodes.

The rows were recorded on 4.4.0, and those named 42 on 4.2.1. `broker` rows went to a broker, which serves other APIs.
"""

from __future__ import annotations

import json
from pathlib import Path
from typing import TypedDict

import pytest

from kafkaproto.protocol.releases import release_facts
from mockcontroller.listener.connection import Connection
from tests.unit.listener.inputs import SCHEMA_SET, CloseEvent, RequestEvent, drive, iter_pieces


class Recording(TypedDict):
    """The bytes sent on one connection, in hex, with the number of responses and the connection's final state."""

    scenario: str
    request: str
    answers: int
    state: str


ROWS: list[Recording] = [
    json.loads(line) for line in (Path(__file__).parent / "recorded.jsonl").read_text(encoding="utf-8").splitlines()
]


def test_no_row_was_lost() -> None:
    assert len(ROWS) == 92
    assert sum(row["state"] == "closed" for row in ROWS) == 13


def build_gate(scenario: str) -> dict[int, tuple[int, int]]:
    """Return the API versions of the recorded node, which the first word of the scenario's name identifies."""
    node = scenario.partition("-")[0]
    listener = "broker" if "broker" in node else "controller"
    facts = release_facts("4.2" if "42" in node else "4.4")
    return {api.key: (api.min, api.max) for api in facts.apis.values() if listener in api.listeners and api.max >= 0}


@pytest.mark.parametrize("row", ROWS, ids=lambda row: row["scenario"])
def test_connection_responds_and_closes_like_the_real_node(row: Recording) -> None:
    gate = build_gate(row["scenario"])
    data = bytes.fromhex(row["request"])
    expected = [RequestEvent] * row["answers"]
    if row["state"] == "closed":
        expected.append(CloseEvent)

    for pieces in ([data], iter_pieces(data, size=1)):
        events = drive(pieces, connection=Connection(SCHEMA_SET, gate))
        assert [type(event) for event in events] == expected
