"""Calls that create, describe and delete ACLs (KIP-140, KIP-290)."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import fields
from enum import IntEnum
from functools import partial
from operator import attrgetter
from typing import TypeVar

from kafkaproto.client.acl_views import AclBinding, AclBindingFilter
from kafkaproto.client.connection import Connection, check
from kafkaproto.client.errors import AdminError, ClientError, ConfigError, OutcomeUnknownError
from kafkaproto.client.item_calls import call_for_items, find_error
from kafkaproto.client.router import RequestRouter
from kafkaproto.common.constants import AclOperation, AclPermission, AclResourceType, PatternType
from kafkaproto.messages import (
    CreateAclsRequest,
    CreateAclsResponse,
    DeleteAclsRequest,
    DeleteAclsResponse,
    DescribeAclsRequest,
    DescribeAclsResponse,
)
from kafkaproto.messages.create_acls_request import AclCreation
from kafkaproto.messages.delete_acls_request import DeleteAclsFilter
from kafkaproto.messages.delete_acls_response import DeleteAclsFilterResult, DeleteAclsMatchingAcl
from kafkaproto.messages.describe_acls_response import AclDescription, DescribeAclsResource

E = TypeVar("E", bound=IntEnum)
F = TypeVar("F", DescribeAclsRequest, DeleteAclsFilter)

_Selector = AclBinding | AclBindingFilter

# Kafka closes the connection for UNKNOWN, and fails the whole request for an ACL with a filter's value.
_INVALID_IN_FILTERS = ("UNKNOWN",)
_INVALID_IN_ACLS = (*_INVALID_IN_FILTERS, "ANY", "MATCH")
_ENUM_FIELDS = ("resource_type", "operation", "permission", "pattern_type")
_ACL_ORDER = attrgetter(*(field.name for field in fields(AclBinding)))


def _index_members(enum: type[E]) -> Mapping[int, E]:
    """Return the members by code. As in Kafka's client, a code of a later release maps to UNKNOWN."""
    return defaultdict(lambda: enum["UNKNOWN"], {member.value: member for member in enum})


_RESOURCE_TYPES = _index_members(AclResourceType)
_OPERATIONS = _index_members(AclOperation)
_PERMISSIONS = _index_members(AclPermission)
_PATTERN_TYPES = _index_members(PatternType)


async def create_acls(
    router: RequestRouter, acls: AclBinding | Iterable[AclBinding]
) -> Mapping[AclBinding, ClientError | None]:
    """Create ACLs, and return the error of each."""
    api = "CreateAcls"
    bindings = [acls] if isinstance(acls, AclBinding) else list(acls)
    _reject_enum_values("acls", bindings, _INVALID_IN_ACLS)

    async def send(
        connection: Connection, pending: Sequence[AclBinding], deadline: float
    ) -> Sequence[AdminError | None]:
        request = CreateAclsRequest(creations=[_build_creation(acl) for acl in pending])
        response = await connection.request(request, CreateAclsResponse, deadline)
        return [find_error(api, result, connection) for result in response.results]

    # Creating an ACL again succeeds, so a retry needs no verification.
    results = await call_for_items(router, api, bindings, send, writes=True)
    return results.by_item


async def describe_acls(
    router: RequestRouter, acl_filter: AclBindingFilter | AclBinding | None = None
) -> Sequence[AclBinding]:
    """Return the ACLs that match the filter, or all ACLs, ordered by resource."""
    selector = acl_filter or AclBindingFilter()
    _reject_enum_values("acl_filter", [selector], _INVALID_IN_FILTERS)
    return await router.call_with_retries(partial(_read_acls, router, selector))


async def delete_acls(
    router: RequestRouter, filters: AclBindingFilter | AclBinding | Iterable[AclBindingFilter | AclBinding]
) -> Mapping[AclBindingFilter | AclBinding, Sequence[AclBinding] | ClientError]:
    """Delete every ACL that a filter matches, and return the deleted ACLs or the error of each filter."""
    api = "DeleteAcls"
    selectors = [filters] if isinstance(filters, _Selector) else list(filters)
    _reject_enum_values("filters", selectors, _INVALID_IN_FILTERS)

    async def send(
        connection: Connection, pending: Sequence[_Selector], deadline: float
    ) -> Sequence[Sequence[AclBinding] | AdminError]:
        request = DeleteAclsRequest(filters=[_build_filter(DeleteAclsFilter, selector) for selector in pending])
        response = await connection.request(request, DeleteAclsResponse, deadline)
        return [_convert_deletion(api, result, connection) for result in response.filter_results]

    results = await call_for_items(router, api, selectors, send, writes=True)

    # An earlier DescribeAcls could not complete the list: even the active controller's authorizer may lag.
    reason = f"no ACL matches any more, but a retry of {api} does not list those that an earlier attempt deleted"
    for selector in results.in_doubt:
        if not isinstance(results.by_item[selector], ClientError):
            results.by_item[selector] = OutcomeUnknownError(reason)
    return results.by_item


async def _read_acls(router: RequestRouter, selector: _Selector, deadline: float) -> Sequence[AclBinding]:
    connection = await router.connect_for_writing(deadline)
    request = _build_filter(DescribeAclsRequest, selector)
    response = await connection.read(request, DescribeAclsResponse, deadline)
    check("DescribeAcls", response.error_code, response.error_message, connection)

    acls = [_convert_acl(resource, entry) for resource in response.resources for entry in resource.acls]
    return sorted(acls, key=_ACL_ORDER)


def _reject_enum_values(argument: str, selectors: Sequence[_Selector], invalid_names: Collection[str]) -> None:
    """Raise ``ConfigError`` for ``argument`` if a selector has an enum member with one of these names."""
    for field in _ENUM_FIELDS:
        members = list(map(attrgetter(field), selectors))
        for member in set(members):
            if member.name in invalid_names:
                class_name = type(selectors[members.index(member)]).__name__
                raise ConfigError(argument, f"the {field} of an {class_name} can't be {member.name}")


def _build_creation(acl: AclBinding) -> AclCreation:
    return AclCreation(
        resource_type=acl.resource_type,
        resource_name=acl.resource_name,
        resource_pattern_type=acl.pattern_type,
        principal=acl.principal,
        host=acl.host,
        operation=acl.operation,
        permission_type=acl.permission,
    )


def _build_filter(filter_class: type[F], selector: _Selector) -> F:
    """Build the filter of DescribeAcls or DeleteAcls, which have the same fields."""
    return filter_class(
        resource_type_filter=selector.resource_type,
        resource_name_filter=selector.resource_name,
        pattern_type_filter=selector.pattern_type,
        principal_filter=selector.principal,
        host_filter=selector.host,
        operation=selector.operation,
        permission_type=selector.permission,
    )


def _convert_deletion(
    api: str, result: DeleteAclsFilterResult, connection: Connection
) -> Sequence[AclBinding] | AdminError:
    """Return the ACLs that one filter deleted, or the first error in its result."""
    if error := find_error(api, result, connection):
        return error
    acls = []
    for match in result.matching_acls:
        # An authorizer may fail to delete one of the matches.
        if error := find_error(api, match, connection):
            return error
        # A match holds the fields of both the resource and the entry.
        acls.append(_convert_acl(match, match))
    acls.sort(key=_ACL_ORDER)
    return acls


def _convert_acl(
    resource: DescribeAclsResource | DeleteAclsMatchingAcl, entry: AclDescription | DeleteAclsMatchingAcl
) -> AclBinding:
    return AclBinding(
        _RESOURCE_TYPES[resource.resource_type],
        resource.resource_name,
        entry.principal,
        _OPERATIONS[entry.operation],
        _PERMISSIONS[entry.permission_type],
        entry.host,
        _PATTERN_TYPES[resource.pattern_type],
    )
