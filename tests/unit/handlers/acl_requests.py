"""Builds and sends ACL requests."""

from __future__ import annotations

from kafkaproto.messages import (
    CreateAclsRequest,
    CreateAclsResponse,
    DeleteAclsRequest,
    DeleteAclsResponse,
)
from kafkaproto.messages.create_acls_request import AclCreation
from kafkaproto.messages.delete_acls_request import DeleteAclsFilter
from tests.unit.controller.harness import Peer

STANDARD = {"authorizer": "standard", "super_users": "User:ANONYMOUS"}
FOR_ALL = {"resource_type_filter": 1, "pattern_type_filter": 1, "operation": 1, "permission_type": 1}


def creation(**more: object) -> AclCreation:
    """READ on the topic ``t`` for ``User:a``, unless said otherwise."""
    fields: dict[str, object] = {
        "resource_type": 2, "resource_name": "t", "principal": "User:a", "host": "*", "operation": 3,
        "permission_type": 3,
    }  # fmt: skip
    return AclCreation(**(fields | more))  # type: ignore[arg-type]


def wanted(**more: object) -> DeleteAclsFilter:
    """Everything, unless said otherwise."""
    fields: dict[str, object] = {"resource_name_filter": None, "principal_filter": None, "host_filter": None}
    return DeleteAclsFilter(**(fields | FOR_ALL | more))  # type: ignore[arg-type]


async def create(peer: Peer, *creations: AclCreation, version: int = 3) -> list[tuple[int, bool]]:
    """Codes, and whether there is a text."""
    response = await peer.ask(CreateAclsResponse, CreateAclsRequest(creations=list(creations)), version)
    return [(one.error_code, bool(one.error_message)) for one in response.results]


async def delete(peer: Peer, *filters: DeleteAclsFilter, version: int = 3) -> list[tuple[int, list[str]]]:
    """Code, and the names of the resources of what was deleted, by filter."""
    response = await peer.ask(DeleteAclsResponse, DeleteAclsRequest(filters=list(filters)), version)
    return [(one.error_code, sorted(acl.resource_name for acl in one.matching_acls)) for one in response.filter_results]
