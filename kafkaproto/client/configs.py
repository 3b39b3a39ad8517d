"""Calls that describe and alter configs and logger levels (KIP-339, KIP-412).

Brokers, topics, groups and subscriptions to client metrics have configs.

    async with ConfigsAdmin(bootstrap_controllers="127.0.0.1:9093") as admin:
        await admin.alter_configs(Resource(ConfigResourceType.BROKER, ""), [ConfigChange("log.cleaner.threads", "2")])

The configs of one broker are read from that broker, and changed through it. With bootstrap controllers, the active
controller changes them, for any broker that is registered. Loggers are read and changed at their own node. Calls are
retried as those of `AdminClient`.
"""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, fields
from typing import cast

from kafkaproto.client.arguments import diagnose_arguments, is_keyed_by_names, require_type
from kafkaproto.client.cluster import ClusterAdmin
from kafkaproto.client.cluster_description import BROKERS, is_broker
from kafkaproto.client.config import format_value
from kafkaproto.client.connection import Connection, check
from kafkaproto.client.errors import AdminError, ConfigError, ProtocolError, UnsupportedByServerError
from kafkaproto.constants import ConfigOperation, ConfigResourceType, ConfigSource
from kafkaproto.messages import (
    DescribeConfigsRequest,
    DescribeConfigsResponse,
    IncrementalAlterConfigsRequest,
    IncrementalAlterConfigsResponse,
    ListConfigResourcesRequest,
    ListConfigResourcesResponse,
    ListGroupsRequest,
    ListGroupsResponse,
    MetadataRequest,
    MetadataResponse,
)
from kafkaproto.messages.describe_configs_request import DescribeConfigsResource
from kafkaproto.messages.incremental_alter_configs_request import AlterableConfig, AlterConfigsResource
from kafkaproto.protocol.error_codes import ErrorCode

_FINAL = (ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,)
_SOURCES_FIRST_VERSION = 1
"""DescribeConfigs 0 returns neither sources nor synonyms."""
_TYPES_FIRST_VERSION = 1
"""Version 0 of ListConfigResources, then named ListClientMetricsResources, only lists subscriptions."""


@dataclass(frozen=True, slots=True)
class Resource:
    """Something that has configs or loggers.

    The name of a broker is its id, or empty for the defaults of all brokers.
    """

    type: ConfigResourceType
    name: str


class _Redacted:
    """Gives a config a repr that hides a value which must not be shown."""

    __slots__ = ()

    def __repr__(self) -> str:
        from kafkaproto.secrets import HIDDEN, is_open

        given = {spec.name: getattr(self, spec.name) for spec in fields(self)}  # type: ignore[arg-type]
        if given["value"] is not None and (given.get("is_sensitive") or not is_open(given["name"])):
            given["value"] = HIDDEN
        return f"{type(self).__name__}({', '.join(f'{name}={value!r}' for name, value in given.items())})"


@dataclass(frozen=True, slots=True, repr=False)
class Synonym(_Redacted):
    """One of the values that a config could take. The first in the list is in force."""

    name: str
    value: str | None
    source: ConfigSource


@dataclass(frozen=True, slots=True, repr=False)
class ConfigEntry(_Redacted):
    """A config as the server returns it. Sensitive ones come without their value."""

    name: str
    value: str | None
    source: ConfigSource
    is_sensitive: bool
    is_read_only: bool
    synonyms: tuple[Synonym, ...]


@dataclass(frozen=True, slots=True, repr=False)
class ConfigChange(_Redacted):
    """A change of a config. ``value`` is ``None`` only for DELETE."""

    name: str
    value: str | None
    operation: ConfigOperation = ConfigOperation.SET


def list_changes(values: Mapping[str, str | int | float | bool | None]) -> list[ConfigChange]:
    """The changes that set these values, and delete the configs whose value is ``None``."""
    changes = []
    for name, value in values.items():
        if value is None:
            changes.append(ConfigChange(name, None, ConfigOperation.DELETE))
        else:
            changes.append(ConfigChange(name, format_value(value)))
    return changes


def _to_resource(resource: Resource | str) -> Resource:
    # A member of a string enum may have the attributes of a resource.
    if isinstance(resource, str) and not hasattr(resource, "type"):
        return Resource(ConfigResourceType.TOPIC, resource)
    return cast("Resource", resource)


def redact_values(text: str, resource: Resource, changes: Sequence[ConfigChange]) -> str:
    """Redact the secret values that a server's error message repeats."""
    from kafkaproto.secrets import HIDDEN, is_open

    quoted = [change for change in changes if change.value and change.value in text]
    secrets = {change.value or "" for change in quoted if not is_open(change.name, resource.type)}
    # A value may be a prefix of another, so the longest is hidden first.
    for secret in sorted(secrets, key=len, reverse=True):
        text = re.sub(rf"(?<!\w){re.escape(secret)}(?!\w)", HIDDEN, text)
    return text


class ConfigsAdmin(ClusterAdmin):
    """An admin client that also has the calls about configs."""

    @diagnose_arguments
    async def describe_configs(self, resource: Resource | str) -> Sequence[ConfigEntry]:
        """All configs of the resource, ordered by name. A string is the name of a topic.

        Raises ``AdminError`` with UNKNOWN_TOPIC_OR_PARTITION, INVALID_REQUEST or CLUSTER_AUTHORIZATION_FAILED, and
        ``NotReadyError`` if no node of that id is listed.
        """
        name = "DescribeConfigs"
        resource = _to_resource(resource)

        async def attempt(deadline: float) -> Sequence[ConfigEntry]:
            connection = await self._for_configs(resource, deadline, own_node=True)
            if connection.version_of(DescribeConfigsRequest) < _SOURCES_FIRST_VERSION:
                raise UnsupportedByServerError(connection.address, name, "it does not return config sources")
            request = DescribeConfigsRequest(
                resources=[
                    DescribeConfigsResource(
                        resource_type=resource.type, resource_name=resource.name, configuration_keys=None
                    )
                ],
                include_synonyms=True,
            )
            response = await connection.request(request, DescribeConfigsResponse, deadline)
            for found in response.results:
                if (found.resource_type, found.resource_name) == (resource.type, resource.name):
                    check(name, found.error_code, found.error_message, connection)
                    entries = (
                        ConfigEntry(
                            config.name,
                            config.value,
                            ConfigSource(config.config_source),
                            config.is_sensitive,
                            config.read_only,
                            tuple(Synonym(it.name, it.value, ConfigSource(it.source)) for it in config.synonyms),
                        )
                        for config in found.configs
                    )
                    return sorted(entries, key=lambda entry: entry.name)
            raise ProtocolError(connection.address, f"{name} has no result for the resource")

        return await self._call(attempt, _FINAL)

    @diagnose_arguments
    async def alter_configs(
        self,
        resource: Resource | str,
        changes: Sequence[ConfigChange] | Mapping[str, str | int | float | bool | None],
        *,
        validate_only: bool = False,
    ) -> None:
        """Make these changes: all of them or none.

        A string is the name of a topic. A mapping sets its values, and deletes the configs whose value is ``None``.

        Raises ``AdminError`` with INVALID_CONFIG for a value, INVALID_REQUEST for a config that is given twice,
        UNKNOWN_TOPIC_OR_PARTITION or BROKER_ID_NOT_REGISTERED. Its text never has the value of a sensitive or unknown
        config, even if the server's text had it.
        """
        name = "IncrementalAlterConfigs"
        resource = _to_resource(resource)
        if is_keyed_by_names(changes):
            require_type("changes", changes, Mapping[str, str | int | float | bool | None])
            changes = list_changes(changes)
        # A retry can't read a generator again.
        changes = list(cast("Sequence[ConfigChange]", changes))

        async def attempt(deadline: float) -> None:
            own_node = self._endpoint_type == BROKERS or resource.type is ConfigResourceType.BROKER_LOGGER
            connection = await self._for_configs(resource, deadline, own_node=own_node)
            request = IncrementalAlterConfigsRequest(
                resources=[
                    AlterConfigsResource(
                        resource_type=resource.type,
                        resource_name=resource.name,
                        configs=[
                            AlterableConfig(name=change.name, config_operation=change.operation, value=change.value)
                            for change in changes
                        ],
                    )
                ],
                validate_only=validate_only,
            )
            response = await connection.request(request, IncrementalAlterConfigsResponse, deadline)
            if not response.responses:
                raise ProtocolError(connection.address, f"{name} has no result for the resource")
            for result in response.responses:
                if result.error_code:
                    text = redact_values(result.error_message or "", resource, changes)
                    raise AdminError(name, result.error_code, text, connection.address)

        await self._call(attempt, _FINAL, None if validate_only else name)

    @diagnose_arguments
    async def list_topics(self) -> Sequence[str]:
        """Names of all topics, also of Kafka's internal ones.

        Raises ``UnsupportedByServerError`` if a controller is asked.
        """

        async def attempt(deadline: float) -> Sequence[str]:
            connection = await self._for_metadata(deadline)
            request = MetadataRequest(topics=None, allow_auto_topic_creation=False)
            response = await connection.request(request, MetadataResponse, deadline)
            check("Metadata", response.error_code, None, connection)
            return sorted(topic.name for topic in response.topics if topic.name is not None and not topic.error_code)

        return await self._call(attempt)

    @diagnose_arguments
    async def list_config_resources(self, resource_type: ConfigResourceType) -> Sequence[str]:
        """Names of all resources of that type that have configs (KIP-1142).

        The type is groups, or subscriptions to client metrics.

        Raises ``UnsupportedByServerError`` if a controller is asked, or a broker that is too old.
        """
        name = "ListConfigResources"

        async def attempt(deadline: float) -> Sequence[str]:
            connection = await self._any(deadline)
            version = connection.version_of(ListConfigResourcesRequest)
            request = ListConfigResourcesRequest()
            if version >= _TYPES_FIRST_VERSION:
                request.resource_types = [resource_type]
            elif resource_type is not ConfigResourceType.CLIENT_METRICS:
                raise UnsupportedByServerError(connection.address, name, "it lists only client metrics")
            response = await connection.request(request, ListConfigResourcesResponse, deadline)
            check(name, response.error_code, None, connection)
            return sorted(resource.resource_name for resource in response.config_resources)

        return await self._call(attempt)

    @diagnose_arguments
    async def list_groups(self) -> Sequence[str]:
        """Ids of all groups that a broker coordinates. Raises ``UnsupportedByServerError`` if a controller is asked."""
        name = "ListGroups"

        async def attempt(deadline: float) -> Sequence[str]:
            found: set[str] = set()
            for node in (await self._describe(deadline)).nodes:
                connection = await self._connect_to_node(node, deadline)
                response = await connection.request(ListGroupsRequest(), ListGroupsResponse, deadline)
                check(name, response.error_code, None, connection)
                found |= {group.group_id for group in response.groups}
            return sorted(found)

        return await self._call(attempt)

    async def _for_metadata(self, deadline: float) -> Connection:
        connection = await self._any(deadline)
        if not is_broker(connection):
            reason = "it is a controller, and only brokers list and describe topics"
            raise UnsupportedByServerError(connection.address, "Metadata", reason)
        return connection

    async def _for_configs(self, resource: Resource, deadline: float, *, own_node: bool) -> Connection:
        of_a_node = resource.type in (ConfigResourceType.BROKER, ConfigResourceType.BROKER_LOGGER)
        if not own_node or not of_a_node or not resource.name:
            return await self._for_writing(deadline)
        try:
            node_id = int(resource.name)
        except ValueError:
            raise ConfigError("resource", f"the name of a broker is its id, not {resource.name!r}") from None
        return await self._listed(node_id, deadline)
