"""Metadata, key 3, versions 0–13, broker listener. KIP-4, KIP-516, KIP-700.

Errors of one topic, in this order:

1. TOPIC_AUTHORIZATION_FAILED (29) without DESCRIBE on the topic. A request for all topics omits it.
2. UNKNOWN_TOPIC_ID (100) for an id that no topic has.
3. INVALID_TOPIC_EXCEPTION (17) for an invalid name.
4. 29 again for a topic that would be created, without CREATE on it or on CLUSTER.
5. UNKNOWN_TOPIC_OR_PARTITION (3) for a topic that doesn't exist. It is created meanwhile if the client and
   auto.create.topics.enable allow that. Only real brokers create internal topics.

LEADER_NOT_AVAILABLE (5) for a partition whose leader the client cannot reach. In version 0, replicas that can't be
reached are left out, with REPLICA_NOT_AVAILABLE (9).

If a request has ids, names don't count; in versions 10 and 11 it gets INVALID_REQUEST (42). Topics are in the order of
the request, or of their creation. Kafka's order is that of a hash map.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from copy import copy

from kafkaproto.constants import METADATA_TOPIC, AclOperation, AclResourceType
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
from mockcontroller.broker_role.forwarding import build_forwarded_request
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
from mockcontroller.metadata.acls import AclPattern
from mockcontroller.metadata.topics import Topic
from mockcontroller.options.configs import check_topic_name
from mockcontroller.state.node import NodeState

IDS_FIRST_VERSION, IDS_COUNT_FROM_VERSION = 10, 12
_CREATION_VERSION, _CREATION_TIMEOUT_MS = 7, 30_000
_DEFAULT = -1
_MAX_TOPICS_AT_ONCE = 8
"""A response with more topics is built in slices."""


@reads(ApiKey.METADATA, listener="broker")
def metadata(node: NodeState, context: RequestContext) -> ReadResult | DeferredResult:
    """Where brokers and partitions are."""
    request, version = context.request.body, context.request.api_version
    assert isinstance(request, MetadataRequest)
    requested = request.topics
    if IDS_FIRST_VERSION <= version < IDS_COUNT_FROM_VERSION and any(
        topic.topic_id != ZERO_UUID for topic in requested or ()
    ):
        text = f"topic ids require version {IDS_COUNT_FROM_VERSION}"
        return ReadResult(error_response(node.schema_set, context.request, ErrorCode.INVALID_REQUEST, text))
    view = MetadataCache(node, context)
    found = _Topics(node, context, view, request)
    wants_all = requested is None or (version == 0 and not requested)
    topics = found.all_of_them() if wants_all else found.named(requested or [])
    response = MetadataResponse(
        brokers=[
            MetadataResponseBroker(
                node_id=broker_id, host=there.host, port=there.port, rack=node.committed.brokers[broker_id].rack
            )
            for broker_id, there in view.alive.items()
        ],
        cluster_id=node.cluster_id,
        controller_id=view.controller_id,
    )
    if request.include_cluster_authorized_operations:
        response.cluster_authorized_operations = authorized_operations(node, context)

    def finish(_: NodeState, described: Iterable[MetadataResponseTopic | None]) -> ReadResult:
        response.topics = list(filter(None, described))
        return ReadResult(response, beside=_creation(context, found.missing) if found.missing else None)

    if len(node.committed.topics if wants_all else requested or ()) <= _MAX_TOPICS_AT_ONCE:
        return finish(node, topics)
    return DeferredResult(lambda: collect_paced(topics), finish)


def _creation(context: RequestContext, names: list[str]) -> RequestContext:
    topics = [CreatableTopic(name=name, num_partitions=_DEFAULT, replication_factor=_DEFAULT) for name in names]
    request = CreateTopicsRequest(topics=topics, timeout_ms=_CREATION_TIMEOUT_MS)
    return build_forwarded_request(context, request, _CREATION_VERSION)


class _Topics:
    """The topics of one response. ``missing`` are those to auto-create."""

    def __init__(self, node: NodeState, context: RequestContext, view: MetadataCache, request: MetadataRequest) -> None:
        self.missing: list[str] = []
        self._node = node
        self._context = context
        self._view = view
        self._request = request
        self._auto_creates = request.allow_auto_topic_creation and node.config.configs.auto_creates_topics
        self._describe = _describe_topic if context.request.api_version else _describe_topic_v0

    def all_of_them(self) -> Iterator[MetadataResponseTopic | None]:
        """``None`` stands for a topic that the client may not see."""
        node, topics = self._node, list(self._node.committed.topics.all())
        if node.authorizer is None and not self._request.include_topic_authorized_operations:
            describe, live = self._describe, self._view.live
            return (topic.derive(describe, live) for topic in topics)
        return (
            self._described(topic) if may_describe(node, self._context, topic.name, quietly=True) else None
            for topic in topics
        )

    def named(self, asked: list[MetadataRequestTopic]) -> Iterator[MetadataResponseTopic]:
        topics = self._node.committed.topics
        ids = dict.fromkeys(topic.topic_id for topic in asked if topic.topic_id != ZERO_UUID)
        if not ids:
            yield from map(self._named, dict.fromkeys(topic.name or "" for topic in asked))
        for topic_id in ids:
            if topic_id not in topics:
                yield MetadataResponseTopic(name=None, topic_id=topic_id, error_code=int(ErrorCode.UNKNOWN_TOPIC_ID))
            elif may_describe(self._node, self._context, topics[topic_id]):
                yield self._named(topics[topic_id])
            else:
                code = int(ErrorCode.TOPIC_AUTHORIZATION_FAILED)
                yield MetadataResponseTopic(name=None, topic_id=topic_id, error_code=code)

    def _named(self, name: str) -> MetadataResponseTopic:
        if not may_describe(self._node, self._context, name):
            return MetadataResponseTopic(name=name, error_code=int(ErrorCode.TOPIC_AUTHORIZATION_FAILED))
        if existing := self._node.committed.topics.find(name):
            return self._described(existing)
        topic = MetadataResponseTopic(name=name)
        if check_topic_name(name) is not None:
            topic.error_code = int(ErrorCode.INVALID_TOPIC_EXCEPTION)
        elif not self._auto_creates or name in {METADATA_TOPIC, *INTERNAL_TOPICS}:
            topic.error_code = int(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
        elif self._may_create(name):
            self.missing.append(name)
            topic.error_code = int(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
        else:
            topic.error_code = int(ErrorCode.TOPIC_AUTHORIZATION_FAILED)
        return self._with_operations(topic)

    def _may_create(self, name: str) -> bool:
        node, context = self._node, self._context
        return node.permits(context, AclOperation.CREATE, quietly=True) or node.permits(
            context, AclOperation.CREATE, AclPattern(AclResourceType.TOPIC, name)
        )

    def _described(self, topic: Topic) -> MetadataResponseTopic:
        return self._with_operations(topic.derive(self._describe, self._view.live))

    def _with_operations(self, topic: MetadataResponseTopic) -> MetadataResponseTopic:
        if self._request.include_topic_authorized_operations:
            topic = copy(topic)
            pattern = AclPattern(AclResourceType.TOPIC, topic.name or "")
            topic.topic_authorized_operations = authorized_operations(self._node, self._context, pattern)
        return topic


def _describe_topic(topic: Topic, live: LiveBrokers) -> MetadataResponseTopic:
    unavailable = int(ErrorCode.LEADER_NOT_AVAILABLE)
    partitions = [
        MetadataResponsePartition(
            partition_index=index,
            error_code=0 if partition.leader in live else unavailable,
            leader_id=partition.leader if partition.leader in live else NO_LEADER,
            leader_epoch=partition.leader_epoch,
            replica_nodes=partition.replicas,
            isr_nodes=partition.isr,
            offline_replicas=live.offline(partition),
        )
        for index, partition in sorted(topic.partitions.items())
    ]
    return MetadataResponseTopic(
        name=topic.name, topic_id=topic.topic_id, is_internal=topic.name in INTERNAL_TOPICS, partitions=partitions
    )


def _describe_topic_v0(topic: Topic, live: LiveBrokers) -> MetadataResponseTopic:
    described = _describe_topic(topic, live)
    for partition in described.partitions:
        if not partition.error_code and any(replica not in live for replica in partition.replica_nodes):
            partition.error_code = int(ErrorCode.REPLICA_NOT_AVAILABLE)
        partition.replica_nodes = [replica for replica in partition.replica_nodes if replica in live]
        partition.isr_nodes = [replica for replica in partition.isr_nodes if replica in live]
    return described
