"""DescribeProducers, key 61, broker listener."""

from __future__ import annotations

from kafkaproto.common.constants import AclOperation, ConfigResourceType
from kafkaproto.kraft.metadata.configs import Resource
from kafkaproto.messages import DescribeProducersRequest, DescribeProducersResponse
from kafkaproto.messages.describe_producers_request import TopicRequest
from kafkaproto.messages.describe_producers_response import PartitionResponse, TopicResponse
from kafkaproto.protocol.api_keys import ApiKey
from mockcontroller.broker_role.replicas import TopicAccess, respond_paced
from mockcontroller.decisions.configs.changes import check_name
from mockcontroller.decisions.results import DeferredResult, ReadResult
from mockcontroller.exchange.api_error import ApiError
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.exchange.response_limit import ResponseBudget
from mockcontroller.handlers.registry import reads
from mockcontroller.state.node import NodeState


@reads(ApiKey.DESCRIBE_PRODUCERS, listener="broker")
def describe_producers(node: NodeState, context: RequestContext) -> ReadResult | DeferredResult:
    """Report that each partition has no active producers."""
    request = context.request.body
    assert isinstance(request, DescribeProducersRequest)
    budget = ResponseBudget(node.schema_set, context)

    def describe_topic(topic: TopicRequest) -> TopicResponse:
        access = TopicAccess(node, context, topic.name, AclOperation.READ)
        message = None
        try:
            check_name(Resource(ConfigResourceType.TOPIC, topic.name))
        except ApiError as error:
            # An invalid name takes precedence over a missing permission.
            access.error_code = int(error.code)
            message = error.text
        else:
            if access.error_code:
                message = "the principal may not read this topic"
            elif access.topic is None:
                message = f"topic {topic.name} does not exist"

        results = []
        for index in topic.partition_indexes:
            code = access.check_replica(index, leader_only=False)
            results.append(PartitionResponse(partition_index=index, error_code=code, error_message=message))
        budget.add(results)
        return TopicResponse(name=topic.name, partitions=results)

    return respond_paced(map(describe_topic, request.topics), lambda topics: DescribeProducersResponse(topics=topics))
