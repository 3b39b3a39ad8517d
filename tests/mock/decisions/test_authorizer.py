"""Tests the authorizer against a naive model of Kafka's rules, over random ACLs (S4 in docs/dev/requirements.md)."""

from __future__ import annotations

import random
from ipaddress import ip_address, ip_network

import pytest

from kafkaproto.common.constants import AclOperation, AclPermission, PatternType
from kafkaproto.kraft.metadata.acls import Acl
from mockcontroller.security import Requester, StandardAuthorizer
from tests.support.codec.random_acls import Question, random_acl, random_question, replay_acls

pytestmark = [pytest.mark.pure, pytest.mark.sanitized, pytest.mark.soak]


SUPER_USERS = frozenset({"User:b", "Group:a"})


def _matches_host(host: str, pattern: str) -> bool:
    if pattern in ("*", host):
        return True
    try:
        return "/" in pattern and ip_address(host) in ip_network(pattern)
    except ValueError:
        return False


def _matches_resource(acl: Acl, question: Question) -> bool:
    pattern = acl.pattern
    resource = question.resource
    if pattern.resource_type != resource.resource_type:
        return False
    if pattern.type == PatternType.PREFIXED:
        return resource.name.startswith(pattern.name)
    # As in Kafka, the wildcard is skipped if the resource's own name begins with a star.
    return pattern.name == resource.name or (pattern.name == "*" and not resource.name.startswith("*"))


def _applies_to(acl: Acl, question: Question) -> bool:
    if acl.principal != question.principal and acl.principal != "User:*":
        return False
    if not _matches_host(question.host, acl.host):
        return False
    operations = {acl.operation}
    # Allowing an operation can imply the permission to describe. Denying one implies nothing.
    if acl.permission == AclPermission.ALLOW:
        if acl.operation in (AclOperation.READ, AclOperation.WRITE, AclOperation.DELETE, AclOperation.ALTER):
            operations.add(AclOperation.DESCRIBE)
        if acl.operation == AclOperation.ALTER_CONFIGS:
            operations.add(AclOperation.DESCRIBE_CONFIGS)
    return question.operation in operations or acl.operation == AclOperation.ALL


def authorize_naively(acls: list[Acl], question: Question, allow_everyone: bool) -> bool:
    if question.principal in SUPER_USERS:
        return True
    on_resource = [acl for acl in acls if _matches_resource(acl, question)]
    if not on_resource:
        return allow_everyone
    applicable = [acl for acl in on_resource if _applies_to(acl, question)]
    if any(acl.permission == AclPermission.DENY for acl in applicable):
        return False
    return bool(applicable)


@pytest.mark.parametrize("seed", range(40))
def test_authorizer_agrees_with_the_naive_model(seed: int) -> None:
    print(f"seed {seed}")
    rng = random.Random(seed)
    outcomes = set()
    for _ in range(20):
        acls = [random_acl(rng) for _ in range(rng.choice([0, 1, 3, 10, 60]))]
        allow_everyone = rng.random() < 0.3
        authorizer = StandardAuthorizer(SUPER_USERS, allow_everyone)
        image = replay_acls(acls, rng)
        for _ in range(40):
            question = random_question(rng)
            requester = Requester(question.principal, question.host)
            decision = authorizer(image, requester, question.operation, question.resource)
            assert decision.allowed == authorize_naively(acls, question, allow_everyone), (question, decision, acls)
            assert decision.reason
            role = "super user" if question.principal in SUPER_USERS else "other user"
            outcomes.add((role, "allowed" if decision.allowed else "denied"))

    # The random cases must reach every possible outcome.
    assert outcomes == {("super user", "allowed"), ("other user", "allowed"), ("other user", "denied")}
