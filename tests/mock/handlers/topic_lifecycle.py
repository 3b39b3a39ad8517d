"""Adds the brokers that topics need, lists the partitions that were created, and deletes topics."""

from __future__ import annotations

import uuid

from kafkaproto.messages import (
    DeleteTopicsRequest,
    DeleteTopicsResponse,
    PartitionRecord,
)
from kafkaproto.messages.delete_topics_request import DeleteTopicState
from kafkaproto.protocol.error_codes import ErrorCode
from tests.support.mocks.broker_requests import build_broker_registration, register_broker, send_heartbeat
from tests.support.mocks.controller_harness import Peer


async def add_broker(
    peer: Peer, broker_id: int, *, fenced: bool = False, cordoned: bool = False, **registration_fields: object
) -> uuid.UUID:
    """Register a broker, unfence it unless ``fenced`` is set, and return the id of its first log directory."""
    registration = build_broker_registration(broker_id, **registration_fields)
    _, epoch = await register_broker(peer, registration)
    if not fenced:
        heartbeat_fields = {"cordoned_log_dirs": list(registration.log_dirs)} if cordoned else {}
        heartbeat = await send_heartbeat(peer, broker_id, epoch, **heartbeat_fields)
        assert heartbeat.error_code == ErrorCode.NONE
    return registration.log_dirs[0]


def list_partition_records(peer: Peer) -> list[PartitionRecord]:
    return [record for record in peer.records if isinstance(record, PartitionRecord)]


def build_delete_entry(topic: str | uuid.UUID | None) -> DeleteTopicState:
    if isinstance(topic, uuid.UUID):
        return DeleteTopicState(name=None, topic_id=topic)
    return DeleteTopicState(name=topic)


async def delete_topics(
    peer: Peer, *topics: str | uuid.UUID | None, version: int = 6, timeout_ms: int = 30_000, **context_options: object
) -> list[int]:
    """Send DeleteTopics, and return each topic's error code. ``None`` is an entry with neither name nor id."""
    # Version 6 replaces the list of names by entries with a name or an id.
    if version >= 6:
        body = DeleteTopicsRequest(topics=[build_delete_entry(topic) for topic in topics], timeout_ms=timeout_ms)
    else:
        body = DeleteTopicsRequest(topic_names=list(topics), timeout_ms=timeout_ms)
    response = await peer.send(DeleteTopicsResponse, body, version, **context_options)
    return [result.error_code for result in response.responses]
