"""The permission and the leadership that each type of config resource requires.

The expected results are those of a real 4.4.0 controller for the same requests.
"""

import pytest

from kafkaproto.protocol.error_codes import ErrorCode
from tests.support.mocks.config_requests import (
    GROUP,
    LOGGER,
    METRICS,
    NODE_NAME,
    TOPIC,
    alter_resources,
    build_resource,
    describe_configs,
    set_config,
)
from tests.support.mocks.controller_harness import running_controller

UNKNOWN_RESOURCE_TYPE = 1


@pytest.mark.parametrize(
    ("resource_type", "name", "expected_error"),
    [
        (GROUP, "g", ErrorCode.GROUP_AUTHORIZATION_FAILED),
        (METRICS, "g", ErrorCode.CLUSTER_AUTHORIZATION_FAILED),
        (LOGGER, NODE_NAME, ErrorCode.CLUSTER_AUTHORIZATION_FAILED),
    ],
)
async def test_principal_without_permission_can_neither_alter_nor_describe(resource_type, name, expected_error):
    async with running_controller(authorizer=lambda principal, _: principal == "User:admin") as peer:
        assert await set_config(peer, resource_type, name, "x", "5") == expected_error

        result = await describe_configs(peer, resource_type, name)
        assert result.error_code == expected_error


@pytest.mark.parametrize(
    ("resources", "expected_errors"),
    [
        pytest.param(
            [(TOPIC, "t"), (TOPIC, "t")],
            [ErrorCode.INVALID_REQUEST, ErrorCode.UNSUPPORTED_VERSION],
            id="only invalid resources",
        ),
        pytest.param([(TOPIC, "t"), (LOGGER, "7")], [ErrorCode.NOT_CONTROLLER] * 3, id="a valid topic"),
        pytest.param(
            [(LOGGER, NODE_NAME), (LOGGER, NODE_NAME)],
            [ErrorCode.NONE, ErrorCode.NONE, ErrorCode.UNSUPPORTED_VERSION],
            id="its own loggers",
        ),
    ],
)
async def test_follower_returns_not_controller_only_if_a_resource_needs_the_leader(resources, expected_errors):
    """Each request ends with a resource of an unknown type. A duplicate topic is invalid, and gets a single result."""
    requested = [build_resource(resource_type, name) for resource_type, name in resources]
    requested.append(build_resource(UNKNOWN_RESOURCE_TYPE, "x"))
    async with running_controller(topic="t") as peer:
        peer.controller.resign()

        results = await alter_resources(peer, *requested)

    assert [error_code for error_code, _ in results] == expected_errors
