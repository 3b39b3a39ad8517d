"""Reads the ACLs of a controller, and the results of creating them."""

from kafkaproto.messages import (
    AccessControlEntryRecord,
    DescribeAclsRequest,
    DescribeAclsResponse,
)
from kafkaproto.protocol.error_codes import ErrorCode
from tests.mock.handlers.acl_requests import ANY_CODES, create_acls

OK = ErrorCode.NONE


async def create_for_errors(peer, *acls):
    """Create ACLs, and return only their error codes."""
    return [error_code for error_code, _ in await create_acls(peer, *acls)]


def build_describe_request(**filter_fields):
    """Build a DescribeAcls request that matches every ACL. ``filter_fields`` narrow it."""
    any_name = {"resource_name_filter": None, "principal_filter": None, "host_filter": None}
    return DescribeAclsRequest(**(any_name | ANY_CODES | filter_fields))


async def describe_acls(peer, version=3, **filter_fields):
    return await peer.send(DescribeAclsResponse, build_describe_request(**filter_fields), version)


async def describe_resource_names(peer, **filter_fields):
    """Return the resource name of each ACL that matches the filter."""
    response = await describe_acls(peer, **filter_fields)
    assert response.error_code == OK
    names = []
    for resource in response.resources:
        names += [resource.resource_name] * len(resource.acls)
    return names


def list_acl_records(peer):
    return [record for record in peer.records if isinstance(record, AccessControlEntryRecord)]
