"""DeleteTopics, key 20, versions 1–6, both listeners. KIP-516.

Errors of one topic:

* INVALID_REQUEST (42) if it has neither a name nor an id, or has both, or is a duplicate.
* TOPIC_AUTHORIZATION_FAILED (29) without DELETE on the topic or on CLUSTER.
* UNKNOWN_TOPIC_OR_PARTITION (3) for an unknown name, and UNKNOWN_TOPIC_ID (100) for an unknown id.
* UNKNOWN_SERVER_ERROR (-1) once the request has deleted 10,000 topics. Kafka takes the topics in the order of a hash
  table, and the mock in that of the request.

Errors of the whole request:

* REQUEST_TIMED_OUT (7) for a timeout that is not positive, unless every topic gets INVALID_REQUEST (42).
* NOT_CONTROLLER (41) if the node is not active, and there is a topic to delete.

The other topics are deleted, with their configs, in one batch of RemoveTopicRecords.
"""

from __future__ import annotations

import uuid
from collections import Counter
from collections.abc import Hashable, Iterable
from typing import NamedTuple

from kafkaproto.common.constants import RECORDS_MAX, AclOperation, AclResourceType
from kafkaproto.kraft.metadata.acls import AclPattern
from kafkaproto.messages import DeleteTopicsRequest, DeleteTopicsResponse, RemoveTopicRecord
from kafkaproto.messages.base import ZERO_UUID
from kafkaproto.messages.delete_topics_response import DeletableTopicResult
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.decisions.broker_records import data_batch
from mockcontroller.decisions.record_limit import EXCESS_ITEM, log_excess
from mockcontroller.decisions.results import ControllerResult
from mockcontroller.exchange.api_error import Rejection
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.registry import decides_itself
from mockcontroller.state.node import NodeState

FIRST_VERSION_WITH_IDS = 6


class TopicReference(NamedTuple):
    """A topic as the request names it. An absent name is ``None``, and an absent id is the zero UUID."""

    name: str | None
    topic_id: uuid.UUID


@decides_itself(ApiKey.DELETE_TOPICS, left_out="delete.topic.enable, mutation quotas")
def delete_topics(node: NodeState, context: RequestContext) -> ControllerResult:
    """Remove the topics that exist."""
    request = context.request.body
    assert isinstance(request, DeleteTopicsRequest)
    if context.request.api_version >= FIRST_VERSION_WITH_IDS:
        references = [TopicReference(topic.name, topic.topic_id) for topic in request.topics]
    else:
        references = [TopicReference(name, ZERO_UUID) for name in request.topic_names]
    # A denial is not logged, since permission on the topic itself may still allow the deletion.
    may_delete_any = node.permits(context, AclOperation.DELETE, quietly=True)

    valid_references, results = _validate_references(node, references)
    if valid_references and request.timeout_ms <= 0:
        return ControllerResult.reject(_build_error_response(references, (ErrorCode.REQUEST_TIMED_OUT, None)))

    records: list[RemoveTopicRecord] = []
    has_excess = False
    for reference in valid_references:
        result = _resolve_topic(node, context, reference, may_delete_any=may_delete_any)
        if result.error_code == ErrorCode.NONE:
            if len(records) < RECORDS_MAX:
                records.append(RemoveTopicRecord(topic_id=result.topic_id))
            else:
                result = _build_error_result(TopicReference(result.name, result.topic_id), EXCESS_ITEM)
                has_excess = True
        results.append(result)

    not_controller_response = _build_error_response(references, node.not_controller())
    if records and not node.is_active:
        return ControllerResult.reject(not_controller_response)
    if has_excess:
        log_excess(context)
    batches = (data_batch(node, *records),) if records else ()
    response = DeleteTopicsResponse(responses=results)
    return ControllerResult(response, batches, waits=bool(records), lost=not_controller_response)


def _validate_references(
    node: NodeState, references: Iterable[TopicReference]
) -> tuple[list[TopicReference], list[DeletableTopicResult]]:
    """Return the references that are well formed and unique, and the error results of all other references."""
    error_results = []
    well_formed = []
    for reference in references:
        rejection = _check_reference(reference)
        if rejection is None:
            well_formed.append(reference)
        else:
            error_results.append(_build_error_result(reference, rejection))

    counts = Counter(_identify_topic(node, reference) for reference in well_formed)
    unique = []
    for reference in dict.fromkeys(well_formed):
        if counts[_identify_topic(node, reference)] == 1:
            unique.append(reference)
        else:
            rejection = (ErrorCode.INVALID_REQUEST, "duplicate topic in the request")
            error_results.append(_build_error_result(reference, rejection))
    return unique, error_results


def _check_reference(reference: TopicReference) -> Rejection | None:
    if reference.name is None and reference.topic_id == ZERO_UUID:
        return ErrorCode.INVALID_REQUEST, "expected a topic name or id"
    if reference.name is not None and reference.topic_id != ZERO_UUID:
        return ErrorCode.INVALID_REQUEST, "expected a topic name or id, not both"
    return None


def _identify_topic(node: NodeState, reference: TopicReference) -> Hashable:
    """Return a key that is equal for all references to the same topic, whether they use its name or its id."""
    if reference.name is None:
        return reference.topic_id
    topic_id = node.pending.topics.id_of(reference.name)
    return reference.name if topic_id is None else topic_id


def _resolve_topic(
    node: NodeState, context: RequestContext, reference: TopicReference, *, may_delete_any: bool
) -> DeletableTopicResult:
    """Return a result with the name and id of the topic, or with an error if it is unknown or may not be deleted."""
    topics = node.pending.topics
    name = reference.name if reference.name is not None else topics.get(reference.topic_id)
    if name is None:
        return _build_error_result(reference, (ErrorCode.UNKNOWN_TOPIC_ID, "no topic has this id"))

    pattern = AclPattern(AclResourceType.TOPIC, name)
    if not may_delete_any and not node.permits(context, AclOperation.DELETE, pattern):
        # A client that sent only the id learns the name only if it may describe the topic.
        if reference.name is None and node.permits(context, AclOperation.DESCRIBE, pattern, quietly=True):
            reference = reference._replace(name=name)
        rejection = (ErrorCode.TOPIC_AUTHORIZATION_FAILED, "the principal may not delete the topic")
        return _build_error_result(reference, rejection)

    # This follows authorization, so that the error does not show an unauthorized client whether the name exists.
    topic_id = topics.id_of(name)
    if topic_id is None:
        return _build_error_result(reference, (ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, f"there is no topic {name}"))
    return DeletableTopicResult(name=name, topic_id=topic_id, error_code=int(ErrorCode.NONE), error_message=None)


def _build_error_response(references: Iterable[TopicReference], rejection: Rejection) -> DeleteTopicsResponse:
    return DeleteTopicsResponse(responses=[_build_error_result(reference, rejection) for reference in references])


def _build_error_result(reference: TopicReference, rejection: Rejection) -> DeletableTopicResult:
    code, message = rejection
    return DeletableTopicResult(
        name=reference.name, topic_id=reference.topic_id, error_code=int(code), error_message=message
    )
