"""Kafka's StandardAuthorizer: super users first, then the resource's ACLs, then the default.

These are its rules in Kafka 4.0 to 4.4:

* A super user may do everything.
* An ACL covers the resource if it has the resource's name, a prefix of it, or ``*`` (see ``Acls.list_for_resource``).
* Such an ACL matches if it names the principal or ``User:*``, and the host, a range that contains the host (from 4.4
  on) or ``*``.
* An ACL that denies the operation, or ALL, takes precedence over every ACL that allows it.
* Allowing READ, WRITE, DELETE or ALTER also allows DESCRIBE, and allowing ALTER_CONFIGS also allows DESCRIBE_CONFIGS.
  Denying one of them denies nothing else.
* Without a matching ACL access is denied, unless the resource has no ACL at all and ``allow.everyone.if.no.acl.found``
  is set.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from enum import IntEnum
from itertools import product
from typing import NamedTuple, Protocol

from kafkaproto.common.constants import AclOperation, AclPermission, AclResourceType, PatternType
from kafkaproto.kraft.controller_rules.acl_hosts import ranges_around
from kafkaproto.kraft.metadata.acls import WILDCARD, Acl, AclPattern, Acls

EVERYBODY = "User:*"
"""The wildcard principal, which matches any user."""

FIRST_RELEASE_WITH_HOST_RANGES = "4.4"

_ALLOWED_BY: Mapping[int, frozenset[int]] = {
    AclOperation.DESCRIBE: frozenset(
        {AclOperation.DESCRIBE, AclOperation.READ, AclOperation.WRITE, AclOperation.DELETE, AclOperation.ALTER}
    ),
    AclOperation.DESCRIBE_CONFIGS: frozenset({AclOperation.DESCRIBE_CONFIGS, AclOperation.ALTER_CONFIGS}),
}
"""For each operation that others imply, the operations whose ALLOW permits it."""


class Requester(NamedTuple):
    """The principal, such as ``User:alice``, and the client's address in Java's format."""

    principal: str
    host: str


class Decision(NamedTuple):
    """Whether an operation is allowed, with a reason for the log."""

    allowed: bool
    reason: str

    def __bool__(self) -> bool:
        return self.allowed


class Authorizer(Protocol):
    """Decides by the committed ACLs whether an operation on a resource is allowed.

    ``operation`` is an ``AclOperation`` code. The pattern of ``resource`` is literal.
    """

    def __call__(self, acls: Acls, requester: Requester, operation: int, resource: AclPattern) -> Decision: ...


@dataclass(frozen=True, slots=True)
class StandardAuthorizer:
    """An `Authorizer` with the rules that the module's docstring lists.

    ``super_users`` are principals. ``host_ranges`` is whether ACLs can name ranges of hosts, as they can from 4.4 on.
    """

    super_users: frozenset[str] = frozenset()
    allow_everyone_if_no_acl_found: bool = False
    host_ranges: bool = True

    def __call__(self, acls: Acls, requester: Requester, operation: int, resource: AclPattern) -> Decision:
        if requester.principal in self.super_users:
            return Decision(allowed=True, reason="a super user")

        acls_per_pattern = acls.list_for_resource(resource.resource_type, resource.name)
        if not acls_per_pattern:
            return Decision(allowed=self.allow_everyone_if_no_acl_found, reason="no ACL matches the resource")

        principals = (requester.principal, EVERYBODY)
        hosts: tuple[str, ...] = (requester.host, WILDCARD)
        if self.host_ranges:
            hosts += ranges_around(requester.host, acls.ranges)

        matching_acls: list[Acl] = []
        for acls_by_caller in acls_per_pattern:
            for caller in product(principals, hosts):
                for acl in acls_by_caller.get(caller, {}).values():
                    if _covers_operation(acl, operation):
                        matching_acls.append(acl)

        for acl in matching_acls:
            if acl.permission == AclPermission.DENY:
                return Decision(allowed=False, reason=format_acl(acl))
        for acl in matching_acls:
            if acl.permission == AclPermission.ALLOW:
                return Decision(allowed=True, reason=format_acl(acl))
        return Decision(allowed=False, reason="no ACL allows it")


def _covers_operation(acl: Acl, operation: int) -> bool:
    if acl.operation in (AclOperation.ALL, operation):
        return True
    return acl.permission == AclPermission.ALLOW and acl.operation in _ALLOWED_BY.get(operation, ())


def format_acl(acl: Acl) -> str:
    """Format an ACL on one line, such as ``DENY ALTER on TOPIC orders for User:alice from *``."""
    permission = _format_code(AclPermission, acl.permission)
    operation = _format_code(AclOperation, acl.operation)
    return f"{permission} {operation} on {format_pattern(acl.pattern)} for {acl.principal} from {acl.host}"


def format_pattern(pattern: AclPattern) -> str:
    """Format a resource pattern, such as ``TOPIC orders`` or ``TOPIC PREFIXED ord``."""
    resource_type = _format_code(AclResourceType, pattern.resource_type)
    if pattern.type == PatternType.LITERAL:
        return f"{resource_type} {pattern.name}"
    return f"{resource_type} {_format_code(PatternType, pattern.type)} {pattern.name}"


def _format_code(codes: type[IntEnum], code: int) -> str:
    """Return the name of the code, or its number if it is unknown."""
    try:
        return codes(code).name
    except ValueError:
        return str(code)
