"""The text that ``kafka-metadata-quorum describe`` prints for a given state of the quorum."""

from __future__ import annotations

import json
import uuid
from dataclasses import replace

import pytest

from kafkaproto.client.quorum import NO_DIRECTORY
from kafkaproto.client.quorum_info import QuorumInfo, RaftEndpoint, Replica
from kafkaproto.common.uuids import uuid_from_text, uuid_to_text
from kafkaproto.tools.kafka.quorum_text import replication_lines, status_lines

DIRECTORY_ID_A = uuid.UUID(int=1)
DIRECTORY_ID_B = uuid.UUID(int=2**127)

LEADER = Replica(
    replica_id=1,
    directory_id=DIRECTORY_ID_A,
    log_end_offset=100,
    last_fetch_timestamp=5000,
    last_caught_up_timestamp=5000,
)
SLOW_FOLLOWER = Replica(
    replica_id=2, directory_id=NO_DIRECTORY, log_end_offset=90, last_fetch_timestamp=4900, last_caught_up_timestamp=4800
)
UNSEEN_FOLLOWER = Replica(
    replica_id=3, directory_id=DIRECTORY_ID_B, log_end_offset=-1, last_fetch_timestamp=-1, last_caught_up_timestamp=-1
)
"""A voter that has never fetched. Kafka reports -1 for an unknown offset or time."""


def _build_quorum(*voters: Replica, leader_id: int = 1, observers: tuple[Replica, ...] = ()) -> QuorumInfo:
    endpoints = {1: (RaftEndpoint("C", "::1", port=9093),)}
    return QuorumInfo(
        leader_id, leader_epoch=4, high_watermark=90, voters=voters, observers=observers, endpoints=endpoints
    )


@pytest.mark.parametrize(
    ("followers", "lag", "lag_time_ms"),
    [
        pytest.param([], 0, 0, id="no followers"),
        pytest.param([SLOW_FOLLOWER], 10, 200, id="differences from the leader's offset and time"),
        pytest.param([SLOW_FOLLOWER, UNSEEN_FOLLOWER], 101, -1, id="unknown offset counts as -1, with an unknown time"),
    ],
)
def test_status_shows_the_lag_of_the_slowest_follower(followers: list[Replica], lag: int, lag_time_ms: int) -> None:
    lines = list(status_lines("cluster-id", _build_quorum(LEADER, *followers)))
    assert f"MaxFollowerLag:         {lag}" in lines
    assert f"MaxFollowerLagTimeMs:   {lag_time_ms}" in lines


def test_status_omits_unknown_directory_ids_and_endpoints() -> None:
    lines = list(status_lines("cluster-id", _build_quorum(LEADER, SLOW_FOLLOWER)))
    leader_json = f'{{"id": 1, "directoryId": "{uuid_to_text(DIRECTORY_ID_A)}", "endpoints": ["C://[::1]:9093"]}}'
    assert f'CurrentVoters:          [{leader_json}, {{"id": 2}}]' in lines


def test_status_shows_the_lag_behind_a_removed_leader_that_still_leads() -> None:
    lines = list(status_lines("cluster-id", _build_quorum(SLOW_FOLLOWER, observers=(LEADER,))))
    assert "MaxFollowerLag:         10" in lines


def test_control_characters_in_a_host_are_escaped_as_json() -> None:
    host = "a\x9b31m\x1b[2Jé"
    quorum = replace(_build_quorum(LEADER), endpoints={1: (RaftEndpoint("C", host, port=1),)})
    (line,) = (line for line in status_lines("cluster-id", quorum) if line.startswith("CurrentVoters"))
    assert line.isprintable()
    (voter,) = json.loads(line.removeprefix("CurrentVoters:"))
    assert voter["endpoints"] == [f"C://{host}:1"]


def test_replication_table_is_aligned_and_lists_the_leader_first() -> None:
    follower = Replica(
        replica_id=22,
        directory_id=DIRECTORY_ID_B,
        log_end_offset=90,
        last_fetch_timestamp=4900,
        last_caught_up_timestamp=-1,
    )
    now_ms = 5003
    rows = list(replication_lines(_build_quorum(follower, LEADER), now_ms))
    assert [[part.strip() for part in row.split("\t")] for row in rows] == [
        [
            "NodeId",
            "DirectoryId",
            "LogEndOffset",
            "Lag",
            "LastFetchTimestamp",
            "LastCaughtUpTimestamp",
            "Status",
            "",
        ],
        ["1", uuid_to_text(DIRECTORY_ID_A), "100", "0", "3 ms ago", "3 ms ago", "Leader", ""],
        ["22", uuid_to_text(DIRECTORY_ID_B), "90", "10", "103 ms ago", "-1", "Follower", ""],
    ]
    assert len({len(row) for row in rows}) == 1


def test_directory_ids_round_trip_as_text() -> None:
    for value in (DIRECTORY_ID_A, DIRECTORY_ID_B, NO_DIRECTORY):
        assert uuid_from_text(uuid_to_text(value)) == value
