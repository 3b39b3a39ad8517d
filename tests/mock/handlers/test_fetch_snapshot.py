"""FetchSnapshot of a copied cluster, whose snapshot is on disk or in memory (N1 and N3 in docs/dev/requirements.md)."""

from contextlib import asynccontextmanager

import pytest

from kafkaproto.common.constants import METADATA_TOPIC
from kafkaproto.messages import FetchSnapshotRequest, FetchSnapshotResponse
from kafkaproto.messages.fetch_snapshot_request import PartitionSnapshot, SnapshotId, TopicSnapshot
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.storage.options import StorageOptions
from mockcontroller.storage.startup import open_store
from tests.mock.controller.fetching import decode_batches, fetch
from tests.support.kraft.metadata_directories import PARTITION, write_cluster_directory
from tests.support.mocks.controller_harness import HOST, running_controller
from tests.support.snapshot_reader import SnapshotReader

# The log of the sample directory ends at this offset and epoch, and so does the snapshot of its copy.
SNAPSHOT_END = 9
SNAPSHOT_EPOCH = 3
LEADER_EPOCH = 6
"""The epoch in which the mock leads the copy. The sample's quorum state has epoch 5."""
CHUNK_BYTES = 100


@asynccontextmanager
async def run_copy(tmp_path, *, on_disk):
    """Run node 1 as the leader of a copy of the sample directory."""
    data_dir = tmp_path / "copy" if on_disk else None
    store = open_store({}, StorageOptions(data_dir=data_dir, source=write_cluster_directory(tmp_path / "source")))
    try:
        options = {"node_id": 1, "voters": (1, 2, 3), "cluster_id": store.config.cluster_id}
        async with running_controller(options, raft=store.raft, committer=store.committer()) as peer:
            yield peer
    finally:
        store.close()


async def fetch_snapshot(
    peer,
    *,
    epoch=LEADER_EPOCH,
    position=0,
    end_offset=SNAPSHOT_END,
    snapshot_epoch=SNAPSHOT_EPOCH,
    topic=METADATA_TOPIC,
    **fields,
):
    """Send FetchSnapshot, and return the response. ``fields`` override those of the request."""
    snapshot_id = SnapshotId(end_offset=end_offset, epoch=snapshot_epoch)
    partition = PartitionSnapshot(current_leader_epoch=epoch, snapshot_id=snapshot_id, position=position)
    default_fields = {"max_bytes": 1_048_576, "topics": [TopicSnapshot(name=topic, partitions=[partition])]}
    return await peer.send(FetchSnapshotResponse, FetchSnapshotRequest(**(default_fields | fields)), version=1)


async def download_in_chunks(peer):
    """Return the snapshot's bytes, and check that each chunk continues the last and names the leader."""
    data = b""
    while True:
        response = await fetch_snapshot(peer, position=len(data), max_bytes=CHUNK_BYTES)
        (chunk,) = response.topics[0].partitions
        assert response.error_code == ErrorCode.NONE
        assert response.node_endpoints[0].host == HOST
        assert chunk.error_code == ErrorCode.NONE
        assert chunk.position == len(data)
        assert chunk.current_leader.leader_id == 1
        data += chunk.unaligned_records
        if len(data) == chunk.size:
            return data


@pytest.mark.parametrize("on_disk", [False, True])
@pytest.mark.parametrize(
    ("offset", "last_epoch"), [(0, 0), (1, 1), (SNAPSHOT_END - 1, SNAPSHOT_EPOCH), (SNAPSHOT_END, SNAPSHOT_EPOCH - 1)]
)
async def test_fetch_before_the_start_of_the_log_gets_the_snapshot_id(tmp_path, offset, last_epoch, on_disk):
    async with run_copy(tmp_path, on_disk=on_disk) as peer:
        partition = await fetch(peer, LEADER_EPOCH, offset, last_epoch)

    assert partition.snapshot_id.end_offset == SNAPSHOT_END
    assert partition.snapshot_id.epoch == SNAPSHOT_EPOCH
    assert partition.records == b""


@pytest.mark.parametrize("on_disk", [False, True])
async def test_chunks_form_a_valid_snapshot_without_the_originals_addresses(tmp_path, on_disk):
    async with run_copy(tmp_path, on_disk=on_disk) as peer:
        data = await download_in_chunks(peer)

    path = tmp_path / f"{SNAPSHOT_END:020d}-{SNAPSHOT_EPOCH:010d}.checkpoint"
    path.write_bytes(data)
    with SnapshotReader(path) as reader:
        record_names = [entry.message.NAME for entry in reader if entry.message]
    assert record_names[:3] == ["SnapshotHeaderRecord", "KRaftVersionRecord", "VotersRecord"]
    # This is the host of the sample's voters. A node that joins the copy must not contact them.
    assert b"there.example" not in data


@pytest.mark.parametrize("on_disk", [False, True])
async def test_log_continues_at_the_end_of_the_snapshot(tmp_path, on_disk):
    async with run_copy(tmp_path, on_disk=on_disk) as peer:
        partition = await fetch(peer, LEADER_EPOCH, SNAPSHOT_END, SNAPSHOT_EPOCH)

    first_batch = decode_batches(partition)[0]
    assert first_batch.base_offset == SNAPSHOT_END
    assert first_batch.leader_epoch == LEADER_EPOCH


@pytest.mark.parametrize("on_disk", [False, True])
@pytest.mark.parametrize(
    "fields",
    [
        {"epoch": LEADER_EPOCH - 1},
        {"epoch": LEADER_EPOCH + 1},
        {"position": -1},
        {"position": 1_000_000},
        {"end_offset": SNAPSHOT_END + 1},
        {"end_offset": -1, "snapshot_epoch": -1},
        {"snapshot_epoch": SNAPSHOT_EPOCH - 1},
        {"topic": "another"},
        {"topics": []},
    ],
    ids=str,
)
async def test_invalid_request_gets_unknown_server_error_as_in_kafka(tmp_path, fields, on_disk):
    """Measured on real 4.2.1 and 4.4.0 controllers."""
    async with run_copy(tmp_path, on_disk=on_disk) as peer:
        response = await fetch_snapshot(peer, **fields)

    assert response.error_code == ErrorCode.UNKNOWN_SERVER_ERROR
    assert response.topics == []


async def test_another_cluster_id_is_rejected(tmp_path):
    async with run_copy(tmp_path, on_disk=False) as peer:
        response = await fetch_snapshot(peer, cluster_id="another")

    assert response.error_code == ErrorCode.INCONSISTENT_CLUSTER_ID
    assert response.topics == []


async def test_snapshot_can_be_read_to_its_end_after_its_file_is_removed(tmp_path):
    """Newer snapshots replace old ones while a slow node still reads."""
    async with run_copy(tmp_path, on_disk=True) as peer:
        first_response = await fetch_snapshot(peer, max_bytes=CHUNK_BYTES)
        (path,) = (tmp_path / "copy" / PARTITION).glob("*.checkpoint")
        expected_data = path.read_bytes()
        path.unlink()

        second_response = await fetch_snapshot(peer, position=CHUNK_BYTES)

    chunks = [response.topics[0].partitions[0].unaligned_records for response in (first_response, second_response)]
    assert b"".join(chunks) == expected_data
