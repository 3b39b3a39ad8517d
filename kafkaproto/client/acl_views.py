"""Arguments and results of the calls about ACLs."""

from __future__ import annotations

from dataclasses import dataclass
from enum import IntEnum
from typing import TypeVar

from kafkaproto.client.arguments import require_type
from kafkaproto.client.errors import ConfigError
from kafkaproto.constants import AclOperation, AclPermission, AclResourceType, PatternType

E = TypeVar("E", bound=IntEnum)


@dataclass(frozen=True, slots=True, init=False)
class AclBinding:
    """One ACL: it allows or denies a principal, such as ``User:alice``, one operation on some resources.

    The literal ``resource_name`` ``*`` means all resources of the type. The cluster's name is ``kafka-cluster``.
    An enum's member may be given by its name, such as ``"READ"``. The attribute is always the member.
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
        _set_members(self, resource_type, operation, permission, pattern_type)


@dataclass(frozen=True, slots=True, init=False)
class AclBindingFilter:
    """Selects ACLs. A field with its default matches every ACL, and any other value only ACLs with exactly that value.

    The ``pattern_type`` MATCH selects all ACLs that apply to the named resource, also wildcard and prefixed ones.
    Members of enums may be given by name, as for `AclBinding`.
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
        _set_members(self, resource_type, operation, permission, pattern_type)


def _set_members(
    selector: object, resource_type: int | str, operation: int | str, permission: int | str, pattern_type: int | str
) -> None:
    """Store members, so that a caller's ACL equals the server's, and finds its own result."""
    _set_fields(
        selector,
        resource_type=_parse_member("resource_type", resource_type, AclResourceType),
        operation=_parse_member("operation", operation, AclOperation),
        permission=_parse_member("permission", permission, AclPermission),
        pattern_type=_parse_member("pattern_type", pattern_type, PatternType),
    )


def _set_fields(frozen: object, **values: object) -> None:
    for name, value in values.items():
        object.__setattr__(frozen, name, value)


def _parse_member(name: str, value: int | str, enum: type[E]) -> E:
    # A plain number may come from a response, but a member of another enum is a mistake.
    if type(value) is not int:
        require_type(name, value, enum | str)
    try:
        return enum[value.upper()] if isinstance(value, str) else enum(value)
    except (KeyError, ValueError):
        raise ConfigError(name, f"expected one of {', '.join(enum.__members__)}, got {value!r}") from None
