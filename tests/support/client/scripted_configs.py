"""Scripted nodes that respond to config requests."""

from __future__ import annotations

from collections.abc import Callable, Iterator

import pytest

from kafkaproto.client import Address
from kafkaproto.common.constants import BROKER_ENDPOINTS
from kafkaproto.messages import (
    DescribeConfigsRequest,
    DescribeConfigsResponse,
    IncrementalAlterConfigsResponse,
    MetadataResponse,
)
from kafkaproto.messages.base import Message
from kafkaproto.messages.describe_configs_response import (
    DescribeConfigsResourceResult,
    DescribeConfigsResult,
)
from kafkaproto.messages.incremental_alter_configs_response import AlterConfigsResourceResponse
from kafkaproto.messages.metadata_response import MetadataResponseTopic
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.frames import Request
from tests.support.client.scripted import (
    BROKER_APIS,
    CONTROLLER_APIS,
    ScriptedNode,
    build_cluster_response,
    serve_over_tcp,
)

# The lowest and highest version of each API.
CONFIG_APIS = {ApiKey.DESCRIBE_CONFIGS: (1, 4), ApiKey.INCREMENTAL_ALTER_CONFIGS: (0, 1)}
_LISTING_APIS = {ApiKey.LIST_GROUPS: (0, 5), ApiKey.LIST_CONFIG_RESOURCES: (0, 1)}

_CONTROLLER_ID = 3000
_FIRST_BROKER_ID = 1
_SECOND_BROKER_ID = 2


def make_describe_handler(
    *configs: DescribeConfigsResourceResult, error: int = ErrorCode.NONE
) -> Callable[[Request], Message]:
    """Return a DescribeConfigs handler that reports these configs for any resource."""

    def respond(request: Request) -> Message:
        assert isinstance(request.body, DescribeConfigsRequest)
        assert request.body.include_synonyms
        assert all(resource.configuration_keys is None for resource in request.body.resources)
        results = [
            DescribeConfigsResult(
                error_code=error,
                error_message="no",
                resource_type=resource.resource_type,
                resource_name=resource.resource_name,
                configs=list(configs),
            )
            for resource in request.body.resources
        ]
        return DescribeConfigsResponse(results=results)

    return respond


def echo_resource_names(request: Request) -> Message:
    """Respond to DescribeConfigs with one config for each resource, whose value is the resource's name."""
    assert isinstance(request.body, DescribeConfigsRequest)
    results = [
        DescribeConfigsResult(
            resource_type=resource.resource_type,
            resource_name=resource.resource_name,
            configs=[DescribeConfigsResourceResult(name="name", value=resource.resource_name)],
        )
        for resource in request.body.resources
    ]
    return DescribeConfigsResponse(results=results)


def make_alter_handler(error: int = ErrorCode.NONE, message: str | None = None) -> Callable[[Request], Message]:
    """Return an IncrementalAlterConfigs handler that reports this result for any resource."""

    def respond(request: Request) -> Message:
        results = [
            AlterConfigsResourceResponse(
                error_code=error,
                error_message=message,
                resource_type=resource.resource_type,
                resource_name=resource.resource_name,
            )
            for resource in request.body.resources
        ]
        return IncrementalAlterConfigsResponse(responses=results)

    return respond


class Cluster:
    """Scripted nodes for controller 3000 and the brokers 1 and 2, with the options that connect to them."""

    def __init__(self, controller: ScriptedNode, brokers: list[ScriptedNode], addresses: list[Address]) -> None:
        self.controller = controller
        self.first_broker, self.second_broker = brokers
        controller_address, first_address, _ = addresses
        self.at_controller = ("--bootstrap-controller", str(controller_address))
        self.at_broker = ("--bootstrap-server", str(first_address))
        self._install_default_handlers(*addresses)

    def _install_default_handlers(
        self, controller_address: Address, first_address: Address, second_address: Address
    ) -> None:
        """Make the nodes list the cluster and two topics, report no configs, and accept every change."""
        controller = self.controller
        brokers = (self.first_broker, self.second_broker)
        controller.handlers[ApiKey.DESCRIBE_CLUSTER] = build_cluster_response(
            _CONTROLLER_ID, (_CONTROLLER_ID, controller_address)
        )
        broker_endpoints = [(_FIRST_BROKER_ID, first_address), (_SECOND_BROKER_ID, second_address)]
        for broker in brokers:
            broker.handlers[ApiKey.DESCRIBE_CLUSTER] = build_cluster_response(
                _FIRST_BROKER_ID, *broker_endpoints, endpoint_type=BROKER_ENDPOINTS
            )
            broker.handlers[ApiKey.METADATA] = MetadataResponse(
                topics=[MetadataResponseTopic(name=name) for name in ("b", "a")]
            )
        for node in (controller, *brokers):
            node.handlers[ApiKey.INCREMENTAL_ALTER_CONFIGS] = make_alter_handler()
            node.handlers[ApiKey.DESCRIBE_CONFIGS] = make_describe_handler()


@pytest.fixture
def nodes() -> Iterator[Cluster]:
    controller = ScriptedNode(apis={**CONTROLLER_APIS, **CONFIG_APIS})
    brokers = [ScriptedNode(apis={**BROKER_APIS, **CONFIG_APIS, **_LISTING_APIS}) for _ in range(2)]
    with serve_over_tcp(controller, *brokers) as addresses:
        yield Cluster(controller, brokers, addresses)
