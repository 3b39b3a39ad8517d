"""Tests Kafka's authorization rules one by one (S4 in docs/dev/requirements.md). The property tests combine them."""

from __future__ import annotations

import uuid

import pytest

from kafkaproto.common.constants import AclOperation, AclPermission, AclResourceType, PatternType
from kafkaproto.kraft.metadata.acls import CLUSTER_NAME, Acl, AclPattern, Acls
from mockcontroller.options.node import NodeConfig
from mockcontroller.security import Decision, Requester, StandardAuthorizer, authorizer_of

ALICE = Requester("User:alice", "10.0.0.1")
CLUSTER = AclPattern(AclResourceType.CLUSTER, CLUSTER_NAME)
ORDERS = AclPattern(AclResourceType.TOPIC, "orders")
ALLOW = AclPermission.ALLOW
DENY = AclPermission.DENY
SPECIFIC_OPERATIONS = {operation for operation in AclOperation if operation > AclOperation.ALL}
"""All operations but UNKNOWN, ANY and ALL, which have the lowest codes."""
ALLOW_ALL = Acl(ORDERS, ALICE.principal, "*", AclOperation.ALL, ALLOW)


def build_acls(*entries: Acl) -> Acls:
    return Acls({uuid.UUID(int=number): acl for number, acl in enumerate(entries)})


def build_acl(
    operation: AclOperation,
    permission: AclPermission = ALLOW,
    *,
    on: AclPattern = ORDERS,
    principal: str = "User:alice",
    host: str = "*",
) -> Acl:
    return Acl(on, principal, host, operation, permission)


def is_allowed(operation: AclOperation, *entries: Acl, on: AclPattern = ORDERS, requester: Requester = ALICE) -> bool:
    return StandardAuthorizer()(build_acls(*entries), requester, operation, on).allowed


def test_only_super_users_are_allowed_without_acls() -> None:
    authorizer = StandardAuthorizer(frozenset({"User:root"}))
    assert not authorizer(build_acls(), ALICE, AclOperation.ALTER, CLUSTER).allowed
    decision = authorizer(build_acls(), Requester("User:root", "1.2.3.4"), AclOperation.ALTER, CLUSTER)
    assert decision == Decision(allowed=True, reason="a super user")


def test_super_user_is_not_denied() -> None:
    authorizer = StandardAuthorizer(frozenset({"User:alice"}))
    denial = build_acl(AclOperation.ALL, DENY, principal="User:*")
    assert authorizer(build_acls(denial), ALICE, AclOperation.READ, ORDERS).allowed


def test_allow_everyone_ends_with_the_first_acl_about_the_resource() -> None:
    """The ACL's principal and operation do not matter."""
    authorizer = StandardAuthorizer(allow_everyone_if_no_acl_found=True)
    assert authorizer(build_acls(), ALICE, AclOperation.READ, ORDERS).allowed
    for_bob = build_acl(AclOperation.WRITE, principal="User:bob")
    assert not authorizer(build_acls(for_bob), ALICE, AclOperation.READ, ORDERS).allowed
    on_a_group = build_acl(AclOperation.WRITE, on=AclPattern(AclResourceType.GROUP, "orders"))
    assert authorizer(build_acls(on_a_group), ALICE, AclOperation.READ, ORDERS).allowed


@pytest.mark.parametrize(
    ("requested", "implied_by"),
    [
        (AclOperation.DESCRIBE, {AclOperation.READ, AclOperation.WRITE, AclOperation.DELETE, AclOperation.ALTER}),
        (AclOperation.DESCRIBE_CONFIGS, {AclOperation.ALTER_CONFIGS}),
    ],
)
def test_allowed_operation_may_imply_describe_or_describe_configs(requested, implied_by) -> None:
    sufficient = {granted for granted in SPECIFIC_OPERATIONS if is_allowed(requested, build_acl(granted))}
    assert sufficient == {requested, *implied_by}


def test_denial_of_another_operation_does_not_deny_describe() -> None:
    assert not is_allowed(AclOperation.DESCRIBE, ALLOW_ALL, build_acl(AclOperation.DESCRIBE, DENY))
    for denied in SPECIFIC_OPERATIONS - {AclOperation.DESCRIBE}:
        assert is_allowed(AclOperation.DESCRIBE, ALLOW_ALL, build_acl(denied, DENY)), denied


@pytest.mark.parametrize("operation", sorted(SPECIFIC_OPERATIONS))
def test_operation_is_matched_by_its_own_acl_and_by_all(operation: AclOperation) -> None:
    assert is_allowed(operation, build_acl(operation))
    assert is_allowed(operation, ALLOW_ALL)
    assert not is_allowed(operation, ALLOW_ALL, build_acl(AclOperation.ALL, DENY))


@pytest.mark.parametrize(
    ("name", "pattern_type", "readable"),
    [
        pytest.param("orders", PatternType.LITERAL, {"orders"}, id="literal"),
        pytest.param("ord", PatternType.PREFIXED, {"orders", "orders-eu"}, id="prefix"),
        pytest.param("*", PatternType.LITERAL, {"orders", "orders-eu"}, id="wildcard"),
        pytest.param("ord", PatternType.LITERAL, set(), id="a literal is not a prefix"),
        pytest.param("*", PatternType.PREFIXED, set(), id="a prefix is not a wildcard"),
    ],
)
def test_patterns_match_literally_by_prefix_or_by_wildcard(name, pattern_type, readable) -> None:
    grant = build_acl(AclOperation.READ, on=AclPattern(AclResourceType.TOPIC, name, pattern_type))
    topics = [ORDERS, AclPattern(AclResourceType.TOPIC, "orders-eu")]
    assert {topic.name for topic in topics if is_allowed(AclOperation.READ, grant, on=topic)} == readable


def test_wildcard_skips_names_that_begin_with_a_star() -> None:
    """As Kafka 4.0 to 4.4: a denial for every group does not reach the group ``*x``."""
    group = AclPattern(AclResourceType.GROUP, "*x")
    grant = build_acl(AclOperation.READ, on=group)
    denial = build_acl(AclOperation.READ, DENY, on=AclPattern(AclResourceType.GROUP, "*"))
    assert is_allowed(AclOperation.READ, grant, denial, on=group)
    assert not is_allowed(AclOperation.READ, denial, on=AclPattern(AclResourceType.GROUP, "*"))


def test_acl_applies_only_to_its_principal() -> None:
    assert is_allowed(AclOperation.READ, build_acl(AclOperation.READ, principal="User:*"))
    # User:* matches principals of every type, but no other type has a wildcard. Names are case-sensitive.
    group = Requester("Group:x", "1.1.1.1")
    assert is_allowed(AclOperation.READ, build_acl(AclOperation.READ, principal="User:*"), requester=group)
    assert not is_allowed(AclOperation.READ, build_acl(AclOperation.READ, principal="User:Alice"))
    assert not is_allowed(AclOperation.READ, build_acl(AclOperation.READ, principal="Group:*"))


def test_acl_applies_only_to_its_host() -> None:
    assert is_allowed(AclOperation.READ, build_acl(AclOperation.READ, host="10.0.0.1"))
    assert not is_allowed(AclOperation.READ, build_acl(AclOperation.READ, host="10.0.0.2"))
    denial = build_acl(AclOperation.READ, DENY, host="10.0.0.1")
    assert not is_allowed(AclOperation.READ, build_acl(AclOperation.READ), denial)


def test_host_ranges_apply_from_4_4() -> None:
    ranged = build_acls(build_acl(AclOperation.READ, host="10.0.0.0/8"))
    for release, expected in (("4.3", False), ("4.4", True)):
        authorizer = authorizer_of(NodeConfig.of(release=release, authorizer="standard"))
        assert authorizer is not None
        assert authorizer(ranged, ALICE, AclOperation.READ, ORDERS).allowed is expected


def test_decision_names_the_deciding_acl() -> None:
    denial = build_acl(AclOperation.ALL, DENY, on=AclPattern(AclResourceType.TOPIC, "or", PatternType.PREFIXED))
    decision = StandardAuthorizer()(build_acls(denial), ALICE, AclOperation.READ, ORDERS)
    assert decision == Decision(allowed=False, reason="DENY ALL on TOPIC PREFIXED or for User:alice from *")
