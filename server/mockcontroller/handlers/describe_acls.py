"""DescribeAcls, key 29, versions 1–3, both listeners. KIP-140, KIP-290.

If the filter has a code that is UNKNOWN (0), the connection is closed. Any other invalid code matches no ACL.
Errors, in this order:

1. CLUSTER_AUTHORIZATION_FAILED (31) without DESCRIBE on CLUSTER.
2. SECURITY_DISABLED (54) without an authorizer.

The response comes from the committed image, even if the node is not active. Resources and ACLs are in ascending order.
Kafka's order is that of a hash map.
"""

from __future__ import annotations

from collections.abc import Iterable
from itertools import groupby
from operator import attrgetter

from kafkaproto.common.constants import AclOperation, AclResourceType
from kafkaproto.kraft.metadata.acl_search import AclSearch
from kafkaproto.kraft.metadata.acls import Acl, AclPattern
from kafkaproto.messages import DescribeAclsRequest, DescribeAclsResponse
from kafkaproto.messages.describe_acls_response import AclDescription, DescribeAclsResource
from kafkaproto.protocol.api_keys import ApiKey
from mockcontroller.decisions import acl_codes
from mockcontroller.decisions.results import DeferredResult, ReadResult
from mockcontroller.exchange.pacing import collect_paced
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

    acl_filter = acl_codes.parse_filter(node, request)
    search = AclSearch(node.committed.acls)
    if acl_filter.name is None or acl_filter.resource_type == AclResourceType.ANY:
        # Such a filter has to visit every pattern, so other clients are served in between.
        scanned = map(_describe_matches, search.scan(acl_filter))
        return DeferredResult(lambda: collect_paced(scanned), _respond)

    matches = sorted(acl for _, acl in search.matching(acl_filter))
    resources = [_describe_resource(pattern, acls) for pattern, acls in groupby(matches, attrgetter("pattern"))]
    return _respond(node, resources)


def _respond(_node: NodeState, resources: Iterable[DescribeAclsResource | None]) -> ReadResult:
    matched = [resource for resource in resources if resource is not None]
    return ReadResult(DescribeAclsResponse(error_message="", resources=matched))


def _describe_matches(acls: list[Acl]) -> DescribeAclsResource | None:
    """Describe the matching ACLs of one pattern, or return ``None`` if the pattern has no matches."""
    if not acls:
        return None
    return _describe_resource(acls[0].pattern, acls)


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
