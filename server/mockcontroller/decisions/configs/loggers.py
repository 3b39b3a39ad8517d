"""The loggers of a node. To DescribeConfigs and IncrementalAlterConfigs they are resources of type 8 (KIP-412).

These are Python's loggers below ``mockcontroller``, which corresponds to Kafka's ``root``. Levels have Kafka's names,
apply to the whole process, and are not in the metadata log.

A resource whose name is not the node's own id is rejected with INVALID_REQUEST (42). Then each change is checked:

* INVALID_CONFIG (40) for a logger or a level that doesn't exist.
* INVALID_REQUEST (42) if the level of ``root`` is deleted, or if the operation is neither to set nor to delete.
* UNKNOWN_SERVER_ERROR (-1) for a level that is null.
"""

from __future__ import annotations

import logging
from collections.abc import Iterator, Mapping, Sequence

from kafkaproto.config.values import whole_number
from kafkaproto.constants import AclOperation, ConfigOperation, ConfigSource
from kafkaproto.messages.describe_configs_response import DescribeConfigsResourceResult
from kafkaproto.messages.incremental_alter_configs_request import AlterableConfig
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.decisions.configs.changes import check_permission
from mockcontroller.exchange.api_error import ApiError, Rejection
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.metadata.configs import Resource
from mockcontroller.state.node import NodeState

ROOT = "root"
LEVELS: Mapping[str, int] = {
    "FATAL": logging.CRITICAL,
    "ERROR": logging.ERROR,
    "WARN": logging.WARNING,
    "INFO": logging.INFO,
    "DEBUG": logging.DEBUG,
    "TRACE": logging.DEBUG // 2,
}
"""Kafka's levels, with Python's numbers for them."""
_PACKAGE = "mockcontroller"


def list_loggers() -> dict[str, logging.Logger]:
    """The loggers by the names that clients see."""
    names = sorted(name for name in logging.Logger.manager.loggerDict if name.startswith(f"{_PACKAGE}."))
    return {ROOT: logging.getLogger(_PACKAGE), **{name: logging.getLogger(name) for name in names}}


def describe_loggers(node: NodeState, resource: Resource) -> Iterator[DescribeConfigsResourceResult]:
    """Each logger with its level. Raises ``ApiError`` if the resource is another node."""
    _check_node(node, resource)
    for name, logger in list_loggers().items():
        yield DescribeConfigsResourceResult(
            name=name,
            value=_level_name(logger.getEffectiveLevel()),
            config_source=int(ConfigSource.DYNAMIC_BROKER_LOGGER_CONFIG),
            documentation="",
        )


def alter_loggers(
    node: NodeState, context: RequestContext, resource: Resource, changes: Sequence[AlterableConfig], *, dry_run: bool
) -> Rejection | None:
    """Make all changes or none. Returns the error, if there is one."""
    rejection = check_permission(node, context, resource, AclOperation.ALTER_CONFIGS)
    if rejection is not None:
        return rejection
    try:
        _check_node(node, resource)
        found = list_loggers()
        for change in changes:
            _check_change(change, found)
    except ApiError as error:
        return error.rejection
    if not dry_run:
        for change in changes:
            deleted = change.config_operation == ConfigOperation.DELETE
            found[change.name].setLevel(logging.NOTSET if deleted else LEVELS[change.value or ""])
    return None


def _check_node(node: NodeState, resource: Resource) -> None:
    if whole_number(resource.name, 32) != node.node_id:
        text = f"node {node.node_id} has loggers of its own, none of node {resource.name!r}"
        raise ApiError(ErrorCode.INVALID_REQUEST, text)


def _check_change(change: AlterableConfig, found: Mapping[str, logging.Logger]) -> None:
    if change.config_operation not in (ConfigOperation.SET, ConfigOperation.DELETE):
        raise ApiError(ErrorCode.INVALID_REQUEST, "a level can only be set or deleted")
    if change.name not in found:
        raise ApiError(ErrorCode.INVALID_CONFIG, f"there is no logger {change.name}")
    if change.config_operation == ConfigOperation.DELETE:
        if change.name == ROOT:
            raise ApiError(ErrorCode.INVALID_REQUEST, "the level of the root logger can't be deleted")
    elif change.value is None:
        raise ApiError(ErrorCode.UNKNOWN_SERVER_ERROR, f"no level for {change.name}")
    elif change.value not in LEVELS:
        # The rejected text isn't repeated, since it may be a secret that came here by mistake.
        text = f"{change.name}: the level must be one of {', '.join(sorted(LEVELS))}"
        raise ApiError(ErrorCode.INVALID_CONFIG, text)


def _level_name(level: int) -> str:
    """The highest of Kafka's levels that lets at least as much through."""
    return next((name for name, number in LEVELS.items() if number <= level), "TRACE")
