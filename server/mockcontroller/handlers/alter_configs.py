"""AlterConfigs, key 33, versions 0–2, both listeners. KIP-133; superseded by key 44.

The request replaces all configs of a resource. A null value deletes a config, and the last duplicate wins. With
validation on, a null value or a duplicate gets INVALID_REQUEST (42) instead.

The other errors of a resource are those of ``configs.changes``. Resources without an error are written in one batch. At
a broker's listener, the errors of ``config_validation`` come before all others.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Sequence

from kafkaproto.common.constants import ConfigResourceType
from kafkaproto.kraft.metadata.configs import Resource
from kafkaproto.messages import AlterConfigsRequest, AlterConfigsResponse
from kafkaproto.messages.alter_configs_request import AlterableConfig, AlterConfigsResource
from kafkaproto.messages.alter_configs_response import AlterConfigsResourceResponse
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.broker_role import config_validation
from mockcontroller.broker_role.config_validation import check_broker, check_names
from mockcontroller.decisions.configs.changes import NewValues, Result, build_result, decide
from mockcontroller.decisions.results import ControllerResult, ForwardedRequest
from mockcontroller.exchange.api_error import ApiError
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.registry import decides_itself
from mockcontroller.state.node import NodeState


@decides_itself(ApiKey.ALTER_CONFIGS, left_out="policies")
def alter_configs(node: NodeState, context: RequestContext) -> ControllerResult:
    """Replace the configs of each resource."""
    request = context.request.body
    assert isinstance(request, AlterConfigsRequest)
    resources = [Resource(resource.resource_type, resource.resource_name) for resource in request.resources]

    def compute_values(position: int) -> NewValues:
        return _compute_new_values(node, resources[position], request.resources[position].configs)

    decision = decide(node, context, resources, compute_values, validate_only=request.validate_only)
    return build_result(node, resources, decision, _build_response)


@decides_itself(ApiKey.ALTER_CONFIGS, listener="broker")
def check_and_forward(node: NodeState, context: RequestContext) -> ControllerResult | ForwardedRequest:
    """Validate the resources as a broker does, and forward the valid ones to the controller."""

    def validate_resource(resource: Resource, entry: AlterConfigsResource) -> None:
        if resource.type == ConfigResourceType.BROKER_LOGGER:
            raise ApiError(ErrorCode.INVALID_REQUEST, "this API cannot alter logger levels")
        check_names(resource, entry.configs)
        check_broker(node, resource, lambda: _compute_new_values(node, resource, entry.configs))

    return config_validation.check_and_forward(context, check=validate_resource, respond=_build_response)


def _build_response(results: Iterable[Result]) -> AlterConfigsResponse:
    responses = [
        AlterConfigsResourceResponse(
            error_code=code, error_message=message, resource_type=resource.type, resource_name=resource.name
        )
        for resource, code, message in results
    ]
    return AlterConfigsResponse(responses=responses)


def _compute_new_values(node: NodeState, resource: Resource, configs: Sequence[AlterableConfig]) -> NewValues:
    """Return the requested values, and ``None`` for each existing config that the request omits."""
    if node.config.configs.validation:
        counts = Counter(config.name for config in configs)
        for config in configs:
            if counts[config.name] > 1:
                raise ApiError(ErrorCode.INVALID_REQUEST, f"duplicate config {config.name}")
            if config.value is None:
                raise ApiError(ErrorCode.INVALID_REQUEST, f"no value for {config.name}")

    new_values: dict[str, str | None] = {config.name: config.value for config in configs}
    for name in node.pending.configs.get(resource, {}):
        new_values.setdefault(name, None)
    return new_values
