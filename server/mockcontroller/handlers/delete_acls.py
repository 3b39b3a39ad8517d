"""DeleteAcls, key 31, versions 1–3, both listeners. KIP-140, KIP-290.

If a filter has a code that is UNKNOWN (0), the connection is closed. Errors for every filter alike, in this order:

1. CLUSTER_AUTHORIZATION_FAILED (31) without ALTER on CLUSTER.
2. SECURITY_DISABLED (54) without an authorizer.
3. NOT_CONTROLLER (41) if the node is not active.
4. INVALID_REQUEST (42) if more than 10,000 ACLs match.

A single filter gets INVALID_REQUEST (42) for a code that doesn't exist.

The other filters' matches are deleted in one batch, and listed for each filter. Success has no message.
"""

from __future__ import annotations

import uuid

from kafkaproto.constants import AclOperation, AclPermission, AclResourceType, PatternType
from kafkaproto.messages import DeleteAclsRequest, DeleteAclsResponse, RemoveAccessControlEntryRecord
from kafkaproto.messages.delete_acls_response import DeleteAclsFilterResult, DeleteAclsMatchingAcl
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.decisions import acl_codes
from mockcontroller.decisions.record_limit import RECORDS_MAX
from mockcontroller.decisions.results import ControllerResult
from mockcontroller.exchange.errors import error_response
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.registry import decides_itself
from mockcontroller.metadata.acl_search import AclFilter, AclSearch
from mockcontroller.metadata.acls import Acl
from mockcontroller.metadata.log import PendingBatch
from mockcontroller.state.node import NodeState


@decides_itself(
    ApiKey.DELETE_ACLS,
    operation=AclOperation.ALTER,
    refuses_at_once=lambda request: acl_codes.check_filter_codes(request.filters),
)
def delete_acls(node: NodeState, context: RequestContext) -> ControllerResult:
    """Write the removal of every ACL that a filter matches."""
    request = context.request.body
    assert isinstance(request, DeleteAclsRequest)
    disabled = acl_codes.security_disabled(node, context)
    if disabled is not None:
        return ControllerResult.reject(disabled)
    elsewhere = error_response(node.schema_set, context.request, *node.not_controller())
    if not node.is_active:
        return ControllerResult.reject(elsewhere)
    search = AclSearch(node.pending.acls)
    results = []
    gone: dict[uuid.UUID, None] = {}
    for acl_filter in request.filters:
        wanted = acl_codes.parse_filter(node, acl_filter)
        unknown = _unknown(wanted)
        if unknown is not None:
            results.append(DeleteAclsFilterResult(error_code=ErrorCode.INVALID_REQUEST, error_message=unknown))
            continue
        result = DeleteAclsFilterResult(error_message=None)
        for acl_id, acl in search.matching(wanted):
            # As a real controller counts: one more match is too many, though it may be one of those before.
            if len(gone) >= RECORDS_MAX:
                text = f"one request may delete {RECORDS_MAX} ACLs, and more match"
                return ControllerResult.reject(
                    error_response(node.schema_set, context.request, ErrorCode.INVALID_REQUEST, text)
                )
            gone[acl_id] = None
            result.matching_acls.append(_matching(acl))
        results.append(result)
    body = DeleteAclsResponse(filter_results=results)
    batches = (PendingBatch.data(*(RemoveAccessControlEntryRecord(id=acl) for acl in gone)),) if gone else ()
    succeeds = any(not result.error_code for result in results)
    return ControllerResult(body, batches, waits=succeeds, lost=elsewhere)


def _unknown(wanted: AclFilter) -> str | None:
    if wanted.resource_type == AclResourceType.UNKNOWN or wanted.pattern_type == PatternType.UNKNOWN:
        return "the filter has an invalid resource type or pattern type"
    if wanted.operation == AclOperation.UNKNOWN or wanted.permission == AclPermission.UNKNOWN:
        return "the filter has an invalid operation or permission type"
    return None


def _matching(acl: Acl) -> DeleteAclsMatchingAcl:
    return DeleteAclsMatchingAcl(
        error_message=None,
        resource_type=acl.pattern.resource_type,
        resource_name=acl.pattern.name,
        pattern_type=acl.pattern.type,
        principal=acl.principal,
        host=acl.host,
        operation=acl.operation,
        permission_type=acl.permission,
    )
