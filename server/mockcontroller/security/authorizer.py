"""Kafka's StandardAuthorizer: super users first, then the resource's ACLs, then the default.

These are its rules in Kafka 4.0 to 4.4:

* A super user may do everything.
* An ACL is about the resource if it has the resource's name, a prefix of it, or ``*`` (see ``Acls.about``).
* Such an ACL counts if it names the principal or ``User:*``, and the host, a range around it (from 4.4 on) or ``*``.
* An ACL that denies the operation, or ALL, wins over all that allow it.
* To allow READ, WRITE, DELETE or ALTER allows DESCRIBE too, and to allow ALTER_CONFIGS allows DESCRIBE_CONFIGS. To deny
  one of them denies nothing else.
* Without a matching ACL access is denied, unless the resource has no ACL at all and ``allow.everyone.if.no.acl.found``
  is set.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from enum import IntEnum
from typing import NamedTuple, Protocol

from kafkaproto.constants import AclOperation, AclPermission, AclResourceType, PatternType
from kafkaproto.protocol.releases import is_since
from mockcontroller.metadata.acls import WILDCARD, Acl, AclPattern, Acls
from mockcontroller.options.node import NodeConfig
from mockcontroller.security.hosts import ranges_around

EVERYBODY = "User:*"
FIRST_RELEASE_WITH_HOST_RANGES = "4.4"

_ALLOWED_BY: Mapping[int, frozenset[int]] = {
    AclOperation.DESCRIBE: frozenset(
        {AclOperation.DESCRIBE, AclOperation.READ, AclOperation.WRITE, AclOperation.DELETE, AclOperation.ALTER}
    ),
    AclOperation.DESCRIBE_CONFIGS: frozenset({AclOperation.DESCRIBE_CONFIGS, AclOperation.ALTER_CONFIGS}),
}


class Requester(NamedTuple):
    """The principal, such as ``User:alice``, and the client's address in Java's format."""

    principal: str
    host: str


class Decision(NamedTuple):
    """Whether it is allowed, with a reason for the log."""

    allowed: bool
    reason: str

    def __bool__(self) -> bool:
        return self.allowed


class Authorizer(Protocol):
    """Decides by the committed ACLs whether an operation on a resource is allowed.

    ``operation`` is Kafka's id of it. The pattern of ``resource`` is literal.
    """

    def __call__(self, acls: Acls, requester: Requester, operation: int, resource: AclPattern) -> Decision: ...


@dataclass(frozen=True, slots=True)
class StandardAuthorizer:
    """``super_users`` are principals. ``host_ranges`` is whether ACLs can name ranges of hosts, as from 4.4 on."""

    super_users: frozenset[str] = frozenset()
    allow_everyone_if_no_acl_found: bool = False
    host_ranges: bool = True

    def __call__(self, acls: Acls, requester: Requester, operation: int, resource: AclPattern) -> Decision:
        if requester.principal in self.super_users:
            return Decision(True, "a super user")
        about = acls.about(resource.resource_type, resource.name)
        if not about:
            return Decision(self.allow_everyone_if_no_acl_found, "no ACL matches the resource")
        hosts = (requester.host, WILDCARD, *(ranges_around(requester.host, acls.ranges) if self.host_ranges else ()))
        counting = [
            acl
            for by_caller in about
            for principal in (requester.principal, EVERYBODY)
            for host in hosts
            for acl in by_caller.get((principal, host), {}).values()
            if _is_for(acl, operation)
        ]
        for permission in (AclPermission.DENY, AclPermission.ALLOW):
            for acl in counting:
                if acl.permission == permission:
                    return Decision(permission == AclPermission.ALLOW, format_acl(acl))
        return Decision(False, "no ACL allows it")


def _is_for(acl: Acl, operation: int) -> bool:
    if acl.operation in (AclOperation.ALL, operation):
        return True
    return acl.permission == AclPermission.ALLOW and acl.operation in _ALLOWED_BY.get(operation, ())


def authorizer_of(config: NodeConfig) -> Authorizer | None:
    """The authorizer of a node's settings, if any."""
    settings = config.authorizer
    if settings is None:
        return None
    return StandardAuthorizer(
        settings.super_users,
        settings.allow_everyone_if_no_acl_found,
        is_since(config.release, FIRST_RELEASE_WITH_HOST_RANGES),
    )


def format_acl(acl: Acl) -> str:
    """One ACL on one line: ``DENY ALTER on TOPIC orders for User:alice from *``."""
    return (
        f"{_name(AclPermission, acl.permission)} {_name(AclOperation, acl.operation)} on {format_pattern(acl.pattern)} "
        f"for {acl.principal} from {acl.host}"
    )


def format_pattern(pattern: AclPattern) -> str:
    """``TOPIC orders``, ``TOPIC PREFIXED ord``."""
    prefixed = "" if pattern.type == PatternType.LITERAL else f"{_name(PatternType, pattern.type)} "
    return f"{_name(AclResourceType, pattern.resource_type)} {prefixed}{pattern.name}"


def _name(codes: type[IntEnum], code: int) -> str:
    try:
        return codes(code).name
    except ValueError:
        return str(code)
