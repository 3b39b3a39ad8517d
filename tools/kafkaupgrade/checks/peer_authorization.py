"""Predicts whether a node's authorizer grants other nodes CLUSTER_ACTION, which Raft, heartbeats and replication need.

A running node shows which authorizer it has, and whether ``super.users`` and ``allow.everyone.if.no.acl.found`` are
set. It hides their values. So a file can be judged by what it allows, but an edit of those values is not seen as such.
"""

from __future__ import annotations

import uuid
from collections.abc import Iterator
from enum import Enum, auto
from typing import NamedTuple

from kafkaproto.common.constants import AclOperation, AclPermission
from kafkaproto.kraft.controller_rules.authorizer import EVERYBODY, Requester, StandardAuthorizer
from kafkaproto.kraft.metadata.acls import CLUSTER, WILDCARD, Acl, Acls
from kafkaupgrade.checks.builtin_plugins import STANDARD_AUTHORIZER
from kafkaupgrade.facts.cluster import LogFacts, Properties
from kafkaupgrade.facts.node_settings import read_setting
from kafkaupgrade.facts.unknown import Unknown

AUTHORIZER = "authorizer.class.name"
SUPER_USERS = "super.users"
ALLOW_EVERYONE = "allow.everyone.if.no.acl.found"


class Access(Enum):
    """Whether a principal has CLUSTER_ACTION, and why."""

    SUPER_USER = auto()
    BY_ACLS = auto()
    """An ACL allows it, or the absence of ACLs. A node decides that only once it has loaded the metadata log."""
    DENIED = auto()


class AuthorizerSettings(NamedTuple):
    """The settings of a node's authorizer. ``class_name`` is empty if it has none."""

    class_name: str | Unknown
    super_users: frozenset[str] | Unknown
    allows_everyone: bool | Unknown

    @classmethod
    def read(cls, properties: Properties) -> AuthorizerSettings:
        """Read the settings from a node's configs."""
        users_text = read_setting(properties, SUPER_USERS)
        flag_text = read_setting(properties, ALLOW_EVERYONE)
        return cls(
            class_name=read_setting(properties, AUTHORIZER),
            super_users=users_text if isinstance(users_text, Unknown) else _parse_super_users(users_text),
            allows_everyone=flag_text if isinstance(flag_text, Unknown) else flag_text.lower() == "true",
        )

    @property
    def is_custom(self) -> bool:
        """Whether the node is known to have an authorizer other than Kafka's own."""
        return isinstance(self.class_name, str) and self.class_name not in ("", STANDARD_AUTHORIZER)


def iter_restrictions(running: Properties, written: Properties) -> Iterator[str]:
    """Yield the name of each setting that a file is seen to change in a way that may take a permission away."""
    if read_setting(running, AUTHORIZER) != read_setting(written, AUTHORIZER):
        yield AUTHORIZER
    for name in (SUPER_USERS, ALLOW_EVERYONE):
        running_value = running.get(name)
        is_removed = running_value is not None and name not in written
        is_edited = isinstance(running_value, str) and running_value != written.get(name)
        if is_removed or is_edited:
            yield name


def _parse_super_users(text: str) -> frozenset[str]:
    # The separator is a semicolon, since the subject of a certificate has commas.
    return frozenset(entry.strip() for entry in text.split(";") if entry.strip())


class ClusterAcls:
    """Applies authorizer settings to the ACLs of the cluster resource."""

    def __init__(self, log: LogFacts | Unknown) -> None:
        self._unread_log = log if isinstance(log, Unknown) else None
        acls = () if isinstance(log, Unknown) else log.cluster_acls
        self._acls_by_principal: dict[str, list[Acl]] = {}
        for acl in acls:
            self._acls_by_principal.setdefault(acl.principal, []).append(acl)
        operations = (AclOperation.CLUSTER_ACTION, AclOperation.ALL)
        self._allows_anyone = any(acl.permission == AclPermission.ALLOW and acl.operation in operations for acl in acls)

    def find_access(self, settings: AuthorizerSettings, principal: str | Unknown) -> Access | Unknown:
        """Return the access that a node with an authorizer gives the principal."""
        if isinstance(settings.class_name, Unknown):
            return settings.class_name
        if settings.is_custom:
            return Unknown("a custom authorizer decides")
        if isinstance(settings.super_users, Unknown):
            return settings.super_users
        if principal in settings.super_users:
            return Access.SUPER_USER
        if isinstance(principal, Unknown):
            return Access.DENIED if self._denies_everyone(settings) else principal
        if self._unread_log is not None:
            return Unknown(f"{principal} is not a super user, and the ACLs were not read")
        if self._acls_by_principal:
            return self._apply_acls(principal)
        if isinstance(settings.allows_everyone, Unknown):
            return settings.allows_everyone
        return Access.BY_ACLS if settings.allows_everyone else Access.DENIED

    def _denies_everyone(self, settings: AuthorizerSettings) -> bool:
        if self._unread_log is not None or settings.super_users:
            return False
        # A single ACL on the cluster, for whichever operation, ends the effect of allow.everyone.if.no.acl.found.
        if self._acls_by_principal:
            return not self._allows_anyone
        return settings.allows_everyone is False

    def _apply_acls(self, principal: str) -> Access | Unknown:
        """Return the access if it is the same from every host, since a connection's source address is unknown."""
        own_acls = [*self._acls_by_principal.get(principal, ()), *self._acls_by_principal.get(EVERYBODY, ())]
        acls = Acls({uuid.UUID(int=index): acl for index, acl in enumerate(own_acls)})
        # Each host or range that an ACL names stands for itself, and the wildcard for all other hosts.
        hosts = {WILDCARD, *(acl.host for acl in own_acls)}
        authorize = StandardAuthorizer(host_ranges=False)
        verdicts = {
            authorize(acls, Requester(principal, host), AclOperation.CLUSTER_ACTION, CLUSTER).allowed for host in hosts
        }
        if len(verdicts) > 1:
            return Unknown(f"the ACLs of {principal} depend on its host")
        return Access.BY_ACLS if verdicts.pop() else Access.DENIED
