"""DeleteTopics removes topics by name or by id.

The expected error codes and records are those of a real 4.4.0 controller.
"""

from __future__ import annotations

import uuid
from collections import Counter

from kafkaproto.kraft.metadata.configs import Resource
from kafkaproto.messages import (
    RemoveTopicRecord,
)
from kafkaproto.protocol.error_codes import ErrorCode
from tests.mock.handlers.topic_lifecycle import add_broker, delete_topics
from tests.mock.handlers.topic_requests import build_topic, create_topics
from tests.support.mocks.broker_requests import CLUSTER_OPTIONS
from tests.support.mocks.config_requests import TOPIC
from tests.support.mocks.controller_harness import running_controller

UNKNOWN_TOPIC_ID = uuid.UUID(int=7)


async def test_delete_removes_topics_by_name_and_id_despite_invalid_entries() -> None:
    async with running_controller(topic=["by-name", "by-id", "twice", "untouched"]) as peer:
        state = peer.controller.state
        topic_id = state.committed.topics.id_of("by-id")
        assert topic_id is not None

        error_codes = await delete_topics(
            peer, "by-name", "missing", UNKNOWN_TOPIC_ID, "twice", "twice", None, topic_id
        )

        assert Counter(error_codes) == {
            ErrorCode.NONE: 2,
            ErrorCode.UNKNOWN_TOPIC_OR_PARTITION: 1,
            ErrorCode.UNKNOWN_TOPIC_ID: 1,
            ErrorCode.INVALID_REQUEST: 2,  # One for the duplicate name, and one for the empty entry.
        }
        assert sorted(state.committed.topics.names()) == ["twice", "untouched"]
        assert isinstance(peer.records[-1], RemoveTopicRecord)


async def test_delete_version_5_takes_a_list_of_names() -> None:
    async with running_controller(topic="t") as peer:
        error_codes = await delete_topics(peer, "t", "missing", version=5)

    assert error_codes == [ErrorCode.NONE, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION]


async def test_delete_removes_the_topics_configs() -> None:
    async with running_controller(CLUSTER_OPTIONS) as peer:
        state = peer.controller.state
        await add_broker(peer, broker_id=1)
        await create_topics(peer, build_topic("t", retention_ms="5000"))
        assert Resource(TOPIC, "t") in state.committed.configs

        assert await delete_topics(peer, "t") == [ErrorCode.NONE]

        assert Resource(TOPIC, "t") not in state.committed.configs
