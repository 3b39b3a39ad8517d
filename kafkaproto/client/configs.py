"""Calls that describe and alter configs and logger levels (KIP-339, KIP-412).

Brokers, topics, groups and subscriptions to client metrics have configs.

The configs of one broker are read from that broker, and changed through it. With bootstrap controllers, the active
controller changes them, for any broker that is registered. Loggers are read and changed at their own node.

A call sends the requests for different nodes at the same time.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from functools import partial
from operator import attrgetter
from typing import TypeVar

from kafkaproto.client.cluster_description import BROKERS
from kafkaproto.client.config import format_value
from kafkaproto.client.config_views import ConfigChange, ConfigEntry, EntryConverter, Resource
from kafkaproto.client.connection import Connection
from kafkaproto.client.errors import ClientError, ConfigError, UnsupportedByServerError
from kafkaproto.client.item_calls import Connect, call_for_groups, find_error, order_by_name
from kafkaproto.client.record_limit import split_by_records
from kafkaproto.client.redaction import redact_messages, select_secret_names
from kafkaproto.client.router import RequestRouter
from kafkaproto.common.constants import MIN_INSYNC_REPLICAS, ConfigOperation, ConfigResourceType
from kafkaproto.messages import (
    DescribeConfigsRequest,
    DescribeConfigsResponse,
    IncrementalAlterConfigsRequest,
    IncrementalAlterConfigsResponse,
)
from kafkaproto.messages.describe_configs_request import DescribeConfigsResource
from kafkaproto.messages.incremental_alter_configs_request import AlterableConfig, AlterConfigsResource

_SOURCES_FIRST_VERSION = 1
"""DescribeConfigs 0 returns neither sources nor synonyms."""

_RESOURCES_PER_READ = 1_000
"""A topic takes about 3 kB of a response. A node also serves other clients between the requests of one call."""

Changes = Sequence[ConfigChange] | Mapping[str, str | int | float | bool | None]
"""The changes of one resource. A mapping sets its values, and deletes the configs whose value is ``None``."""

K = TypeVar("K", bound=Resource | str)
"""The type by which a caller names resources, which is also the key of their results."""

_Key = tuple[int, str]
"""The type and name of a resource, as a request and its response have them."""
_get_key = attrgetter("resource_type", "resource_name")
_TOPIC = int(ConfigResourceType.TOPIC)
_NODE_TYPES = (ConfigResourceType.BROKER, ConfigResourceType.BROKER_LOGGER)


async def describe_configs(
    router: RequestRouter, resources: Iterable[K]
) -> dict[K, Sequence[ConfigEntry] | ClientError]:
    """Return the configs of each resource, ordered by name, or its error."""
    keys = {resource: _build_key(resource) for resource in resources}
    groups = [
        (_choose_connect(router, node_id), node_keys[start : start + _RESOURCES_PER_READ])
        for node_id, node_keys in _group_by_node(keys.values(), own_types=_NODE_TYPES).items()
        for start in range(0, len(node_keys), _RESOURCES_PER_READ)
    ]
    results = await call_for_groups(router, "DescribeConfigs", groups, _read_configs, writes=False)
    return {resource: results[key] for resource, key in keys.items()}


async def alter_configs(
    router: RequestRouter, changes: Mapping[K, Changes], *, validate_only: bool = False
) -> dict[K, ClientError | None]:
    """Apply the changes of each resource atomically, and return its error."""
    api = "IncrementalAlterConfigs"
    keys = {resource: _build_key(resource) for resource in changes}
    configs: dict[_Key, list[AlterableConfig]] = {}
    for resource, key in keys.items():
        if key in configs:
            raise ConfigError("resource", f"the topic {key[1]!r} is given both by its name and as a Resource")
        configs[key] = _build_changes(changes[resource])

    async def send(connection: Connection, pending: Sequence[_Key], deadline: float) -> Sequence[ClientError | None]:
        request = IncrementalAlterConfigsRequest(
            resources=[
                AlterConfigsResource(resource_type=key[0], resource_name=key[1], configs=configs[key])
                for key in pending
            ],
            validate_only=validate_only,
        )
        response = await connection.request(request, IncrementalAlterConfigsResponse, deadline)
        _redact_error_messages(response, configs)
        errors = {_get_key(result): find_error(api, result, connection) for result in response.responses}
        return order_by_name(api, pending, errors, connection)

    # The active controller can change any broker's configs, but only a node itself can change its loggers.
    own_types = _NODE_TYPES if router.endpoint_type == BROKERS else (ConfigResourceType.BROKER_LOGGER,)
    groups = [
        (_choose_connect(router, node_id), request_keys)
        for node_id, node_keys in _group_by_node(configs, own_types).items()
        for request_keys in split_by_records(node_keys, lambda key: _count_records(configs[key]))
    ]
    results = await call_for_groups(router, api, groups, send, writes=not validate_only)
    return {resource: results[key] for resource, key in keys.items()}


async def _read_configs(
    connection: Connection, keys: Sequence[_Key], deadline: float
) -> Sequence[Sequence[ConfigEntry] | ClientError]:
    api = "DescribeConfigs"
    if connection.version_of(DescribeConfigsRequest) < _SOURCES_FIRST_VERSION:
        raise UnsupportedByServerError(connection.address, api, "it does not return config sources")
    resources = [
        DescribeConfigsResource(resource_type=resource_type, resource_name=name, configuration_keys=None)
        for resource_type, name in keys
    ]
    request = DescribeConfigsRequest(resources=resources, include_synonyms=True)
    response = await connection.read(request, DescribeConfigsResponse, deadline)

    converter = EntryConverter()
    results = {
        _get_key(result): find_error(api, result, connection) or converter.convert(result.configs)
        for result in response.results
    }
    return order_by_name(api, keys, results, connection)


def _build_key(resource: Resource | str) -> _Key:
    if isinstance(resource, str):
        return _TOPIC, resource
    return int(resource.type), resource.name


def _group_by_node(keys: Iterable[_Key], own_types: Collection[int]) -> dict[int | None, list[_Key]]:
    """Return the distinct keys by the id of the node that handles them.

    A node handles its own resources of the ``own_types``. The id ``None`` stands for the node that accepts changes.
    """
    groups: defaultdict[int | None, list[_Key]] = defaultdict(list)
    for key in dict.fromkeys(keys):
        resource_type, name = key
        try:
            # An empty name stands for the defaults of all brokers.
            node_id = int(name) if name and resource_type in own_types else None
        except ValueError:
            raise ConfigError("resource", f"the name of a broker is its id, not {name!r}") from None
        groups[node_id].append(key)
    return groups


def _choose_connect(router: RequestRouter, node_id: int | None) -> Connect:
    return router.connect_for_writing if node_id is None else partial(router.connect_to_listed, node_id)


def _count_records(configs: Iterable[AlterableConfig]) -> int:
    # A change of min.insync.replicas also writes a record that clears the eligible leader replicas.
    return sum([2 if config.name == MIN_INSYNC_REPLICAS else 1 for config in configs])


def _build_changes(changes: Changes) -> list[AlterableConfig]:
    if not isinstance(changes, Mapping):
        return [
            AlterableConfig(name=change.name, config_operation=change.operation, value=change.value)
            for change in changes
        ]
    set_code, delete_code = int(ConfigOperation.SET), int(ConfigOperation.DELETE)
    return [
        AlterableConfig(name=name, config_operation=delete_code, value=None)
        if value is None
        else AlterableConfig(name=name, config_operation=set_code, value=format_value(value))
        for name, value in changes.items()
    ]


def _redact_error_messages(
    response: IncrementalAlterConfigsResponse, configs: Mapping[_Key, Sequence[AlterableConfig]]
) -> None:
    """Hide the resources' secret config values in the error messages of the response, in place."""

    def list_secrets(key: _Key) -> list[str | None]:
        names = select_secret_names((config.name for config in configs[key]), ConfigResourceType(key[0]))
        return [config.value for config in configs[key] if config.name in names]

    failures = [result for result in response.responses if result.error_message and _get_key(result) in configs]
    secrets = map(list_secrets, map(_get_key, failures))
    redact_messages(failures, secrets)
