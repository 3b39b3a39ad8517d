"""Validates config changes on a broker, and forwards the valid ones to the controller.

A controller accepts almost any broker config value, since only brokers know what is dynamically updatable. Each of
these checks rejects a resource with INVALID_REQUEST (42):

1. A duplicate resource or config, a null value, or an unknown resource type.
2. The resource is another broker.
3. A broker config has an invalid value, is read-only, or cannot be a cluster default.
4. A thread count would more than double or halve.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable, Mapping, Sequence
from copy import copy
from typing import Any

from kafkaproto.config.values import whole_number
from kafkaproto.constants import ConfigResourceType
from kafkaproto.messages.base import Message
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.broker_role.forwarding import build_forwarded_request
from mockcontroller.decisions.configs.changes import KNOWN_TYPES, NewValues, Result, is_known_type
from mockcontroller.decisions.results import ControllerResult, ForwardedRequest
from mockcontroller.exchange.api_error import ApiError, Rejection
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.metadata.configs import Resource
from mockcontroller.state.node import NodeState

_DUPLICATE_RESOURCE: Rejection = (ErrorCode.INVALID_REQUEST, "duplicate resource in the request")


def check_and_forward(
    node: NodeState,
    context: RequestContext,
    check: Callable[[Resource, Any], Rejection | None],
    respond: Callable[[Iterable[Result]], Message],
) -> ControllerResult | ForwardedRequest:
    """Validate the resources of an AlterConfigs or IncrementalAlterConfigs request, and forward the valid ones.

    ``check`` receives a resource and its entry in the request. It returns ``None`` to have the resource forwarded, and
    otherwise returns the resource's result or raises ``ApiError``. ``respond`` builds the response from the results of
    all resources, in the order of the request.
    """
    entries: list[Any] = context.request.body.resources  # type: ignore[attr-defined]
    resources = [Resource(entry.resource_type, entry.resource_name) for entry in entries]
    counts = Counter(resources)

    # Keyed by position in the request, since a resource may appear twice.
    local_results: dict[int, Rejection] = {}
    for position, (resource, entry) in enumerate(zip(resources, entries, strict=True)):
        try:
            result = _DUPLICATE_RESOURCE if counts[resource] > 1 else check(resource, entry)
        except ApiError as error:
            result = error.rejection
        if result is not None:
            local_results[position] = result

    def build_response(controller_results: Mapping[Resource, Rejection]) -> Message:
        results: list[Result] = []
        for position, resource in enumerate(resources):
            code, message = local_results.get(position) or controller_results[resource]
            results.append((resource, int(code), message))
        return respond(results)

    def merge_results(controller_response: Any, _version: int) -> Message:
        controller_results = {
            Resource(result.resource_type, result.resource_name): (result.error_code, result.error_message)
            for result in controller_response.responses
        }
        return build_response(controller_results)

    if len(local_results) == len(resources):
        return ControllerResult.reject(build_response({}))

    request: Any = copy(context.request.body)
    request.resources = [entry for position, entry in enumerate(entries) if position not in local_results]
    return ForwardedRequest(build_forwarded_request(context, request), merge_results, to_leader=True)


def check_names(
    resource: Resource, configs: Sequence[Any], *, deletes: Callable[[Any], bool] = lambda _: False
) -> None:
    """Raise ``ApiError`` for an unknown resource type, a duplicate config or a null value.

    ``deletes`` returns whether a config entry is a deletion, which needs no value.
    """
    if resource.type not in KNOWN_TYPES:
        raise ApiError(ErrorCode.INVALID_REQUEST, f"unknown resource type {resource.type}")
    for name, count in Counter(config.name for config in configs).items():
        if count > 1:
            raise ApiError(ErrorCode.INVALID_REQUEST, f"duplicate config {name}")
    for config in configs:
        if config.value is None and not deletes(config):
            raise ApiError(ErrorCode.INVALID_REQUEST, f"no value for {config.name}")


def check_broker(node: NodeState, resource: Resource, wanted: Callable[[], NewValues]) -> None:
    """Raise ``ApiError`` if this broker must not forward the change of a resource.

    The broker rejects a resource type that its release lacks, the configs of another broker, and invalid values of
    broker configs. ``wanted`` returns the new values, and is called only for this broker or the cluster defaults.
    """
    if not is_known_type(node, resource):
        raise ApiError(ErrorCode.INVALID_REQUEST, f"unknown resource type {resource.type}")
    if resource.type != ConfigResourceType.BROKER:
        return
    if resource.name and whole_number(resource.name, bits=32) != node.node_id:
        message = (
            f"broker {node.node_id} can alter only its own configs and the cluster defaults, not those of broker "
            f"{resource.name!r}"
        )
        raise ApiError(ErrorCode.INVALID_REQUEST, message)

    # Imported only here, because the definitions take time to read.
    from mockcontroller.broker_role.thread_counts import check_thread_counts
    from mockcontroller.decisions.configs.rules import rules_of
    from mockcontroller.decisions.configs.sources import check_dynamic_value

    definitions = rules_of(node.config.configs).broker
    changes = wanted()
    for name, value in changes.items():
        if value is None:
            continue
        reason = check_dynamic_value(definitions, name, value, for_all=not resource.name)
        if reason is not None:
            raise ApiError(ErrorCode.INVALID_REQUEST, f"{name}: {reason}")
    check_thread_counts(node, resource, changes)
