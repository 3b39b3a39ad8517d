"""Shared by the three ACL APIs: valid codes, filters, and the response without an authorizer."""

from __future__ import annotations

from collections.abc import Iterable
from enum import IntEnum
from typing import Protocol

from kafkaproto.constants import AclOperation, AclPermission, AclResourceType, PatternType
from kafkaproto.messages.base import Message
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.releases import is_since
from mockcontroller.exchange.errors import error_response
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.metadata.acl_search import AclFilter
from mockcontroller.state.node import NodeState

FIRST_RELEASE_WITH_TWO_PHASE_COMMIT = "4.1"


class WireFilter(Protocol):
    """The fields of a filter, as DescribeAcls and DeleteAcls have them."""

    resource_type_filter: int
    resource_name_filter: str | None
    pattern_type_filter: int
    principal_filter: str | None
    host_filter: str | None
    operation: int
    permission_type: int


def check_codes(codes: Iterable[int]) -> str | None:
    """The reason to close the connection for these ACL or filter codes, if any.

    Kafka 4.0 to 4.4 rejects UNKNOWN (0) while parsing the request (measured). Other invalid codes get a response.
    """
    return "a resource type, pattern type, operation or permission is UNKNOWN (0)" if 0 in codes else None


def check_filter_codes(filters: Iterable[WireFilter]) -> str | None:
    """The same for the codes in these filters."""
    return check_codes(
        code
        for acl_filter in filters
        for code in (
            acl_filter.resource_type_filter,
            acl_filter.pattern_type_filter,
            acl_filter.operation,
            acl_filter.permission_type,
        )
    )


def normalize_code(codes: type[IntEnum], code: int) -> int:
    """The code, or UNKNOWN (0) if it is none of these."""
    try:
        return codes(code)
    except ValueError:
        return 0


def normalize_operation(node: NodeState, code: int) -> int:
    """The code of an operation, or UNKNOWN if the node's release does not have it."""
    if code == AclOperation.TWO_PHASE_COMMIT and not is_since(node.config.release, FIRST_RELEASE_WITH_TWO_PHASE_COMMIT):
        return AclOperation.UNKNOWN
    return normalize_code(AclOperation, code)


def parse_filter(node: NodeState, one: WireFilter) -> AclFilter:
    """The filter of a request, as a node of that release understands it."""
    return AclFilter(
        normalize_code(AclResourceType, one.resource_type_filter),
        one.resource_name_filter,
        normalize_code(PatternType, one.pattern_type_filter),
        one.principal_filter,
        one.host_filter,
        normalize_operation(node, one.operation),
        normalize_code(AclPermission, one.permission_type),
    )


def security_disabled(node: NodeState, context: RequestContext) -> Message | None:
    """The response of a node without an authorizer. ``None`` if the node has one."""
    if node.authorizer is not None:
        return None
    return error_response(
        node.schema_set, context.request, ErrorCode.SECURITY_DISABLED, "this node has no authorizer, and so no ACLs"
    )
