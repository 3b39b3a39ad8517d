"""``kafka-configs`` with the options, output and exit codes of Kafka 4.4.0.

Unlike in Kafka's tool, an error never echoes the arguments, which may hold a password.
"""

from __future__ import annotations

import argparse
import sys
from collections.abc import Sequence
from typing import TYPE_CHECKING

from kafkaproto.tools.arguments import one_line
from kafkaproto.tools.connection_options import apply_fallback
from kafkaproto.tools.kafka.config_arguments import (
    BROKERS,
    ENTITY_TYPES,
    GROUPS,
    LOGGERS,
    METRICS,
    NODES,
    TOOL,
    TOPICS,
    WITHOUT_CONFIGS,
    build_parser,
    select_entities,
)
from kafkaproto.tools.runner import SUCCESS, ToolError, client_arguments, load_config, run_tool, visible

if TYPE_CHECKING:
    from kafkaproto.client.configs import ConfigEntry, ConfigsAdmin, Resource
    from kafkaproto.constants import ConfigSource

__all__ = ["build_parser", "entry_line", "main"]


def main(argv: Sequence[str] | None = None) -> int:
    """Run the tool, and return its exit code. Raises ``SystemExit`` for usage errors and for help."""
    parser = build_parser()
    arguments = parser.parse_args(argv)
    apply_fallback(parser, arguments)
    entities = select_entities(parser, arguments)
    arguments.entity_type, arguments.entity = next(iter(entities.items()))

    async def run() -> int:
        from kafkaproto.client.config_entities import ConfigEntitiesAdmin
        from kafkaproto.tools.kafka.config_changes import config_changes
        from kafkaproto.tools.kafka.config_quotas import alter_quotas, describe_quotas

        changes = config_changes(arguments) if arguments.alter else []
        config = load_config(arguments, TOOL)
        async with ConfigEntitiesAdmin(**client_arguments(arguments, config, TOOL)) as admin:
            if arguments.entity_type in WITHOUT_CONFIGS:
                await (alter_quotas(admin, entities, changes) if arguments.alter else describe_quotas(admin, entities))
            elif arguments.alter:
                await admin.alter_configs(_resource(arguments.entity_type, arguments.entity), changes)
            else:
                return await _describe(admin, arguments)
        if arguments.alter:
            print(f"Completed updating {_title('', arguments.entity_type, arguments.entity)}.")
        return SUCCESS

    return run_tool(TOOL, run, changes_cluster=arguments.alter)


def _resource(entity_type: str, entity: str) -> Resource:
    from kafkaproto.client.configs import Resource
    from kafkaproto.constants import ConfigResourceType

    types = (
        ConfigResourceType.TOPIC,
        ConfigResourceType.BROKER,
        ConfigResourceType.BROKER_LOGGER,
        ConfigResourceType.CLIENT_METRICS,
        ConfigResourceType.GROUP,
    )
    return Resource(types[ENTITY_TYPES.index(entity_type)], entity)


def _title(kind: str, entity_type: str, entity: str) -> str:
    """The beginning of a line such as ``Dynamic configs for broker 1 are``. ``kind`` is empty after a change."""
    noun = "configs" if kind else "config"
    if not entity:
        return f"{kind or 'default'} {noun} for {entity_type} in the cluster"
    return f"{kind} {noun} for {entity_type.removesuffix('s')} {entity}".lstrip()


async def _describe(admin: ConfigsAdmin, arguments: argparse.Namespace) -> int:
    entity_type: str = arguments.entity_type
    wanted: Sequence[str] = [arguments.entity]
    if arguments.entity is None:
        known = await _known(admin, entity_type)
        wanted = [*known, ""] if entity_type == BROKERS else known
    elif not await _may_exist(admin, arguments):
        noun = entity_type.removesuffix("s")
        if arguments.all:
            raise ToolError(f"node {arguments.entity} is not listed, so its configs can't be read")
        print(f"The {noun} '{arguments.entity}' doesn't exist and doesn't have dynamic config.")
        return SUCCESS
    for entity in wanted:
        kind = "Default" if not entity else "All" if arguments.all else "Dynamic"
        print(f"{_title(kind, entity_type, entity)} are:")
        entries = await admin.describe_configs(_resource(entity_type, entity))
        source = _dynamic_source(entity_type, entity)
        for entry in entries:
            if arguments.all or entry.source is source:
                print(entry_line(_resource(entity_type, entity), entry))
    return SUCCESS


async def _may_exist(admin: ConfigsAdmin, arguments: argparse.Namespace) -> bool:
    # Always look the node up: with ``--all``, Kafka's tool waits 60 s for an unlisted one.
    if not arguments.entity or (arguments.all and arguments.entity_type not in NODES):
        return True
    if arguments.entity_type == GROUPS and arguments.bootstrap_server is not None:
        configured = await _configured_groups(admin)
        return configured is None or arguments.entity in configured or arguments.entity in await admin.list_groups()
    return arguments.entity in await _known(admin, arguments.entity_type)


async def _known(admin: ConfigsAdmin, entity_type: str) -> Sequence[str]:
    """The existing entities. Raises ``ToolError`` if the server has no API to list them."""
    from kafkaproto.client import UnsupportedByServerError

    try:
        return await _listed(admin, entity_type)
    except UnsupportedByServerError as error:
        raise ToolError(
            f"{error.address} can't list {entity_type} ({error.api}: {error.reason}); "
            "use --bootstrap-server, or name the entity and add --all"
        ) from None


async def _listed(admin: ConfigsAdmin, entity_type: str) -> Sequence[str]:
    """The entities that the server lists. Groups are those that have configs, and those that a broker coordinates."""
    from kafkaproto.constants import ConfigResourceType

    if entity_type == TOPICS:
        return await admin.list_topics()
    if entity_type in NODES:
        return [str(node.id) for node in (await admin.describe_cluster()).nodes]
    if entity_type == METRICS:
        return await admin.list_config_resources(ConfigResourceType.CLIENT_METRICS)
    return sorted({*await admin.list_groups(), *(await _configured_groups(admin) or ())})


async def _configured_groups(admin: ConfigsAdmin) -> Sequence[str] | None:
    """The groups that have configs. ``None`` before Kafka 4.1, or without permission to list them."""
    from kafkaproto.client import AdminError, UnsupportedByServerError
    from kafkaproto.constants import ConfigResourceType
    from kafkaproto.protocol.error_codes import ErrorCode

    try:
        return await admin.list_config_resources(ConfigResourceType.GROUP)
    except UnsupportedByServerError:
        return None
    except AdminError as error:
        if error.code in (ErrorCode.UNSUPPORTED_VERSION, ErrorCode.CLUSTER_AUTHORIZATION_FAILED):
            return None
        raise


def _dynamic_source(entity_type: str, entity: str) -> ConfigSource:
    from kafkaproto.constants import ConfigSource

    if entity_type == BROKERS and not entity:
        return ConfigSource.DYNAMIC_DEFAULT_BROKER_CONFIG
    return {
        TOPICS: ConfigSource.DYNAMIC_TOPIC_CONFIG,
        BROKERS: ConfigSource.DYNAMIC_BROKER_CONFIG,
        LOGGERS: ConfigSource.DYNAMIC_BROKER_LOGGER_CONFIG,
        METRICS: ConfigSource.DYNAMIC_CLIENT_METRICS_CONFIG,
        GROUPS: ConfigSource.DYNAMIC_GROUP_CONFIG,
    }[entity_type]


def entry_line(resource: Resource, entry: ConfigEntry) -> str:
    """The line for one config. A sensitive or unknown value is never shown, even if the server returns it."""
    from kafkaproto.config.builtin import LOG_LEVELS
    from kafkaproto.config.secrets import HIDDEN, shown
    from kafkaproto.constants import ConfigResourceType

    def text(name: str, value: str | None, kind: int) -> str:
        if value is not None and entry.is_sensitive:
            return HIDDEN
        if kind == ConfigResourceType.BROKER_LOGGER and value in LOG_LEVELS:
            return value
        return visible(shown(name, value, kind)) if value != "" else ""

    # A synonym with another name is a config of brokers.
    synonyms = ", ".join(
        f"{synonym.source.name}:{one_line(synonym.name)}={text(synonym.name, synonym.value, kind)}"
        for synonym in entry.synonyms
        for kind in (resource.type if synonym.name == entry.name else ConfigResourceType.BROKER,)
    )
    return (
        f"  {one_line(entry.name)}={text(entry.name, entry.value, resource.type)} "
        f"sensitive={str(entry.is_sensitive).lower()} synonyms={{{synonyms}}}"
    )


if __name__ == "__main__":
    sys.exit(main())
