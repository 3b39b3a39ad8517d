"""Validates config changes on a broker, and forwards the valid ones to the controller.

A controller accepts almost any broker config value, since only brokers know what is dynamically updatable. Each of
these checks rejects a resource with INVALID_REQUEST (42):

1. A duplicate resource or config, a null value, or an unknown resource type.
2. The resource is another broker.
3. A broker config has an invalid value, is read-only, or cannot be a cluster default.
4. cordoned.log.dirs has a path that is not the broker's log directory.
5. A thread count would more than double or halve.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable, Mapping, Sequence
from copy import copy
from typing import TYPE_CHECKING, Any, Protocol, TypeVar, cast

from kafkaproto.common.constants import CORDONED_LOG_DIRS, ConfigResourceType
from kafkaproto.config.values import whole_number
from kafkaproto.kraft.metadata.configs import Resource
from kafkaproto.messages.base import Message
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.broker_role.cordons import check_cordon_value
from mockcontroller.broker_role.forwarding import build_forwarded_request
from mockcontroller.decisions.configs.changes import KNOWN_TYPES, NewValues, Result, is_known_type
from mockcontroller.decisions.results import ControllerResult, ForwardedRequest
from mockcontroller.exchange.api_error import ApiError
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.state.node import NodeState

if TYPE_CHECKING:
    from kafkaproto.messages import AlterConfigsResponse, IncrementalAlterConfigsResponse

Outcome = tuple[int, str | None]
"""The error code and error message for one resource. The code is NONE (0) for a success."""


class _ResourceEntry(Protocol):
    """A resource in a request or response. Each message defines its own class with these fields."""

    resource_type: int
    resource_name: str


class _ConfigEntry(Protocol):
    """A config in a request. Each of the two APIs defines its own class with these fields."""

    name: str
    value: str | None


_ResourceEntryT = TypeVar("_ResourceEntryT", bound=_ResourceEntry)
_ConfigEntryT = TypeVar("_ConfigEntryT", bound=_ConfigEntry)


def check_and_forward(
    context: RequestContext,
    check: Callable[[Resource, _ResourceEntryT], Outcome | None],
    respond: Callable[[Iterable[Result]], Message],
) -> ControllerResult | ForwardedRequest:
    """Validate the resources of an AlterConfigs or IncrementalAlterConfigs request, and forward the valid ones.

    * ``check`` receives a resource and its entry in the request. It returns ``None`` to have the resource forwarded,
      and otherwise returns the resource's outcome or raises ``ApiError``.
    * ``respond`` builds the response from the results of all resources, in the order of the request.
    """
    # The requests of the two APIs share field names, but no base class that declares them.
    request: Any = copy(context.request.body)
    entries: list[_ResourceEntryT] = request.resources
    resources = [_identify_resource(entry) for entry in entries]
    local_outcomes = _decide_locally(entries, check)

    request.resources = [entry for entry in entries if _identify_resource(entry) not in local_outcomes]
    if not request.resources:
        return ControllerResult.reject(respond(_list_results(resources, local_outcomes)))

    def merge_outcomes(controller_response: Message, _version: int) -> Message:
        outcomes = _read_outcomes(controller_response) | local_outcomes
        return respond(_list_results(resources, outcomes))

    return ForwardedRequest(build_forwarded_request(context, request), wrap=merge_outcomes, to_leader=True)


def _identify_resource(entry: _ResourceEntry) -> Resource:
    return Resource(entry.resource_type, entry.resource_name)


def _decide_locally(
    entries: Sequence[_ResourceEntryT], check: Callable[[Resource, _ResourceEntryT], Outcome | None]
) -> dict[Resource, Outcome]:
    """Return the outcomes of the resources that the broker rejects or alters itself."""
    counts = Counter(map(_identify_resource, entries))
    outcomes: dict[Resource, Outcome] = {}
    for entry in entries:
        resource = _identify_resource(entry)
        if counts[resource] > 1:
            outcomes[resource] = (ErrorCode.INVALID_REQUEST, "duplicate resource in the request")
            continue
        try:
            outcome = check(resource, entry)
        except ApiError as error:
            outcome = error.rejection
        if outcome is not None:
            outcomes[resource] = outcome
    return outcomes


def _read_outcomes(response: Message) -> dict[Resource, Outcome]:
    results = cast("AlterConfigsResponse | IncrementalAlterConfigsResponse", response).responses
    return {_identify_resource(result): (result.error_code, result.error_message) for result in results}


def _list_results(resources: Iterable[Resource], outcomes: Mapping[Resource, Outcome]) -> list[Result]:
    results = []
    for resource in resources:
        code, message = outcomes[resource]
        results.append((resource, int(code), message))
    return results


def check_names(
    resource: Resource, configs: Sequence[_ConfigEntryT], *, deletes: Callable[[_ConfigEntryT], bool] = lambda _: False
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
    from kafkaproto.kraft.controller_rules.configs.rules import rules_of
    from mockcontroller.broker_role.thread_counts import check_thread_counts
    from mockcontroller.decisions.configs.sources import check_dynamic_value

    definitions = rules_of(node.config.configs).broker
    changes = wanted()
    for name, value in changes.items():
        if value is None:
            continue
        reason = check_dynamic_value(definitions, name, value, for_all=not resource.name)
        if reason is None and name == CORDONED_LOG_DIRS:
            reason = check_cordon_value(node, value)
        if reason is not None:
            raise ApiError(ErrorCode.INVALID_REQUEST, f"{name}: {reason}")
    check_thread_counts(node, resource, changes)
