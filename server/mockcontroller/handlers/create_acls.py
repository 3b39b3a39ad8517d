"""CreateAcls, key 30, versions 1–3, both listeners. KIP-140, KIP-290; ranges of hosts from 4.4 on.

If a code is UNKNOWN (0), the connection is closed. Errors for the whole request, in this order:

1. CLUSTER_AUTHORIZATION_FAILED (31) without ALTER on CLUSTER.
2. SECURITY_DISABLED (54) without an authorizer.
3. UNKNOWN_SERVER_ERROR (-1) if an ACL has ANY or MATCH, which are for filters.
4. POLICY_VIOLATION (44) for more than 10,000 new ACLs.

Errors of one ACL, in this order:

1. INVALID_REQUEST (42) for an empty name, and for CLUSTER by another name than kafka-cluster.
2. NOT_CONTROLLER (41) if the node is not active.
3. INVALID_REQUEST (42) for a resource type, pattern type, operation or permission that doesn't exist, and for a
   principal without a type.
4. From 4.4 on, INVALID_REQUEST (42) for an empty host, UNSUPPORTED_VERSION (35) for a range of hosts below
   metadata.version 32 (4.4-IV1), and INVALID_REQUEST (42) for an invalid range.

Valid ACLs are written in one batch. An existing or duplicate one succeeds without a record.
"""

from __future__ import annotations

import uuid

from kafkaproto.constants import AclOperation, AclPermission, AclResourceType, PatternType
from kafkaproto.messages import CreateAclsRequest, CreateAclsResponse
from kafkaproto.messages.create_acls_request import AclCreation
from kafkaproto.messages.create_acls_response import AclCreationResult
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.levels import HOST_RANGES_LEVEL
from kafkaproto.protocol.releases import is_since
from kafkaproto.uuids import random_uuid
from mockcontroller.decisions import acl_codes
from mockcontroller.decisions.acl_codes import normalize_code
from mockcontroller.decisions.record_limit import RECORDS_MAX
from mockcontroller.decisions.results import ControllerResult
from mockcontroller.exchange.api_error import Rejection
from mockcontroller.exchange.errors import error_response
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.registry import decides_itself
from mockcontroller.metadata.acls import CLUSTER_NAME, Acl, AclPattern, is_range
from mockcontroller.metadata.log import PendingBatch
from mockcontroller.security.authorizer import FIRST_RELEASE_WITH_HOST_RANGES
from mockcontroller.security.hosts import parse_range
from mockcontroller.state.node import NodeState


def _refuses_unknown(request: CreateAclsRequest) -> str | None:
    return acl_codes.check_codes(
        code
        for creation in request.creations
        for code in (
            creation.resource_type,
            creation.resource_pattern_type,
            creation.operation,
            creation.permission_type,
        )
    )


@decides_itself(ApiKey.CREATE_ACLS, operation=AclOperation.ALTER, refuses_at_once=_refuses_unknown)
def create_acls(node: NodeState, context: RequestContext) -> ControllerResult:
    """Write the ACLs that are well formed and new."""
    request = context.request.body
    assert isinstance(request, CreateAclsRequest)
    disabled = acl_codes.security_disabled(node, context)
    if disabled is not None:
        return ControllerResult.reject(disabled)
    if any(_is_filter(creation) for creation in request.creations):
        return ControllerResult.reject(error_response(node.schema_set, context.request, ErrorCode.UNKNOWN_SERVER_ERROR))
    named: list[Rejection | None] = [_wrong_name(creation) for creation in request.creations]
    elsewhere = _response([rejection or node.not_controller() for rejection in named])
    if not node.is_active:
        return ControllerResult.reject(elsewhere)
    results: list[Rejection | None] = []
    new: dict[Acl, uuid.UUID] = {}
    for creation, rejection in zip(request.creations, named, strict=True):
        rejection = rejection or _rejection(node, creation)
        results.append(rejection)
        acl = _acl(creation)
        if rejection is None and acl not in new and not node.pending.acls.has(acl):
            new[acl] = _new_id(node)
    if len(new) > RECORDS_MAX:
        too_many = (ErrorCode.POLICY_VIOLATION, f"one request may create {RECORDS_MAX} ACLs, and these are {len(new)}")
        return ControllerResult.reject(_response([rejection or too_many for rejection in named]))
    body = _response(results)
    batches = (PendingBatch.data(*(acl.record(acl_id) for acl, acl_id in new.items())),) if new else ()
    return ControllerResult(body, batches, waits=None in results, lost=elsewhere)


def _response(results: list[Rejection | None]) -> CreateAclsResponse:
    return CreateAclsResponse(
        results=[
            AclCreationResult(error_message="")
            if rejection is None
            else AclCreationResult(error_code=int(rejection[0]), error_message=rejection[1])
            for rejection in results
        ]
    )


def _acl(creation: AclCreation) -> Acl:
    pattern = AclPattern(creation.resource_type, creation.resource_name, creation.resource_pattern_type)
    return Acl(pattern, creation.principal, creation.host, creation.operation, creation.permission_type)


def _new_id(node: NodeState) -> uuid.UUID:
    # With a seed the ids are the same at each start, so the log of an earlier start may have them already.
    while (found := random_uuid(node.random)) in node.pending.acls:
        pass
    return found


def _is_filter(creation: AclCreation) -> bool:
    return (
        creation.resource_type == AclResourceType.ANY
        or creation.resource_pattern_type in (PatternType.ANY, PatternType.MATCH)
        or creation.operation == AclOperation.ANY
        or creation.permission_type == AclPermission.ANY
    )


def _wrong_name(creation: AclCreation) -> Rejection | None:
    if creation.resource_type == AclResourceType.CLUSTER and creation.resource_name != CLUSTER_NAME:
        return _invalid(f"a CLUSTER resource must be named {CLUSTER_NAME}")
    return None if creation.resource_name else _invalid("the name of the resource is empty")


def _rejection(node: NodeState, creation: AclCreation) -> Rejection | None:
    if normalize_code(AclResourceType, creation.resource_type) == AclResourceType.UNKNOWN:
        return _invalid(f"invalid resource type {creation.resource_type}")
    if normalize_code(PatternType, creation.resource_pattern_type) == PatternType.UNKNOWN:
        return _invalid(f"invalid pattern type {creation.resource_pattern_type}")
    if acl_codes.normalize_operation(node, creation.operation) == AclOperation.UNKNOWN:
        return _invalid(f"invalid operation {creation.operation}")
    if normalize_code(AclPermission, creation.permission_type) == AclPermission.UNKNOWN:
        return _invalid(f"invalid permission type {creation.permission_type}")
    if ":" not in creation.principal:
        return _invalid(f"invalid principal {creation.principal!r}: expected TYPE:NAME, as in User:alice")
    if not is_since(node.config.release, FIRST_RELEASE_WITH_HOST_RANGES):
        return None
    return _wrong_host(node, creation.host)


def _wrong_host(node: NodeState, host: str) -> Rejection | None:
    if not host:
        return _invalid("the host is empty")
    if not is_range(host):
        return None
    if not node.pending.features.at_least(HOST_RANGES_LEVEL):
        found = node.pending.features.metadata_version
        text = f"a range of hosts needs metadata.version {HOST_RANGES_LEVEL} (4.4-IV1); it is {found}"
        return ErrorCode.UNSUPPORTED_VERSION, text
    try:
        parse_range(host)
    except ValueError as error:
        return _invalid(f"invalid host: {error}")
    return None


def _invalid(text: str) -> Rejection:
    return ErrorCode.INVALID_REQUEST, text
