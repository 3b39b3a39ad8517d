"""DeleteAcls, key 31, versions 1–3, both listeners. KIP-140, KIP-290.

If a filter has a code that is UNKNOWN (0), the connection is closed. Errors that apply to all filters, in this order:

1. CLUSTER_AUTHORIZATION_FAILED (31) without ALTER on CLUSTER.
2. SECURITY_DISABLED (54) without an authorizer.
3. NOT_CONTROLLER (41) if the node is not active.
4. INVALID_REQUEST (42) if more than 10,000 ACLs match.

An individual filter gets INVALID_REQUEST (42) for an invalid code.

The matches of the valid filters are deleted in one batch, and listed for each filter. Success has no error message.
"""

from __future__ import annotations

import uuid

from kafkaproto.common.constants import RECORDS_MAX, AclOperation, AclPermission, AclResourceType, PatternType
from kafkaproto.kraft.metadata.acl_search import AclFilter, find_acls
from kafkaproto.kraft.metadata.acls import Acl, AclEntry
from kafkaproto.kraft.metadata.log import PendingBatch
from kafkaproto.messages import DeleteAclsRequest, DeleteAclsResponse, RemoveAccessControlEntryRecord
from kafkaproto.messages.delete_acls_response import DeleteAclsFilterResult, DeleteAclsMatchingAcl
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.decisions import acl_codes
from mockcontroller.decisions.results import ControllerResult
from mockcontroller.exchange.errors import error_response
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.exchange.response_limit import ResponseBudget
from mockcontroller.handlers.registry import decides_itself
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
    disabled_response = acl_codes.security_disabled(node, context)
    if disabled_response is not None:
        return ControllerResult.reject(disabled_response)
    not_controller_response = error_response(node.schema_set, context.request, *node.not_controller())
    if not node.is_active:
        return ControllerResult.reject(not_controller_response)

    results = []
    # Keyed by id, since several filters may match the same ACL.
    removals: dict[uuid.UUID, RemoveAccessControlEntryRecord] = {}
    budget = ResponseBudget(node.schema_set, context)
    results_by_filter: dict[AclFilter, DeleteAclsFilterResult] = {}
    for requested_filter in request.filters:
        acl_filter = acl_codes.parse_filter(node, requested_filter)
        filter_error = _check_filter(acl_filter)
        if filter_error is not None:
            results.append(DeleteAclsFilterResult(error_code=ErrorCode.INVALID_REQUEST, error_message=filter_error))
            continue

        if acl_filter in results_by_filter and len(removals) < RECORDS_MAX:
            # A repeated filter shares its result, since the objects take several times the memory of their bytes.
            results.append(results_by_filter[acl_filter])
            budget.add_shared(results[-1].matching_acls)
            continue

        result = results_by_filter[acl_filter] = DeleteAclsFilterResult(error_message=None)
        matches = find_acls(node.pending.acls, acl_filter)
        for acl_id, acl in sorted(matches, key=_get_id_number):
            # As on a real controller, any match beyond the limit is an error, even an ACL that matched before.
            if len(removals) >= RECORDS_MAX:
                message = f"one request may delete {RECORDS_MAX} ACLs, and more match"
                return ControllerResult.reject(
                    error_response(node.schema_set, context.request, ErrorCode.INVALID_REQUEST, message)
                )
            removals[acl_id] = RemoveAccessControlEntryRecord(id=acl_id)
            result.matching_acls.append(_describe_match(acl))
        results.append(result)
        budget.add(result.matching_acls)

    response = DeleteAclsResponse(filter_results=results)
    batches = (PendingBatch.data(*removals.values()),) if removals else ()
    has_success = any(not result.error_code for result in results)
    return ControllerResult(response, batches, waits=has_success, lost=not_controller_response)


def _get_id_number(entry: AclEntry) -> int:
    acl_id, _ = entry
    return acl_id.int


def _check_filter(acl_filter: AclFilter) -> str | None:
    """Return the error message for a filter with an invalid code, which parsing has replaced with UNKNOWN."""
    if acl_filter.resource_type == AclResourceType.UNKNOWN or acl_filter.pattern_type == PatternType.UNKNOWN:
        return "the filter has an invalid resource type or pattern type"
    if acl_filter.operation == AclOperation.UNKNOWN or acl_filter.permission == AclPermission.UNKNOWN:
        return "the filter has an invalid operation or permission type"
    return None


def _describe_match(acl: Acl) -> DeleteAclsMatchingAcl:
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
