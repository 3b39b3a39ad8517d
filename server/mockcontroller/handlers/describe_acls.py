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

from kafkaproto.constants import AclOperation, AclResourceType
from kafkaproto.messages import DescribeAclsRequest, DescribeAclsResponse
from kafkaproto.messages.describe_acls_response import AclDescription, DescribeAclsResource
from kafkaproto.protocol.api_keys import ApiKey
from mockcontroller.decisions import acl_codes
from mockcontroller.decisions.results import DeferredResult, ReadResult
from mockcontroller.exchange.pacing import collect_paced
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
def describe_acls(node: NodeState, context: RequestContext) -> ReadResult | DeferredResult:
    """The ACLs that match, by resource pattern."""
    request = context.request.body
    assert isinstance(request, DescribeAclsRequest)
    disabled = acl_codes.security_disabled(node, context)
    if disabled is not None:
        return ReadResult(disabled)
    wanted = acl_codes.parse_filter(node, request)
    search = AclSearch(node.committed.acls)
    if wanted.name is None or wanted.resource_type == AclResourceType.ANY:
        resources = (_resource(acls[0].pattern, acls) if acls else None for acls in search.scan(wanted))
        return DeferredResult(lambda: collect_paced(resources), _respond)
    found = sorted(acl for _, acl in search.matching(wanted))
    return _respond(node, (_resource(pattern, acls) for pattern, acls in groupby(found, attrgetter("pattern"))))


def _respond(_: NodeState, resources: Iterable[DescribeAclsResource | None]) -> ReadResult:
    return ReadResult(DescribeAclsResponse(error_message="", resources=list(filter(None, resources))))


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
