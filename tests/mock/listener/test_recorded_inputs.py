"""Tests that raw frames close the same connections, and get as many responses, as on real nodes.

The first word of a scenario's name identifies the recorded node. The node ran Kafka 4.2.1 if that word contains "42",
and 4.4.0 otherwise. It was a broker if the word contains "broker", and a controller otherwise.
"""

from __future__ import annotations

import json
from pathlib import Path
from typing import TypedDict

import pytest

from mockcontroller.listener.connection import Connection
from tests.mock.listener.inputs import SCHEMA_SET, CloseEvent, RequestEvent, drive, get_api_versions, iter_pieces


class Recording(TypedDict):
    """The bytes sent on one connection, in hex, with the number of responses and the connection's final state."""

    scenario: str
    request: str
    answers: int
    state: str


ROWS: list[Recording] = [
    json.loads(line) for line in (Path(__file__).parent / "recorded.jsonl").read_text(encoding="utf-8").splitlines()
]
OPEN_ROWS = [row for row in ROWS if row["state"] != "closed"]
CLOSED_ROWS = [row for row in ROWS if row["state"] == "closed"]


def build_recorded_connection(scenario: str) -> Connection:
    """Build a connection that serves the APIs of the node on which the scenario was recorded."""
    node, _, _ = scenario.partition("-")
    listener = "broker" if "broker" in node else "controller"
    release = "4.2" if "42" in node else "4.4"
    return Connection(SCHEMA_SET, get_api_versions(release=release, listener=listener))


def check_event_types(row: Recording, expected: list[type]) -> None:
    """Feed the recorded bytes whole and byte by byte, and compare the types of the events."""
    data = bytes.fromhex(row["request"])
    for pieces in ([data], iter_pieces(data, size=1)):
        events = drive(pieces, connection=build_recorded_connection(row["scenario"]))
        assert [type(event) for event in events] == expected


def test_recording_is_complete() -> None:
    """The counts are those of recorded.jsonl. A lost row would otherwise just remove its test."""
    assert len(ROWS) == 92
    assert len(CLOSED_ROWS) == 13


@pytest.mark.parametrize("row", OPEN_ROWS, ids=lambda row: row["scenario"])
def test_connection_responds_and_stays_open_like_the_real_node(row: Recording) -> None:
    check_event_types(row, [RequestEvent] * row["answers"])


@pytest.mark.parametrize("row", CLOSED_ROWS, ids=lambda row: row["scenario"])
def test_connection_responds_and_closes_like_the_real_node(row: Recording) -> None:
    check_event_types(row, [RequestEvent] * row["answers"] + [CloseEvent])
