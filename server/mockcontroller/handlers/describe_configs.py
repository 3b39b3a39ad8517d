"""DescribeConfigs, key 32, versions 1–4, both listeners. KIP-133, KIP-226, KIP-412, KIP-569, KIP-714, KIP-848.

An unsupported resource type fails all resources with INVALID_REQUEST (42). Errors of one resource, in this order:

1. CLUSTER_AUTHORIZATION_FAILED (31), or the same for a topic (29) or group (30), without DESCRIBE_CONFIGS.
2. INVALID_TOPIC_EXCEPTION (17) for an invalid topic name, and UNKNOWN_TOPIC_OR_PARTITION (3) for an unknown topic.
3. INVALID_REQUEST (42) for another broker or its loggers, and for client metrics and groups without a name. With
   ``--static-configs`` every registered broker can be described, from the configs that it reported.

The cluster default lists only its set values. Other resources list every config except unset internal ones, with
sources and optionally synonyms. A request without config names selects all configs.

Sensitive and undefined configs have null values. The response comes from the committed image. Unlike a real node's, it
is sorted by name and has documentation only for user-defined configs.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from functools import lru_cache
from typing import NamedTuple

from kafkaproto.common.constants import AclOperation, ConfigResourceType
from kafkaproto.config.definitions import ConfigDef
from kafkaproto.config.values import whole_number
from kafkaproto.kraft.controller_rules.configs.rules import rules_of
from kafkaproto.kraft.controller_rules.release_changes import CLIENT_METRICS_DEFAULTS
from kafkaproto.kraft.metadata.configs import ALL_BROKERS, Configs, Resource
from kafkaproto.messages import DescribeConfigsRequest, DescribeConfigsResponse
from kafkaproto.messages.describe_configs_response import (
    DescribeConfigsResourceResult,
    DescribeConfigsResult,
    DescribeConfigsSynonym,
)
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.releases import is_since
from mockcontroller.decisions.configs.changes import check_name, check_permission, is_known_type
from mockcontroller.decisions.configs.loggers import describe_loggers
from mockcontroller.decisions.configs.sources import Entry, NodeConfigs, metrics_entries
from mockcontroller.decisions.configs.static_configs import list_controller_settings, list_static_configs
from mockcontroller.decisions.results import DeferredResult, ReadResult
from mockcontroller.exchange.api_error import ApiError
from mockcontroller.exchange.pacing import collect_paced
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.exchange.response_limit import ResponseBudget
from mockcontroller.handlers.registry import reads
from mockcontroller.state.node import NodeState

Configured = tuple[tuple[str, str], ...]
"""The names and values that are set for a resource, in a form that can be a cache key."""

_DescriptionKey = tuple[Resource, Configured]
"""A resource and its overrides, as far as its description depends on them. Equal keys share one description."""

_MAX_RESOURCES_AT_ONCE = 32
"""A response with more resources is built in slices, so that other clients are served in between."""


@dataclass(frozen=True, eq=False)
class TopicDefaults:
    """Everything that the configs of a topic depend on, besides its own values."""

    definitions: ConfigDef
    node: NodeConfigs


class _Details(NamedTuple):
    """The optional parts of a config's description that a request asks for."""

    synonyms: bool
    documentation: bool


class _Layers(NamedTuple):
    """The values that are set for a node, in a form that can be a cache key."""

    per_broker: Configured
    cluster_wide: Configured
    static: Configured

    def resolve(self, definitions: ConfigDef) -> NodeConfigs:
        """Return the configs of a node that has these values and broker config definitions."""
        return NodeConfigs(
            definitions, own=dict(self.per_broker), defaults=dict(self.cluster_wide), static=dict(self.static)
        )


def _collect_layers(node_id: int, configs: Configs, static: Mapping[str, str]) -> _Layers:
    broker = Resource(ConfigResourceType.BROKER, str(node_id))
    per_broker = tuple(configs.get(broker, {}).items())
    cluster_wide = tuple(configs.get(ALL_BROKERS, {}).items())
    return _Layers(per_broker=per_broker, cluster_wide=cluster_wide, static=tuple(static.items()))


def find_topic_defaults(node: NodeState, configs: Configs) -> TopicDefaults:
    """Return the topic defaults that follow from the node's static configs and the dynamic ``configs`` of an image.

    Equal inputs give the same object, so pure functions of the result can be memoized and need no invalidation.
    """
    layers = _collect_layers(node.node_id, configs, static=list_controller_settings(node))
    rules = rules_of(node.config.configs)
    return _build_topic_defaults(rules.topic, rules.broker, layers)


@lru_cache(maxsize=16)
def _build_topic_defaults(
    topic_definitions: ConfigDef, broker_definitions: ConfigDef, layers: _Layers
) -> TopicDefaults:
    return TopicDefaults(topic_definitions, layers.resolve(broker_definitions))


@reads(ApiKey.DESCRIBE_CONFIGS)
@reads(ApiKey.DESCRIBE_CONFIGS, listener="broker")
def describe_configs(node: NodeState, context: RequestContext) -> ReadResult | DeferredResult:
    """Return the configs of each requested resource."""
    request = context.request.body
    assert isinstance(request, DescribeConfigsRequest)
    results = _describe_resources(node, context, request)

    def respond(_: NodeState, described: list[DescribeConfigsResult]) -> ReadResult:
        return ReadResult(DescribeConfigsResponse(results=described))

    if len(request.resources) <= _MAX_RESOURCES_AT_ONCE:
        return respond(node, list(results))
    budget = ResponseBudget(node.schema_set, context)
    return DeferredResult(lambda: collect_paced(_count_configs(results, budget)), respond)


def _count_configs(results: Iterator[DescribeConfigsResult], budget: ResponseBudget) -> Iterator[DescribeConfigsResult]:
    """Yield each result once its configs are within the budget. The caller must keep the results."""
    list_ids: set[int] = set()
    for result in results:
        if id(result.configs) in list_ids:
            budget.add_shared(result.configs)
        else:
            list_ids.add(id(result.configs))
            budget.add(result.configs)
        yield result


def _describe_resources(
    node: NodeState, context: RequestContext, request: DescribeConfigsRequest
) -> Iterator[DescribeConfigsResult]:
    resources = [Resource(resource.resource_type, resource.resource_name) for resource in request.resources]
    unsupported = next((resource for resource in resources if not is_known_type(node, resource)), None)
    details = _Details(synonyms=request.include_synonyms, documentation=request.include_documentation)
    # A request may name thousands of resources, and most are alike.
    descriptions: dict[_DescriptionKey, list[DescribeConfigsResourceResult]] = {}

    for requested, resource in zip(request.resources, resources, strict=True):
        config_names = frozenset(requested.configuration_keys or ())
        is_client_metrics = resource.type == ConfigResourceType.CLIENT_METRICS
        if is_client_metrics and not is_since(node.config.release, CLIENT_METRICS_DEFAULTS):
            # These releases return every set value, whichever keys are requested.
            config_names = frozenset()

        result = DescribeConfigsResult(
            error_message="", resource_type=resource.type, resource_name=resource.name, configs=[]
        )
        try:
            _check_access(node, context, resource, unsupported)
            key = _build_description_key(node, resource)
            if key not in descriptions:
                descriptions[key] = _describe_resource(node, key, details)
        except ApiError as error:
            result.error_code = int(error.code)
            result.error_message = error.text
        else:
            result.configs = descriptions[key]
            if config_names:
                result.configs = [config for config in result.configs if config.name in config_names]
        yield result


def _check_access(node: NodeState, context: RequestContext, resource: Resource, unsupported: Resource | None) -> None:
    """Raise ``ApiError`` if the request has any ``unsupported`` resource, or the client lacks the permission."""
    if unsupported is not None:
        raise ApiError(ErrorCode.INVALID_REQUEST, f"unsupported resource type {unsupported.type}")
    rejection = check_permission(node, context, resource, AclOperation.DESCRIBE_CONFIGS)
    if rejection is not None:
        raise ApiError(*rejection)


def _build_description_key(node: NodeState, resource: Resource) -> _DescriptionKey:
    """Return the key of a resource's description, or raise ``ApiError`` if its name is invalid or unknown."""
    if resource.type == ConfigResourceType.BROKER_LOGGER:
        return resource, ()

    check_name(resource)
    if resource.type == ConfigResourceType.BROKER:
        # As in Java, "+1" and "01" also name broker 1.
        if whole_number(resource.name, bits=32) == node.node_id:
            return Resource(resource.type, str(node.node_id)), ()
        return resource, ()
    if resource.type == ConfigResourceType.TOPIC and node.committed.topics.id_of(resource.name) is None:
        # A real node sends no message either.
        raise ApiError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, "")

    # The description of any other resource depends on its type and values, but not on its name.
    overrides = tuple(node.committed.configs.get(resource, {}).items())
    return Resource(resource.type, ""), overrides


def _describe_resource(node: NodeState, key: _DescriptionKey, details: _Details) -> list[DescribeConfigsResourceResult]:
    resource, overrides = key
    configs = node.committed.configs
    if resource.type == ConfigResourceType.BROKER_LOGGER:
        return list(describe_loggers(node, resource))
    if resource.type == ConfigResourceType.TOPIC:
        return _describe_topic(find_topic_defaults(node, configs), overrides, details)
    if resource == Resource(ConfigResourceType.BROKER, str(node.node_id)):
        layers = _collect_layers(node.node_id, configs, static=list_static_configs(node))
        definitions = rules_of(node.config.configs).broker
        return _describe_node(definitions, layers, details)
    return [_describe_entry(entry, details) for entry in _list_other_entries(node, resource, dict(overrides))]


# Cached, since a node has hundreds of configs, and a client that waits for a restart asks for them every second.
@lru_cache(maxsize=64)
def _describe_node(definitions: ConfigDef, layers: _Layers, details: _Details) -> list[DescribeConfigsResourceResult]:
    node_configs = layers.resolve(definitions)
    return [_describe_entry(entry, details) for entry in node_configs.iter_entries()]


@lru_cache(maxsize=256)
def _describe_topic(
    defaults: TopicDefaults, overrides: Configured, details: _Details
) -> list[DescribeConfigsResourceResult]:
    definitions = defaults.definitions
    if not overrides:
        return [_describe_entry(entry, details) for entry in defaults.node.iter_topic_entries(definitions, {})]

    # Only the configs that the topic overrides differ from those of a plain topic.
    results = {result.name: result for result in _describe_topic(defaults, (), details)}
    overridden = ConfigDef({name: definitions.keys[name] for name, _ in overrides if name in definitions.keys})
    for entry in defaults.node.iter_topic_entries(overridden, dict(overrides)):
        results[entry.name] = _describe_entry(entry, details)
    return [results[name] for name in sorted(results)]


def _describe_entry(entry: Entry, details: _Details) -> DescribeConfigsResourceResult:
    synonyms = []
    if details.synonyms:
        for candidate in entry.candidates:
            synonym_value = None if entry.sensitive else candidate.value
            synonym = DescribeConfigsSynonym(name=candidate.name, value=synonym_value, source=int(candidate.source))
            synonyms.append(synonym)

    documentation = None
    if details.documentation and entry.key:
        documentation = entry.key.documentation or None

    value = None if entry.sensitive else entry.value
    return DescribeConfigsResourceResult(
        name=entry.name,
        value=value,
        read_only=entry.read_only,
        config_source=int(entry.source),
        is_sensitive=entry.sensitive,
        synonyms=synonyms,
        config_type=entry.type,
        documentation=documentation,
    )


def _list_other_entries(node: NodeState, resource: Resource, overrides: Mapping[str, str]) -> Iterator[Entry]:
    """Return the configs of a group, a client metrics subscription, the cluster default or another broker."""
    image = node.committed
    if resource.type == ConfigResourceType.GROUP:
        return describe_own_configs(node, image.configs).iter_group_entries(overrides)
    if resource.type == ConfigResourceType.CLIENT_METRICS:
        return metrics_entries(overrides, node.config.release)
    if not resource.name:
        return describe_own_configs(node, image.configs).iter_default_entries()

    broker_id = whole_number(resource.name, bits=32)
    assert broker_id is not None, "the name was checked"
    broker = image.brokers.get(broker_id)
    if broker is None or not node.config.configs.static_configs:
        message = f"node {node.node_id} describes only itself and the cluster defaults, not broker {resource.name}"
        raise ApiError(ErrorCode.INVALID_REQUEST, message)
    reported = {name: value for name, value in broker.static_configs if value is not None}
    return _build_node_configs(node, image.configs, broker.broker_id, static=reported).iter_entries()


def describe_own_configs(node: NodeState, configs: Configs) -> NodeConfigs:
    """Return the configs of the node itself. ``configs`` holds the dynamic values, from one of the node's images."""
    return _build_node_configs(node, configs, node.node_id, static=list_static_configs(node))


def _build_node_configs(node: NodeState, configs: Configs, node_id: int, static: Mapping[str, str]) -> NodeConfigs:
    return _collect_layers(node_id, configs, static).resolve(rules_of(node.config.configs).broker)
