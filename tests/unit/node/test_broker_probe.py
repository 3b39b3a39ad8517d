"""Tests the probe that decides whether a real broker is ready."""

import uuid
from types import SimpleNamespace

import pytest

from kafkaproto.messages import ApiVersionsResponse, PartitionRecord, TopicRecord
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.metadata.topics import Topics
from mockcontroller.node import broker_probe
from mockcontroller.node.real_broker_config import INTER_BROKER

BROKER = SimpleNamespace(broker_id=1, endpoints=[SimpleNamespace(name=INTER_BROKER, host="127.0.0.1", port=1)])
OFFSET = 20


@pytest.mark.parametrize(
    ("features_epoch", "leader_id", "error_code", "applied"),
    [
        pytest.param(OFFSET, 1, ErrorCode.NONE, True, id="ready"),
        pytest.param(OFFSET - 1, 1, ErrorCode.NONE, False, id="behind the offset"),
        pytest.param(None, 1, ErrorCode.NONE, False, id="no ApiVersions response"),
        pytest.param(OFFSET, 1, ErrorCode.NOT_LEADER_OR_FOLLOWER, False, id="does not serve its partition"),
        pytest.param(OFFSET, 1, None, False, id="no ListOffsets response"),
        pytest.param(OFFSET, 2, ErrorCode.NOT_LEADER_OR_FOLLOWER, True, id="another broker leads"),
    ],
)
async def test_broker_must_have_the_offset_and_serve_its_partitions(
    monkeypatch, features_epoch, leader_id, error_code, applied
):
    """A broker reports the metadata offset that it has applied as its finalized features epoch."""

    async def respond_to_api_versions(*_):
        return None if features_epoch is None else ApiVersionsResponse(finalized_features_epoch=features_epoch)

    async def respond_to_list_offsets(*_):
        topic = SimpleNamespace(partitions=[SimpleNamespace(error_code=error_code)])
        return None if error_code is None else SimpleNamespace(topics=[topic])

    monkeypatch.setattr(broker_probe, "probe_api_versions", respond_to_api_versions)
    monkeypatch.setattr(broker_probe, "send_request", respond_to_list_offsets)
    topics = Topics()
    topic_id = uuid.UUID(int=7)
    topics.add_topic(TopicRecord(name="orders", topic_id=topic_id))
    topics.set_partition(
        PartitionRecord(topic_id=topic_id, partition_id=0, replicas=[1, 2], isr=[1, 2], leader=leader_id)
    )
    assert await broker_probe.has_applied({}, BROKER, OFFSET, topics) == applied
