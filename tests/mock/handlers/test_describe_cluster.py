"""DescribeCluster at a controller lists the registered controllers.

The expected responses are those of real controllers: docs/dev/kafka-behaviour.md, §3 and §4.
Requirement ids (d8) refer to docs/dev/requirements.md.
"""

import pytest

from kafkaproto.common.constants import BROKER_ENDPOINTS, CONTROLLER_ENDPOINTS, AclOperation
from kafkaproto.messages import (
    DescribeClusterRequest,
    DescribeClusterResponse,
)
from kafkaproto.protocol.error_codes import ErrorCode
from tests.support.mocks.controller_harness import HOST, PORT, running_controller

LEADER_ID = 3000
"""The default id of the controller under test."""
OPERATIONS_NOT_REQUESTED = -(2**31)


def deny_everything(principal, operation):
    return False


async def describe_cluster(peer, *, version=2, endpoint_type=CONTROLLER_ENDPOINTS, **fields):
    return await peer.send(
        DescribeClusterResponse, DescribeClusterRequest(endpoint_type=endpoint_type, **fields), version
    )


@pytest.mark.parametrize("version", [1, 2])
async def test_describe_cluster_lists_the_registered_controllers_by_id(version):
    cluster_id = "zbYBjy6jQsecZuWVTQWD4g"
    async with running_controller(cluster_id=cluster_id, register=["2=4.4@there.example:9095"]) as peer:
        response = await describe_cluster(peer, version=version)

    assert response.error_code == ErrorCode.NONE
    assert response.error_message is None
    assert response.cluster_id == cluster_id
    assert response.controller_id == LEADER_ID
    assert response.endpoint_type == CONTROLLER_ENDPOINTS
    assert response.cluster_authorized_operations == OPERATIONS_NOT_REQUESTED
    assert [(node.broker_id, node.host, node.port, node.rack, node.is_fenced) for node in response.brokers] == [
        (2, "there.example", 9095, None, False),
        (LEADER_ID, HOST, PORT, None, False),
    ]


@pytest.mark.parametrize(
    ("version", "endpoint_type", "expected_error"),
    [
        pytest.param(0, BROKER_ENDPOINTS, ErrorCode.INVALID_REQUEST, id="version 0 can only list brokers"),
        pytest.param(1, BROKER_ENDPOINTS, ErrorCode.MISMATCHED_ENDPOINT_TYPE, id="brokers in version 1"),
        pytest.param(2, BROKER_ENDPOINTS, ErrorCode.MISMATCHED_ENDPOINT_TYPE, id="brokers in version 2"),
        pytest.param(2, 0, ErrorCode.UNSUPPORTED_ENDPOINT_TYPE, id="type UNKNOWN"),
        pytest.param(2, 3, ErrorCode.UNSUPPORTED_ENDPOINT_TYPE, id="undefined type"),
    ],
)
async def test_describe_cluster_rejects_other_endpoint_types(version, endpoint_type, expected_error):
    async with running_controller() as peer:
        response = await describe_cluster(peer, version=version, endpoint_type=endpoint_type)

    assert response.error_code == expected_error
    assert response.cluster_id == ""
    assert response.controller_id == -1
    assert response.brokers == []
    assert response.endpoint_type == BROKER_ENDPOINTS


async def test_d8_describe_cluster_checks_the_metadata_version_before_the_permission():
    """Controllers register only from metadata.version 15 on."""
    async with running_controller(release="4.0", metadata_version=14, authorizer=deny_everything) as peer:
        response = await describe_cluster(peer)

    assert response.error_code == ErrorCode.UNSUPPORTED_VERSION


async def test_describe_cluster_checks_the_permission_before_the_endpoint_type():
    async with running_controller(authorizer=deny_everything) as peer:
        response = await describe_cluster(peer, endpoint_type=9)

    assert response.error_code == ErrorCode.CLUSTER_AUTHORIZATION_FAILED


async def test_without_an_authorizer_every_cluster_operation_is_authorized():
    async with running_controller() as peer:
        response = await describe_cluster(peer, include_cluster_authorized_operations=True)

    # A real controller returned this set of bits.
    assert response.cluster_authorized_operations == 8096


@pytest.mark.parametrize(
    ("allowed", "expected_bits"),
    [
        ({AclOperation.ALTER}, 0),
        ({AclOperation.ALTER, AclOperation.DESCRIBE}, 1 << AclOperation.ALTER | 1 << AclOperation.DESCRIBE),
    ],
)
async def test_authorized_operations_are_reported_only_to_a_principal_that_may_describe(allowed, expected_bits):
    async with running_controller(authorizer=lambda principal, operation: operation in allowed) as peer:
        response = await describe_cluster(peer, include_cluster_authorized_operations=True)

    assert response.cluster_authorized_operations == expected_bits


@pytest.mark.parametrize(
    ("listener", "listed_ids", "controller_id"), [("CONTROLLER", [], -1), ("INTERNAL", [LEADER_ID], LEADER_ID)]
)
async def test_describe_cluster_names_only_controllers_that_have_the_requests_listener(
    listener, listed_ids, controller_id
):
    request = DescribeClusterRequest(endpoint_type=CONTROLLER_ENDPOINTS)
    async with running_controller(listener_name="INTERNAL") as peer:
        response = await peer.send(DescribeClusterResponse, request, version=2, listener=listener)

    assert [node.broker_id for node in response.brokers] == listed_ids
    assert response.controller_id == controller_id
