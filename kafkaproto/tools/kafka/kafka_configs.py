"""``kafka-configs`` with the options, output and exit codes of Kafka 4.4.0.

Unlike in Kafka's tool, an error does not echo the command line, which may hold a password. It may quote a single
argument, such as an invalid entity name.
"""

from __future__ import annotations

import argparse
import sys
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING

from kafkaproto.tools.kafka.config_arguments import (
    BROKERS,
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
from kafkaproto.tools.output_format import one_line
from kafkaproto.tools.runner import SUCCESS, ToolError, client_arguments, load_config, run_tool, visible

if TYPE_CHECKING:
    from kafkaproto.client.config_views import ConfigEntry, Resource
    from kafkaproto.client.router import RequestRouter
    from kafkaproto.common.constants import ConfigSource

__all__ = ["build_parser", "entry_line", "main"]


def main(argv: Sequence[str] | None = None) -> int:
    """Run the tool, and return its exit code. Raises ``SystemExit`` for usage errors and for help."""
    parser = build_parser()
    arguments = parser.parse_args(argv)
    entities = select_entities(parser, arguments)
    # If users and clients are combined, the first type is the one that the confirmation names.
    entity_type, entity = next(iter(entities.items()))

    async def run() -> int:
        from kafkaproto.client.configs import alter_configs
        from kafkaproto.client.item_calls import get_only_result
        from kafkaproto.client.router import RequestRouter
        from kafkaproto.tools.kafka.config_changes import config_changes
        from kafkaproto.tools.kafka.config_quotas import alter_quotas, describe_quotas

        changes = config_changes(arguments) if arguments.alter else []
        config = load_config(arguments, TOOL)
        async with RequestRouter(**client_arguments(arguments, config, TOOL)) as router:
            if arguments.describe:
                if entity_type in WITHOUT_CONFIGS:
                    await describe_quotas(router, entities)
                else:
                    await _describe_configs(router, arguments, entity_type, entity)
                return SUCCESS

            assert entity is not None  # --alter requires a name or the default
            if entity_type in WITHOUT_CONFIGS:
                await alter_quotas(router, entities, changes)
            else:
                get_only_result(await alter_configs(router, {_build_resource(entity_type, entity): changes}))

        subject = "config" if entity else "default config"
        print(f"Completed updating {subject} for {_describe_entity(entity_type, entity)}.")
        return SUCCESS

    return run_tool(TOOL, run, changes_cluster=arguments.alter)


def _build_resource(entity_type: str, entity: str) -> Resource:
    from kafkaproto.client.config_views import Resource
    from kafkaproto.common.constants import ConfigResourceType

    resource_types = {
        TOPICS: ConfigResourceType.TOPIC,
        BROKERS: ConfigResourceType.BROKER,
        LOGGERS: ConfigResourceType.BROKER_LOGGER,
        METRICS: ConfigResourceType.CLIENT_METRICS,
        GROUPS: ConfigResourceType.GROUP,
    }
    return Resource(resource_types[entity_type], entity)


def _describe_entity(entity_type: str, entity: str) -> str:
    """Return a phrase such as ``broker 1``, or ``brokers in the cluster`` for the default entity."""
    if not entity:
        return f"{entity_type} in the cluster"
    return f"{entity_type.removesuffix('s')} {entity}"


async def _describe_configs(
    router: RequestRouter, arguments: argparse.Namespace, entity_type: str, entity: str | None
) -> None:
    """Print the configs of one entity, or of all entities of the type if ``entity`` is ``None``."""
    from kafkaproto.client.configs import describe_configs
    from kafkaproto.client.errors import ClientError

    if entity is None:
        names = list(await _list_entities(router, entity_type))
        if entity_type == BROKERS:
            names.append("")  # the default for all brokers
    elif await _may_exist(router, arguments, entity_type, entity):
        names = [entity]
    elif arguments.all:
        raise ToolError(f"node {entity} is not listed, so its configs can't be read")
    else:
        print(f"The {entity_type.removesuffix('s')} '{entity}' doesn't exist and doesn't have dynamic config.")
        return

    resources = [_build_resource(entity_type, name) for name in names]
    results: Mapping[Resource, Sequence[ConfigEntry] | ClientError]
    try:
        results = await describe_configs(router, resources)
    except ClientError as error:
        results = dict.fromkeys(resources, error)
    for resource in resources:
        _print_configs(entity_type, resource, results[resource], show_all=arguments.all)


def _print_configs(
    entity_type: str, resource: Resource, entries: Sequence[ConfigEntry] | Exception, *, show_all: bool
) -> None:
    """Print a heading and the entity's dynamic configs, or with ``show_all`` all of its configs.

    As in Kafka's tool, the heading of an entity precedes its error.
    """
    entity = resource.name
    if not entity:
        scope = "Default"
    elif show_all:
        scope = "All"
    else:
        scope = "Dynamic"
    print(f"{scope} configs for {_describe_entity(entity_type, entity)} are:")
    if isinstance(entries, Exception):
        raise entries

    dynamic_source = _get_dynamic_source(entity_type, entity)
    for entry in entries:
        if show_all or entry.source is dynamic_source:
            print(entry_line(resource, entry))


async def _may_exist(router: RequestRouter, arguments: argparse.Namespace, entity_type: str, entity: str) -> bool:
    """Return ``False`` only if the entity was looked up and the server does not list it."""
    from kafkaproto.client.listings import list_groups

    if not entity:
        return True
    # ``--all`` skips the lookup, except for a node: Kafka's tool waits 60 s for an unlisted one.
    if arguments.all and entity_type not in NODES:
        return True

    if entity_type == GROUPS and arguments.bootstrap_server is not None:
        configured_groups = await _list_configured_groups(router)
        if configured_groups is None or entity in configured_groups:
            return True
        return entity in await list_groups(router)
    return entity in await _list_entities(router, entity_type)


async def _list_entities(router: RequestRouter, entity_type: str) -> Sequence[str]:
    """Return the names of the existing entities. Raises ``ToolError`` if the server has no API to list them."""
    from kafkaproto.client.errors import UnsupportedByServerError, WrongRoleError

    try:
        return await _fetch_entity_names(router, entity_type)
    except WrongRoleError:
        raise
    except UnsupportedByServerError as error:
        raise ToolError(
            f"{error.address} can't list {entity_type} ({error.api}: {error.reason}); "
            "use --bootstrap-server, or name the entity and add --all"
        ) from None


async def _fetch_entity_names(router: RequestRouter, entity_type: str) -> Sequence[str]:
    from kafkaproto.client.cluster import describe_cluster
    from kafkaproto.client.listings import list_config_resources, list_groups, list_topics
    from kafkaproto.common.constants import ConfigResourceType

    if entity_type == TOPICS:
        return await list_topics(router)
    if entity_type in NODES:
        cluster = await describe_cluster(router)
        return [str(node.id) for node in cluster.nodes]
    if entity_type == METRICS:
        return await list_config_resources(router, ConfigResourceType.CLIENT_METRICS)

    # A group exists if a broker coordinates it, or if it has configs.
    coordinated_groups = await list_groups(router)
    configured_groups = await _list_configured_groups(router) or ()
    return sorted({*coordinated_groups, *configured_groups})


async def _list_configured_groups(router: RequestRouter) -> Sequence[str] | None:
    """Return the groups that have configs, or ``None`` before Kafka 4.1 or without permission to list them."""
    from kafkaproto.client import AdminError, UnsupportedByServerError
    from kafkaproto.client.listings import list_config_resources
    from kafkaproto.common.constants import ConfigResourceType
    from kafkaproto.protocol.error_codes import ErrorCode

    try:
        return await list_config_resources(router, ConfigResourceType.GROUP)
    except UnsupportedByServerError:
        return None
    except AdminError as error:
        if error.code in (ErrorCode.UNSUPPORTED_VERSION, ErrorCode.CLUSTER_AUTHORIZATION_FAILED):
            return None
        raise


def _get_dynamic_source(entity_type: str, entity: str) -> ConfigSource:
    """Return the source of the configs that are set on this entity itself."""
    from kafkaproto.common.constants import ConfigSource

    if entity_type == BROKERS and not entity:
        return ConfigSource.DYNAMIC_DEFAULT_BROKER_CONFIG
    sources = {
        TOPICS: ConfigSource.DYNAMIC_TOPIC_CONFIG,
        BROKERS: ConfigSource.DYNAMIC_BROKER_CONFIG,
        LOGGERS: ConfigSource.DYNAMIC_BROKER_LOGGER_CONFIG,
        METRICS: ConfigSource.DYNAMIC_CLIENT_METRICS_CONFIG,
        GROUPS: ConfigSource.DYNAMIC_GROUP_CONFIG,
    }
    return sources[entity_type]


def entry_line(resource: Resource, entry: ConfigEntry) -> str:
    """Return the line for one config. A value that may be secret is hidden, even if the server sent it."""
    from kafkaproto.common.constants import ConfigResourceType
    from kafkaproto.config.builtin import LOG_LEVELS
    from kafkaproto.config.secrets import HIDDEN, shown

    def format_value(name: str, value: str | None, resource_type: int) -> str:
        if value is not None and entry.is_sensitive:
            return HIDDEN
        # Loggers have arbitrary names, but a log level is never a secret.
        if resource_type == ConfigResourceType.BROKER_LOGGER and value in LOG_LEVELS:
            return value
        if value == "":
            return ""
        return visible(shown(name, value, resource_type))

    synonyms = []
    for synonym in entry.synonyms:
        # A synonym with another name is a broker config.
        resource_type = resource.type if synonym.name == entry.name else ConfigResourceType.BROKER
        synonym_value = format_value(synonym.name, synonym.value, resource_type)
        synonyms.append(f"{synonym.source.name}:{one_line(synonym.name)}={synonym_value}")

    entry_value = format_value(entry.name, entry.value, resource.type)
    is_sensitive = str(entry.is_sensitive).lower()
    return f"  {one_line(entry.name)}={entry_value} sensitive={is_sensitive} synonyms={{{', '.join(synonyms)}}}"


if __name__ == "__main__":
    sys.exit(main())
