"""OffsetCommit, key 8, broker listener."""

from __future__ import annotations

from kafkaproto.common.constants import AclOperation
from kafkaproto.kraft.controller_rules.release_changes import COMMIT_GROUP_NOT_FOUND
from kafkaproto.messages import OffsetCommitRequest, OffsetCommitResponse
from kafkaproto.messages.offset_commit_request import OffsetCommitRequestTopic
from kafkaproto.messages.offset_commit_response import OffsetCommitResponsePartition, OffsetCommitResponseTopic
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.releases import is_since
from mockcontroller.broker_role.coordinator import authorize_key, is_coordinator
from mockcontroller.broker_role.replicas import TopicAccess, respond_paced
from mockcontroller.decisions.results import DeferredResult, ReadResult
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.registry import reads
from mockcontroller.state.node import NodeState

_GROUP_NOT_FOUND_VERSION = 9
"""From this version on, an unknown group may get GROUP_ID_NOT_FOUND (69) instead of ILLEGAL_GENERATION (22)."""
_TOPIC_ID_VERSION = 10
"""From this version on, topics are identified by id instead of name."""
_MAX_METADATA_LENGTH = 4096
"""The default of offset.metadata.max.bytes, which Kafka compares with the length of a Java string."""


@reads(ApiKey.OFFSET_COMMIT, listener="broker", left_out="persistence and expiration of offsets")
def offset_commit(node: NodeState, context: RequestContext) -> ReadResult | DeferredResult:
    """Store the offsets. The first commit creates the group."""
    request = context.request.body
    assert isinstance(request, OffsetCommitRequest)
    version = context.request.api_version
    authorization_code = authorize_key(node, context, request.group_id, AclOperation.READ)

    def commit_topic(topic: OffsetCommitRequestTopic) -> OffsetCommitResponseTopic:
        name = node.committed.topics.get(topic.topic_id) if version >= _TOPIC_ID_VERSION else topic.name
        access = TopicAccess(node, context, name, AclOperation.READ)
        group_code = _check_group(node, request, version)

        results = []
        for partition in topic.partitions:
            index = partition.partition_index
            # The first nonzero error code takes precedence.
            code = authorization_code or access.check_exists(index) or group_code
            if not code:
                # The group is created even if the metadata turns out to be too large.
                offsets_by_topic = node.raft.broker_state.group_offsets.setdefault(request.group_id, {})
                offsets = offsets_by_topic.setdefault(access.partitions[index].topic_id, {})

                metadata = partition.committed_metadata or ""
                # Java counts UTF-16 code units, which have two bytes each.
                utf16_length = len(metadata.encode("utf-16-le", "surrogatepass")) // 2
                if utf16_length > _MAX_METADATA_LENGTH:
                    code = int(ErrorCode.OFFSET_METADATA_TOO_LARGE)
                else:
                    offsets[index] = (partition.committed_offset, partition.committed_leader_epoch, metadata)
            results.append(OffsetCommitResponsePartition(partition_index=index, error_code=code))
        return OffsetCommitResponseTopic(name=topic.name, topic_id=topic.topic_id, partitions=results)

    return respond_paced(map(commit_topic, request.topics), lambda topics: OffsetCommitResponse(topics=topics))


def _check_group(node: NodeState, request: OffsetCommitRequest, version: int) -> int:
    """Return the error code if the group does not accept the commit, and otherwise 0."""
    if not is_coordinator(node, request.group_id):
        return int(ErrorCode.NOT_COORDINATOR)
    # The mock's groups have no members, so only a commit from outside the group, without a generation, succeeds.
    if request.generation_id_or_member_epoch < 0:
        return 0
    if request.group_id in node.raft.broker_state.group_offsets:
        return int(ErrorCode.UNKNOWN_MEMBER_ID)
    if version >= _GROUP_NOT_FOUND_VERSION and is_since(node.config.release, COMMIT_GROUP_NOT_FOUND):
        return int(ErrorCode.GROUP_ID_NOT_FOUND)
    return int(ErrorCode.ILLEGAL_GENERATION)
