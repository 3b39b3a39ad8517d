"""A node's loggers, which DescribeConfigs and IncrementalAlterConfigs treat as BROKER_LOGGER resources (KIP-412).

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

from kafkaproto.common.constants import AclOperation, ConfigOperation, ConfigSource
from kafkaproto.config.values import whole_number
from kafkaproto.kraft.metadata.configs import Resource
from kafkaproto.messages.describe_configs_response import DescribeConfigsResourceResult
from kafkaproto.messages.incremental_alter_configs_request import AlterableConfig
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.decisions.configs.changes import check_permission
from mockcontroller.exchange.api_error import ApiError, Rejection
from mockcontroller.exchange.requests import RequestContext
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
"""The Python level for each of Kafka's level names, from the least to the most verbose."""
_PACKAGE = "mockcontroller"


def list_loggers() -> dict[str, logging.Logger]:
    """Return the loggers by the names that clients see."""
    names = sorted(name for name in logging.Logger.manager.loggerDict if name.startswith(f"{_PACKAGE}."))
    loggers = {ROOT: logging.getLogger(_PACKAGE)}
    for name in names:
        loggers[name] = logging.getLogger(name)
    return loggers


def describe_loggers(node: NodeState, resource: Resource) -> Iterator[DescribeConfigsResourceResult]:
    """Yield each logger with its level. Raises ``ApiError`` if the resource names another node."""
    _check_node(node, resource)
    for name, logger in list_loggers().items():
        yield DescribeConfigsResourceResult(
            name=name,
            value=_find_level_name(logger.getEffectiveLevel()),
            config_source=int(ConfigSource.DYNAMIC_BROKER_LOGGER_CONFIG),
            documentation="",
        )


def alter_loggers(
    node: NodeState, context: RequestContext, resource: Resource, changes: Sequence[AlterableConfig], *, dry_run: bool
) -> Rejection | None:
    """Apply all the changes and return ``None``, or apply none of them and return the error."""
    rejection = check_permission(node, context, resource, AclOperation.ALTER_CONFIGS)
    if rejection is not None:
        return rejection

    try:
        _check_node(node, resource)
        loggers = list_loggers()
        for change in changes:
            _check_change(change, loggers)
    except ApiError as error:
        return error.rejection

    if dry_run:
        return None
    for change in changes:
        logger = loggers[change.name]
        if change.config_operation == ConfigOperation.DELETE:
            logger.setLevel(logging.NOTSET)
        else:
            assert change.value is not None, "_check_change rejects a null level"
            logger.setLevel(LEVELS[change.value])
    return None


def _check_node(node: NodeState, resource: Resource) -> None:
    if whole_number(resource.name, bits=32) != node.node_id:
        text = f"node {node.node_id} has loggers of its own, none of node {resource.name!r}"
        raise ApiError(ErrorCode.INVALID_REQUEST, text)


def _check_change(change: AlterableConfig, loggers: Mapping[str, logging.Logger]) -> None:
    if change.config_operation not in (ConfigOperation.SET, ConfigOperation.DELETE):
        raise ApiError(ErrorCode.INVALID_REQUEST, "a level can only be set or deleted")
    if change.name not in loggers:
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


def _find_level_name(level: int) -> str:
    """Return the name of the highest Kafka level that is not above this Python level."""
    return next((name for name, number in LEVELS.items() if number <= level), "TRACE")
