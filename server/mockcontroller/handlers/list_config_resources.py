"""ListConfigResources, key 74, versions 0–1, broker listener. KIP-714, KIP-1142.

Version 0 lists subscriptions to client metrics alone. Later the request names types of resources; none means all.
Topics, brokers and their loggers are listed with or without configs, groups and subscriptions only with some. Errors:

1. CLUSTER_AUTHORIZATION_FAILED (31) without DESCRIBE_CONFIGS on CLUSTER.
2. UNSUPPORTED_VERSION (35) for a type that doesn't exist.
"""

from __future__ import annotations

from collections.abc import Iterable

from kafkaproto.constants import AclOperation, ConfigResourceType
from kafkaproto.messages import ListConfigResourcesRequest, ListConfigResourcesResponse
from kafkaproto.messages.list_config_resources_response import ConfigResource
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.broker_role.metadata_cache import MetadataCache
from mockcontroller.decisions.results import ReadResult
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.registry import reads
from mockcontroller.state.node import NodeState


@reads(ApiKey.LIST_CONFIG_RESOURCES, operation=AclOperation.DESCRIBE_CONFIGS, listener="broker")
def list_config_resources(node: NodeState, context: RequestContext) -> ReadResult:
    """List the resources that have or can have configs."""
    request = context.request.body
    assert isinstance(request, ListConfigResourcesRequest)
    if context.request.api_version == 0:
        types: Iterable[int] = (ConfigResourceType.CLIENT_METRICS,)
    else:
        types = request.resource_types or ConfigResourceType
    if not set(types) <= set(ConfigResourceType):
        return ReadResult(ListConfigResourcesResponse(error_code=int(ErrorCode.UNSUPPORTED_VERSION)))
    brokers = [str(broker_id) for broker_id in MetadataCache(node, context).alive]
    there: dict[int, Iterable[str]] = {
        ConfigResourceType.TOPIC: node.committed.topics.names(),
        ConfigResourceType.BROKER: brokers,
        ConfigResourceType.BROKER_LOGGER: brokers,
    }
    found = [
        ConfigResource(resource_name=name, resource_type=int(kind))
        for kind in dict.fromkeys(types)
        for name in there.get(kind, (config.name for config in node.committed.configs if config.type == kind))
    ]
    return ReadResult(ListConfigResourcesResponse(config_resources=found))
