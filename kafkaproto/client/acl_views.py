"""Arguments and results of the calls about ACLs."""

from __future__ import annotations

from dataclasses import dataclass

from kafkaproto.constants import AclOperation, AclPermission, AclResourceType, PatternType


@dataclass(frozen=True, slots=True)
class AclBinding:
    """One ACL: it allows or denies a principal, such as ``User:alice``, one operation on some resources.

    The literal ``resource_name`` ``*`` means all resources of the type. The cluster's name is ``kafka-cluster``.
    """

    resource_type: AclResourceType
    resource_name: str
    principal: str
    operation: AclOperation
    permission: AclPermission = AclPermission.ALLOW
    host: str = "*"
    pattern_type: PatternType = PatternType.LITERAL


@dataclass(frozen=True, slots=True)
class AclBindingFilter:
    """Selects ACLs. A field with its default matches every ACL, and any other value only ACLs with exactly that value.

    The ``pattern_type`` MATCH selects all ACLs that apply to the named resource, also wildcard and prefixed ones.
    """

    resource_type: AclResourceType = AclResourceType.ANY
    resource_name: str | None = None
    principal: str | None = None
    operation: AclOperation = AclOperation.ANY
    permission: AclPermission = AclPermission.ANY
    host: str | None = None
    pattern_type: PatternType = PatternType.ANY
