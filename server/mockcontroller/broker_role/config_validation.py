"""A broker validates config changes, and forwards the valid ones to the controller.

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

_TWICE: Rejection = (ErrorCode.INVALID_REQUEST, "duplicate resource in the request")


def check_and_forward(
    node: NodeState,
    context: RequestContext,
    check: Callable[[Resource, Any], Rejection | None],
    respond: Callable[[Iterable[Result]], Message],
) -> ControllerResult | ForwardedRequest:
    """Forward the resources for which ``check`` returns nothing. ``respond`` builds the whole response."""
    requested: list[Any] = context.request.body.resources  # type: ignore[attr-defined]
    resources = [Resource(entry.resource_type, entry.resource_name) for entry in requested]
    counts = Counter(resources)
    answered: dict[int, Rejection] = {}
    for place, (resource, entry) in enumerate(zip(resources, requested, strict=True)):
        try:
            found = _TWICE if counts[resource] > 1 else check(resource, entry)
        except ApiError as error:
            found = error.rejection
        if found is not None:
            answered[place] = found

    def answer(forwarded: Mapping[Resource, Rejection]) -> Message:
        found = [answered.get(place) or forwarded[resource] for place, resource in enumerate(resources)]
        return respond((entry, int(code), text) for entry, (code, text) in zip(resources, found, strict=True))

    def wrap(body: Any, _: int) -> Message:
        rows = {Resource(response.resource_type, response.resource_name): response for response in body.responses}
        return answer({key: (row_result.error_code, row_result.error_message) for key, row_result in rows.items()})

    if len(answered) == len(resources):
        return ControllerResult.reject(answer({}))
    request: Any = copy(context.request.body)
    request.resources = [entry for place, entry in enumerate(requested) if place not in answered]
    return ForwardedRequest(build_forwarded_request(context, request), wrap, to_leader=True)


def check_names(
    resource: Resource, configs: Sequence[Any], *, deletes: Callable[[Any], bool] = lambda _: False
) -> None:
    """Raise ``ApiError`` for what no broker forwards, whatever the values are."""
    if resource.type not in KNOWN_TYPES:
        raise ApiError(ErrorCode.INVALID_REQUEST, f"unknown resource type {resource.type}")
    for name, count in Counter(config.name for config in configs).items():
        if count > 1:
            raise ApiError(ErrorCode.INVALID_REQUEST, f"duplicate config {name}")
    for config in configs:
        if config.value is None and not deletes(config):
            raise ApiError(ErrorCode.INVALID_REQUEST, f"no value for {config.name}")


def check_broker(node: NodeState, resource: Resource, wanted: Callable[[], NewValues]) -> None:
    """Raise ``ApiError`` for a type that the release lacks, another broker, and values that this broker rejects."""
    if not is_known_type(node, resource):
        raise ApiError(ErrorCode.INVALID_REQUEST, f"unknown resource type {resource.type}")
    if resource.type != ConfigResourceType.BROKER:
        return
    if resource.name and whole_number(resource.name, 32) != node.node_id:
        text = (
            f"broker {node.node_id} can alter only its own configs and the cluster defaults, not those of broker "
            f"{resource.name!r}"
        )
        raise ApiError(ErrorCode.INVALID_REQUEST, text)
    # Imported only here, because the definitions take time to read.
    from mockcontroller.broker_role.thread_counts import check_thread_counts
    from mockcontroller.decisions.configs.rules import rules_of
    from mockcontroller.decisions.configs.sources import check_dynamic_value

    broker = rules_of(node.config.configs).broker
    changes = wanted()
    for name, value in changes.items():
        fault = None if value is None else check_dynamic_value(broker, name, value, for_all=not resource.name)
        if fault is not None:
            raise ApiError(ErrorCode.INVALID_REQUEST, f"{name}: {fault}")
    check_thread_counts(node, resource, changes)
