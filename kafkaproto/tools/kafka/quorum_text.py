"""What ``kafka-metadata-quorum describe`` prints, in the columns and the JSON of Kafka 4.4.0's tool."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence

from kafkaproto.client.quorum import NO_DIRECTORY
from kafkaproto.client.quorum_info import QuorumInfo, RaftEndpoint, Replica
from kafkaproto.tools.runner import json_text
from kafkaproto.uuids import uuid_to_text

_HEADERS = (
    "NodeId", "DirectoryId", "LogEndOffset", "Lag", "LastFetchTimestamp", "LastCaughtUpTimestamp", "Status",
)  # fmt: skip


def status_lines(cluster_id: str | None, quorum: QuorumInfo) -> Iterator[str]:
    """Eight lines, each with a name and a value."""
    leader = _leader(quorum)
    last = min(quorum.voters, key=lambda voter: voter.log_end_offset, default=None)
    values = {
        "ClusterId": cluster_id,
        "LeaderId": quorum.leader_id,
        "LeaderEpoch": quorum.leader_epoch,
        "HighWatermark": quorum.high_watermark,
        "MaxFollowerLag": 0 if leader is None or last is None else leader.log_end_offset - last.log_end_offset,
        "MaxFollowerLagTimeMs": 0 if leader is None or last is None else _lag_ms(leader, last),
        "CurrentVoters": _nodes(quorum.voters, quorum.endpoints),
        # The leader does not return the addresses of observers.
        "CurrentObservers": _nodes(quorum.observers, {}),
    }
    return (f"{name + ':':<24}{value}" for name, value in values.items())


def replication_lines(quorum: QuorumInfo, now_ms: int | None) -> Iterator[str]:
    """A header, and a line for each replica: first the leader, then followers, then observers.

    With ``now_ms``, times are shown as ages.
    """
    leader = _leader(quorum)
    end = leader.log_end_offset if leader is not None else quorum.high_watermark
    rows: list[tuple[str, ...]] = [_HEADERS]
    followers = [voter for voter in quorum.voters if voter is not leader]
    for status, replicas in (
        ("Leader", [leader] if leader is not None else []),
        ("Follower", followers),
        ("Observer", quorum.observers),
    ):
        rows += [_row(replica, end, now_ms, status) for replica in replicas]
    widths = [max(len(row[column]) for row in rows) for column in range(len(_HEADERS))]
    return ("".join(f"{text:<{width}}\t" for text, width in zip(row, widths, strict=True)) for row in rows)


def _leader(quorum: QuorumInfo) -> Replica | None:
    # A leader that was removed from the voters still leads for a moment.
    return next(
        (replica for replica in (*quorum.voters, *quorum.observers) if replica.replica_id == quorum.leader_id), None
    )


def _lag_ms(leader: Replica, last: Replica) -> int:
    if leader is last:
        return 0
    if leader.last_caught_up_timestamp < 0 or last.last_caught_up_timestamp < 0:
        return -1
    return leader.last_caught_up_timestamp - last.last_caught_up_timestamp


def _nodes(replicas: Sequence[Replica], endpoints: Mapping[int, Sequence[RaftEndpoint]]) -> str:
    found: list[dict[str, object]] = []
    for replica in replicas:
        node: dict[str, object] = {"id": replica.replica_id}
        if replica.directory_id != NO_DIRECTORY:
            node["directoryId"] = uuid_to_text(replica.directory_id)
        if endpoints.get(replica.replica_id):
            node["endpoints"] = [str(endpoint) for endpoint in endpoints[replica.replica_id]]
        found.append(node)
    return json_text(found)


def _row(replica: Replica, end: int, now_ms: int | None, status: str) -> tuple[str, ...]:
    return (
        str(replica.replica_id),
        uuid_to_text(replica.directory_id),
        str(replica.log_end_offset),
        str(end - replica.log_end_offset),
        _time(replica.last_fetch_timestamp, now_ms),
        _time(replica.last_caught_up_timestamp, now_ms),
        status,
    )


def _time(time_ms: int, now_ms: int | None) -> str:
    if time_ms < 0:
        return "-1"
    # The clocks of two machines may differ a little.
    return str(time_ms) if now_ms is None else f"{max(0, now_ms - time_ms)} ms ago"
