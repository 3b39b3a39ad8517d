"""ListPartitionReassignments, key 46 (kafka-behaviour, §3)."""

from __future__ import annotations

import pytest

from kafkaproto.messages import ListPartitionReassignmentsRequest, ListPartitionReassignmentsResponse
from kafkaproto.messages.list_partition_reassignments_request import ListPartitionReassignmentsTopics
from kafkaproto.protocol.error_codes import ErrorCode
from tests.unit.controller.harness import running

KNOWN = ListPartitionReassignmentsTopics(name="known", partition_indexes=[0, 5])
UNKNOWN = ListPartitionReassignmentsTopics(name="unknown", partition_indexes=[0])


@pytest.mark.parametrize(
    "topics",
    [pytest.param(None, id="all"), pytest.param([], id="none"), pytest.param([KNOWN, UNKNOWN], id="some")],
)
async def test_nothing_is_being_moved(topics: list[ListPartitionReassignmentsTopics] | None) -> None:
    """An empty list without an error, on an active node and on another."""
    request = ListPartitionReassignmentsRequest(topics=topics)
    async with running(topic="known") as peer:
        for _ in range(2):
            answer = await peer.ask(ListPartitionReassignmentsResponse, request)
            assert answer == ListPartitionReassignmentsResponse(error_message=None)
            peer.controller.resign(3001)


async def test_without_describe_on_the_cluster_it_is_refused() -> None:
    async with running(authorizer=lambda principal, operation: False) as peer:
        answer = await peer.ask(ListPartitionReassignmentsResponse, ListPartitionReassignmentsRequest())
        assert answer.error_code == ErrorCode.CLUSTER_AUTHORIZATION_FAILED
        assert answer.topics == []
