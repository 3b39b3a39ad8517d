"""DeleteTopics, key 20, versions 1–6, both listeners. KIP-516.

Errors of one topic:

* INVALID_REQUEST (42) if it has neither a name nor an id, or has both, or is a duplicate.
* TOPIC_AUTHORIZATION_FAILED (29) without DELETE on the topic or on CLUSTER.
* UNKNOWN_TOPIC_OR_PARTITION (3) for a name that no topic has, and UNKNOWN_TOPIC_ID (100) for such an id.

Errors of the whole request:

* REQUEST_TIMED_OUT (7) for a time-out of 0 ms, if there is a topic without the first of these errors.
* NOT_CONTROLLER (41) if the node is not active, and there is a topic to delete.

The other topics are deleted, with their configs, in one batch of RemoveTopicRecords.
"""

from __future__ import annotations

import uuid
from collections import Counter
from collections.abc import Iterable
from typing import NamedTuple

from kafkaproto.constants import AclOperation, AclResourceType
from kafkaproto.messages import DeleteTopicsRequest, DeleteTopicsResponse, RemoveTopicRecord
from kafkaproto.messages.base import ZERO_UUID
from kafkaproto.messages.delete_topics_response import DeletableTopicResult
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.decisions.broker_records import data_batch
from mockcontroller.decisions.results import ControllerResult
from mockcontroller.exchange.api_error import Rejection
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.registry import decides_itself
from mockcontroller.metadata.acls import AclPattern
from mockcontroller.state.node import NodeState

FIRST_VERSION_WITH_IDS = 6


class TopicReference(NamedTuple):
    """A topic as the request names it."""

    name: str | None
    topic_id: uuid.UUID


@decides_itself(ApiKey.DELETE_TOPICS, left_out="delete.topic.enable, mutation quotas")
def delete_topics(node: NodeState, context: RequestContext) -> ControllerResult:
    """Remove the topics that exist."""
    request = context.request.body
    assert isinstance(request, DeleteTopicsRequest)
    requested = (
        [TopicReference(topic.name, topic.topic_id) for topic in request.topics]
        if context.request.api_version >= FIRST_VERSION_WITH_IDS
        else [TopicReference(name, ZERO_UUID) for name in request.topic_names]
    )
    all_topics = node.permits(context, AclOperation.DELETE, quietly=True)
    results = [_result(*target, fault) for target in requested if (fault := _fault(target)) is not None]
    named = [target for target in requested if _fault(target) is None]
    counts = Counter(_identity(node, target) for target in named)
    alone = {target: counts[_identity(node, target)] == 1 for target in named}
    results += [
        _result(*target, (ErrorCode.INVALID_REQUEST, "duplicate topic in the request"))
        for target in alone
        if not alone[target]
    ]
    once = [target for target in alone if alone[target]]
    if once and request.timeout_ms <= 0:
        return ControllerResult.reject(_rejected_as_one(requested, (ErrorCode.REQUEST_TIMED_OUT, None)))
    gone = []
    for target in once:
        result = _checked(node, context, target, all_topics=all_topics)
        results.append(result)
        if result.error_code == ErrorCode.NONE:
            gone.append(result.topic_id)
    lost = _rejected_as_one(requested, node.not_controller())
    if gone and not node.is_active:
        return ControllerResult.reject(lost)
    batches = (data_batch(node, *(RemoveTopicRecord(topic_id=target) for target in gone)),) if gone else ()
    return ControllerResult(DeleteTopicsResponse(responses=results), batches, waits=bool(gone), lost=lost)


def _rejected_as_one(requested: Iterable[TopicReference], rejection: Rejection) -> DeleteTopicsResponse:
    return DeleteTopicsResponse(responses=[_result(*target, rejection) for target in requested])


def _fault(target: TopicReference) -> Rejection | None:
    if target.name is None and target.topic_id == ZERO_UUID:
        return ErrorCode.INVALID_REQUEST, "expected a topic name or id"
    if target.name is not None and target.topic_id != ZERO_UUID:
        return ErrorCode.INVALID_REQUEST, "expected a topic name or id, not both"
    return None


def _identity(node: NodeState, target: TopicReference) -> object:
    """The same for a topic that is named and for one that is given by its id."""
    if target.name is None:
        return target.topic_id
    found = node.pending.topics.id_of(target.name)
    return target.name if found is None else found


def _checked(
    node: NodeState, context: RequestContext, target: TopicReference, *, all_topics: bool
) -> DeletableTopicResult:
    topics = node.pending.topics
    name = target.name if target.name is not None else topics.get(target.topic_id)
    if name is not None and not all_topics:
        pattern = AclPattern(AclResourceType.TOPIC, name)
        if not node.permits(context, AclOperation.DELETE, pattern):
            known = target.name is not None or node.permits(context, AclOperation.DESCRIBE, pattern, quietly=True)
            text = "the principal may not delete the topic"
            return _result(name if known else None, target.topic_id, (ErrorCode.TOPIC_AUTHORIZATION_FAILED, text))
    if name is None:
        return _result(None, target.topic_id, (ErrorCode.UNKNOWN_TOPIC_ID, "no topic has this id"))
    topic_id = topics.id_of(name)
    if topic_id is None:
        return _result(name, ZERO_UUID, (ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, f"there is no topic {name}"))
    return _result(name, topic_id)


def _result(name: str | None, topic_id: uuid.UUID, rejection: Rejection | None = None) -> DeletableTopicResult:
    code, text = (ErrorCode.NONE, None) if rejection is None else rejection
    return DeletableTopicResult(name=name, topic_id=topic_id, error_code=int(code), error_message=text)
