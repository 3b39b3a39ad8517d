"""ListConfigResources, key 74, versions 0–1, broker listener. KIP-714, KIP-1142.

Version 0 lists only client metrics subscriptions. From version 1 on the request names resource types, and an empty list
selects all types. Topics, brokers and broker loggers are always listed. Groups and subscriptions are listed only if
they have configs. Errors:

1. CLUSTER_AUTHORIZATION_FAILED (31) without DESCRIBE_CONFIGS on CLUSTER.
2. UNSUPPORTED_VERSION (35) for an unknown resource type.
"""

from __future__ import annotations

from collections.abc import Iterable

from kafkaproto.common.constants import AclOperation, ConfigResourceType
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

    resource_types: list[int]
    if context.request.api_version == 0:
        resource_types = [ConfigResourceType.CLIENT_METRICS]
    else:
        resource_types = request.resource_types or list(ConfigResourceType)
    if not set(resource_types).issubset(ConfigResourceType):
        return ReadResult(ListConfigResourcesResponse(error_code=int(ErrorCode.UNSUPPORTED_VERSION)))

    resources = []
    for resource_type in dict.fromkeys(resource_types):
        for name in _list_names(node, context, resource_type):
            resources.append(ConfigResource(resource_name=name, resource_type=int(resource_type)))
    return ReadResult(ListConfigResourcesResponse(config_resources=resources))


def _list_names(node: NodeState, context: RequestContext, resource_type: int) -> Iterable[str]:
    if resource_type == ConfigResourceType.TOPIC:
        return node.committed.topics.names()
    if resource_type in (ConfigResourceType.BROKER, ConfigResourceType.BROKER_LOGGER):
        return [str(broker_id) for broker_id in MetadataCache(node, context).alive]
    return [resource.name for resource in node.committed.configs.list_resources(resource_type)]
