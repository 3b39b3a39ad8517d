"""DescribeConfigs, key 32, versions 1–4, both listeners. KIP-133, KIP-226, KIP-412, KIP-569, KIP-714, KIP-848.

An unsupported resource type fails all resources with INVALID_REQUEST (42). Errors of one resource, in this order:

1. CLUSTER_AUTHORIZATION_FAILED (31), or the same for a topic (29) or group (30), without DESCRIBE_CONFIGS.
2. INVALID_TOPIC_EXCEPTION (17) for a name that no topic can have, and UNKNOWN_TOPIC_OR_PARTITION (3) for a topic that
   doesn't exist.
3. INVALID_REQUEST (42) for another broker than the node itself, for the loggers of one, and for client metrics and
   groups without a name. With ``--static-configs`` every registered broker is described, by the configs that it
   reported.

The cluster default lists only its set values. Other resources list every config except unset internal ones, with
sources and optionally synonyms. A request without names selects all.

Sensitive and undefined configs have null values. The response comes from the committed image. Unlike a real node's, it
is sorted by name and has documentation only for user-defined configs.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from functools import lru_cache, partial

from kafkaproto.config.definitions import ConfigDef
from kafkaproto.config.values import whole_number
from kafkaproto.constants import AclOperation, ConfigResourceType, SecurityProtocol
from kafkaproto.messages import DescribeConfigsRequest, DescribeConfigsResponse
from kafkaproto.messages.describe_configs_response import (
    DescribeConfigsResourceResult,
    DescribeConfigsResult,
    DescribeConfigsSynonym,
)
from kafkaproto.protocol.addresses import Address
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.releases import is_since
from mockcontroller.decisions.configs.changes import check_name, check_permission, is_known_type
from mockcontroller.decisions.configs.loggers import describe_loggers
from mockcontroller.decisions.configs.rules import rules_of
from mockcontroller.decisions.configs.sources import Entry, NodeConfigs, metrics_entries
from mockcontroller.decisions.release_changes import CLIENT_METRICS_DEFAULTS
from mockcontroller.decisions.results import DeferredResult, ReadResult
from mockcontroller.exchange.api_error import ApiError
from mockcontroller.exchange.pacing import collect_paced
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.registry import reads
from mockcontroller.metadata.configs import ALL_BROKERS, Configs, Resource
from mockcontroller.metadata.registrations import Endpoint
from mockcontroller.options.table import CONTROLLER_SETTINGS, default_of
from mockcontroller.state.node import NodeState
from mockcontroller.state.raft import UNKNOWN_ADDRESS

Configured = tuple[tuple[str, str], ...]
"""Names and values that were set for a resource."""


_MAX_RESOURCES_AT_ONCE = 32


@dataclass(frozen=True, eq=False)
class TopicDefaults:
    """Everything that the configs of a topic depend on, besides its own values."""

    definitions: ConfigDef
    node: NodeConfigs


def find_topic_defaults(node: NodeState, configs: Configs) -> TopicDefaults:
    """Equal inputs give the same object, so pure functions of it can be memoized and need no invalidation."""
    own = configs.get(Resource(ConfigResourceType.BROKER, str(node.node_id)), {})
    layers = own, configs.get(ALL_BROKERS, {}), _controller_settings(node)
    rules = rules_of(node.config.configs)
    return _build_topic_defaults(rules.topic, rules.broker, *(tuple(layer.items()) for layer in layers))


@lru_cache(maxsize=16)
def _build_topic_defaults(topic: ConfigDef, broker: ConfigDef, *layers: Configured) -> TopicDefaults:
    return TopicDefaults(topic, NodeConfigs(broker, *map(dict, layers)))


@reads(ApiKey.DESCRIBE_CONFIGS)
@reads(ApiKey.DESCRIBE_CONFIGS, listener="broker")
def describe_configs(node: NodeState, context: RequestContext) -> ReadResult | DeferredResult:
    """The configs of each resource."""
    request = context.request.body
    assert isinstance(request, DescribeConfigsRequest)
    results = _describe_resources(node, context, request)

    def finish(_: NodeState, described: list[DescribeConfigsResult]) -> ReadResult:
        return ReadResult(DescribeConfigsResponse(results=described))

    if len(request.resources) <= _MAX_RESOURCES_AT_ONCE:
        return finish(node, list(results))
    return DeferredResult(lambda: collect_paced(results), finish)


def _describe_resources(
    node: NodeState, context: RequestContext, request: DescribeConfigsRequest
) -> Iterator[DescribeConfigsResult]:
    resources = [Resource(resource.resource_type, resource.resource_name) for resource in request.resources]
    odd = next((resource for resource in resources if not is_known_type(node, resource)), None)
    # A request may name thousands of resources, and most are alike.
    described: dict[tuple[Resource, Configured], list[DescribeConfigsResourceResult]] = {}
    for requested, resource in zip(request.resources, resources, strict=True):
        result = DescribeConfigsResult(
            error_message="", resource_type=resource.type, resource_name=resource.name, configs=[]
        )
        names = frozenset(requested.configuration_keys or ())
        if resource.type == ConfigResourceType.CLIENT_METRICS and not is_since(
            node.config.release, CLIENT_METRICS_DEFAULTS
        ):
            # These releases return every set value, whichever keys are requested.
            names = frozenset()
        try:
            _check_requested(node, context, resource, odd)
            identity = _identity(node, resource)
            if identity not in described:
                described[identity] = _described(node, request, *identity)
            found = described[identity]
            result.configs = [entry for entry in found if entry.name in names] if names else found
        except ApiError as error:
            result.error_code = int(error.code)
            result.error_message = error.text
        yield result


def _check_requested(node: NodeState, context: RequestContext, resource: Resource, odd: Resource | None) -> None:
    if odd is not None:
        raise ApiError(ErrorCode.INVALID_REQUEST, f"unsupported resource type {odd.type}")
    rejection = check_permission(node, context, resource, AclOperation.DESCRIBE_CONFIGS)
    if rejection is not None:
        raise ApiError(*rejection)


def _result(entry: Entry, synonyms: bool, documentation: bool) -> DescribeConfigsResourceResult:
    hidden = entry.sensitive
    return DescribeConfigsResourceResult(
        name=entry.name,
        value=None if hidden else entry.value,
        read_only=entry.read_only,
        config_source=int(entry.source),
        is_sensitive=hidden,
        synonyms=[
            DescribeConfigsSynonym(
                name=candidate.name, value=None if hidden else candidate.value, source=int(candidate.source)
            )
            for candidate in (entry.candidates if synonyms else ())
        ],
        config_type=entry.type,
        documentation=(entry.key.documentation or None) if entry.key and documentation else None,
    )


def _identity(node: NodeState, resource: Resource) -> tuple[Resource, Configured]:
    """The inputs of the resource's description. Only a broker's depends on its name."""
    if resource.type == ConfigResourceType.BROKER_LOGGER:
        return resource, ()
    check_name(resource)
    if resource.type == ConfigResourceType.BROKER:
        # Java reads 1 in +1 and 01 too.
        itself = whole_number(resource.name, 32) == node.node_id
        return Resource(resource.type, str(node.node_id)) if itself else resource, ()
    if resource.type == ConfigResourceType.TOPIC and node.committed.topics.id_of(resource.name) is None:
        # A real node sends no message either.
        raise ApiError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, "")
    return Resource(resource.type, ""), tuple(node.committed.configs.get(resource, {}).items())


def _described(
    node: NodeState, request: DescribeConfigsRequest, resource: Resource, configured: Configured
) -> list[DescribeConfigsResourceResult]:
    if resource.type == ConfigResourceType.BROKER_LOGGER:
        return list(describe_loggers(node, resource))
    details = request.include_synonyms, request.include_documentation
    if resource.type == ConfigResourceType.TOPIC:
        return _describe_topic(find_topic_defaults(node, node.committed.configs), configured, *details)
    configs = node.committed.configs
    if resource == Resource(ConfigResourceType.BROKER, str(node.node_id)):
        layers = configs.get(resource, {}), configs.get(ALL_BROKERS, {}), list_static_configs(node)
        definitions = rules_of(node.config.configs).broker
        return _describe_node(definitions, tuple(tuple(layer.items()) for layer in layers), *details)
    return [_result(entry, *details) for entry in _entries(node, resource, dict(configured))]


@lru_cache(maxsize=64)
def _describe_node(
    definitions: ConfigDef, layers: tuple[Configured, ...], *details: bool
) -> list[DescribeConfigsResourceResult]:
    """A node has hundreds of configs, and a client that waits for a restart asks for them every second."""
    return [_result(entry, *details) for entry in NodeConfigs(definitions, *map(dict, layers)).entries()]


@lru_cache(maxsize=256)
def _describe_topic(defaults: TopicDefaults, own: Configured, *details: bool) -> list[DescribeConfigsResourceResult]:
    definitions = defaults.definitions
    if not own:
        return [_result(entry, *details) for entry in defaults.node.topic_entries(definitions, {})]
    # Only the configs that the topic overrides differ from those of a plain topic.
    results = {result.name: result for result in _describe_topic(defaults, (), *details)}
    overridden = ConfigDef({name: definitions.keys[name] for name, _ in own if name in definitions.keys})
    results |= {entry.name: _result(entry, *details) for entry in defaults.node.topic_entries(overridden, dict(own))}
    return [results[name] for name in sorted(results)]


def _entries(node: NodeState, resource: Resource, own: Mapping[str, str]) -> Iterator[Entry]:
    image = node.committed
    itself = partial(describe_own_configs, node, image.configs)
    if resource.type == ConfigResourceType.GROUP:
        return itself().group_entries(own)
    if resource.type == ConfigResourceType.CLIENT_METRICS:
        return metrics_entries(own, node.config.release)
    if not resource.name:
        return itself().default_entries()
    broker_id = whole_number(resource.name, 32)
    assert broker_id is not None, "the name was checked"
    broker = image.brokers.get(broker_id)
    if broker is None or not node.config.configs.static_configs:
        text = f"node {node.node_id} describes only itself and the cluster defaults, not broker {resource.name}"
        raise ApiError(ErrorCode.INVALID_REQUEST, text)
    reported = {name: value for name, value in broker.static_configs if value is not None}
    return _node_configs(node, image.configs, broker.broker_id, reported).entries()


def describe_own_configs(node: NodeState, configs: Configs) -> NodeConfigs:
    """The configs of the node itself. ``configs`` is what was set, from one of its images."""
    return _node_configs(node, configs, node.node_id, list_static_configs(node))


def _node_configs(node: NodeState, configs: Configs, node_id: int, static: Mapping[str, str]) -> NodeConfigs:
    own = configs.get(Resource(ConfigResourceType.BROKER, str(node_id)), {})
    return NodeConfigs(rules_of(node.config.configs).broker, own, configs.get(ALL_BROKERS, {}), static)


def _controller_settings(node: NodeState) -> dict[str, str]:
    values = node.config.values
    changed = (name for name in CONTROLLER_SETTINGS if values[name] != default_of(name))
    from_options = {name.replace("_", "."): str(values[name]).lower() for name in changed}
    return from_options | dict(node.config.configs.properties)


def list_static_configs(node: NodeState) -> Mapping[str, str]:
    """The static configs of an equivalent real node, without its directories."""
    return {
        **_controller_settings(node),
        "node.id": str(node.node_id),
        "broker.id": str(node.node_id),
        **_authorizer_configs(node),
        **_role_configs(node),
        **_listener_configs(node),
        **_quorum_configs(node),
    }


def _authorizer_configs(node: NodeState) -> dict[str, str]:
    authorizer = node.config.authorizer
    if authorizer is None:
        return {}
    configs = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer"}
    if authorizer.super_users:
        configs["super.users"] = ";".join(sorted(authorizer.super_users))
    if authorizer.allow_everyone_if_no_acl_found:
        configs["allow.everyone.if.no.acl.found"] = "true"
    return configs


def _role_configs(node: NodeState) -> dict[str, str]:
    if node.node_id not in node.raft.broker_state.endpoints:
        return {"process.roles": "controller"}
    configs = {"process.roles": "broker,controller"}
    if {listener.kind for listener in node.listeners} == {"broker"}:
        configs["process.roles"] = "broker"
    if rack := node.config.values["broker_rack"]:
        configs["broker.rack"] = rack
    return configs


def _listener_configs(node: NodeState) -> dict[str, str]:
    controller_endpoints = _list_controller_endpoints(node)
    names = [endpoint.name for endpoint in controller_endpoints] or [node.config.listener_name]
    configs = {"controller.listener.names": ",".join(names)}
    endpoints = [*controller_endpoints, *node.raft.broker_state.endpoints.get(node.node_id, ())]
    if not endpoints:
        return configs
    addresses = {endpoint.name: Address(endpoint.host, endpoint.port) for endpoint in endpoints}
    addresses |= {listener.name: listener.listen for listener in node.listeners if listener.name in addresses}
    configs["listeners"] = ",".join(f"{name}://{address}" for name, address in addresses.items())
    explicit = [listener for listener in node.listeners if listener.advertise is not None]
    if explicit:
        # Once it is set, a real broker advertises only the listeners that it names.
        named = (listener for listener in node.listeners if listener in explicit or listener.kind == "broker")
        configs["advertised.listeners"] = ",".join(f"{listener.name}://{listener.advertised}" for listener in named)
    protocols = [f"{endpoint.name}:{SecurityProtocol(endpoint.security_protocol).name}" for endpoint in endpoints]
    configs["listener.security.protocol.map"] = ",".join(protocols)
    return configs


def _list_controller_endpoints(node: NodeState) -> list[Endpoint]:
    """From the node's listeners if it has any. Its registration may be missing, or be that of an earlier start."""
    if node.listeners:
        return [
            Endpoint(listener.name, *listener.advertised, int(SecurityProtocol[listener.protocol]))
            for listener in node.listeners
            if listener.kind == "controller"
        ]
    if node.node_id in node.raft.addresses:
        return [Endpoint(node.config.listener_name, *node.raft.addresses[node.node_id])]
    return []


def _quorum_configs(node: NodeState) -> dict[str, str]:
    config = node.config
    voters = [voter for voter in node.live_voters() if voter.endpoints]
    addresses = {voter.voter_id: Address(*node.endpoints_of(voter)[0][1:]) for voter in voters}
    configs = {}
    if config.dynamic:
        configs["controller.quorum.bootstrap.servers"] = ",".join(map(str, addresses.values()))
    entries = []
    # The node's own setting may name ids that are no longer voters.
    for voter_id in config.static_voters:
        address = addresses.get(voter_id, Address(*UNKNOWN_ADDRESS))
        if address == UNKNOWN_ADDRESS:
            address = _find_controller_address(node, voter_id)
        entries.append(f"{voter_id}@{address}")
    if entries:
        configs["controller.quorum.voters"] = ",".join(entries)
    return configs


def _find_controller_address(node: NodeState, node_id: int) -> Address:
    """Where that controller runs, or else where it registered."""
    if node_id in node.raft.addresses:
        return Address(*node.raft.addresses[node_id])
    registration = node.committed.registrations.get(node_id)
    endpoint = None if registration is None else registration.endpoint(node.config.listener_name)
    if endpoint is None:
        return Address(*UNKNOWN_ADDRESS)
    return Address(*node.address_of(node_id, endpoint.name, endpoint.host, endpoint.port))
