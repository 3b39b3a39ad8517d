"""DeleteRecords, key 21, broker listener."""

from __future__ import annotations

from kafkaproto.constants import AclOperation, ConfigResourceType
from kafkaproto.messages import DeleteRecordsRequest, DeleteRecordsResponse
from kafkaproto.messages.delete_records_request import DeleteRecordsTopic
from kafkaproto.messages.delete_records_response import DeleteRecordsPartitionResult, DeleteRecordsTopicResult
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.broker_role.metadata_cache import INTERNAL_TOPICS
from mockcontroller.broker_role.replicas import TopicAccess, find_dynamic_config, respond_paced
from mockcontroller.decisions.results import DeferredResult
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.registry import reads
from mockcontroller.metadata.configs import Resource
from mockcontroller.state.node import NodeState

_HIGH_WATERMARK = -1


@reads(ApiKey.DELETE_RECORDS, listener="broker")
def delete_records(node: NodeState, context: RequestContext) -> DeferredResult:
    """Only offset 0 and the high watermark are in range."""
    request = context.request.body
    assert isinstance(request, DeleteRecordsRequest)
    default_policy = find_dynamic_config(node, "log.cleanup.policy")

    def delete(topic: DeleteRecordsTopic) -> DeleteRecordsTopicResult:
        access = TopicAccess(node, context, topic.name, AclOperation.DELETE)
        own = node.committed.configs.get(Resource(ConfigResourceType.TOPIC, topic.name), {})
        policy = own.get("cleanup.policy", default_policy)
        results = []
        for partition in topic.partitions:
            index = partition.partition_index
            code = access.check_replica(index)
            if topic.name in INTERNAL_TOPICS:
                code = access.check_exists(index) or int(ErrorCode.INVALID_TOPIC_EXCEPTION)
            elif "compact" in policy and "delete" not in policy:
                code = code or int(ErrorCode.POLICY_VIOLATION)
            elif partition.offset not in (0, _HIGH_WATERMARK):
                code = code or int(ErrorCode.OFFSET_OUT_OF_RANGE)
            results.append(
                DeleteRecordsPartitionResult(partition_index=index, low_watermark=-1 if code else 0, error_code=code)
            )
        return DeleteRecordsTopicResult(name=topic.name, partitions=results)

    results = (delete(topic) for topic in request.topics if topic.partitions)
    return respond_paced(results, lambda topics: DeleteRecordsResponse(topics=topics))
