"""Tests the probe that decides whether a real broker is ready.

A broker reports the metadata offset that it has applied as the finalized features epoch of ApiVersions. ListOffsets
shows whether it serves a partition.
"""

import uuid
from types import SimpleNamespace
from unittest.mock import AsyncMock

import pytest

from kafkaproto.kraft.metadata.topics import Topics
from kafkaproto.messages import ApiVersionsResponse, PartitionRecord, TopicRecord
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.node.real_brokers import probe as broker_probe
from mockcontroller.node.real_brokers.security import INTER_BROKER

BROKER_ID = 1
OTHER_BROKER_ID = 2
BROKER = SimpleNamespace(broker_id=BROKER_ID, endpoints=[SimpleNamespace(name=INTER_BROKER, host="127.0.0.1", port=1)])
REQUIRED_OFFSET = 20


def build_list_offsets_response(error_code):
    topic = SimpleNamespace(partitions=[SimpleNamespace(error_code=error_code)])
    return SimpleNamespace(topics=[topic])


@pytest.fixture
def broker(monkeypatch):
    """Replace the probe's two requests with stubs, which respond like a broker that is ready."""
    api_versions = AsyncMock(return_value=ApiVersionsResponse(finalized_features_epoch=REQUIRED_OFFSET))
    list_offsets = AsyncMock(return_value=build_list_offsets_response(ErrorCode.NONE))
    monkeypatch.setattr(broker_probe, "probe_api_versions", api_versions)
    monkeypatch.setattr(broker_probe, "send_request", list_offsets)
    return SimpleNamespace(api_versions=api_versions, list_offsets=list_offsets)


async def probe_readiness(leader_id=BROKER_ID):
    """Probe the broker in a cluster whose only partition has this leader."""
    topics = Topics()
    topic_id = uuid.UUID(int=7)
    replicas = [BROKER_ID, OTHER_BROKER_ID]
    topics.add_topic(TopicRecord(name="orders", topic_id=topic_id))
    topics.set_partition(
        PartitionRecord(topic_id=topic_id, partition_id=0, replicas=replicas, isr=replicas, leader=leader_id)
    )
    return await broker_probe.has_applied(settings={}, broker=BROKER, offset=REQUIRED_OFFSET, topics=topics)


async def test_broker_that_has_the_offset_and_serves_its_partition_is_ready(broker):
    assert await probe_readiness() is True


async def test_broker_that_lacks_the_offset_is_not_ready(broker):
    broker.api_versions.return_value = ApiVersionsResponse(finalized_features_epoch=REQUIRED_OFFSET - 1)
    assert await probe_readiness() is False


async def test_broker_that_does_not_respond_to_api_versions_is_not_ready(broker):
    broker.api_versions.return_value = None
    assert await probe_readiness() is False


async def test_broker_that_does_not_serve_its_partition_is_not_ready(broker):
    broker.list_offsets.return_value = build_list_offsets_response(ErrorCode.NOT_LEADER_OR_FOLLOWER)
    assert await probe_readiness() is False


async def test_broker_that_does_not_respond_to_list_offsets_is_not_ready(broker):
    broker.list_offsets.return_value = None
    assert await probe_readiness() is False


async def test_broker_need_not_serve_a_partition_that_another_broker_leads(broker):
    broker.list_offsets.return_value = build_list_offsets_response(ErrorCode.NOT_LEADER_OR_FOLLOWER)
    assert await probe_readiness(leader_id=OTHER_BROKER_ID) is True
