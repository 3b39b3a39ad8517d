"""Builds and sends requests that alter and describe configs."""

from __future__ import annotations

from collections.abc import Iterable

from kafkaproto.messages import (
    AlterConfigsRequest,
    AlterConfigsResponse,
    DescribeConfigsRequest,
    DescribeConfigsResponse,
    IncrementalAlterConfigsRequest,
    IncrementalAlterConfigsResponse,
)
from kafkaproto.messages import alter_configs_request as legacy
from kafkaproto.messages.describe_configs_request import DescribeConfigsResource
from kafkaproto.messages.describe_configs_response import DescribeConfigsResult
from kafkaproto.messages.incremental_alter_configs_request import AlterableConfig, AlterConfigsResource
from mockcontroller.metadata.configs import Resource
from tests.unit.controller.harness import Peer

TOPIC, BROKER, LOGGER, METRICS = 2, 4, 8, 16
SET, DELETE, APPEND, SUBTRACT = 0, 1, 2, 3
NONE, FAILED, UNKNOWN_TOPIC, INVALID_TOPIC, DENIED_TOPIC, DENIED, UNSUPPORTED = 0, -1, 3, 17, 29, 31, 35
INVALID_CONFIG, NOT_CONTROLLER, INVALID_REQUEST, NO_BROKER = 40, 41, 42, 102
DEFAULT = Resource(BROKER, "")
CANARY = "canary-7f31"

Change = tuple[str, str | None, int]


def resource(kind: int, name: str, *changes: Change) -> AlterConfigsResource:
    configs = [AlterableConfig(name=key, value=value, config_operation=operation) for key, value, operation in changes]
    return AlterConfigsResource(resource_type=kind, resource_name=name, configs=configs)


async def altered(
    peer: Peer, *resources: AlterConfigsResource, validate_only: bool = False, **more: object
) -> list[tuple[int, str | None]]:
    request = IncrementalAlterConfigsRequest(resources=list(resources), validate_only=validate_only)
    answer = await peer.ask(IncrementalAlterConfigsResponse, request, 1, **more)
    return [(one.error_code, one.error_message) for one in answer.responses]


async def alter(peer: Peer, kind: int, name: str, *changes: Change, **more: object) -> int:
    (found,) = await altered(peer, resource(kind, name, *changes), **more)  # type: ignore[arg-type]
    return found[0]


async def replace_all(peer: Peer, kind: int, name: str, configs: Iterable[tuple[str, str | None]]) -> int:
    made = [legacy.AlterableConfig(name=key, value=value) for key, value in configs]
    request = AlterConfigsRequest(
        resources=[legacy.AlterConfigsResource(resource_type=kind, resource_name=name, configs=made)]
    )
    (found,) = (await peer.ask(AlterConfigsResponse, request, 2)).responses
    return found.error_code


async def described(
    peer: Peer, kind: int, name: str, keys: list[str] | None = None, **more: object
) -> DescribeConfigsResult:
    asked = DescribeConfigsResource(resource_type=kind, resource_name=name, configuration_keys=keys)
    request = DescribeConfigsRequest(resources=[asked], include_synonyms=True)
    (found,) = (await peer.ask(DescribeConfigsResponse, request, 4, **more)).results
    return found


def values(peer: Peer, owner: Resource = DEFAULT) -> dict[str, str]:
    return dict(peer.controller.state.committed.configs.get(owner, {}))
