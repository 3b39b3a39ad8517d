"""Metadata, key 3, versions 0–13, broker listener. KIP-4, KIP-516, KIP-700.

Errors of one topic, in this order:

1. TOPIC_AUTHORIZATION_FAILED (29) without DESCRIBE on the topic. A request for all topics omits such a topic.
2. UNKNOWN_TOPIC_ID (100) for an unknown id.
3. INVALID_TOPIC_EXCEPTION (17) for an invalid name.
4. TOPIC_AUTHORIZATION_FAILED (29) for a topic that would be auto-created, without CREATE on the topic or on CLUSTER.
5. UNKNOWN_TOPIC_OR_PARTITION (3) for an unknown topic. It is created in the background if the client and
   auto.create.topics.enable allow that. Only real brokers create internal topics.

A partition gets LEADER_NOT_AVAILABLE (5) if the client cannot reach its leader. In version 0, unreachable replicas are
omitted, and the partition gets REPLICA_NOT_AVAILABLE (9).

If a request has topic ids, its names are ignored. In versions 10 and 11 such a request gets INVALID_REQUEST (42).
Topics are in the order of the request, or else of their creation. Kafka's order is that of a hash map.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from copy import copy

from kafkaproto.common.constants import METADATA_TOPIC, AclOperation, AclResourceType
from kafkaproto.kraft.metadata.acls import AclPattern
from kafkaproto.kraft.metadata.topics import Topic
from kafkaproto.messages import CreateTopicsRequest, MetadataRequest, MetadataResponse
from kafkaproto.messages.base import ZERO_UUID
from kafkaproto.messages.create_topics_request import CreatableTopic
from kafkaproto.messages.metadata_request import MetadataRequestTopic
from kafkaproto.messages.metadata_response import (
    MetadataResponseBroker,
    MetadataResponsePartition,
    MetadataResponseTopic,
)
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.broker_role.forwarding import build_context_at_controller
from mockcontroller.broker_role.metadata_cache import (
    INTERNAL_TOPICS,
    LiveBrokers,
    MetadataCache,
    authorized_operations,
    may_describe,
)
from mockcontroller.decisions.partitions.change_builder import NO_LEADER
from mockcontroller.decisions.results import DeferredResult, ReadResult
from mockcontroller.exchange.errors import error_response
from mockcontroller.exchange.pacing import collect_paced
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.registry import reads
from mockcontroller.options.configs import check_topic_name
from mockcontroller.state.node import NodeState

IDS_FIRST_VERSION = 10
"""The first version whose request has a field for topic ids."""
IDS_COUNT_FROM_VERSION = 12
"""The first version in which a request may use that field."""

_CREATE_TOPICS_VERSION = 7
_CREATE_TOPICS_TIMEOUT_MS = 30_000
_USE_DEFAULT = -1
"""The partition count or replication factor that selects the controller's default."""

_MAX_TOPICS_AT_ONCE = 8
"""A response with more topics is built in slices."""


@reads(ApiKey.METADATA, listener="broker")
def metadata(node: NodeState, context: RequestContext) -> ReadResult | DeferredResult:
    """Return the endpoints of the brokers, and the leaders and replicas of the requested topics."""
    request = context.request.body
    assert isinstance(request, MetadataRequest)
    version = context.request.api_version
    requested_topics = request.topics or []
    forbids_ids = IDS_FIRST_VERSION <= version < IDS_COUNT_FROM_VERSION
    if forbids_ids and any(topic.topic_id != ZERO_UUID for topic in requested_topics):
        message = f"topic ids require version {IDS_COUNT_FROM_VERSION}"
        return ReadResult(error_response(node.schema_set, context.request, ErrorCode.INVALID_REQUEST, message))

    cache = MetadataCache(node, context)
    describer = _TopicDescriber(node, context, cache, request)
    # Version 0 has no null list, so an empty list selects all topics there.
    if request.topics is None or (version == 0 and not requested_topics):
        topics = describer.describe_all()
        topic_count = len(node.committed.topics)
    else:
        topics = describer.describe_requested(requested_topics)
        topic_count = len(requested_topics)

    brokers = [
        MetadataResponseBroker(
            node_id=broker_id, host=endpoint.host, port=endpoint.port, rack=node.committed.brokers[broker_id].rack
        )
        for broker_id, endpoint in cache.alive.items()
    ]
    response = MetadataResponse(brokers=brokers, cluster_id=node.cluster_id, controller_id=cache.controller_id)
    if request.include_cluster_authorized_operations:
        response.cluster_authorized_operations = authorized_operations(node, context)

    def finish(_: NodeState, results: Iterable[MetadataResponseTopic | None]) -> ReadResult:
        # The results are lazy, so ``names_to_create`` is complete only after they have been consumed.
        response.topics = list(filter(None, results))
        if describer.names_to_create:
            return ReadResult(response, beside=_build_creation_request(node, context, describer.names_to_create))
        return ReadResult(response)

    if topic_count <= _MAX_TOPICS_AT_ONCE:
        return finish(node, topics)
    return DeferredResult(lambda: collect_paced(topics), finish)


def _build_creation_request(node: NodeState, context: RequestContext, names: list[str]) -> RequestContext:
    """Build the CreateTopics request that auto-creates these topics on behalf of the client."""
    topics = [CreatableTopic(name=name, num_partitions=_USE_DEFAULT, replication_factor=_USE_DEFAULT) for name in names]
    request = CreateTopicsRequest(topics=topics, timeout_ms=_CREATE_TOPICS_TIMEOUT_MS)
    leader_ranges = node.raft.leader_api_versions or node.gates["controller"]
    _, highest = leader_ranges.get(ApiKey.CREATE_TOPICS, (0, _CREATE_TOPICS_VERSION))
    version = min(highest, _CREATE_TOPICS_VERSION)
    frame = node.schema_set.encode_request(
        request, version, correlation_id=context.request.correlation_id, client_id=context.request.client_id
    )
    return build_context_at_controller(context, node.schema_set.decode_request(frame))


class _TopicDescriber:
    """Describes the topics of one response lazily, and collects the topics to auto-create in ``names_to_create``."""

    def __init__(
        self, node: NodeState, context: RequestContext, cache: MetadataCache, request: MetadataRequest
    ) -> None:
        self.names_to_create: list[str] = []
        self._node = node
        self._context = context
        self._live_brokers = cache.live
        self._includes_operations = request.include_topic_authorized_operations
        self._auto_creates = request.allow_auto_topic_creation and node.config.configs.auto_creates_topics
        self._build_result = _describe_topic_v0 if context.request.api_version == 0 else _describe_topic

    def describe_all(self) -> Iterator[MetadataResponseTopic | None]:
        """Return an iterator over the topics that exist at the time of the call.

        It yields ``None`` for a topic that the client may not describe, so that the caller can pause after any topic.
        """
        topics = list(self._node.committed.topics.all())
        if self._node.authorizer is None and not self._includes_operations:
            # Nothing depends on the client, so the cached results are used as they are.
            return (topic.derive(self._build_result, self._live_brokers) for topic in topics)
        return map(self._describe_if_visible, topics)

    def describe_requested(self, requested: list[MetadataRequestTopic]) -> Iterator[MetadataResponseTopic]:
        """Yield a result for each distinct topic id in the request, or for each distinct name if there are no ids."""
        topic_ids = dict.fromkeys(topic.topic_id for topic in requested if topic.topic_id != ZERO_UUID)
        if not topic_ids:
            names = dict.fromkeys(topic.name or "" for topic in requested)
            yield from map(self._describe_by_name, names)
            return

        names_by_id = self._node.committed.topics
        for topic_id in topic_ids:
            if topic_id not in names_by_id:
                yield MetadataResponseTopic(name=None, topic_id=topic_id, error_code=int(ErrorCode.UNKNOWN_TOPIC_ID))
            elif may_describe(self._node, self._context, names_by_id[topic_id]):
                yield self._describe_by_name(names_by_id[topic_id])
            else:
                code = int(ErrorCode.TOPIC_AUTHORIZATION_FAILED)
                yield MetadataResponseTopic(name=None, topic_id=topic_id, error_code=code)

    def _describe_if_visible(self, topic: Topic) -> MetadataResponseTopic | None:
        if not may_describe(self._node, self._context, topic.name, quietly=True):
            return None
        return self._add_operations(topic.derive(self._build_result, self._live_brokers))

    def _describe_by_name(self, name: str) -> MetadataResponseTopic:
        """Describe a topic. If it is missing and may be auto-created, also add it to ``names_to_create``."""
        if not may_describe(self._node, self._context, name):
            return MetadataResponseTopic(name=name, error_code=int(ErrorCode.TOPIC_AUTHORIZATION_FAILED))
        if topic := self._node.committed.topics.find(name):
            return self._add_operations(topic.derive(self._build_result, self._live_brokers))

        result = MetadataResponseTopic(name=name)
        if check_topic_name(name) is not None:
            result.error_code = int(ErrorCode.INVALID_TOPIC_EXCEPTION)
        elif not self._auto_creates or name in {METADATA_TOPIC, *INTERNAL_TOPICS}:
            result.error_code = int(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
        elif self._may_create(name):
            self.names_to_create.append(name)
            result.error_code = int(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
        else:
            result.error_code = int(ErrorCode.TOPIC_AUTHORIZATION_FAILED)
        return self._add_operations(result)

    def _may_create(self, name: str) -> bool:
        # A denial on the cluster is not logged, since permission on the topic is enough.
        if self._node.permits(self._context, AclOperation.CREATE, quietly=True):
            return True
        return self._node.permits(self._context, AclOperation.CREATE, AclPattern(AclResourceType.TOPIC, name))

    def _add_operations(self, result: MetadataResponseTopic) -> MetadataResponseTopic:
        """Return the result with the client's authorized operations, if the request asks for them."""
        if not self._includes_operations:
            return result
        # ``Topic.derive`` caches the result for all clients, so it must not be modified.
        result = copy(result)
        pattern = AclPattern(AclResourceType.TOPIC, result.name or "")
        result.topic_authorized_operations = authorized_operations(self._node, self._context, pattern)
        return result


def _describe_topic(topic: Topic, live: LiveBrokers) -> MetadataResponseTopic:
    """Describe a topic and its partitions for a client that can reach the ``live`` brokers."""
    partitions = []
    for index, partition in sorted(topic.partitions.items()):
        result = MetadataResponsePartition(
            partition_index=index,
            leader_id=partition.leader,
            leader_epoch=partition.leader_epoch,
            replica_nodes=partition.replicas,
            isr_nodes=partition.isr,
            offline_replicas=live.offline(partition),
        )
        if partition.leader not in live:
            result.error_code = int(ErrorCode.LEADER_NOT_AVAILABLE)
            result.leader_id = NO_LEADER
        partitions.append(result)
    return MetadataResponseTopic(
        name=topic.name, topic_id=topic.topic_id, is_internal=topic.name in INTERNAL_TOPICS, partitions=partitions
    )


def _describe_topic_v0(topic: Topic, live: LiveBrokers) -> MetadataResponseTopic:
    """Describe a topic for version 0, which omits unreachable replicas."""
    result = _describe_topic(topic, live)
    for partition in result.partitions:
        if not partition.error_code and any(replica not in live for replica in partition.replica_nodes):
            partition.error_code = int(ErrorCode.REPLICA_NOT_AVAILABLE)
        partition.replica_nodes = [replica for replica in partition.replica_nodes if replica in live]
        partition.isr_nodes = [replica for replica in partition.isr_nodes if replica in live]
    return result
