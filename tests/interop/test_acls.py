"""Compares the mock's authorizer with Kafka's, directly and through `kafka-acls` (S4, U5, D11)."""

from __future__ import annotations

import random
import uuid
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

import pytest

from kafkaproto.protocol.api_keys import ApiKey
from mockcontroller.metadata.acls import Acls
from mockcontroller.real_kafka.tools import Completed
from mockcontroller.security import Requester, StandardAuthorizer
from mockcontroller.testing.plugin import GetKafkaTools, MakeMockController
from tests.interop.java_programs import run_java
from tests.interop.real_kafka import RealController
from tests.interop.standard_authorizer import STANDARD_AUTHORIZER
from tests.property.random_acls import random_acl, random_question

ACL_SEQUENCE: tuple[tuple[str, ...], ...] = (
    ("--list",),
    ("--add", "--allow-principal", "User:alice", "--operation", "Read", "--topic", "orders"),
    ("--add", "--deny-principal", "User:bob", "--deny-host", "10.0.0.1", "--operation", "All", "--topic", "ord",
     "--resource-pattern-type", "prefixed"),
    ("--add", "--allow-principal", "User:*", "--operation", "Describe", "--cluster"),
    ("--add", "--allow-principal", "User:ops", "--operation", "Alter", "--operation", "ClusterAction", "--cluster"),
    ("--add", "--allow-principal", "User:c", "--consumer", "--topic", "orders", "--group", "g*"),
    ("--add", "--allow-principal", "User:p", "--producer", "--topic", "*", "--transactional-id", "tx"),
    ("--add", "--allow-principal", "User:u", "--operation", "DescribeTokens", "--user-principal", "User:v"),
    ("--list",),
    ("--list", "--topic", "orders", "--resource-pattern-type", "match"),
    ("--list", "--topic", "orders", "--resource-pattern-type", "any"),
    ("--list", "--principal", "User:alice"),
    ("--add", "--allow-principal", "alice", "--operation", "Read", "--topic", "orders"),
    ("--remove", "--allow-principal", "User:alice", "--operation", "Read", "--topic", "orders", "--force"),
    ("--remove", "--topic", "orders", "--resource-pattern-type", "match", "--force"),
    ("--list",),
    ("--remove", "--cluster", "--force"),
    ("--list",),
)  # fmt: skip
"""Arguments of `kafka-acls`, one call after the other on one cluster."""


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


@pytest.mark.parametrize("version", ["4.4.0", "4.2.1", "4.0.2"])
def test_authorizer_decisions_match_kafka(version: str, kafka_tools: GetKafkaTools) -> None:
    """Uses random ACLs and queries. Host ranges apply from 4.4."""
    seed = 20260
    print(f"seed {seed}")
    rng = random.Random(seed)
    lines = []
    our_decisions = []
    queries = []
    for _ in range(300):
        # Kafka's authorizer rejects duplicates.
        acls = sorted({random_acl(rng) for _ in range(rng.choice([0, 1, 3, 10, 60]))})
        allow_everyone = rng.random() < 0.3
        super_users = frozenset({"User:b", "Group:a"})
        supports_host_ranges = version == "4.4.0"
        authorizer = StandardAuthorizer(super_users, allow_everyone, supports_host_ranges)
        image = Acls({uuid.UUID(int=rng.getrandbits(128)): acl for acl in acls})
        lines.append(_format_line("new", "User:b;Group:a", "yes" if allow_everyone else "no"))
        lines += map(_format_acl, acls)
        for _ in range(40):
            query = random_question(rng)
            decision = authorizer(image, Requester(query.principal, query.host), query.operation, query.resource)
            our_decisions.append(decision.allowed)
            queries.append((query, acls))
            lines.append(_format_query(query))
    kafka_decisions = [decision == "ALLOWED" for decision in run_java(kafka_tools(version), "Authorizer.java", lines)]
    for query_and_acls, actual, expected in zip(queries, our_decisions, kafka_decisions, strict=True):
        assert actual == expected, query_and_acls
    # Both outcomes must be common for the comparison to be meaningful.
    assert 0.1 < sum(kafka_decisions) / len(kafka_decisions) < 0.9


def _normalize(result: Completed) -> tuple[int, list[str], list[str]]:
    """Exit code and lines, in any order: Kafka's is that of a hash map, and it indents the first ACL differently."""
    return result.returncode, sorted(map(str.strip, result.stdout.splitlines())), sorted(result.stderr.splitlines())


def check_acls_output_matches(tools, arguments, *, real, mock):
    """Run ``kafka-acls`` against both controllers, and compare the results."""

    def run_acls(bootstrap: str) -> Completed:
        return tools.acls("--bootstrap-controller", bootstrap, *arguments)

    with ThreadPoolExecutor() as pool:
        real_result, mock_result = pool.map(run_acls, (real.bootstrap, mock.bootstrap))
    # A real controller publishes a change shortly after it responds. The calls are idempotent, so retry.
    for _ in range(3):
        if _normalize(mock_result) == _normalize(real_result):
            break
        real_result = run_acls(real.bootstrap)
    assert _normalize(mock_result) == _normalize(real_result), arguments
    assert mock_result.stdout or "--add" not in arguments, "--add printed nothing"


@pytest.mark.parametrize("version", ["4.4.0", "4.2.1"])
def test_kafka_acls_output_matches_real_controller(
    version: str,
    make_mock_controller: MakeMockController,
    make_real_controller: Callable[..., RealController],
    kafka_tools: GetKafkaTools,
) -> None:
    tools = kafka_tools(version)
    real = make_real_controller("4.4.0", properties=STANDARD_AUTHORIZER)
    mock = make_mock_controller(behaviour="vanilla", authorizer="standard", super_users="User:ANONYMOUS")
    for arguments in ACL_SEQUENCE:
        check_acls_output_matches(tools, arguments, real=real, mock=mock)


def test_kafka_acls_reports_security_disabled_without_authorizer(
    make_mock_controller: MakeMockController, kafka_tools: GetKafkaTools
) -> None:
    result = kafka_tools("4.4.0").acls("--bootstrap-controller", make_mock_controller().bootstrap, "--list")
    assert result.returncode == 1
    assert "SecurityDisabledException" in result.stdout


@pytest.mark.parametrize("version", ["4.4.0", "4.2.1"])
def test_tools_without_permission_fail_and_write_nothing(
    version: str, make_mock_controller: MakeMockController, kafka_tools: GetKafkaTools
) -> None:
    """U5, D11: DescribeCluster is already denied, so UnregisterController is never sent."""
    mock = make_mock_controller(authorizer="standard", super_users="User:admin", register=["9990=4.0"])
    before = mock.records
    tools = kafka_tools(version)
    connection = ["--bootstrap-controller", mock.bootstrap]

    results = [
        tools.cluster("unregister", *connection, "--id", "1"),
        tools.cluster("cluster-id", *connection),
        tools.acls(*connection, "--list"),
    ]
    if version == "4.4.0":
        results.append(tools.cluster("unregister-controller", *connection, "--id", "9990"))

    for result in results:
        assert result.returncode == 1
        assert "ClusterAuthorizationException" in result.stderr
    assert mock.records == before
    assert ApiKey.UNREGISTER_CONTROLLER not in {request.api_key for request in mock.received}


def test_acls_apply_to_the_client_that_added_them(
    make_mock_controller: MakeMockController, kafka_tools: GetKafkaTools
) -> None:
    tools = kafka_tools("4.4.0")
    mock = make_mock_controller(authorizer="standard", allow_everyone_if_no_acl_found=True, register=["9990=4.0"])
    connection = ["--bootstrap-controller", mock.bootstrap]
    unregister = ["unregister-controller", *connection, "--id", "9990"]
    acl = [*connection, "--cluster", "--operation", "Alter"]

    assert tools.acls("--add", "--allow-principal", "User:ANONYMOUS", *acl).returncode == 0
    assert tools.acls("--add", "--deny-principal", "User:ANONYMOUS", "--deny-host", "10.9.9.9", *acl).returncode == 0
    assert tools.cluster(*unregister).returncode == 0
    assert 9990 not in mock.registrations

    assert tools.acls("--add", "--deny-principal", "User:*", "--deny-host", "127.0.0.0/8", *acl).returncode == 0
    result = tools.cluster(*unregister)
    assert result.returncode == 1
    assert "ClusterAuthorizationException" in result.stderr
