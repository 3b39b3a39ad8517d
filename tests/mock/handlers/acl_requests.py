"""Builds and sends ACL requests."""

from __future__ import annotations

from typing import NamedTuple

from kafkaproto.common.constants import AclOperation, AclPermission, AclResourceType, PatternType
from kafkaproto.messages import (
    CreateAclsRequest,
    CreateAclsResponse,
    DeleteAclsRequest,
    DeleteAclsResponse,
)
from kafkaproto.messages.create_acls_request import AclCreation
from kafkaproto.messages.delete_acls_request import DeleteAclsFilter
from tests.support.mocks.controller_harness import Peer

STANDARD_AUTHORIZER = {"authorizer": "standard", "super_users": "User:ANONYMOUS"}
"""The options for Kafka's standard authorizer, with the test's own principal as a super user."""

ANY_CODES = {
    "resource_type_filter": AclResourceType.ANY,
    "pattern_type_filter": PatternType.ANY,
    "operation": AclOperation.ANY,
    "permission_type": AclPermission.ANY,
}
"""The fields of an ACL filter that match every code."""


class CreationResult(NamedTuple):
    """The result of one ACL in a CreateAcls request."""

    error_code: int
    has_message: bool


class DeletionResult(NamedTuple):
    """The result of one filter in a DeleteAcls request, with the sorted resource names of the deleted ACLs."""

    error_code: int
    resource_names: list[str]


def build_acl(**fields: object) -> AclCreation:
    """Build an ACL that allows ``User:a`` to read the topic ``t``. ``fields`` override that."""
    default_fields = {
        "resource_type": AclResourceType.TOPIC,
        "resource_name": "t",
        "principal": "User:a",
        "host": "*",
        "operation": AclOperation.READ,
        "permission_type": AclPermission.ALLOW,
    }
    return AclCreation(**(default_fields | fields))


def build_delete_filter(**fields: object) -> DeleteAclsFilter:
    """Build a DeleteAcls filter that matches every ACL. ``fields`` narrow it."""
    any_name = {"resource_name_filter": None, "principal_filter": None, "host_filter": None}
    return DeleteAclsFilter(**(any_name | ANY_CODES | fields))


async def create_acls(peer: Peer, *creations: AclCreation, version: int = 3) -> list[CreationResult]:
    """Send CreateAcls, and return the result of each ACL."""
    response = await peer.send(CreateAclsResponse, CreateAclsRequest(creations=list(creations)), version)
    return [CreationResult(result.error_code, has_message=bool(result.error_message)) for result in response.results]


async def delete_acls(peer: Peer, *filters: DeleteAclsFilter, version: int = 3) -> list[DeletionResult]:
    """Send DeleteAcls, and return the result of each filter."""
    response = await peer.send(DeleteAclsResponse, DeleteAclsRequest(filters=list(filters)), version)
    results = []
    for result in response.filter_results:
        resource_names = sorted(acl.resource_name for acl in result.matching_acls)
        results.append(DeletionResult(result.error_code, resource_names))
    return results
