"""Draws random ACLs and authorization questions from small pools of values, so that they often match."""

from __future__ import annotations

import random
import uuid
from typing import NamedTuple

from kafkaproto.common.constants import AclOperation, AclPermission, AclResourceType, PatternType
from kafkaproto.kraft.metadata.acls import Acl, AclPattern, Acls
from kafkaproto.messages import RemoveAccessControlEntryRecord

_PRINCIPALS = ("User:a", "User:b", "User:*", "User:", "Group:a", "User:a:b", "User:A")
_HOSTS = ("10.0.0.1", "10.0.0.2", "192.168.7.9", "0:0:0:0:0:0:0:1", "2001:db8:0:0:0:0:0:5")
_RANGES = ("10.0.0.0/31", "10.0.0.0/8", "0.0.0.0/0", "192.168.0.0/16", "2001:db8::/32", "::/0", "10.0.0.1/32", "no/8")
_NAMES = ("o", "or", "orders", "orders-eu", "orderz", "p", "*", "*x", "kafka-cluster", "é", "𝄞", "𝄞x")
_TYPES = (AclResourceType.TOPIC, AclResourceType.GROUP, AclResourceType.CLUSTER)
_OPERATIONS = [
    operation
    for operation in AclOperation
    if operation >= AclOperation.ALL and operation != AclOperation.TWO_PHASE_COMMIT
]


class Question(NamedTuple):
    """An operation on a resource that a principal requests from a host."""

    principal: str
    host: str
    operation: int
    resource: AclPattern


def random_acl(rng: random.Random) -> Acl:
    pattern = AclPattern(
        rng.choice(_TYPES), rng.choice(_NAMES), rng.choice([PatternType.LITERAL, PatternType.PREFIXED])
    )
    host = rng.choice(["*", "*", *_HOSTS, *_RANGES])
    # Denials are rare, since one is enough to hide the others.
    permission = AclPermission.DENY if rng.random() < 0.2 else AclPermission.ALLOW
    return Acl(pattern, rng.choice(_PRINCIPALS), host, rng.choice(_OPERATIONS), permission)


def random_question(rng: random.Random) -> Question:
    """Draw a question. Only ACLs can have the operation ALL or the wildcard principal."""
    return Question(
        principal=rng.choice([principal for principal in _PRINCIPALS if principal != "User:*"]),
        host=rng.choice(_HOSTS),
        operation=rng.choice([operation for operation in _OPERATIONS if operation != AclOperation.ALL]),
        resource=AclPattern(rng.choice(_TYPES), rng.choice(_NAMES)),
    )


def replay_acls(acls: list[Acl], rng: random.Random) -> Acls:
    """Add the ACLs one by one as a log does, and add and remove a few others."""
    image = Acls()
    for acl in acls:
        image.add(acl.record(uuid.UUID(int=rng.getrandbits(128))))
    for _ in range(3):
        other = random_acl(rng).record(uuid.UUID(int=rng.getrandbits(128)))
        image.add(other)
        image.remove(RemoveAccessControlEntryRecord(id=other.id))
    return image
