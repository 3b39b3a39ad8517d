"""Arguments and results of the calls about ACLs."""

from __future__ import annotations

from dataclasses import dataclass
from enum import IntEnum
from typing import TypeVar

from kafkaproto.client.argument_types import convert_value
from kafkaproto.client.errors import ConfigError
from kafkaproto.constants import AclOperation, AclPermission, AclResourceType, PatternType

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
        _set_fields(self, resource_name=resource_name, principal=principal, host=host)
        _set_enum_fields(self, resource_type, operation, permission, pattern_type)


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
        _set_fields(self, resource_name=resource_name, principal=principal, host=host)
        _set_enum_fields(self, resource_type, operation, permission, pattern_type)


def _set_enum_fields(
    instance: object, resource_type: int | str, operation: int | str, permission: int | str, pattern_type: int | str
) -> None:
    """Store the values as enum members.

    An ACL that the caller builds then equals the same ACL from the server, and works as a key into the results.
    """
    _set_fields(
        instance,
        resource_type=_parse_member("resource_type", resource_type, AclResourceType),
        operation=_parse_member("operation", operation, AclOperation),
        permission=_parse_member("permission", permission, AclPermission),
        pattern_type=_parse_member("pattern_type", pattern_type, PatternType),
    )


def _set_fields(instance: object, **values: object) -> None:
    """Initialize fields of a frozen dataclass."""
    for name, value in values.items():
        object.__setattr__(instance, name, value)


def _parse_member(name: str, value: int | str, enum: type[E]) -> E:
    """Convert a member, its name or its code to a member of ``enum``. ``name`` is the field that errors report."""
    member_or_name: E | str = convert_value(name, value, enum | str)
    if not isinstance(member_or_name, str):
        return member_or_name
    try:
        return enum[member_or_name.upper()]
    except KeyError:
        raise ConfigError(name, f"expected one of {', '.join(enum.__members__)}, got {value!r}") from None
