"""ElectLeaders, key 43, versions 0–2, both listeners. KIP-183, KIP-460.

The whole request gets REQUEST_TIMED_OUT (7) unless its timeout is positive, and INVALID_REQUEST (42) for an unknown
election type. Errors of one partition, in this order:

1. UNKNOWN_TOPIC_OR_PARTITION (3).
2. ELECTION_NOT_NEEDED (84) if the preferred replica leads, or for an unclean election if there is a leader.
3. PREFERRED_LEADER_NOT_AVAILABLE (80) if the first replica can't lead, or for an unclean election
   ELIGIBLE_LEADERS_NOT_AVAILABLE (83) if no replica can.

A null list means all partitions; those that need no election are then omitted from the response.
"""

from __future__ import annotations

from itertools import islice

from kafkaproto.messages import ElectLeadersRequest, ElectLeadersResponse
from kafkaproto.messages.base import Message
from kafkaproto.messages.elect_leaders_response import PartitionResult, ReplicaElectionResult
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.decisions.broker_records import data_batch
from mockcontroller.decisions.partitions.bulk_changes import write_batches
from mockcontroller.decisions.partitions.change_builder import NO_LEADER, Election, PartitionChange
from mockcontroller.decisions.partitions.events import BATCH_SIZE, PartitionChanges, find_partition
from mockcontroller.decisions.results import ControllerResult, DeferredResult
from mockcontroller.exchange.api_error import ApiError
from mockcontroller.exchange.errors import build_timeout_response
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.registry import writes
from mockcontroller.state.node import NodeState

ELECTIONS = (Election.PREFERRED, Election.UNCLEAN)
"""By their numbers in the request."""
NOT_AVAILABLE = {
    Election.PREFERRED: ErrorCode.PREFERRED_LEADER_NOT_AVAILABLE,
    Election.UNCLEAN: ErrorCode.ELIGIBLE_LEADERS_NOT_AVAILABLE,
}


@writes(ApiKey.ELECT_LEADERS)
def elect_leaders(node: NodeState, context: RequestContext) -> ControllerResult | DeferredResult:
    """Run the elections."""
    request = context.request.body
    assert isinstance(request, ElectLeadersRequest)
    if request.timeout_ms <= 0 and request.topic_partitions != []:
        return ControllerResult.reject(build_timeout_response(node.schema_set, context.request))
    if request.election_type not in range(len(ELECTIONS)):
        return ControllerResult.reject(ElectLeadersResponse(error_code=int(ErrorCode.INVALID_REQUEST)))
    election = ELECTIONS[request.election_type]
    topics = node.pending.topics
    if request.topic_partitions is None:
        requested = [(name, list(topics.partitions(topic_id))) for topic_id, name in topics.items()]
    else:
        requested = [(partition.topic, partition.partitions) for partition in request.topic_partitions]
    results = [ReplicaElectionResult(topic=name) for name, _ in requested]
    response = ElectLeadersResponse(replica_election_results=results)
    remaining = ((topic, index) for topic, (_, indexes) in zip(results, requested, strict=True) for index in indexes)

    def build_batch() -> list[Message] | None:
        changes, batch, records = PartitionChanges(node), list(islice(remaining, BATCH_SIZE)), []
        for topic, index in batch:
            result = PartitionResult(partition_id=index, error_message=None)
            try:
                records.append(_elected(node, changes, election, topic.topic, index))
            except ApiError as error:
                result.error_code = int(error.code)
                result.error_message = error.text
            if request.topic_partitions is not None or result.error_code != ErrorCode.ELECTION_NOT_NEEDED:
                topic.partition_result.append(result)
        return records if batch else None

    if sum(len(indexes) for _, indexes in requested) > BATCH_SIZE:
        return DeferredResult(lambda: write_batches(node, build_batch), lambda *_: ControllerResult(response))
    records = build_batch()
    return ControllerResult(response, (data_batch(node, *records),) if records else ())


def _elected(node: NodeState, changes: PartitionChanges, election: Election, name: str, index: int) -> Message:
    found = find_partition(node, name, index)
    leader, preferred = found.partition.leader, found.partition.replicas[:1]
    if [leader] == preferred if election is Election.PREFERRED else leader != NO_LEADER:
        raise ApiError(ErrorCode.ELECTION_NOT_NEEDED, f"broker {leader} is already the leader")
    record = changes.change(found, PartitionChange(election=election))
    if record is None:
        raise ApiError(NOT_AVAILABLE[election], "no eligible replica is available")
    return record
