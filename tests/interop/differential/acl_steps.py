"""Generates random requests that create, describe and delete ACLs. Value lists repeat the more likely values."""

import random
from collections.abc import Sequence

from kafkaproto.common.constants import AclPermission, PatternType
from kafkaproto.messages import (
    CreateAclsRequest,
    DeleteAclsRequest,
    DescribeAclsRequest,
    create_acls_request,
    delete_acls_request,
)
from kafkaproto.messages.base import Message
from tests.support.codec.random_acls import random_acl

# All ACL enums share these two codes.
_UNKNOWN = 0
_ANY = 1
_INVALID_ACL_FIELDS: Sequence[tuple[str, object]] = (
    ("resource_type", _UNKNOWN),
    ("resource_type", _ANY),
    ("resource_type", 99),
    ("resource_name", ""),
    ("principal", "alice"),
    ("principal", ""),
    ("resource_pattern_type", _ANY),
    ("resource_pattern_type", PatternType.MATCH),
    ("operation", _UNKNOWN),
    ("operation", _ANY),
    ("permission_type", _ANY),
    ("host", ""),
)


def draw_create_acls(rng: random.Random, _version: int) -> Message:
    creations = []
    for _ in range(rng.choice([0, 1, 1, 1, 2, 3])):
        acl = random_acl(rng)
        creation = create_acls_request.AclCreation(
            resource_type=acl.pattern.resource_type,
            resource_name=acl.pattern.name,
            resource_pattern_type=acl.pattern.type,
            principal=acl.principal,
            host=acl.host,
            operation=acl.operation,
            permission_type=acl.permission,
        )
        if rng.random() < 0.1:
            name, value = rng.choice(_INVALID_ACL_FIELDS)
            setattr(creation, name, value)
        creations.append(creation)
    return CreateAclsRequest(creations=creations)


def _draw_acl_filter(rng: random.Random) -> dict[str, int | str | None]:
    """Draw the filter fields that DescribeAcls and DeleteAcls share. Most filters match some ACL."""
    acl = random_acl(rng)
    return {
        "resource_type_filter": rng.choice([_ANY, _ANY, _ANY, acl.pattern.resource_type, _UNKNOWN]),
        "resource_name_filter": rng.choice([None, None, acl.pattern.name, ""]),
        "pattern_type_filter": rng.choice(
            [_ANY, _ANY, PatternType.MATCH, PatternType.LITERAL, PatternType.PREFIXED, _UNKNOWN]
        ),
        "principal_filter": rng.choice([None, None, acl.principal, "alice"]),
        "host_filter": rng.choice([None, None, acl.host, ""]),
        "operation": rng.choice([_ANY, _ANY, acl.operation, _UNKNOWN]),
        "permission_type": rng.choice([_ANY, _ANY, AclPermission.DENY, AclPermission.ALLOW, _UNKNOWN]),
    }


def draw_describe_acls(rng: random.Random, _version: int) -> Message:
    return DescribeAclsRequest(**_draw_acl_filter(rng))


def draw_delete_acls(rng: random.Random, _version: int) -> Message:
    return DeleteAclsRequest(
        filters=[delete_acls_request.DeleteAclsFilter(**_draw_acl_filter(rng)) for _ in range(rng.choice([0, 1, 1, 2]))]
    )
