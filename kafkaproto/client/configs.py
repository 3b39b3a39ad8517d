"""Calls that describe and alter configs and logger levels (KIP-339, KIP-412).

Brokers, topics, groups and subscriptions to client metrics have configs.

The configs of one broker are read from that broker, and changed through it. With bootstrap controllers, the active
controller changes them, for any broker that is registered. Loggers are read and changed at their own node.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, fields

from kafkaproto.client.cluster_description import BROKERS
from kafkaproto.client.config import format_value
from kafkaproto.client.connection import Connection, check
from kafkaproto.client.errors import AdminError, ConfigError, ProtocolError, UnsupportedByServerError
from kafkaproto.client.router import RequestRouter
from kafkaproto.common.constants import ConfigOperation, ConfigResourceType, ConfigSource
from kafkaproto.messages import (
    DescribeConfigsRequest,
    DescribeConfigsResponse,
    IncrementalAlterConfigsRequest,
    IncrementalAlterConfigsResponse,
)
from kafkaproto.messages.describe_configs_request import DescribeConfigsResource
from kafkaproto.messages.describe_configs_response import DescribeConfigsResourceResult
from kafkaproto.messages.incremental_alter_configs_request import AlterableConfig, AlterConfigsResource
from kafkaproto.protocol.error_codes import ErrorCode

_FINAL_ERRORS = (ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,)
"""Kafka counts this error as retriable, but here it means that the topic does not exist."""
_SOURCES_FIRST_VERSION = 1
"""DescribeConfigs 0 returns neither sources nor synonyms."""

_ConfigValues = Mapping[str, str | int | float | bool | None]


@dataclass(frozen=True, slots=True)
class Resource:
    """An entity that has configs or loggers, such as a topic or a broker.

    The name of a broker is its id, or empty for the defaults of all brokers.
    """

    type: ConfigResourceType
    name: str


class _RedactedRepr:
    """A mixin for the config dataclasses, whose repr hides a value that may be secret."""

    __slots__ = ()

    def __repr__(self) -> str:
        from kafkaproto.schema.secrets import HIDDEN, has_url_password, is_open

        # Every subclass is a dataclass, which the type checker can't know.
        values = {field.name: getattr(self, field.name) for field in fields(self)}  # type: ignore[arg-type]
        if values["value"] is not None:
            may_be_secret = values.get("is_sensitive") or not is_open(values["name"])
            if may_be_secret or has_url_password(values["value"]):
                values["value"] = HIDDEN

        arguments = ", ".join(f"{name}={value!r}" for name, value in values.items())
        return f"{type(self).__name__}({arguments})"


@dataclass(frozen=True, slots=True, repr=False)
class Synonym(_RedactedRepr):
    """The value of a config from one source. The first of a config's synonyms is in effect."""

    name: str
    value: str | None
    source: ConfigSource


@dataclass(frozen=True, slots=True, repr=False)
class ConfigEntry(_RedactedRepr):
    """A config as the server returns it. The server omits the value of a sensitive config."""

    name: str
    value: str | None
    source: ConfigSource
    is_sensitive: bool
    is_read_only: bool
    synonyms: tuple[Synonym, ...]


@dataclass(frozen=True, slots=True, repr=False)
class ConfigChange(_RedactedRepr):
    """A change of a config. ``value`` is ``None`` only for DELETE."""

    name: str
    value: str | None
    operation: ConfigOperation = ConfigOperation.SET


def _build_changes(changes: Sequence[ConfigChange] | _ConfigValues) -> list[AlterableConfig]:
    """Return the changes for a request. A mapping sets its values, and deletes the configs whose value is ``None``."""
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


def _to_resource(resource: Resource | str) -> Resource:
    return Resource(ConfigResourceType.TOPIC, resource) if isinstance(resource, str) else resource


def select_secret_names(names: Iterable[str], resource_type: ConfigResourceType) -> set[str]:
    """Return the names of the sensitive and unknown configs among these."""
    from kafkaproto.schema.secrets import is_open

    return {name for name in names if not is_open(name, resource_type)}


def redact_values(text: str, values: Iterable[str | None]) -> str:
    """Redact the secret values that a server's error message repeats."""
    from kafkaproto.schema.secrets import HIDDEN

    secrets = {value for value in values if value and value in text}
    # A value may be a prefix of another, so the longest is hidden first.
    for secret in sorted(secrets, key=len, reverse=True):
        # Only whole words are hidden, since a short value may also be part of an unrelated word.
        text = re.sub(rf"(?<!\w){re.escape(secret)}(?!\w)", HIDDEN, text)
    return text


def _convert_config(config: DescribeConfigsResourceResult) -> ConfigEntry:
    return ConfigEntry(
        name=config.name,
        value=config.value,
        source=ConfigSource(config.config_source),
        is_sensitive=config.is_sensitive,
        is_read_only=config.read_only,
        synonyms=tuple(
            Synonym(synonym.name, synonym.value, ConfigSource(synonym.source)) for synonym in config.synonyms
        ),
    )


async def describe_configs(router: RequestRouter, resource: Resource | str) -> Sequence[ConfigEntry]:
    """Return all configs of the resource, ordered by name."""
    api = "DescribeConfigs"
    resource = _to_resource(resource)

    async def attempt(deadline: float) -> Sequence[ConfigEntry]:
        connection = await _connect_for_configs(router, resource, deadline, at_own_node=True)
        if connection.version_of(DescribeConfigsRequest) < _SOURCES_FIRST_VERSION:
            raise UnsupportedByServerError(connection.address, api, "it does not return config sources")

        wire_resource = DescribeConfigsResource(
            resource_type=resource.type, resource_name=resource.name, configuration_keys=None
        )
        request = DescribeConfigsRequest(resources=[wire_resource], include_synonyms=True)
        response = await connection.read(request, DescribeConfigsResponse, deadline)

        for result in response.results:
            if (result.resource_type, result.resource_name) == (resource.type, resource.name):
                check(api, result.error_code, result.error_message, connection)
                return sorted(map(_convert_config, result.configs), key=lambda entry: entry.name)
        raise ProtocolError(connection.address, f"{api} has no result for the resource")

    return await router.call_with_retries(attempt, final=_FINAL_ERRORS)


async def alter_configs(
    router: RequestRouter,
    resource: Resource | str,
    changes: Sequence[ConfigChange] | Mapping[str, str | int | float | bool | None],
    *,
    validate_only: bool = False,
) -> None:
    """Apply these changes to the resource's configs atomically."""
    api = "IncrementalAlterConfigs"
    resource = _to_resource(resource)
    configs = _build_changes(changes)

    async def attempt(deadline: float) -> None:
        # The active controller can change any broker's configs, but only a node itself can change its loggers.
        at_own_node = router.endpoint_type == BROKERS or resource.type is ConfigResourceType.BROKER_LOGGER
        connection = await _connect_for_configs(router, resource, deadline, at_own_node=at_own_node)

        wire_resource = AlterConfigsResource(resource_type=resource.type, resource_name=resource.name, configs=configs)
        request = IncrementalAlterConfigsRequest(resources=[wire_resource], validate_only=validate_only)
        response = await connection.request(request, IncrementalAlterConfigsResponse, deadline)

        if not response.responses:
            raise ProtocolError(connection.address, f"{api} has no result for the resource")
        for result in response.responses:
            if result.error_code:
                secret_names = select_secret_names((config.name for config in configs), resource.type)
                secrets = (config.value for config in configs if config.name in secret_names)
                message = redact_values(result.error_message or "", secrets)
                raise AdminError(api, result.error_code, message, connection.address)

    written_api = None if validate_only else api
    await router.call_with_retries(attempt, final=_FINAL_ERRORS, writes=written_api)


async def _connect_for_configs(
    router: RequestRouter, resource: Resource, deadline: float, *, at_own_node: bool
) -> Connection:
    """Connect to the node that handles the resource's configs.

    With ``at_own_node``, a resource that belongs to one node is handled by that node. Any other resource is handled
    by the node that accepts changes.
    """
    is_node_resource = resource.type in (ConfigResourceType.BROKER, ConfigResourceType.BROKER_LOGGER)
    # An empty name stands for the defaults of all brokers.
    belongs_to_one_node = is_node_resource and bool(resource.name)
    if not (at_own_node and belongs_to_one_node):
        return await router.connect_for_writing(deadline)
    try:
        node_id = int(resource.name)
    except ValueError:
        raise ConfigError("resource", f"the name of a broker is its id, not {resource.name!r}") from None
    return await router.connect_to_listed(node_id, deadline)
