"""Scripted nodes that respond to config requests."""

from __future__ import annotations

from collections.abc import Callable, Iterator

import pytest

from kafkaproto.client import Address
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
from kafkaproto.protocol.frames import Request
from tests.unit.client.scripted import BROKER_APIS, CONTROLLER_APIS, ScriptedNode, cluster, tcp_nodes

CONFIG_APIS = {32: (1, 4), 44: (0, 1)}


def described(*configs: DescribeConfigsResourceResult, error: int = 0) -> Callable[[Request], Message]:
    def answer(request: Request) -> Message:
        assert isinstance(request.body, DescribeConfigsRequest)
        (one,) = request.body.resources
        assert request.body.include_synonyms
        assert one.configuration_keys is None
        return DescribeConfigsResponse(
            results=[
                DescribeConfigsResult(
                    error_code=error, error_message="no", resource_type=one.resource_type,
                    resource_name=one.resource_name, configs=list(configs),
                )
            ]
        )  # fmt: skip

    return answer


def altered(error: int = 0, message: str | None = None) -> Message:
    return IncrementalAlterConfigsResponse(
        responses=[AlterConfigsResourceResponse(error_code=error, error_message=message, resource_type=4)]
    )


class Cluster:
    """A controller 3000 with the brokers 1 and 2; each a node by script."""

    def __init__(self, controller: ScriptedNode, brokers: list[ScriptedNode], addresses: list[Address]) -> None:
        self.controller, self.first, self.second = controller, *brokers
        self.at_controller = ("--bootstrap-controller", str(addresses[0]))
        self.at_broker = ("--bootstrap-server", str(addresses[1]))
        controller.handlers[60] = cluster(3000, (3000, addresses[0]))
        for one in brokers:
            one.handlers[60] = cluster(1, (1, addresses[1]), (2, addresses[2]), endpoint_type=1)
            one.handlers[3] = MetadataResponse(topics=[MetadataResponseTopic(name=name) for name in ("b", "a")])
        for node in (controller, *brokers):
            node.handlers[44] = altered()
            node.handlers[32] = described()


@pytest.fixture
def nodes() -> Iterator[Cluster]:
    controller = ScriptedNode(apis={**CONTROLLER_APIS, **CONFIG_APIS})
    brokers = [ScriptedNode(apis={**BROKER_APIS, **CONFIG_APIS, 16: (0, 5), 74: (0, 1)}) for _ in range(2)]
    with tcp_nodes(controller, *brokers) as addresses:
        yield Cluster(controller, brokers, addresses)
