"""DescribeAcls, key 29, versions 1–3, both listeners. KIP-140, KIP-290.

If a code is UNKNOWN (0), the connection is closed. A filter with any other code that doesn't exist finds nothing.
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

from kafkaproto.constants import AclOperation
from kafkaproto.messages import DescribeAclsRequest, DescribeAclsResponse
from kafkaproto.messages.describe_acls_response import AclDescription, DescribeAclsResource
from kafkaproto.protocol.api_keys import ApiKey
from mockcontroller.decisions import acl_codes
from mockcontroller.decisions.results import ReadResult
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.registry import reads
from mockcontroller.metadata.acl_search import AclSearch
from mockcontroller.metadata.acls import Acl, AclPattern
from mockcontroller.state.node import NodeState


@reads(
    ApiKey.DESCRIBE_ACLS,
    operation=AclOperation.DESCRIBE,
    refuses_at_once=lambda request: acl_codes.check_filter_codes([request]),
)
@reads(
    ApiKey.DESCRIBE_ACLS,
    operation=AclOperation.DESCRIBE,
    refuses_at_once=lambda request: acl_codes.check_filter_codes([request]),
    listener="broker",
)
def describe_acls(node: NodeState, context: RequestContext) -> ReadResult:
    """The ACLs that match, by resource pattern."""
    request = context.request.body
    assert isinstance(request, DescribeAclsRequest)
    disabled = acl_codes.security_disabled(node, context)
    if disabled is not None:
        return ReadResult(disabled)
    wanted = acl_codes.parse_filter(node, request)
    found = sorted(acl for _, acl in AclSearch(node.committed.acls).matching(wanted))
    resources = [_resource(pattern, acls) for pattern, acls in groupby(found, attrgetter("pattern"))]
    return ReadResult(DescribeAclsResponse(error_message="", resources=resources))


def _resource(pattern: AclPattern, acls: Iterable[Acl]) -> DescribeAclsResource:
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
