"""Tests that a starting node continues from the quorum's newest image, instead of replaying the whole log."""

import pytest

from kafkaproto.kraft.metadata.image import Image
from mockcontroller import arunning_cluster

THREE_NODES = "1=4.4,2=4.4,3=4.4"


def replay_log(cluster):
    raft = cluster.cluster.raft
    image = Image()
    for batch in raft.log.between(0, raft.high_watermark):
        image.replay(batch)
    return image


def assert_images_follow_from_log(cluster):
    expected = replay_log(cluster)
    for node in cluster.cluster.nodes.values():
        assert node.controller.state.committed == expected
        assert node.controller.state.pending == expected


@pytest.mark.parametrize("nodes", ["1=4.4", THREE_NODES])
async def test_restarted_node_replays_no_earlier_batch(nodes, monkeypatch):
    offsets = []
    replay = Image.replay

    def record(image, batch):
        offsets.append(batch.base_offset)
        return replay(image, batch)

    async with arunning_cluster(nodes=nodes, broker_listen="127.0.0.1:0") as cluster:
        await cluster.stop(1)
        end_offset = cluster.cluster.raft.high_watermark
        monkeypatch.setattr(Image, "replay", record)
        await cluster.start(1)

        assert min(offsets) >= end_offset
        assert_images_follow_from_log(cluster)


async def test_node_that_starts_after_a_reset_has_none_of_the_earlier_records():
    async with arunning_cluster(nodes=THREE_NODES) as cluster:
        await cluster.add("4=4.4")
        await cluster.reset()
        await cluster.kill(2)
        await cluster.start(2)

        assert list(cluster.nodes[2].registrations) == [1, 2, 3]
        assert_images_follow_from_log(cluster)
