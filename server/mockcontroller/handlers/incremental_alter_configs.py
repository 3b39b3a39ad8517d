"""IncrementalAlterConfigs, key 44, versions 0–1, both listeners. KIP-339.

The errors of one resource are those of ``configs.changes``. Its operations may have these, in the order of the configs:

* INVALID_CONFIG (40) if a value is appended to, or subtracted from, a config that is not a list.
* UNKNOWN_SERVER_ERROR (-1) for an unknown operation or a null list. A real controller also resigns.

As on a real controller, setting null deletes a config, and the last of duplicate operations wins. With validation on, a
null value, a duplicate and an unknown operation get INVALID_REQUEST (42), as from a real broker.

Resources without an error are written in one batch. At a broker's listener, the errors of ``config_validation`` come
before all others.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Sequence

from kafkaproto.constants import ConfigOperation, ConfigResourceType
from kafkaproto.messages import IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse
from kafkaproto.messages.incremental_alter_configs_request import AlterableConfig, AlterConfigsResource
from kafkaproto.messages.incremental_alter_configs_response import AlterConfigsResourceResponse
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.broker_role import config_validation
from mockcontroller.broker_role.config_validation import check_broker, check_names
from mockcontroller.decisions.configs.changes import NewValues, Result, build_result, decide
from mockcontroller.decisions.configs.loggers import alter_loggers
from mockcontroller.decisions.results import ControllerResult, ForwardedRequest
from mockcontroller.exchange.api_error import ApiError, Rejection
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.registry import decides_itself
from mockcontroller.metadata.configs import Resource
from mockcontroller.state.node import NodeState


@decides_itself(ApiKey.INCREMENTAL_ALTER_CONFIGS, left_out="policies")
def incremental_alter_configs(node: NodeState, context: RequestContext) -> ControllerResult:
    """Write what changes of each resource."""
    request = context.request.body
    assert isinstance(request, IncrementalAlterConfigsRequest)
    resources = [Resource(resource.resource_type, resource.resource_name) for resource in request.resources]

    def wanted(place: int) -> NewValues:
        configs = request.resources[place].configs
        _check_operations(resources[place], configs)
        return _values(node, resources[place], configs)

    def loggers(place: int) -> Rejection | None:
        changes = request.resources[place].configs
        return alter_loggers(node, context, resources[place], changes, dry_run=request.validate_only)

    decision = decide(node, context, resources, wanted, validate_only=request.validate_only, loggers=loggers)
    return build_result(node, resources, decision, _response)


@decides_itself(ApiKey.INCREMENTAL_ALTER_CONFIGS, listener="broker")
def check_and_forward(node: NodeState, context: RequestContext) -> ControllerResult | ForwardedRequest:
    """Do what a broker does. It alters the levels of its own loggers itself."""
    request = context.request.body
    assert isinstance(request, IncrementalAlterConfigsRequest)

    def check(resource: Resource, requested: AlterConfigsResource) -> Rejection | None:
        check_names(
            resource, requested.configs, deletes=lambda change: change.config_operation == ConfigOperation.DELETE
        )
        if resource.type == ConfigResourceType.BROKER_LOGGER:
            rejection = alter_loggers(node, context, resource, requested.configs, dry_run=request.validate_only)
            return rejection or (ErrorCode.NONE, None)
        if resource.type == ConfigResourceType.BROKER:
            _reject_as_brokers_do(requested.configs)
        check_broker(node, resource, lambda: _values_for_a_broker(node, resource, requested.configs))
        return None

    return config_validation.check_and_forward(node, context, check, _response)


def _values_for_a_broker(node: NodeState, resource: Resource, configs: Sequence[AlterableConfig]) -> NewValues:
    """A broker fails where it is to change a list that has neither a value nor a default. That is process.roles."""
    for config in configs:
        if config.config_operation in (ConfigOperation.APPEND, ConfigOperation.SUBTRACT):
            from mockcontroller.decisions.configs.rules import rules_of

            key = rules_of(node.config.configs).list_of(resource.type, config.name)
            if key is not None and not key.has_default and config.name not in node.committed.configs.get(resource, {}):
                raise ApiError(ErrorCode.UNKNOWN_SERVER_ERROR)
    return _values(node, resource, configs)


def _check_operations(resource: Resource, configs: Sequence[AlterableConfig]) -> None:
    # A real controller knows the types of configs only for brokers and topics.
    if resource.type not in (ConfigResourceType.BROKER, ConfigResourceType.TOPIC):
        for change in {config.name: config for config in configs}.values():
            if change.config_operation in (ConfigOperation.APPEND, ConfigOperation.SUBTRACT):
                raise ApiError(ErrorCode.INVALID_CONFIG, f"{change.name} is not known to be a list")


def _response(results: Iterable[Result]) -> IncrementalAlterConfigsResponse:
    made = IncrementalAlterConfigsResponse()
    for resource, code, text in results:
        made.responses.append(
            AlterConfigsResourceResponse(
                error_code=code, error_message=text, resource_type=resource.type, resource_name=resource.name
            )
        )
    return made


def _values(node: NodeState, resource: Resource, configs: Sequence[AlterableConfig]) -> NewValues:
    if node.config.configs.validation:
        _reject_as_brokers_do(configs)
    current = node.pending.configs.get(resource, {})
    last = {config.name: config for config in configs}
    return {name: _value(node, resource, change, current.get(name)) for name, change in last.items()}


def _value(node: NodeState, resource: Resource, change: AlterableConfig, current: str | None) -> str | None:
    match change.config_operation:
        case ConfigOperation.SET:
            return change.value
        case ConfigOperation.DELETE:
            return None
        case ConfigOperation.APPEND | ConfigOperation.SUBTRACT as operation:
            # Imported only when a list is changed, because the definitions take time to read.
            from mockcontroller.decisions.configs.rules import rules_of

            key = rules_of(node.config.configs).list_of(resource.type, change.name)
            if key is None:
                raise ApiError(
                    ErrorCode.INVALID_CONFIG, f"{change.name} is not a list, so APPEND and SUBTRACT do not apply"
                )
            if change.value is None:
                raise ApiError(ErrorCode.UNKNOWN_SERVER_ERROR, f"no value for {change.name}")
            before = key.default_text if current is None else current
            return _changed(
                [part for part in (before or "").split(",") if part], change.value, ConfigOperation(operation)
            )
    raise ApiError(ErrorCode.UNKNOWN_SERVER_ERROR, f"unknown config operation {change.config_operation}")


def _changed(parts: Sequence[str], text: str, operation: ConfigOperation) -> str:
    changes = _split(text)
    if operation == ConfigOperation.APPEND:
        there = set(parts)
        return ",".join([*parts, *(part for part in dict.fromkeys(changes) if part not in there)])
    # Each named entry removes one occurrence.
    gone, left = Counter(changes), []
    for part in parts:
        if gone[part]:
            gone[part] -= 1
        else:
            left.append(part)
    return ",".join(left)


def _split(text: str) -> list[str]:
    """Split as Java does, which drops empty parts at the end, unless the whole text is empty."""
    return text.rstrip(",").split(",") if text.strip(",") or not text else []


def _reject_as_brokers_do(configs: Sequence[AlterableConfig]) -> None:
    twice = [name for name, count in Counter(config.name for config in configs).items() if count > 1]
    if twice:
        raise ApiError(ErrorCode.INVALID_REQUEST, f"duplicate config {twice[0]}")
    for config in configs:
        if config.config_operation not in set(ConfigOperation):
            raise ApiError(ErrorCode.INVALID_REQUEST, f"unknown config operation {config.config_operation}")
        if config.value is None and config.config_operation != ConfigOperation.DELETE:
            raise ApiError(ErrorCode.INVALID_REQUEST, f"no value for {config.name}")
