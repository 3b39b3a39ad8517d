"""Arguments and results of the calls about ACLs."""

from __future__ import annotations

from dataclasses import dataclass
from enum import IntEnum
from functools import cache
from typing import TypeVar

from kafkaproto.client.argument_types import Converter
from kafkaproto.client.errors import ConfigError
from kafkaproto.common.constants import AclOperation, AclPermission, AclResourceType, PatternType

E = TypeVar("E", bound=IntEnum)


@dataclass(frozen=True, slots=True, init=False)
class AclBinding:
    """An ACL, which allows or denies a principal one operation on the matching resources.

    A principal has the form ``User:alice``. The literal ``resource_name`` ``*`` matches all resources of the type, and
    the name of the cluster resource is ``kafka-cluster``. An enum member may be passed by its name, such as
    ``"READ"``; the attribute always holds the member.
    """

    resource_type: AclResourceType
    resource_name: str
    principal: str
    operation: AclOperation
    permission: AclPermission
    host: str
    pattern_type: PatternType

    def __init__(
        self,
        resource_type: AclResourceType | str,
        resource_name: str,
        principal: str,
        operation: AclOperation | str,
        permission: AclPermission | str = AclPermission.ALLOW,
        host: str = "*",
        pattern_type: PatternType | str = PatternType.LITERAL,
    ) -> None:
        _set_fields(self, resource_type, resource_name, principal, operation, permission, host, pattern_type)


@dataclass(frozen=True, slots=True, init=False)
class AclBindingFilter:
    """A filter that selects ACLs.

    A field that has its default matches every ACL. Any other value matches only ACLs with exactly that value. The
    ``pattern_type`` MATCH selects all ACLs that apply to the named resource, including wildcard and prefixed ACLs.
    Enum members may be passed by name, as for `AclBinding`.
    """

    resource_type: AclResourceType
    resource_name: str | None
    principal: str | None
    operation: AclOperation
    permission: AclPermission
    host: str | None
    pattern_type: PatternType

    def __init__(
        self,
        resource_type: AclResourceType | str = AclResourceType.ANY,
        resource_name: str | None = None,
        principal: str | None = None,
        operation: AclOperation | str = AclOperation.ANY,
        permission: AclPermission | str = AclPermission.ANY,
        host: str | None = None,
        pattern_type: PatternType | str = PatternType.ANY,
    ) -> None:
        _set_fields(self, resource_type, resource_name, principal, operation, permission, host, pattern_type)


def _set_fields(
    acl: object,
    resource_type: int | str,
    resource_name: str | None,
    principal: str | None,
    operation: int | str,
    permission: int | str,
    host: str | None,
    pattern_type: int | str,
) -> None:
    """Initialize the frozen fields, with the enums as members.

    An ACL that the caller builds then equals the same ACL from the server, and works as a key into the results.
    """
    set_field = object.__setattr__
    set_field(acl, "resource_type", _parse_member("resource_type", resource_type, AclResourceType))
    set_field(acl, "resource_name", resource_name)
    set_field(acl, "principal", principal)
    set_field(acl, "operation", _parse_member("operation", operation, AclOperation))
    set_field(acl, "permission", _parse_member("permission", permission, AclPermission))
    set_field(acl, "host", host)
    set_field(acl, "pattern_type", _parse_member("pattern_type", pattern_type, PatternType))


def _parse_member(name: str, value: int | str, enum: type[E]) -> E:
    """Convert a member, its name or its code to a member of ``enum``. ``name`` is the field that errors report."""
    if type(value) is enum:
        return value
    member_or_name: E | str = _build_converter(enum).convert(name, value)
    if not isinstance(member_or_name, str):
        return member_or_name
    try:
        return enum[member_or_name.upper()]
    except KeyError:
        raise ConfigError(name, f"expected one of {', '.join(enum.__members__)}, got {value!r}") from None


@cache
def _build_converter(enum: type[IntEnum]) -> Converter:
    return Converter(enum | str)
