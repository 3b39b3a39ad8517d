"""Calls that create, describe and delete ACLs (KIP-140, KIP-290)."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import astuple, fields
from enum import IntEnum
from functools import partial
from typing import Any, TypeVar

from kafkaproto.client.acl_views import AclBinding, AclBindingFilter
from kafkaproto.client.arguments import check_arguments
from kafkaproto.client.connection import Connection, check
from kafkaproto.client.errors import AdminError, ClientError, ConfigError, OutcomeUnknownError, ProtocolError
from kafkaproto.client.item_calls import ItemAdmin, ItemResult, find_error
from kafkaproto.constants import AclOperation, AclPermission, AclResourceType, PatternType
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
K = TypeVar("K")
V = TypeVar("V")

_Selector = AclBinding | AclBindingFilter

# Kafka closes the connection for UNKNOWN, and fails the whole request for an ACL with a filter's value.
_INVALID_IN_FILTERS = ("UNKNOWN",)
_INVALID_IN_ACLS = (*_INVALID_IN_FILTERS, "ANY", "MATCH")


class AclsAdmin(ItemAdmin):
    """Adds the ACL calls to the admin client."""

    @check_arguments
    async def create_acls(self, acls: AclBinding | Iterable[AclBinding]) -> Mapping[AclBinding, ClientError | None]:
        """Create ACLs, and return the error of each.

        The error is ``None`` if the ACL was created or already existed. The errors include INVALID_REQUEST,
        CLUSTER_AUTHORIZATION_FAILED, and SECURITY_DISABLED without an authorizer.
        """
        api = "CreateAcls"
        bindings = [acls] if isinstance(acls, AclBinding) else list(acls)
        _reject_enum_values("acls", bindings, _INVALID_IN_ACLS)

        async def send(
            connection: Connection, pending: Sequence[AclBinding], deadline: float
        ) -> Mapping[AclBinding, AdminError | None]:
            request = CreateAclsRequest(creations=[_build_creation(acl) for acl in pending])
            response = await connection.request(request, CreateAclsResponse, deadline)
            errors = [find_error(api, result, connection) for result in response.results]
            return _pair_by_position(api, pending, errors, connection)

        # Creating an ACL again succeeds, so a retry needs no verification.
        results = await self._call_for_items(api, bindings, send, writes=True)
        return results.by_item

    @check_arguments
    async def describe_acls(self, acl_filter: AclBindingFilter | AclBinding | None = None) -> Sequence[AclBinding]:
        """Return the ACLs that match the filter, or all ACLs, ordered by resource.

        The errors are CLUSTER_AUTHORIZATION_FAILED, and SECURITY_DISABLED without an authorizer. A node may show a
        change a moment after the call that made it has returned.
        """
        selector = acl_filter or AclBindingFilter()
        _reject_enum_values("acl_filter", [selector], _INVALID_IN_FILTERS)
        return await self._call_with_retries(partial(self._read_acls, selector))

    @check_arguments
    async def delete_acls(
        self, filters: AclBindingFilter | AclBinding | Iterable[AclBindingFilter | AclBinding]
    ) -> Mapping[AclBindingFilter | AclBinding, Sequence[AclBinding] | ClientError]:
        """Delete every ACL that a filter matches, and return the deleted ACLs or the error of each filter.

        An ``AclBinding`` matches only itself, and ``AclBindingFilter()`` matches every ACL. The errors are the same as
        for ``create_acls``, plus ``OutcomeUnknownError`` if the ACLs are gone but the response that listed them was
        lost.
        """
        api = "DeleteAcls"
        selectors = [filters] if isinstance(filters, _Selector) else list(filters)
        _reject_enum_values("filters", selectors, _INVALID_IN_FILTERS)

        async def send(
            connection: Connection, pending: Sequence[_Selector], deadline: float
        ) -> Mapping[_Selector, Sequence[AclBinding] | AdminError]:
            wire_filters = [DeleteAclsFilter(**_build_filter_fields(selector)) for selector in pending]
            request = DeleteAclsRequest(filters=wire_filters)
            response = await connection.request(request, DeleteAclsResponse, deadline)
            deletions = [_convert_deletion(api, result, connection) for result in response.filter_results]
            return _pair_by_position(api, pending, deletions, connection)

        results = await self._call_for_items(api, selectors, send, writes=True)

        # An earlier DescribeAcls could not complete the list: even the active controller's authorizer may lag.
        reason = f"no ACL matches any more, but a retry of {api} does not list those that an earlier attempt deleted"
        for selector in results.in_doubt:
            if not isinstance(results.by_item[selector], ClientError):
                results.by_item[selector] = OutcomeUnknownError(reason)
        return results.by_item

    async def _read_acls(self, selector: _Selector, deadline: float) -> Sequence[AclBinding]:
        connection = await self._connect_for_writing(deadline)
        request = DescribeAclsRequest(**_build_filter_fields(selector))
        response = await connection.request(request, DescribeAclsResponse, deadline)
        check("DescribeAcls", response.error_code, response.error_message, connection)

        acls: list[AclBinding] = []
        for resource in response.resources:
            acls.extend(_convert_acl(resource, entry) for entry in resource.acls)
        return _sort_acls(acls)


def _reject_enum_values(argument: str, selectors: Iterable[_Selector], invalid_names: Collection[str]) -> None:
    """Raise ``ConfigError`` for ``argument`` if a selector has an enum member with one of these names."""
    for selector in selectors:
        for field in fields(selector):
            value = getattr(selector, field.name)
            if isinstance(value, IntEnum) and value.name in invalid_names:
                raise ConfigError(argument, f"the {field.name} of an {type(selector).__name__} can't be {value.name}")


def _pair_by_position(api: str, items: Sequence[K], results: Sequence[V], connection: Connection) -> dict[K, V]:
    """Map each item to its result. These responses identify an item only by its position."""
    if len(results) != len(items):
        error = ProtocolError(connection.address, f"{api} has {len(results)} results for {len(items)} items")
        error.api = api
        raise error
    return dict(zip(items, results, strict=True))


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


def _build_filter_fields(selector: _Selector) -> dict[str, Any]:
    """Return the filter fields that DescribeAcls and DeleteAcls share, as keyword arguments."""
    return {
        "resource_type_filter": selector.resource_type,
        "resource_name_filter": selector.resource_name,
        "pattern_type_filter": selector.pattern_type,
        "principal_filter": selector.principal,
        "host_filter": selector.host,
        "operation": selector.operation,
        "permission_type": selector.permission,
    }


def _convert_deletion(
    api: str, result: DeleteAclsFilterResult, connection: Connection
) -> Sequence[AclBinding] | AdminError:
    """Return the ACLs that one filter deleted, or the first error in its result."""
    # An authorizer may fail to delete one of the matches.
    parts: list[ItemResult] = [result, *result.matching_acls]
    for part in parts:
        if error := find_error(api, part, connection):
            return error
    # A match holds the fields of both the resource and the entry.
    return _sort_acls(_convert_acl(resource=match, entry=match) for match in result.matching_acls)


def _convert_acl(
    resource: DescribeAclsResource | DeleteAclsMatchingAcl, entry: AclDescription | DeleteAclsMatchingAcl
) -> AclBinding:
    return AclBinding(
        resource_type=_find_member(AclResourceType, resource.resource_type),
        resource_name=resource.resource_name,
        principal=entry.principal,
        operation=_find_member(AclOperation, entry.operation),
        permission=_find_member(AclPermission, entry.permission_type),
        host=entry.host,
        pattern_type=_find_member(PatternType, resource.pattern_type),
    )


def _find_member(enum: type[E], code: int) -> E:
    """Return the member with this code. As in Kafka's client, a code of a later release maps to UNKNOWN."""
    try:
        return enum(code)
    except ValueError:
        return enum["UNKNOWN"]


def _sort_acls(acls: Iterable[AclBinding]) -> list[AclBinding]:
    return sorted(acls, key=astuple)
