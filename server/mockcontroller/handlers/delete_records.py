"""DeleteRecords, key 21, broker listener.

Every log is empty, so nothing is deleted. After the errors of ``TopicAccess``, a partition can get these errors:

* INVALID_TOPIC_EXCEPTION (17) in an internal topic, on any broker.
* POLICY_VIOLATION (44) if the topic's cleanup policy has ``compact`` but not ``delete``.
* OFFSET_OUT_OF_RANGE (1) for any offset but 0 and the high watermark.
"""

from __future__ import annotations

from kafkaproto.common.constants import AclOperation, ConfigResourceType
from kafkaproto.kraft.metadata.configs import Resource
from kafkaproto.messages import DeleteRecordsRequest, DeleteRecordsResponse
from kafkaproto.messages.delete_records_request import DeleteRecordsPartition, DeleteRecordsTopic
from kafkaproto.messages.delete_records_response import DeleteRecordsPartitionResult, DeleteRecordsTopicResult
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.broker_role.metadata_cache import INTERNAL_TOPICS
from mockcontroller.broker_role.replicas import TopicAccess, find_dynamic_config, respond_paced
from mockcontroller.decisions.results import DeferredResult, ReadResult
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.registry import reads
from mockcontroller.state.node import NodeState

_HIGH_WATERMARK = -1
"""The offset with which a request deletes all committed records."""
_UNKNOWN_LOW_WATERMARK = -1


@reads(ApiKey.DELETE_RECORDS, listener="broker")
def delete_records(node: NodeState, context: RequestContext) -> ReadResult | DeferredResult:
    """Validate the request, and report a low watermark of 0 for each valid partition."""
    request = context.request.body
    assert isinstance(request, DeleteRecordsRequest)
    default_policy = find_dynamic_config(node, "log.cleanup.policy")

    def build_topic_result(topic: DeleteRecordsTopic) -> DeleteRecordsTopicResult:
        access = TopicAccess(node, context, topic.name, AclOperation.DELETE)
        topic_configs = node.committed.configs.get(Resource(ConfigResourceType.TOPIC, topic.name), {})
        cleanup_policy = topic_configs.get("cleanup.policy", default_policy)

        results = []
        for partition in topic.partitions:
            code = _check_deletion(access, topic.name, partition, cleanup_policy)
            low_watermark = _UNKNOWN_LOW_WATERMARK if code else 0
            results.append(
                DeleteRecordsPartitionResult(
                    partition_index=partition.partition_index, low_watermark=low_watermark, error_code=code
                )
            )
        return DeleteRecordsTopicResult(name=topic.name, partitions=results)

    results = (build_topic_result(topic) for topic in request.topics if topic.partitions)
    return respond_paced(results, lambda topics: DeleteRecordsResponse(topics=topics))


def _check_deletion(
    access: TopicAccess, topic_name: str, partition: DeleteRecordsPartition, cleanup_policy: str
) -> int:
    """Return the error code of a partition, or 0 if its records may be deleted."""
    if topic_name in INTERNAL_TOPICS:
        return access.check_exists(partition.partition_index) or int(ErrorCode.INVALID_TOPIC_EXCEPTION)
    if code := access.check_replica(partition.partition_index):
        return code
    if "compact" in cleanup_policy and "delete" not in cleanup_policy:
        return int(ErrorCode.POLICY_VIOLATION)
    if partition.offset not in (0, _HIGH_WATERMARK):
        return int(ErrorCode.OFFSET_OUT_OF_RANGE)
    return 0
