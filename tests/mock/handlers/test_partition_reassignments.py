"""ListPartitionReassignments, as real controllers handle it: docs/dev/kafka-behaviour.md, §3."""

from __future__ import annotations

import pytest

from kafkaproto.messages import ListPartitionReassignmentsRequest, ListPartitionReassignmentsResponse
from kafkaproto.messages.list_partition_reassignments_request import ListPartitionReassignmentsTopics
from kafkaproto.protocol.error_codes import ErrorCode
from tests.support.mocks.controller_harness import running_controller

KNOWN = ListPartitionReassignmentsTopics(name="known", partition_indexes=[0, 5])
UNKNOWN = ListPartitionReassignmentsTopics(name="unknown", partition_indexes=[0])


@pytest.mark.parametrize(
    "topics",
    [pytest.param(None, id="all"), pytest.param([], id="none"), pytest.param([KNOWN, UNKNOWN], id="some")],
)
@pytest.mark.parametrize("is_active", [True, False])
async def test_without_reassignments_the_list_is_empty_on_any_node(topics, is_active):
    async with running_controller(topic="known") as peer:
        if not is_active:
            peer.controller.resign(3001)

        response = await peer.send(ListPartitionReassignmentsResponse, ListPartitionReassignmentsRequest(topics=topics))

    assert response == ListPartitionReassignmentsResponse(error_message=None)


async def test_listing_needs_permission_to_describe_the_cluster():
    async with running_controller(authorizer=lambda principal, operation: False) as peer:
        response = await peer.send(ListPartitionReassignmentsResponse, ListPartitionReassignmentsRequest())

    assert response.error_code == ErrorCode.CLUSTER_AUTHORIZATION_FAILED
    assert response.topics == []
