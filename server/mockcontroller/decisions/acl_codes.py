"""Code validation, filter parsing and error responses that the three ACL APIs share."""

from __future__ import annotations

from collections.abc import Iterable
from enum import IntEnum
from typing import Protocol

from kafkaproto.common.constants import AclOperation, AclPermission, AclResourceType, PatternType
from kafkaproto.kraft.metadata.acl_search import AclFilter
from kafkaproto.messages.base import Message
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.releases import is_since
from mockcontroller.exchange.errors import error_response
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.state.node import NodeState

FIRST_RELEASE_WITH_TWO_PHASE_COMMIT = "4.1"

_UNKNOWN = 0
"""The code of UNKNOWN, which is the same for resource types, pattern types, operations and permissions."""


class WireFilter(Protocol):
    """The fields of an ACL filter in a DescribeAcls or DeleteAcls request."""

    resource_type_filter: int
    resource_name_filter: str | None
    pattern_type_filter: int
    principal_filter: str | None
    host_filter: str | None
    operation: int
    permission_type: int


def check_codes(codes: Iterable[int]) -> str | None:
    """Return the reason to close the connection because of these ACL or filter codes, or ``None``.

    Kafka 4.0 to 4.4 rejects UNKNOWN (0) while parsing the request (measured). Other invalid codes get a response.
    """
    if _UNKNOWN in codes:
        return "a resource type, pattern type, operation or permission is UNKNOWN (0)"
    return None


def check_filter_codes(filters: Iterable[WireFilter]) -> str | None:
    """Apply `check_codes` to the codes in these filters."""
    for acl_filter in filters:
        codes = (
            acl_filter.resource_type_filter,
            acl_filter.pattern_type_filter,
            acl_filter.operation,
            acl_filter.permission_type,
        )
        reason = check_codes(codes)
        if reason is not None:
            return reason
    return None


def normalize_code(codes: type[IntEnum], code: int) -> int:
    """Return the member of the enum ``codes`` that has this code, or UNKNOWN (0) if there is no such member."""
    try:
        return codes(code)
    except ValueError:
        return _UNKNOWN


def normalize_operation(node: NodeState, code: int) -> int:
    """Return the operation with this code, or UNKNOWN if the node's release does not have that operation."""
    if code == AclOperation.TWO_PHASE_COMMIT and not is_since(node.config.release, FIRST_RELEASE_WITH_TWO_PHASE_COMMIT):
        return AclOperation.UNKNOWN
    return normalize_code(AclOperation, code)


def parse_filter(node: NodeState, one: WireFilter) -> AclFilter:
    """Convert a filter of a request. Codes that the node's release does not have become UNKNOWN."""
    return AclFilter(
        resource_type=normalize_code(AclResourceType, one.resource_type_filter),
        name=one.resource_name_filter,
        pattern_type=normalize_code(PatternType, one.pattern_type_filter),
        principal=one.principal_filter,
        host=one.host_filter,
        operation=normalize_operation(node, one.operation),
        permission=normalize_code(AclPermission, one.permission_type),
    )


def security_disabled(node: NodeState, context: RequestContext) -> Message | None:
    """Return a SECURITY_DISABLED response if the node has no authorizer, and otherwise ``None``."""
    if node.authorizer is not None:
        return None
    return error_response(
        node.schema_set, context.request, ErrorCode.SECURITY_DISABLED, "this node has no authorizer, and so no ACLs"
    )
