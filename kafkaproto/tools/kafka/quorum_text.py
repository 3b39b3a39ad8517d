"""Formats the output of ``kafka-metadata-quorum describe``, with the columns and JSON of Kafka 4.4.0's tool."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence

from kafkaproto.client.quorum import NO_DIRECTORY
from kafkaproto.client.quorum_info import QuorumInfo, RaftEndpoint, Replica
from kafkaproto.common.uuids import uuid_to_text
from kafkaproto.tools.runner import json_text

_HEADERS = ("NodeId", "DirectoryId", "LogEndOffset", "Lag", "LastFetchTimestamp", "LastCaughtUpTimestamp", "Status")

_LABEL_WIDTH = 24

_UNKNOWN_TIME = -1


def status_lines(cluster_id: str | None, quorum: QuorumInfo) -> Iterator[str]:
    """Return the lines of ``describe --status``, each with a label and a value."""
    leader = _find_leader(quorum)
    slowest_voter = min(quorum.voters, key=lambda voter: voter.log_end_offset, default=None)
    max_lag = 0
    max_lag_ms = 0
    if leader is not None and slowest_voter is not None:
        max_lag = leader.log_end_offset - slowest_voter.log_end_offset
        max_lag_ms = _compute_lag_ms(leader, slowest_voter)

    values = {
        "ClusterId": cluster_id,
        "LeaderId": quorum.leader_id,
        "LeaderEpoch": quorum.leader_epoch,
        "HighWatermark": quorum.high_watermark,
        "MaxFollowerLag": max_lag,
        "MaxFollowerLagTimeMs": max_lag_ms,
        "CurrentVoters": _format_replicas_as_json(quorum.voters, quorum.endpoints),
        # The leader does not return the addresses of observers.
        "CurrentObservers": _format_replicas_as_json(quorum.observers, endpoints={}),
    }
    return (f"{label}:".ljust(_LABEL_WIDTH) + str(value) for label, value in values.items())


def replication_lines(quorum: QuorumInfo, now_ms: int | None) -> Iterator[str]:
    """Return the lines of ``describe --replication``: a header, the leader, the followers and the observers.

    If ``now_ms`` is given, timestamps are shown as ages.
    """
    leader = _find_leader(quorum)
    leader_end_offset = quorum.high_watermark if leader is None else leader.log_end_offset
    followers = [voter for voter in quorum.voters if voter is not leader]

    rows: list[tuple[str, ...]] = [_HEADERS]
    if leader is not None:
        rows.append(_build_row(leader, "Leader", leader_end_offset, now_ms))
    rows += [_build_row(follower, "Follower", leader_end_offset, now_ms) for follower in followers]
    rows += [_build_row(observer, "Observer", leader_end_offset, now_ms) for observer in quorum.observers]

    widths = [max(map(len, column)) for column in zip(*rows, strict=True)]
    return (_format_row(row, widths) for row in rows)


def _find_leader(quorum: QuorumInfo) -> Replica | None:
    # A leader that was removed from the voters still leads for a moment, so it may be among the observers.
    replicas = (*quorum.voters, *quorum.observers)
    return next((replica for replica in replicas if replica.replica_id == quorum.leader_id), None)


def _compute_lag_ms(leader: Replica, voter: Replica) -> int:
    if leader is voter:
        return 0
    if leader.last_caught_up_timestamp < 0 or voter.last_caught_up_timestamp < 0:
        return _UNKNOWN_TIME
    return leader.last_caught_up_timestamp - voter.last_caught_up_timestamp


def _format_replicas_as_json(replicas: Sequence[Replica], endpoints: Mapping[int, Sequence[RaftEndpoint]]) -> str:
    nodes: list[dict[str, object]] = []
    for replica in replicas:
        node: dict[str, object] = {"id": replica.replica_id}
        if replica.directory_id != NO_DIRECTORY:
            node["directoryId"] = uuid_to_text(replica.directory_id)
        if endpoints.get(replica.replica_id):
            node["endpoints"] = [str(endpoint) for endpoint in endpoints[replica.replica_id]]
        nodes.append(node)
    return json_text(nodes)


def _build_row(replica: Replica, status: str, leader_end_offset: int, now_ms: int | None) -> tuple[str, ...]:
    return (
        str(replica.replica_id),
        uuid_to_text(replica.directory_id),
        str(replica.log_end_offset),
        str(leader_end_offset - replica.log_end_offset),
        _format_time(replica.last_fetch_timestamp, now_ms),
        _format_time(replica.last_caught_up_timestamp, now_ms),
        status,
    )


def _format_row(cells: Sequence[str], widths: Sequence[int]) -> str:
    return "".join(f"{cell:<{width}}\t" for cell, width in zip(cells, widths, strict=True))


def _format_time(time_ms: int, now_ms: int | None) -> str:
    if time_ms < 0:
        return str(_UNKNOWN_TIME)
    if now_ms is None:
        return str(time_ms)
    # The leader's clock may be slightly ahead of this machine's.
    age_ms = max(0, now_ms - time_ms)
    return f"{age_ms} ms ago"
