"""DescribeAcls, key 29, versions 1–3, both listeners. KIP-140, KIP-290.

If the filter has a code that is UNKNOWN (0), the connection is closed. Any other invalid code matches no ACL.
Errors, in this order:

1. CLUSTER_AUTHORIZATION_FAILED (31) without DESCRIBE on CLUSTER.
2. SECURITY_DISABLED (54) without an authorizer.

The response comes from the committed image, even if the node is not active. Resources and ACLs are in ascending order.
Kafka's order is that of a hash map.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from kafkaproto.common.constants import AclOperation
from kafkaproto.kraft.metadata.acl_search import find_acls
from kafkaproto.kraft.metadata.acls import Acl, AclEntry, AclPattern
from kafkaproto.messages import DescribeAclsRequest, DescribeAclsResponse
from kafkaproto.messages.describe_acls_response import AclDescription, DescribeAclsResource
from kafkaproto.protocol.api_keys import ApiKey
from mockcontroller.broker_role.replicas import respond_paced
from mockcontroller.decisions import acl_codes
from mockcontroller.decisions.results import DeferredResult, ReadResult
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.registry import reads
from mockcontroller.state.node import NodeState


def _check_unknown_codes(request: DescribeAclsRequest) -> str | None:
    """Return the reason to close the connection if the filter has the code UNKNOWN, and otherwise ``None``."""
    return acl_codes.check_filter_codes([request])


@reads(ApiKey.DESCRIBE_ACLS, operation=AclOperation.DESCRIBE, refuses_at_once=_check_unknown_codes)
@reads(ApiKey.DESCRIBE_ACLS, operation=AclOperation.DESCRIBE, refuses_at_once=_check_unknown_codes, listener="broker")
def describe_acls(node: NodeState, context: RequestContext) -> ReadResult | DeferredResult:
    """Return the ACLs that match the filter, grouped by resource pattern."""
    request = context.request.body
    assert isinstance(request, DescribeAclsRequest)
    disabled_response = acl_codes.security_disabled(node, context)
    if disabled_response is not None:
        return ReadResult(disabled_response)

    matches = find_acls(node.committed.acls, acl_codes.parse_filter(node, request))
    return respond_paced(_iter_resources(matches), _build_response)


def _iter_resources(matches: Iterable[AclEntry]) -> Iterator[DescribeAclsResource | None]:
    """Yield the description of each pattern. While the ACLs are grouped, ``None`` lets other clients be served."""
    acls_by_pattern: dict[AclPattern, list[Acl]] = {}
    for _, acl in matches:
        acls_by_pattern.setdefault(acl.pattern, []).append(acl)
        yield None
    for pattern in sorted(acls_by_pattern):
        yield _describe_resource(pattern, sorted(acls_by_pattern[pattern]))


def _build_response(resources: Iterable[DescribeAclsResource | None]) -> DescribeAclsResponse:
    return DescribeAclsResponse(
        error_message="", resources=[resource for resource in resources if resource is not None]
    )


def _describe_resource(pattern: AclPattern, acls: Iterable[Acl]) -> DescribeAclsResource:
    return DescribeAclsResource(
        resource_type=pattern.resource_type,
        resource_name=pattern.name,
        pattern_type=pattern.type,
        acls=[
            AclDescription(
                principal=acl.principal, host=acl.host, operation=acl.operation, permission_type=acl.permission
            )
            for acl in acls
        ],
    )
