"""Tests the authorizer against a naive model of Kafka's rules, over random sets of ACLs (S4)."""

from __future__ import annotations

import random
import uuid
from ipaddress import ip_address, ip_network

import pytest

from kafkaproto.constants import AclOperation, AclPermission, AclResourceType, PatternType
from kafkaproto.messages import RemoveAccessControlEntryRecord
from mockcontroller.metadata.acl_search import AclFilter, AclSearch
from mockcontroller.metadata.acls import Acl, Acls
from mockcontroller.security import Requester, StandardAuthorizer
from tests.property.random_acls import Question, random_acl, random_question

SUPER_USERS = frozenset({"User:b", "Group:a"})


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
    """Super users, patterns, hosts and ranges, implied operations, deny over allow, and the default."""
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

    assert outcomes == {("super user", "allowed"), ("other user", "allowed"), ("other user", "denied")}


def _matches_filter(acl_filter: AclFilter, acl: Acl) -> bool:
    pattern = acl.pattern
    if acl_filter.name is None:
        name_matches = True
    elif acl_filter.pattern_type == PatternType.MATCH:
        prefixed = pattern.type == PatternType.PREFIXED
        name_matches = (
            acl_filter.name == pattern.name
            or (prefixed and acl_filter.name.startswith(pattern.name))
            or (not prefixed and pattern.name == "*")
        )
    else:
        name_matches = acl_filter.name == pattern.name
    return (
        name_matches
        and acl_filter.resource_type in (AclResourceType.ANY, pattern.resource_type)
        and acl_filter.pattern_type in (PatternType.ANY, PatternType.MATCH, pattern.type)
        and acl_filter.principal in (None, acl.principal)
        and acl_filter.host in (None, acl.host)
        and acl_filter.operation in (AclOperation.ANY, acl.operation)
        and acl_filter.permission in (AclPermission.ANY, acl.permission)
    )


@pytest.mark.parametrize("seed", range(10))
def test_image_and_its_clone_have_every_replayed_acl(seed: int) -> None:
    rng = random.Random(seed)
    acls = [random_acl(rng) for _ in range(80)]
    image = replay_acls(acls, rng)
    assert all(image.has(acl) for acl in acls)
    assert dict(image.clone()) == dict(image)


@pytest.mark.parametrize("seed", range(10))
def test_filters_agree_with_the_naive_model(seed: int) -> None:
    """DescribeAcls and DeleteAcls use these filters."""
    print(f"seed {seed}")
    rng = random.Random(seed)
    acls = [random_acl(rng) for _ in range(80)]
    image = replay_acls(acls, rng)
    nonempty_results = 0
    search = AclSearch(image)
    for _ in range(300):
        template = random_acl(rng)
        acl_filter = AclFilter(
            rng.choice([AclResourceType.ANY, template.pattern.resource_type]),
            rng.choice([None, template.pattern.name]),
            rng.choice([PatternType.ANY, PatternType.MATCH, template.pattern.type]),
            rng.choice([None, None, template.principal]),
            rng.choice([None, None, template.host]),
            rng.choice([AclOperation.ANY, AclOperation.ANY, template.operation]),
            rng.choice([AclPermission.ANY, template.permission]),
        )
        matching = search.matching(acl_filter)
        assert matching == [(acl_id, acl) for acl_id, acl in image.items() if _matches_filter(acl_filter, acl)]
        if matching:
            nonempty_results += 1
    assert nonempty_results
