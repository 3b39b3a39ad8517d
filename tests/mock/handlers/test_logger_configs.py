"""Changing a node's log levels through its BROKER_LOGGER resource (KIP-412).

The expected results are those of a real 4.4.0 controller for the same requests.
"""

import logging

import pytest

from kafkaproto.common.constants import ConfigSource
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.decisions.configs.loggers import LEVELS
from tests.support.mocks.config_requests import (
    APPEND,
    CANARY,
    DELETE,
    LOGGER,
    NODE_NAME,
    SET,
    SUBTRACT,
    UNKNOWN_OPERATION,
    alter_configs,
    alter_resources,
    build_resource,
    describe_by_name,
    describe_configs,
    replace_configs,
    set_config,
)
from tests.support.mocks.controller_harness import running_controller


@pytest.fixture
def root_logger():
    """The logger that the mock calls ``root``. The levels that a test sets are restored afterwards."""
    loggers = [logging.getLogger("mockcontroller"), logging.getLogger("mockcontroller.server")]
    original_levels = [logger.level for logger in loggers]
    yield logging.getLogger("mockcontroller")
    for logger, level in zip(loggers, original_levels, strict=True):
        logger.setLevel(level)


@pytest.mark.parametrize("level", LEVELS)
async def test_root_level_applies_to_the_process_and_writes_no_record(root_logger, level):
    async with running_controller() as peer:
        record_count = len(peer.records)

        assert await set_config(peer, LOGGER, NODE_NAME, "root", level) == ErrorCode.NONE

        entries = await describe_by_name(peer, LOGGER, NODE_NAME)
        assert len(peer.records) == record_count
    assert root_logger.level == LEVELS[level]
    assert entries["root"].value == level
    assert entries["mockcontroller.server"].value == level
    assert entries["root"].config_source == ConfigSource.DYNAMIC_BROKER_LOGGER_CONFIG
    assert entries["root"].read_only is False
    assert entries["root"].documentation == ""


async def test_child_logger_level_can_be_set_and_deleted_without_a_record(root_logger):
    logger = root_logger.getChild("server")
    async with running_controller() as peer:
        record_count = len(peer.records)

        # The resource name is parsed as a number, so it may have a sign.
        assert await set_config(peer, LOGGER, f"+{NODE_NAME}", logger.name, "WARN") == ErrorCode.NONE
        assert logger.level == logging.WARNING

        assert await alter_configs(peer, LOGGER, NODE_NAME, (logger.name, None, DELETE)) == ErrorCode.NONE
        assert logger.level == logging.NOTSET
        assert len(peer.records) == record_count


async def test_validate_only_leaves_the_logger_level(root_logger):
    root_logger.setLevel(logging.INFO)
    async with running_controller() as peer:
        assert await set_config(peer, LOGGER, NODE_NAME, "root", "FATAL", validate_only=True) == ErrorCode.NONE

    assert root_logger.level == logging.INFO


@pytest.mark.parametrize(
    ("changes", "expected_error"),
    [
        pytest.param([("root", CANARY, SET)], ErrorCode.INVALID_CONFIG, id="unknown level"),
        pytest.param(
            [("root", "WARN", SET), ("no.such", "WARN", SET)],
            ErrorCode.INVALID_CONFIG,
            id="unknown logger after a valid change",
        ),
        pytest.param([("no.such", "WARN", APPEND)], ErrorCode.INVALID_REQUEST, id="append"),
        pytest.param([("root", "WARN", SUBTRACT)], ErrorCode.INVALID_REQUEST, id="subtract"),
        pytest.param([("root", "WARN", UNKNOWN_OPERATION)], ErrorCode.INVALID_REQUEST, id="unknown operation"),
        pytest.param([("root", None, DELETE)], ErrorCode.INVALID_REQUEST, id="delete the root level"),
        pytest.param([("root", None, SET)], ErrorCode.UNKNOWN_SERVER_ERROR, id="null level"),
    ],
)
async def test_invalid_logger_change_applies_nothing_and_quotes_no_value(root_logger, changes, expected_error):
    root_logger.setLevel(logging.INFO)
    async with running_controller() as peer:
        (result,) = await alter_resources(peer, build_resource(LOGGER, NODE_NAME, *changes))

    error_code, message = result
    assert error_code == expected_error
    assert CANARY not in (message or "")
    assert root_logger.level == logging.INFO


@pytest.mark.usefixtures("root_logger")
@pytest.mark.parametrize("name", ["", "7", " 3000", "x"])
async def test_logger_resource_must_name_this_node(name):
    async with running_controller() as peer:
        assert await set_config(peer, LOGGER, name, "root", "WARN") == ErrorCode.INVALID_REQUEST

        result = await describe_configs(peer, LOGGER, name)
        assert result.error_code == ErrorCode.INVALID_REQUEST


@pytest.mark.usefixtures("root_logger")
async def test_legacy_alter_configs_rejects_loggers():
    async with running_controller() as peer:
        assert await replace_configs(peer, LOGGER, NODE_NAME, [("root", "WARN")]) == ErrorCode.INVALID_REQUEST
