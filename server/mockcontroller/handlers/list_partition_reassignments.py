"""ListPartitionReassignments, key 46, version 0, both listeners. KIP-455.

Requires DESCRIBE on CLUSTER. Lists all ongoing reassignments, or those of the requested partitions, from the committed
image, even on an inactive node.
"""

from __future__ import annotations

from collections.abc import Iterable

from kafkaproto.messages import ListPartitionReassignmentsRequest, ListPartitionReassignmentsResponse
from kafkaproto.messages.list_partition_reassignments_response import (
    OngoingPartitionReassignment,
    OngoingTopicReassignment,
)
from kafkaproto.protocol.api_keys import ApiKey
from mockcontroller.decisions.partitions.change_builder import is_reassigning
from mockcontroller.decisions.results import ReadResult
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.exchange.response_limit import ResponseBudget
from mockcontroller.handlers.registry import reads
from mockcontroller.state.node import NodeState


@reads(ApiKey.LIST_PARTITION_REASSIGNMENTS, left_out="the requested topics in a CLUSTER_AUTHORIZATION_FAILED response")
def list_partition_reassignments(node: NodeState, context: RequestContext) -> ReadResult:
    """List the ongoing reassignments. A success has no error message."""
    request = context.request.body
    assert isinstance(request, ListPartitionReassignmentsRequest)

    if request.topics is None:
        reassigning = node.committed.topics.reassigning()
        results = [_describe_topic(node, topic.name, topic.partitions) for topic in reassigning]
    else:
        budget = ResponseBudget(node.schema_set, context)
        results = []
        for topic in request.topics:
            results.append(_describe_topic(node, topic.name, topic.partition_indexes))
            budget.add(results[-1].partitions)
    ongoing = [result for result in results if result.partitions]
    return ReadResult(ListPartitionReassignmentsResponse(error_message=None, topics=ongoing))


def _describe_topic(node: NodeState, name: str, indexes: Iterable[int]) -> OngoingTopicReassignment:
    """Describe the ongoing reassignments among these partitions. Unknown topics and partitions have none."""
    topic_id = node.committed.topics.id_of(name)
    partitions_by_index = {} if topic_id is None else node.committed.topics.partitions(topic_id)
    partitions = [partitions_by_index[index] for index in indexes if index in partitions_by_index]
    reassignments = [
        OngoingPartitionReassignment(
            partition_index=partition.partition_id,
            replicas=partition.replicas,
            adding_replicas=partition.adding_replicas,
            removing_replicas=partition.removing_replicas,
        )
        for partition in partitions
        if is_reassigning(partition)
    ]
    return OngoingTopicReassignment(name=name, partitions=reassignments)
