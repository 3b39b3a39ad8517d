"""Compares the decisions of the mock's authorizer with those of Kafka's (S4 in docs/dev/requirements.md)."""

from __future__ import annotations

import random
import uuid

import pytest

from kafkaproto.kraft.metadata.acls import Acls
from mockcontroller.security import Requester, StandardAuthorizer
from tests.support.codec.random_acls import random_acl, random_question
from tests.support.real_kafka.java_programs import run_java
from tests.support.releases import NEWEST

SEED = 20260
ACL_SET_COUNT = 300
ACL_SET_SIZES = (0, 1, 3, 10, 60)
QUERIES_PER_ACL_SET = 40
ALLOW_EVERYONE_PROBABILITY = 0.3
SUPER_USERS = ("User:b", "Group:a")


def _format_line(*fields: str | int) -> str:
    return "\t".join(field if isinstance(field, str) else str(int(field)) for field in fields)


def _format_acl(acl) -> str:
    """Format the command that adds an ACL in ``Authorizer.java``."""
    resource_type, name, pattern_type = acl.pattern
    entry = (acl.principal, acl.host, acl.operation, acl.permission)
    return _format_line("acl", resource_type, pattern_type, name, *entry)


def _format_query(query) -> str:
    """Format the command for which ``Authorizer.java`` prints a decision."""
    resource = query.resource
    return _format_line("ask", query.principal, query.host, query.operation, resource.resource_type, resource.name)


class RandomScenario:
    """Random ACLs, a random value of allow.everyone.if.no.acl.found, and random queries to authorize."""

    def __init__(self, rng):
        acl_count = rng.choice(ACL_SET_SIZES)
        # Kafka's authorizer rejects duplicates.
        self.acls = sorted({random_acl(rng) for _ in range(acl_count)})
        self.allow_everyone = rng.random() < ALLOW_EVERYONE_PROBABILITY
        self.image = Acls({uuid.UUID(int=rng.getrandbits(128)): acl for acl in self.acls})
        self.queries = [random_question(rng) for _ in range(QUERIES_PER_ACL_SET)]

    def format_java_commands(self):
        new_authorizer = _format_line("new", ";".join(SUPER_USERS), "yes" if self.allow_everyone else "no")
        return [new_authorizer, *map(_format_acl, self.acls), *map(_format_query, self.queries)]

    def is_allowed_by_mock(self, query, *, host_ranges):
        authorizer = StandardAuthorizer(
            super_users=frozenset(SUPER_USERS),
            allow_everyone_if_no_acl_found=self.allow_everyone,
            host_ranges=host_ranges,
        )
        return authorizer(self.image, Requester(query.principal, query.host), query.operation, query.resource).allowed


@pytest.mark.parametrize(("version", "supports_host_ranges"), [(NEWEST, True), ("4.2.1", False), ("4.0.2", False)])
def test_authorizer_decisions_match_kafka(kafka_tools, version, supports_host_ranges):
    print(f"seed {SEED}")
    rng = random.Random(SEED)
    scenarios = [RandomScenario(rng) for _ in range(ACL_SET_COUNT)]
    commands = [command for scenario in scenarios for command in scenario.format_java_commands()]

    output = run_java(kafka_tools(version), "Authorizer.java", commands)

    kafka_decisions = [line == "ALLOWED" for line in output]
    cases = [(scenario, query) for scenario in scenarios for query in scenario.queries]
    for (scenario, query), expected in zip(cases, kafka_decisions, strict=True):
        assert scenario.is_allowed_by_mock(query, host_ranges=supports_host_ranges) == expected, (query, scenario.acls)
    # Both outcomes must be common for the comparison to be meaningful.
    assert 0.1 < sum(kafka_decisions) / len(kafka_decisions) < 0.9
