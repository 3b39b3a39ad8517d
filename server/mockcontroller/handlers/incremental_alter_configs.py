"""IncrementalAlterConfigs, key 44, versions 0–1, both listeners. KIP-339.

The errors of one resource are those of ``configs.changes``. Its operations can also fail, in the order of the configs:

* INVALID_CONFIG (40) if a value is appended to, or subtracted from, a config that is not a list.
* UNKNOWN_SERVER_ERROR (-1) for an unknown operation or a null list.

As on a real controller, setting null deletes a config, and the last of duplicate operations wins. With validation on, a
null value, a duplicate and an unknown operation get INVALID_REQUEST (42), as from a real broker.

Resources without an error are written in one batch. At a broker's listener, the errors of ``config_validation`` come
before all others.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Sequence
from typing import TYPE_CHECKING

from kafkaproto.common.constants import ConfigOperation, ConfigResourceType
from kafkaproto.kraft.metadata.configs import Resource
from kafkaproto.messages import IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse
from kafkaproto.messages.incremental_alter_configs_request import AlterableConfig, AlterConfigsResource
from kafkaproto.messages.incremental_alter_configs_response import AlterConfigsResourceResponse
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.broker_role import config_validation
from mockcontroller.broker_role.config_validation import Outcome, check_broker, check_names
from mockcontroller.decisions.configs.changes import NewValues, Result, build_result, decide
from mockcontroller.decisions.configs.loggers import alter_loggers
from mockcontroller.decisions.results import ControllerResult, ForwardedRequest
from mockcontroller.exchange.api_error import ApiError, Rejection
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.registry import decides_itself
from mockcontroller.state.node import NodeState

if TYPE_CHECKING:
    from kafkaproto.config.definitions import ConfigKey

_LIST_OPERATIONS = (ConfigOperation.APPEND, ConfigOperation.SUBTRACT)
_TYPES_WITH_DEFINITIONS = (ConfigResourceType.BROKER, ConfigResourceType.TOPIC)
"""The resource types for which a real controller knows the types of the configs."""


@decides_itself(ApiKey.INCREMENTAL_ALTER_CONFIGS, left_out="policies")
def incremental_alter_configs(node: NodeState, context: RequestContext) -> ControllerResult:
    """Apply the config operations of each resource."""
    request = context.request.body
    assert isinstance(request, IncrementalAlterConfigsRequest)
    resources = [Resource(resource.resource_type, resource.resource_name) for resource in request.resources]

    def compute_values(position: int) -> NewValues:
        changes = request.resources[position].configs
        _check_list_operations(resources[position], changes)
        return _compute_new_values(node, resources[position], changes)

    def set_log_levels(position: int) -> Rejection | None:
        changes = request.resources[position].configs
        return alter_loggers(node, context, resources[position], changes, dry_run=request.validate_only)

    decision = decide(
        node, context, resources, compute_values, validate_only=request.validate_only, loggers=set_log_levels
    )
    return build_result(node, resources, decision, _build_response)


@decides_itself(ApiKey.INCREMENTAL_ALTER_CONFIGS, listener="broker")
def check_and_forward(node: NodeState, context: RequestContext) -> ControllerResult | ForwardedRequest:
    """Validate the resources as a broker does, and forward the valid ones to the controller.

    Logger levels are not forwarded, since a broker alters its own loggers itself.
    """
    request = context.request.body
    assert isinstance(request, IncrementalAlterConfigsRequest)

    def handle_resource(resource: Resource, entry: AlterConfigsResource) -> Outcome | None:
        """Return the outcome of a resource that the broker handles itself, or ``None`` to forward the resource."""
        check_names(resource, entry.configs, deletes=lambda change: change.config_operation == ConfigOperation.DELETE)
        if resource.type == ConfigResourceType.BROKER_LOGGER:
            rejection = alter_loggers(node, context, resource, entry.configs, dry_run=request.validate_only)
            return rejection or (ErrorCode.NONE, None)
        if resource.type == ConfigResourceType.BROKER:
            _validate_changes(entry.configs)
        check_broker(node, resource, lambda: _compute_values_on_broker(node, resource, entry.configs))
        return None

    return config_validation.check_and_forward(context, check=handle_resource, respond=_build_response)


def _build_response(results: Iterable[Result]) -> IncrementalAlterConfigsResponse:
    responses = [
        AlterConfigsResourceResponse(
            error_code=code, error_message=message, resource_type=resource.type, resource_name=resource.name
        )
        for resource, code, message in results
    ]
    return IncrementalAlterConfigsResponse(responses=responses)


def _validate_changes(changes: Sequence[AlterableConfig]) -> None:
    """Raise ``ApiError`` for a duplicate config, an unknown operation or a null value, as a real broker does."""
    for name, count in Counter(change.name for change in changes).items():
        if count > 1:
            raise ApiError(ErrorCode.INVALID_REQUEST, f"duplicate config {name}")
    for change in changes:
        if change.config_operation not in set(ConfigOperation):
            raise ApiError(ErrorCode.INVALID_REQUEST, f"unknown config operation {change.config_operation}")
        if change.value is None and change.config_operation != ConfigOperation.DELETE:
            raise ApiError(ErrorCode.INVALID_REQUEST, f"no value for {change.name}")


def _check_list_operations(resource: Resource, changes: Sequence[AlterableConfig]) -> None:
    """Raise ``ApiError`` for APPEND or SUBTRACT on a resource whose config types the controller does not know."""
    if resource.type in _TYPES_WITH_DEFINITIONS:
        return
    last_changes = {change.name: change for change in changes}
    for change in last_changes.values():
        if change.config_operation in _LIST_OPERATIONS:
            raise ApiError(ErrorCode.INVALID_CONFIG, f"{change.name} is not known to be a list")


def _compute_values_on_broker(node: NodeState, resource: Resource, changes: Sequence[AlterableConfig]) -> NewValues:
    """Return the new values as a broker computes them for its validation.

    A real broker fails on APPEND or SUBTRACT for a list that has neither a value nor a default, as with process.roles.
    """
    current_values = node.committed.configs.get(resource, {})
    for change in changes:
        if change.config_operation in _LIST_OPERATIONS:
            definition = _find_list_definition(node, resource, change.name)
            if definition is not None and not definition.has_default and change.name not in current_values:
                raise ApiError(ErrorCode.UNKNOWN_SERVER_ERROR)
    return _compute_new_values(node, resource, changes)


def _compute_new_values(node: NodeState, resource: Resource, changes: Sequence[AlterableConfig]) -> NewValues:
    """Return the value of each changed config after its last operation, with ``None`` for a deleted config."""
    if node.config.configs.validation:
        _validate_changes(changes)
    current_values = node.pending.configs.get_values(resource)
    last_changes = {change.name: change for change in changes}
    return {
        name: _apply_change(node, resource, change, current_values.get(name)) for name, change in last_changes.items()
    }


def _apply_change(node: NodeState, resource: Resource, change: AlterableConfig, current: str | None) -> str | None:
    """Return the value of a config after one operation. ``current`` is ``None`` if the config is not set."""
    if change.config_operation == ConfigOperation.SET:
        return change.value
    if change.config_operation == ConfigOperation.DELETE:
        return None
    if change.config_operation not in _LIST_OPERATIONS:
        raise ApiError(ErrorCode.UNKNOWN_SERVER_ERROR, f"unknown config operation {change.config_operation}")

    definition = _find_list_definition(node, resource, change.name)
    if definition is None:
        raise ApiError(ErrorCode.INVALID_CONFIG, f"{change.name} is not a list, so APPEND and SUBTRACT do not apply")
    if change.value is None:
        raise ApiError(ErrorCode.UNKNOWN_SERVER_ERROR, f"no value for {change.name}")

    if current is None:
        current = definition.default_text or ""
    items = [item for item in current.split(",") if item]
    operands = _split_like_java(change.value)
    if change.config_operation == ConfigOperation.APPEND:
        return ",".join(_append_items(items, operands))
    return ",".join(_subtract_items(items, operands))


def _find_list_definition(node: NodeState, resource: Resource, name: str) -> ConfigKey | None:
    """Return the definition of a config, or ``None`` if the config is not a list."""
    # Imported only when a list is changed, because the definitions take time to read.
    from kafkaproto.kraft.controller_rules.configs.rules import rules_of

    return rules_of(node.config.configs).list_of(resource.type, name)


def _append_items(items: Sequence[str], additions: Sequence[str]) -> list[str]:
    """Append each addition once, unless the list already contains it."""
    existing = set(items)
    new_items = [item for item in dict.fromkeys(additions) if item not in existing]
    return [*items, *new_items]


def _subtract_items(items: Sequence[str], removals: Sequence[str]) -> list[str]:
    """Remove the first occurrence of each removal. An item that is named twice loses two occurrences."""
    pending_removals = Counter(removals)
    remaining = []
    for item in items:
        if pending_removals[item]:
            pending_removals[item] -= 1
        else:
            remaining.append(item)
    return remaining


def _split_like_java(text: str) -> list[str]:
    """Split at commas as Java does, which drops trailing empty items unless the whole text is empty."""
    if not text:
        return [""]
    trimmed = text.rstrip(",")
    return trimmed.split(",") if trimmed else []
