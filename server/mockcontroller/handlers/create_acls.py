"""CreateAcls, key 30, versions 1–3, both listeners. KIP-140, KIP-290; ranges of hosts from 4.4 on.

If a resource type, pattern type, operation or permission is UNKNOWN (0), the connection is closed. Errors of the whole
request, in this order:

1. CLUSTER_AUTHORIZATION_FAILED (31) without ALTER on CLUSTER.
2. SECURITY_DISABLED (54) without an authorizer.
3. UNKNOWN_SERVER_ERROR (-1) if an ACL has ANY or MATCH, which are for filters.
4. POLICY_VIOLATION (44) for more than 10,000 new ACLs.

Errors of one ACL, in this order:

1. INVALID_REQUEST (42) for an empty name, and for a CLUSTER resource that is not named kafka-cluster.
2. NOT_CONTROLLER (41) if the node is not active.
3. INVALID_REQUEST (42) for a resource type, pattern type, operation or permission that doesn't exist, and for a
   principal without a type.
4. From 4.4 on, INVALID_REQUEST (42) for an empty host, UNSUPPORTED_VERSION (35) for a range of hosts below
   metadata.version 32 (4.4-IV1), and INVALID_REQUEST (42) for an invalid range.

Valid ACLs are written in one batch. An existing or duplicate ACL succeeds without a record.
"""

from __future__ import annotations

import uuid

from kafkaproto.common.constants import RECORDS_MAX, AclOperation, AclPermission, AclResourceType, PatternType
from kafkaproto.common.uuids import random_uuid
from kafkaproto.kraft.controller_rules.acl_hosts import parse_range
from kafkaproto.kraft.controller_rules.authorizer import FIRST_RELEASE_WITH_HOST_RANGES
from kafkaproto.kraft.metadata.acls import CLUSTER_NAME, Acl, AclPattern, is_range
from kafkaproto.kraft.metadata.log import PendingBatch
from kafkaproto.messages import CreateAclsRequest, CreateAclsResponse
from kafkaproto.messages.create_acls_request import AclCreation
from kafkaproto.messages.create_acls_response import AclCreationResult
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.levels import HOST_RANGES_LEVEL
from kafkaproto.protocol.releases import is_since
from mockcontroller.decisions import acl_codes
from mockcontroller.decisions.acl_codes import normalize_code
from mockcontroller.decisions.results import ControllerResult
from mockcontroller.exchange.api_error import Rejection
from mockcontroller.exchange.errors import error_response
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.registry import decides_itself
from mockcontroller.state.node import NodeState


def _check_unknown_codes(request: CreateAclsRequest) -> str | None:
    """Return the reason to close the connection if an ACL has the code UNKNOWN, and otherwise ``None``."""
    codes: list[int] = []
    for creation in request.creations:
        codes += (creation.resource_type, creation.resource_pattern_type, creation.operation, creation.permission_type)
    return acl_codes.check_codes(codes)


@decides_itself(ApiKey.CREATE_ACLS, operation=AclOperation.ALTER, refuses_at_once=_check_unknown_codes)
def create_acls(node: NodeState, context: RequestContext) -> ControllerResult:
    """Write the ACLs that are well formed and new."""
    request = context.request.body
    assert isinstance(request, CreateAclsRequest)
    disabled_response = acl_codes.security_disabled(node, context)
    if disabled_response is not None:
        return ControllerResult.reject(disabled_response)
    if any(_is_filter(creation) for creation in request.creations):
        return ControllerResult.reject(error_response(node.schema_set, context.request, ErrorCode.UNKNOWN_SERVER_ERROR))

    # An invalid resource name is reported even by a node that is not the active controller.
    name_errors = [_check_resource_name(creation) for creation in request.creations]
    not_controller_response = _build_response([name_error or node.not_controller() for name_error in name_errors])
    if not node.is_active:
        return ControllerResult.reject(not_controller_response)

    rejections: list[Rejection | None] = []
    new_acl_ids: dict[Acl, uuid.UUID] = {}
    for creation, name_error in zip(request.creations, name_errors, strict=True):
        rejection = name_error or _check_creation(node, creation)
        rejections.append(rejection)
        acl = _build_acl(creation)
        if rejection is None and acl not in new_acl_ids and not node.pending.acls.has(acl):
            new_acl_ids[acl] = _generate_acl_id(node)

    if len(new_acl_ids) > RECORDS_MAX:
        message = f"one request may create {RECORDS_MAX} ACLs, and these are {len(new_acl_ids)}"
        too_many = (ErrorCode.POLICY_VIOLATION, message)
        return ControllerResult.reject(_build_response([name_error or too_many for name_error in name_errors]))

    records = [acl.record(acl_id) for acl, acl_id in new_acl_ids.items()]
    batches = (PendingBatch.data(*records),) if records else ()
    # A success waits even without a new record, since the record of an existing ACL may be uncommitted.
    has_success = None in rejections
    return ControllerResult(_build_response(rejections), batches, waits=has_success, lost=not_controller_response)


def _build_response(rejections: list[Rejection | None]) -> CreateAclsResponse:
    """Build the response from one entry per ACL, which is ``None`` for a success."""
    results = []
    for rejection in rejections:
        if rejection is None:
            results.append(AclCreationResult(error_message=""))
        else:
            code, message = rejection
            results.append(AclCreationResult(error_code=int(code), error_message=message))
    return CreateAclsResponse(results=results)


def _build_acl(creation: AclCreation) -> Acl:
    pattern = AclPattern(creation.resource_type, creation.resource_name, creation.resource_pattern_type)
    return Acl(pattern, creation.principal, creation.host, creation.operation, creation.permission_type)


def _generate_acl_id(node: NodeState) -> uuid.UUID:
    # With a seed the ids are the same at each start, so the log of an earlier start may have them already.
    while True:
        acl_id = random_uuid(node.random)
        if acl_id not in node.pending.acls:
            return acl_id


def _is_filter(creation: AclCreation) -> bool:
    """Return whether the ACL uses ANY or MATCH, which are valid only in filters."""
    return (
        creation.resource_type == AclResourceType.ANY
        or creation.resource_pattern_type in (PatternType.ANY, PatternType.MATCH)
        or creation.operation == AclOperation.ANY
        or creation.permission_type == AclPermission.ANY
    )


def _check_resource_name(creation: AclCreation) -> Rejection | None:
    if creation.resource_type == AclResourceType.CLUSTER and creation.resource_name != CLUSTER_NAME:
        return ErrorCode.INVALID_REQUEST, f"a CLUSTER resource must be named {CLUSTER_NAME}"
    if not creation.resource_name:
        return ErrorCode.INVALID_REQUEST, "the name of the resource is empty"
    return None


def _check_creation(node: NodeState, creation: AclCreation) -> Rejection | None:
    """Return the error for an invalid code, principal or host. Only the active controller makes these checks."""
    if normalize_code(AclResourceType, creation.resource_type) == AclResourceType.UNKNOWN:
        return ErrorCode.INVALID_REQUEST, f"invalid resource type {creation.resource_type}"
    if normalize_code(PatternType, creation.resource_pattern_type) == PatternType.UNKNOWN:
        return ErrorCode.INVALID_REQUEST, f"invalid pattern type {creation.resource_pattern_type}"
    if acl_codes.normalize_operation(node, creation.operation) == AclOperation.UNKNOWN:
        return ErrorCode.INVALID_REQUEST, f"invalid operation {creation.operation}"
    if normalize_code(AclPermission, creation.permission_type) == AclPermission.UNKNOWN:
        return ErrorCode.INVALID_REQUEST, f"invalid permission type {creation.permission_type}"
    if ":" not in creation.principal:
        message = f"invalid principal {creation.principal!r}: expected TYPE:NAME, as in User:alice"
        return ErrorCode.INVALID_REQUEST, message
    if is_since(node.config.release, FIRST_RELEASE_WITH_HOST_RANGES):
        return _check_host(node, creation.host)
    return None


def _check_host(node: NodeState, host: str) -> Rejection | None:
    if not host:
        return ErrorCode.INVALID_REQUEST, "the host is empty"
    if not is_range(host):
        return None
    if not node.pending.features.at_least(HOST_RANGES_LEVEL):
        level = node.pending.features.metadata_version
        message = f"a range of hosts needs metadata.version {HOST_RANGES_LEVEL} (4.4-IV1); it is {level}"
        return ErrorCode.UNSUPPORTED_VERSION, message
    try:
        parse_range(host)
    except ValueError as error:
        return ErrorCode.INVALID_REQUEST, f"invalid host: {error}"
    return None
