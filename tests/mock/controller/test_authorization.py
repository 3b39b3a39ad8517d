"""Tests that a request without permission is rejected, writes nothing and is logged once (D11, S4).

Requirement ids, such as D11, are defined in docs/dev/requirements.md.
"""

from __future__ import annotations

import logging

import pytest

from kafkaproto.common.constants import CONTROLLER_ENDPOINTS, AclOperation, AclPermission, AclResourceType
from kafkaproto.messages import (
    CreateAclsRequest,
    CreateAclsResponse,
    DescribeClusterRequest,
    DescribeClusterResponse,
)
from kafkaproto.messages.base import Message
from kafkaproto.messages.create_acls_request import AclCreation
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.error_fields import errors_of
from mockcontroller.handlers.registry import handler_of
from tests.support.mocks.controller_harness import STALE_4_0, STALE_ID, Peer, running_controller

OPEN_APIS = (ApiKey.SASL_HANDSHAKE, ApiKey.API_VERSIONS)
"""Clients send these before they authenticate."""
REQUIRED_OPERATIONS = {
    ApiKey.DESCRIBE_ACLS: "DESCRIBE",
    ApiKey.CREATE_ACLS: "ALTER",
    ApiKey.DELETE_ACLS: "ALTER",
    ApiKey.DESCRIBE_QUORUM: "DESCRIBE",
    ApiKey.UPDATE_FEATURES: "ALTER",
    ApiKey.DESCRIBE_CLUSTER: "ALTER",
    ApiKey.BROKER_REGISTRATION: "CLUSTER_ACTION",
    ApiKey.BROKER_HEARTBEAT: "CLUSTER_ACTION",
    ApiKey.UNREGISTER_BROKER: "ALTER",
    ApiKey.ALLOCATE_PRODUCER_IDS: "CLUSTER_ACTION",
    ApiKey.CONTROLLER_REGISTRATION: "CLUSTER_ACTION",
    ApiKey.ADD_RAFT_VOTER: "ALTER",
    ApiKey.REMOVE_RAFT_VOTER: "ALTER",
    ApiKey.UPDATE_RAFT_VOTER: "CLUSTER_ACTION",
    ApiKey.UNREGISTER_CONTROLLER: "ALTER",
    ApiKey.FETCH: "CLUSTER_ACTION",
    ApiKey.ELECT_LEADERS: "ALTER",
    ApiKey.LIST_PARTITION_REASSIGNMENTS: "DESCRIBE",
    ApiKey.ALTER_CLIENT_QUOTAS: "ALTER_CONFIGS",
    ApiKey.ENVELOPE: "CLUSTER_ACTION",
}
"""The operation on CLUSTER that Kafka's controllers require for each API."""
APIS_WITHOUT_RESULT = (
    ApiKey.DELETE_ACLS,
    ApiKey.ELECT_LEADERS,
    ApiKey.LIST_PARTITION_REASSIGNMENTS,
    ApiKey.ALTER_CLIENT_QUOTAS,
)
"""Empty requests of these APIs have no result to hold the error code."""
ADMIN_ONLY = {"authorizer": "standard", "super_users": "User:admin"}
AUTHORIZATION_FAILED = ErrorCode.CLUSTER_AUTHORIZATION_FAILED
ALL_CLUSTER_OPERATIONS = (
    AclOperation.CREATE,
    AclOperation.ALTER,
    AclOperation.DESCRIBE,
    AclOperation.CLUSTER_ACTION,
    AclOperation.DESCRIBE_CONFIGS,
    AclOperation.ALTER_CONFIGS,
    AclOperation.IDEMPOTENT_WRITE,
)
OTHER_NODE_ID = 3001
CLIENT_HOST = "10.1.2.3"


def _build_request(peer: Peer, api_key: int) -> tuple[Message, int]:
    """Return a minimal request of an API, and the API's highest version."""
    body = peer.controller.schema_set.request(api_key)()
    if api_key == ApiKey.DESCRIBE_CLUSTER:
        body = DescribeClusterRequest(endpoint_type=CONTROLLER_ENDPOINTS)
    if api_key == ApiKey.CREATE_ACLS:
        body = CreateAclsRequest(creations=[AclCreation(), AclCreation()])
    _, highest_version = peer.controller.gates["controller"][api_key]
    return body, highest_version


def _build_cluster_grant(principal: str, host: str, operation: int) -> CreateAclsRequest:
    creation = AclCreation(
        resource_type=AclResourceType.CLUSTER,
        resource_name="kafka-cluster",
        principal=principal,
        host=host,
        operation=operation,
        permission_type=AclPermission.ALLOW,
    )
    return CreateAclsRequest(creations=[creation])


def _read_authorizer_log(caplog: pytest.LogCaptureFixture) -> list[str]:
    return [record.getMessage() for record in caplog.records if record.name == "mockcontroller.authorizer"]


async def _send_before_and_after_resigning(peer: Peer, api_key: int) -> list[Message]:
    """Send an anonymous request to the leader, and again after it has resigned. Return both responses."""
    leader_reply = await peer.reply(*_build_request(peer, api_key), host=CLIENT_HOST)
    peer.controller.resign(leader_id=OTHER_NODE_ID)
    follower_reply = await peer.reply(*_build_request(peer, api_key), host=CLIENT_HOST)
    return [leader_reply.body, follower_reply.body]


def test_every_listed_api_has_a_handler() -> None:
    assert all(handler_of(api_key) is not None for api_key in (*OPEN_APIS, *REQUIRED_OPERATIONS))


@pytest.mark.parametrize("api_key", OPEN_APIS)
async def test_open_api_requires_no_permission(api_key: int, caplog: pytest.LogCaptureFixture) -> None:
    caplog.set_level(logging.INFO, "mockcontroller.authorizer")
    async with running_controller(ADMIN_ONLY, register=[STALE_4_0]) as peer:
        records_before = peer.records
        for response in await _send_before_and_after_resigning(peer, api_key):
            assert AUTHORIZATION_FAILED not in errors_of(response)
        assert peer.records == records_before
    assert _read_authorizer_log(caplog) == []


@pytest.mark.parametrize(("api_key", "operation"), sorted(REQUIRED_OPERATIONS.items()))
async def test_denied_request_writes_nothing_and_logs_the_required_operation(
    api_key: int, operation: str, caplog: pytest.LogCaptureFixture
) -> None:
    caplog.set_level(logging.INFO, "mockcontroller.authorizer")
    async with running_controller(ADMIN_ONLY, register=[STALE_4_0]) as peer:
        records_before = peer.records
        responses = await _send_before_and_after_resigning(peer, api_key)
        assert peer.records == records_before
    for response, line in zip(responses, _read_authorizer_log(caplog), strict=True):
        assert line.startswith(f"User:ANONYMOUS from {CLIENT_HOST} is denied {operation} on CLUSTER kafka-cluster ")
        assert response.NAME.removesuffix("Response") in line


@pytest.mark.parametrize("api_key", sorted(REQUIRED_OPERATIONS.keys() - APIS_WITHOUT_RESULT))
async def test_authorization_is_checked_before_leadership(api_key: int) -> None:
    async with running_controller(ADMIN_ONLY, register=[STALE_4_0]) as peer:
        for response in await _send_before_and_after_resigning(peer, api_key):
            assert errors_of(response) == [AUTHORIZATION_FAILED]


async def test_denied_create_acls_has_an_error_for_each_creation() -> None:
    """CreateAcls has no top-level error, and its results are identified only by their order."""
    async with running_controller(ADMIN_ONLY) as peer:
        request = CreateAclsRequest(creations=[AclCreation(), AclCreation()])
        response = await peer.send(CreateAclsResponse, request, version=3)
        assert [result.error_code for result in response.results] == [AUTHORIZATION_FAILED] * 2


async def test_super_user_is_authorized() -> None:
    async with running_controller(ADMIN_ONLY, register=[STALE_4_0]) as peer:
        assert await peer.unregister_controller(STALE_ID, principal="User:alice") == AUTHORIZATION_FAILED
        assert await peer.unregister_controller(STALE_ID, principal="User:admin") == ErrorCode.NONE


async def test_created_acl_applies_to_the_next_request() -> None:
    """The response to CreateAcls is sent after the commit."""
    async with running_controller(ADMIN_ONLY, register=[STALE_4_0]) as peer:
        request = _build_cluster_grant("User:alice", host="10.0.0.0/8", operation=AclOperation.ALTER)
        response = await peer.send(CreateAclsResponse, request, version=3, principal="User:admin", host="1.1.1.1")
        assert [result.error_code for result in response.results] == [ErrorCode.NONE]

        outside_subnet = await peer.unregister_controller(STALE_ID, principal="User:alice", host="11.0.0.1")
        inside_subnet = await peer.unregister_controller(STALE_ID, principal="User:alice", host="10.0.0.1")
        assert outside_subnet == AUTHORIZATION_FAILED
        assert inside_subnet == ErrorCode.NONE


@pytest.mark.parametrize(
    ("operation", "authorized"),
    [
        pytest.param(AclOperation.ALL, ALL_CLUSTER_OPERATIONS, id="ALL implies every cluster operation"),
        pytest.param(AclOperation.ALTER, (AclOperation.ALTER, AclOperation.DESCRIBE), id="ALTER implies DESCRIBE"),
    ],
)
async def test_describe_cluster_reports_authorized_operations_without_logging_denials(
    operation: int, authorized: tuple[AclOperation, ...], caplog: pytest.LogCaptureFixture
) -> None:
    caplog.set_level(logging.INFO, "mockcontroller.authorizer")
    async with running_controller(ADMIN_ONLY) as peer:
        grant = _build_cluster_grant("User:ANONYMOUS", host="*", operation=operation)
        await peer.send(CreateAclsResponse, grant, version=3, principal="User:admin")

        request = DescribeClusterRequest(endpoint_type=CONTROLLER_ENDPOINTS, include_cluster_authorized_operations=True)
        response = await peer.send(DescribeClusterResponse, request, version=2)
        expected_bit_field = sum(1 << code for code in authorized)
        assert response.cluster_authorized_operations == expected_bit_field
        assert _read_authorizer_log(caplog) == []
