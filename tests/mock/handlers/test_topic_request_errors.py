"""Timeouts, lost leadership and missing permissions, which CreateTopics and DeleteTopics handle alike.

The expected error codes and records are those of a real 4.4.0 controller.
In `delete_topics`, ``None`` is an invalid entry with neither name nor id.
"""

from __future__ import annotations

import uuid

from kafkaproto.protocol.error_codes import ErrorCode
from tests.mock.handlers.topic_lifecycle import add_broker, delete_topics
from tests.mock.handlers.topic_requests import build_topic, create_topics
from tests.support.mocks.broker_requests import CLUSTER_OPTIONS
from tests.support.mocks.controller_harness import running_controller

UNKNOWN_TOPIC_ID = uuid.UUID(int=7)
RESERVED_TOPIC = build_topic("__cluster_metadata")
DUPLICATES = (build_topic("d"), build_topic("d"))


async def test_expired_timeout_fails_every_entry() -> None:
    async with running_controller(CLUSTER_OPTIONS, topic="t") as peer:
        await add_broker(peer, broker_id=1)

        create_errors = await create_topics(peer, build_topic("u"), *DUPLICATES, timeout_ms=0)
        delete_errors = await delete_topics(peer, "t", None, "missing", "missing", timeout_ms=-1)

    assert create_errors == [ErrorCode.REQUEST_TIMED_OUT] * 3
    assert delete_errors == [ErrorCode.REQUEST_TIMED_OUT] * 4


async def test_request_without_valid_entries_does_not_time_out() -> None:
    async with running_controller(CLUSTER_OPTIONS) as peer:
        assert await create_topics(peer, *DUPLICATES, timeout_ms=0) == [ErrorCode.INVALID_REQUEST]
        assert await delete_topics(peer, None, None, timeout_ms=0) == [ErrorCode.INVALID_REQUEST] * 2


async def test_inactive_controller_fails_every_entry() -> None:
    async with running_controller(CLUSTER_OPTIONS, topic="t") as peer:
        peer.controller.resign()

        create_errors = await create_topics(peer, build_topic("w"), RESERVED_TOPIC, *DUPLICATES)
        delete_errors = await delete_topics(peer, "t", None, "missing", "missing")

    assert create_errors == [ErrorCode.NOT_CONTROLLER] * 4
    assert delete_errors == [ErrorCode.NOT_CONTROLLER] * 4


async def test_inactive_controller_reports_entry_errors_if_there_is_nothing_to_write() -> None:
    async with running_controller(CLUSTER_OPTIONS, topic="t") as peer:
        peer.controller.resign()

        create_errors = await create_topics(peer, *DUPLICATES, RESERVED_TOPIC)
        delete_errors = await delete_topics(peer, "missing", UNKNOWN_TOPIC_ID)

    assert create_errors == [ErrorCode.INVALID_REQUEST] * 2
    assert delete_errors == [ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, ErrorCode.UNKNOWN_TOPIC_ID]


async def test_create_and_delete_need_authorization() -> None:
    async with running_controller(topic="t", authorizer=lambda principal, _: principal == "User:admin") as peer:
        assert await create_topics(peer, build_topic("x")) == [ErrorCode.TOPIC_AUTHORIZATION_FAILED]
        assert await delete_topics(peer, "t", "missing") == [ErrorCode.TOPIC_AUTHORIZATION_FAILED] * 2
        assert await delete_topics(peer, "t", principal="User:admin") == [ErrorCode.NONE]
