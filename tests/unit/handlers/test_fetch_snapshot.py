"""FetchSnapshot, key 59: what came before the log, from a disk and from memory (N1, N3)."""

from __future__ import annotations

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Any

import pytest

from kafkaproto.messages import FetchSnapshotRequest, FetchSnapshotResponse
from kafkaproto.messages.fetch_snapshot_request import PartitionSnapshot, SnapshotId, TopicSnapshot
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.records.snapshot import SnapshotReader
from mockcontroller.storage.options import StorageOptions
from mockcontroller.storage.startup import open_store
from tests.unit.controller.fetching import decode_batches, fetch
from tests.unit.controller.harness import HOST, Peer, running
from tests.unit.storage.samples import PARTITION, cluster_directory

LOG_END = 9
"""Of the log in the sample directory, whose last epoch is 3; 5 is the last that began."""


@asynccontextmanager
async def copied(tmp_path: Path, *, onto_disk: bool) -> AsyncIterator[Peer]:
    """A node that leads a copy of another cluster's metadata in epoch 6."""
    target = tmp_path / "copy" if onto_disk else None
    options = StorageOptions(target, cluster_directory(tmp_path / "source"))
    store = open_store({}, options)
    try:
        config = {"node_id": 1, "voters": (1, 2, 3), "cluster_id": store.config.cluster_id}
        async with running(config, raft=store.raft, committer=store.committer()) as peer:
            yield peer
    finally:
        store.close()


def request(epoch: int = 6, position: int = 0, **fields: Any) -> FetchSnapshotRequest:
    wanted = SnapshotId(end_offset=fields.pop("end_offset", LOG_END), epoch=fields.pop("snapshot_epoch", 3))
    partition = PartitionSnapshot(current_leader_epoch=epoch, snapshot_id=wanted, position=position)
    topics = [TopicSnapshot(name=fields.pop("topic", "__cluster_metadata"), partitions=[partition])]
    return FetchSnapshotRequest(**{"max_bytes": 1_048_576, "topics": topics, **fields})


@pytest.mark.parametrize("onto_disk", [False, True])
async def test_a_copied_cluster_is_fetched(tmp_path: Path, onto_disk: bool) -> None:
    """First the snapshot, in pieces that are cut anywhere, then the log from its end on. No address of the copied
    cluster is in either.
    """
    async with copied(tmp_path, onto_disk=onto_disk) as peer:
        found = await fetch(peer, 6)
        assert found.snapshot_id.end_offset == LOG_END
        assert found.snapshot_id.epoch == 3
        assert found.records == b""
        data = b""
        while True:
            answer = await peer.ask(FetchSnapshotResponse, request(position=len(data), max_bytes=100), 1)
            (part,) = answer.topics[0].partitions
            assert answer.error_code == ErrorCode.NONE
            assert part.error_code == ErrorCode.NONE
            assert part.position == len(data)
            assert part.current_leader.leader_id == 1
            assert answer.node_endpoints[0].host == HOST
            data += part.unaligned_records or b""
            if len(data) == part.size:
                break
        path = tmp_path / f"{LOG_END:020d}-0000000003.checkpoint"
        path.write_bytes(data)
        with SnapshotReader(path) as reader:
            assert [one.message.NAME for one in reader if one.message][:3] == [
                "SnapshotHeaderRecord", "KRaftVersionRecord", "VotersRecord"
            ]  # fmt: skip
        assert b"there.example" not in data
        following = decode_batches(await fetch(peer, 6, LOG_END, 3))
        assert following[0].base_offset == LOG_END
        assert following[0].leader_epoch == 6


async def test_who_ended_before_the_log_begins_gets_the_snapshot(tmp_path: Path) -> None:
    async with copied(tmp_path, onto_disk=False) as peer:
        for offset, last_epoch in ((1, 1), (LOG_END - 1, 3), (LOG_END, 2)):
            assert (await fetch(peer, 6, offset, last_epoch)).snapshot_id.end_offset == LOG_END


@pytest.mark.parametrize("onto_disk", [False, True])
@pytest.mark.parametrize(
    "wrong",
    [
        {"epoch": 5},
        {"epoch": 7},
        {"position": -1},
        {"position": 1_000_000},
        {"end_offset": LOG_END + 1},
        {"end_offset": -1, "snapshot_epoch": -1},
        {"snapshot_epoch": 2},
        {"topic": "another"},
        {"topics": []},
    ],
    ids=str,
)
async def test_refusals(tmp_path: Path, wrong: dict[str, Any], onto_disk: bool) -> None:
    """All as real controllers of 4.2.1 and 4.4.0 answer them."""
    async with copied(tmp_path, onto_disk=onto_disk) as peer:
        answer = await peer.ask(FetchSnapshotResponse, request(**wrong), 1)
        assert answer.error_code == ErrorCode.UNKNOWN_SERVER_ERROR
        assert answer.topics == []


async def test_another_cluster(tmp_path: Path) -> None:
    async with copied(tmp_path, onto_disk=False) as peer:
        answer = await peer.ask(FetchSnapshotResponse, request(cluster_id="another"), 1)
        assert answer.error_code == ErrorCode.INCONSISTENT_CLUSTER_ID
        assert answer.topics == []


async def test_a_snapshot_is_read_to_its_end_although_it_is_removed(tmp_path: Path) -> None:
    """Newer snapshots replace old ones while a slow node still reads."""
    async with copied(tmp_path, onto_disk=True) as peer:
        first = await peer.ask(FetchSnapshotResponse, request(max_bytes=100), 1)
        (path,) = (tmp_path / "copy" / PARTITION).glob("*.checkpoint")
        whole = path.read_bytes()
        path.unlink()
        rest = await peer.ask(FetchSnapshotResponse, request(position=100), 1)
        parts = [one.topics[0].partitions[0].unaligned_records or b"" for one in (first, rest)]
        assert b"".join(parts) == whole
