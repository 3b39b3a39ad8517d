"""ElectLeaders, key 43, versions 0–2, both listeners. KIP-183, KIP-460.

The whole request gets REQUEST_TIMED_OUT (7) unless its timeout is positive, INVALID_REQUEST (42) for an unknown
election type, and POLICY_VIOLATION (44) if it would change more than 10,000 leaders. Errors of one partition, in this
order:

1. UNKNOWN_TOPIC_OR_PARTITION (3).
2. ELECTION_NOT_NEEDED (84) if the preferred replica leads, or for an unclean election if there is a leader.
3. PREFERRED_LEADER_NOT_AVAILABLE (80) if the first replica can't lead, or for an unclean election
   ELIGIBLE_LEADERS_NOT_AVAILABLE (83) if no replica can.

A null list means all partitions; those that need no election are then omitted from the response.
"""

from __future__ import annotations

from collections.abc import Iterator
from itertools import islice
from typing import NamedTuple

from kafkaproto.common.constants import RECORDS_MAX
from kafkaproto.messages import ElectLeadersRequest, ElectLeadersResponse
from kafkaproto.messages.base import Message
from kafkaproto.messages.elect_leaders_response import PartitionResult, ReplicaElectionResult
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.decisions.broker_records import data_batch
from mockcontroller.decisions.partitions.bulk_changes import write_batches
from mockcontroller.decisions.partitions.change_builder import NO_LEADER, Election, PartitionChange
from mockcontroller.decisions.partitions.events import BATCH_SIZE, PartitionChanges, find_partition
from mockcontroller.decisions.record_limit import TOO_MANY_RECORDS, exceeds_record_limit
from mockcontroller.decisions.results import ControllerResult, DeferredResult
from mockcontroller.exchange.api_error import ApiError
from mockcontroller.exchange.errors import build_timeout_response, error_response
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.exchange.response_limit import ResponseBudget
from mockcontroller.handlers.registry import writes
from mockcontroller.state.node import NodeState

ELECTIONS = (Election.PREFERRED, Election.UNCLEAN)
"""The election types, indexed by their code in the request."""
NOT_AVAILABLE = {
    Election.PREFERRED: ErrorCode.PREFERRED_LEADER_NOT_AVAILABLE,
    Election.UNCLEAN: ErrorCode.ELIGIBLE_LEADERS_NOT_AVAILABLE,
}
"""The error for each type of election that finds no leader."""


class _RequestedTopic(NamedTuple):
    name: str
    partitions: list[int]


@writes(ApiKey.ELECT_LEADERS)
def elect_leaders(node: NodeState, context: RequestContext) -> ControllerResult | DeferredResult:
    """Elect a leader for each requested partition."""
    request = context.request.body
    assert isinstance(request, ElectLeadersRequest)
    # An empty list requests no election and cannot time out, whereas null requests all elections.
    if request.timeout_ms <= 0 and request.topic_partitions != []:
        return ControllerResult.reject(build_timeout_response(node.schema_set, context.request))
    if request.election_type not in range(len(ELECTIONS)):
        return ControllerResult.reject(ElectLeadersResponse(error_code=int(ErrorCode.INVALID_REQUEST)))

    election = ELECTIONS[request.election_type]
    requested = _list_requested_partitions(node, request)
    requests_all_partitions = request.topic_partitions is None

    def decide(_: NodeState, is_too_large: bool) -> ControllerResult | DeferredResult:
        if is_too_large:
            return ControllerResult.reject(error_response(node.schema_set, context.request, *TOO_MANY_RECORDS))
        budget = ResponseBudget(node.schema_set, context)
        return _run_elections(node, election, requested, budget, omits_unneeded=requests_all_partitions)

    if _count_partitions(requested) > RECORDS_MAX:
        return DeferredResult(lambda: exceeds_record_limit(_iter_record_counts(node, election, requested)), decide)
    return decide(node, is_too_large=False)


def _count_partitions(requested: list[_RequestedTopic]) -> int:
    return sum(len(topic.partitions) for topic in requested)


def _iter_record_counts(node: NodeState, election: Election, requested: list[_RequestedTopic]) -> Iterator[int]:
    """Yield 1 for each requested partition whose leader would change, and 0 for each other."""
    changes = PartitionChanges(node)
    for topic in requested:
        for index in topic.partitions:
            try:
                _elect_leader(node, changes, election, topic.name, index)
            except ApiError:
                yield 0
            else:
                yield 1


def _run_elections(
    node: NodeState,
    election: Election,
    requested: list[_RequestedTopic],
    budget: ResponseBudget,
    *,
    omits_unneeded: bool,
) -> ControllerResult | DeferredResult:
    """Elect the leaders. With ``omits_unneeded``, the response lacks the partitions that need no election."""
    topic_results = [ReplicaElectionResult(topic=topic.name) for topic in requested]
    response = ElectLeadersResponse(replica_election_results=topic_results)
    remaining = _iter_elections(requested, topic_results)

    def build_batch() -> list[Message] | None:
        """Run the next elections and add their results to the response. Return ``None`` once none are left."""
        batch = list(islice(remaining, BATCH_SIZE))
        if not batch:
            return None

        changes = PartitionChanges(node)
        records = []
        for topic_result, index in batch:
            result = PartitionResult(partition_id=index, error_message=None)
            try:
                records.append(_elect_leader(node, changes, election, topic_result.topic, index))
            except ApiError as error:
                result.error_code = int(error.code)
                result.error_message = error.text
            is_omitted = omits_unneeded and result.error_code == ErrorCode.ELECTION_NOT_NEEDED
            if not is_omitted:
                topic_result.partition_result.append(result)
                budget.add([result])
        return records

    if _count_partitions(requested) > BATCH_SIZE:
        # Other requests are served between the batches. The response is complete after the last batch.
        return DeferredResult(lambda: write_batches(node, build_batch), lambda *_: ControllerResult(response))

    records = build_batch()
    if not records:
        return ControllerResult.nothing_to_write(response)
    return ControllerResult.writes(response, data_batch(node, *records))


def _list_requested_partitions(node: NodeState, request: ElectLeadersRequest) -> list[_RequestedTopic]:
    """Return the name and partition indexes of each requested topic."""
    if request.topic_partitions is None:
        topics = node.pending.topics
        return [_RequestedTopic(name, list(topics.partitions(topic_id))) for topic_id, name in topics.items()]
    return [_RequestedTopic(entry.topic, entry.partitions) for entry in request.topic_partitions]


def _iter_elections(
    requested: list[_RequestedTopic], topic_results: list[ReplicaElectionResult]
) -> Iterator[tuple[ReplicaElectionResult, int]]:
    """Yield the topic's result and the partition index for each requested partition."""
    for topic, topic_result in zip(requested, topic_results, strict=True):
        for index in topic.partitions:
            yield topic_result, index


def _elect_leader(node: NodeState, changes: PartitionChanges, election: Election, name: str, index: int) -> Message:
    """Return the record that changes a partition's leader, or raise ``ApiError`` if the leader stays."""
    state = find_partition(node, name, index)
    leader = state.partition.leader
    replicas = state.partition.replicas
    if election is Election.PREFERRED:
        is_needed = not replicas or leader != replicas[0]
    else:
        is_needed = leader == NO_LEADER
    if not is_needed:
        raise ApiError(ErrorCode.ELECTION_NOT_NEEDED, f"broker {leader} is already the leader")

    record = changes.change(state, PartitionChange(election=election))
    if record is None:
        raise ApiError(NOT_AVAILABLE[election], "no eligible replica is available")
    return record
