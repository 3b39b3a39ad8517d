"""Builds and sends requests that alter and describe configs."""

from __future__ import annotations

from collections.abc import Iterable

from kafkaproto.common.constants import ConfigOperation, ConfigResourceType
from kafkaproto.kraft.metadata.configs import Resource
from kafkaproto.kraft.metadata.log import PendingBatch
from kafkaproto.messages import (
    AlterConfigsRequest,
    AlterConfigsResponse,
    ConfigRecord,
    DescribeConfigsRequest,
    DescribeConfigsResponse,
    IncrementalAlterConfigsRequest,
    IncrementalAlterConfigsResponse,
)
from kafkaproto.messages import alter_configs_request as legacy
from kafkaproto.messages.describe_configs_request import DescribeConfigsResource
from kafkaproto.messages.describe_configs_response import DescribeConfigsResourceResult, DescribeConfigsResult
from kafkaproto.messages.incremental_alter_configs_request import AlterableConfig, AlterConfigsResource
from kafkaproto.protocol.error_codes import ErrorCode
from tests.support.mocks.controller_harness import Peer

TOPIC = ConfigResourceType.TOPIC
BROKER = ConfigResourceType.BROKER
LOGGER = ConfigResourceType.BROKER_LOGGER
METRICS = ConfigResourceType.CLIENT_METRICS
GROUP = ConfigResourceType.GROUP

# Config types as DescribeConfigs encodes them.
INT_TYPE = 3
LIST_TYPE = 7

SET = ConfigOperation.SET
DELETE = ConfigOperation.DELETE
APPEND = ConfigOperation.APPEND
SUBTRACT = ConfigOperation.SUBTRACT
UNKNOWN_OPERATION = 9

NODE_NAME = "3000"
"""The resource name of the controller under test, which has the default node id."""
UNKNOWN_NODE_NAME = "7"
BROKER_DEFAULTS_NAME = ""
BROKER_DEFAULTS = Resource(BROKER, BROKER_DEFAULTS_NAME)
"""The resource that holds the default configs of all brokers."""
CANARY = "canary-7f31"
"""A secret value, which no output may contain."""

Change = tuple[str, str | None, int]
"""A config's name, its value, and the operation."""


def build_resource(resource_type: int, name: str, *changes: Change) -> AlterConfigsResource:
    """Build one resource of an IncrementalAlterConfigs request."""
    configs = [AlterableConfig(name=key, value=value, config_operation=operation) for key, value, operation in changes]
    return AlterConfigsResource(resource_type=resource_type, resource_name=name, configs=configs)


async def alter_resources(
    peer: Peer, *resources: AlterConfigsResource, validate_only: bool = False, **context_options: object
) -> list[tuple[int, str | None]]:
    """Send IncrementalAlterConfigs, and return each resource's error code and message."""
    request = IncrementalAlterConfigsRequest(resources=list(resources), validate_only=validate_only)
    response = await peer.send(IncrementalAlterConfigsResponse, request, version=1, **context_options)
    return [(result.error_code, result.error_message) for result in response.responses]


async def alter_configs(peer: Peer, resource_type: int, name: str, *changes: Change, **options: object) -> int:
    """Send IncrementalAlterConfigs for one resource, and return its error code."""
    (result,) = await alter_resources(peer, build_resource(resource_type, name, *changes), **options)
    error_code, _ = result
    return error_code


async def replace_configs(peer: Peer, resource_type: int, name: str, configs: Iterable[tuple[str, str | None]]) -> int:
    """Send the legacy AlterConfigs, which replaces all configs of a resource, and return the error code."""
    entries = [legacy.AlterableConfig(name=key, value=value) for key, value in configs]
    request = AlterConfigsRequest(
        resources=[legacy.AlterConfigsResource(resource_type=resource_type, resource_name=name, configs=entries)]
    )
    response = await peer.send(AlterConfigsResponse, request, version=2)
    (result,) = response.responses
    return result.error_code


async def describe_configs(
    peer: Peer, resource_type: int, name: str, keys: list[str] | None = None, **context_options: object
) -> DescribeConfigsResult:
    """Send DescribeConfigs for one resource, with synonyms, and return its result."""
    requested = DescribeConfigsResource(resource_type=resource_type, resource_name=name, configuration_keys=keys)
    request = DescribeConfigsRequest(resources=[requested], include_synonyms=True)
    response = await peer.send(DescribeConfigsResponse, request, version=4, **context_options)
    (result,) = response.results
    return result


def get_configs(peer: Peer, owner: Resource = BROKER_DEFAULTS) -> dict[str, str]:
    """Return the committed dynamic configs of a resource."""
    return dict(peer.controller.state.committed.configs.get(owner, {}))


async def describe_by_name(
    peer: Peer, resource_type: int, name: str, keys: list[str] | None = None
) -> dict[str, DescribeConfigsResourceResult]:
    """Describe one resource, and return its config entries by name."""
    result = await describe_configs(peer, resource_type, name, keys)
    assert result.error_code == ErrorCode.NONE
    return {entry.name: entry for entry in result.configs}


def list_synonyms(entry: DescribeConfigsResourceResult) -> list[tuple[str, str | None, int]]:
    """Return the name, value and source of each synonym of a described config."""
    return [(synonym.name, synonym.value, synonym.source) for synonym in entry.synonyms]


async def set_config(peer: Peer, resource_type: int, name: str, key: str, value: str | None, **options: object) -> int:
    """Set one config with IncrementalAlterConfigs, and return the error code."""
    return await alter_configs(peer, resource_type, name, (key, value, SET), **options)


async def store_unchecked(peer: Peer, resource_type: int, name: str, key: str, value: str) -> None:
    """Write a config into the log without validating it, as an older controller may have done."""
    record = ConfigRecord(resource_type=resource_type, resource_name=name, name=key, value=value)
    await peer.controller.append(PendingBatch.data(record))
