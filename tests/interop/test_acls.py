"""Tests how the mock stores and enforces ACLs, with Kafka's own tools (S4, U5 and D11 in docs/dev/requirements.md)."""

from __future__ import annotations

from collections.abc import Callable

import pytest

from kafkaproto.protocol.api_keys import ApiKey
from mockcontroller.real_kafka.tools import Completed
from mockcontroller.testing.plugin import GetKafkaTools, MakeMockController
from tests.support.real_kafka.nodes import RealController
from tests.support.real_kafka.standard_authorizer import STANDARD_AUTHORIZER
from tests.support.releases import NEWEST

STALE_ID = 9990
"""A registered controller that does not run."""

ACL_SEQUENCE: tuple[tuple[str, ...], ...] = (
    ("--list",),
    # Add ACLs of each resource type and pattern type.
    ("--add", "--allow-principal", "User:alice", "--operation", "Read", "--topic", "orders"),
    ("--add", "--deny-principal", "User:bob", "--deny-host", "10.0.0.1", "--operation", "All", "--topic", "ord",
     "--resource-pattern-type", "prefixed"),
    ("--add", "--allow-principal", "User:*", "--operation", "Describe", "--cluster"),
    ("--add", "--allow-principal", "User:ops", "--operation", "Alter", "--operation", "ClusterAction", "--cluster"),
    ("--add", "--allow-principal", "User:c", "--consumer", "--topic", "orders", "--group", "g*"),
    ("--add", "--allow-principal", "User:p", "--producer", "--topic", "*", "--transactional-id", "tx"),
    ("--add", "--allow-principal", "User:u", "--operation", "DescribeTokens", "--user-principal", "User:v"),
    # List them with each kind of filter.
    ("--list",),
    ("--list", "--topic", "orders", "--resource-pattern-type", "match"),
    ("--list", "--topic", "orders", "--resource-pattern-type", "any"),
    ("--list", "--principal", "User:alice"),
    # A principal without a type is invalid.
    ("--add", "--allow-principal", "alice", "--operation", "Read", "--topic", "orders"),
    # Remove them by exact entry, by matching pattern, and by resource.
    ("--remove", "--allow-principal", "User:alice", "--operation", "Read", "--topic", "orders", "--force"),
    ("--remove", "--topic", "orders", "--resource-pattern-type", "match", "--force"),
    ("--list",),
    ("--remove", "--cluster", "--force"),
    ("--list",),
)  # fmt: skip
"""Arguments of `kafka-acls`, one call after the other on one cluster."""


def _normalize(result: Completed) -> tuple[int, list[str], list[str]]:
    """Return the exit code and the sorted lines. Kafka lists ACLs in hash order, and indents the first differently."""
    return result.returncode, sorted(map(str.strip, result.stdout.splitlines())), sorted(result.stderr.splitlines())


def check_acls_output_matches(tools, arguments, *, real, mock):
    """Run ``kafka-acls`` against both controllers, and compare the results."""

    def run_acls(bootstrap: str) -> Completed:
        return tools.acls("--bootstrap-controller", bootstrap, *arguments)

    # One after the other, so that both run in the shared JVM, whose frames are part of a printed stack trace.
    real_result = run_acls(real.bootstrap)
    mock_result = run_acls(mock.bootstrap)
    # A real controller publishes a change shortly after it responds. The calls are idempotent, so retry.
    for _ in range(3):
        if _normalize(mock_result) == _normalize(real_result):
            break
        real_result = run_acls(real.bootstrap)
    assert _normalize(mock_result) == _normalize(real_result), arguments
    if "--add" in arguments:
        assert mock_result.stdout, "--add printed nothing"


@pytest.mark.parametrize("version", [NEWEST, "4.2.1"])
def test_kafka_acls_output_matches_real_controller(
    version: str,
    make_mock_controller: MakeMockController,
    make_real_controller: Callable[..., RealController],
    kafka_tools: GetKafkaTools,
) -> None:
    tools = kafka_tools(version)
    real = make_real_controller(NEWEST, properties=STANDARD_AUTHORIZER)
    mock = make_mock_controller(behaviour="vanilla", authorizer="standard", super_users="User:ANONYMOUS")
    for arguments in ACL_SEQUENCE:
        check_acls_output_matches(tools, arguments, real=real, mock=mock)


def test_kafka_acls_reports_security_disabled_without_authorizer(
    make_mock_controller: MakeMockController, kafka_tools: GetKafkaTools
) -> None:
    result = kafka_tools(NEWEST).acls("--bootstrap-controller", make_mock_controller().bootstrap, "--list")
    assert result.returncode == 1
    assert "SecurityDisabledException" in result.stdout


def assert_not_authorized(result: Completed) -> None:
    assert result.returncode == 1
    assert "ClusterAuthorizationException" in result.stderr


def unregister_stale_controller(tools, mock) -> Completed:
    return tools.cluster("unregister-controller", "--bootstrap-controller", mock.bootstrap, "--id", str(STALE_ID))


def add_alter_cluster_acl(tools, mock, *entry: str) -> None:
    result = tools.acls("--add", *entry, "--bootstrap-controller", mock.bootstrap, "--cluster", "--operation", "Alter")
    assert result.returncode == 0


@pytest.fixture
def admin_only_mock(make_mock_controller):
    """A mock that denies everything to the tools, which connect as User:ANONYMOUS."""
    return make_mock_controller(authorizer="standard", super_users="User:admin", register=[f"{STALE_ID}=4.0"])


@pytest.mark.parametrize("version", [NEWEST, "4.2.1"])
def test_tools_without_permission_fail_and_write_nothing(version, admin_only_mock, kafka_tools):
    before = admin_only_mock.records
    tools = kafka_tools(version)
    connection = ["--bootstrap-controller", admin_only_mock.bootstrap]

    assert_not_authorized(tools.cluster("unregister", *connection, "--id", "1"))
    assert_not_authorized(tools.cluster("cluster-id", *connection))
    assert_not_authorized(tools.acls(*connection, "--list"))
    assert admin_only_mock.records == before


def test_unregister_controller_is_never_sent_without_permission(admin_only_mock, kafka_tools):
    """The tool first sends DescribeCluster, which is already denied."""
    before = admin_only_mock.records
    assert_not_authorized(unregister_stale_controller(kafka_tools(NEWEST), admin_only_mock))
    assert admin_only_mock.records == before
    assert ApiKey.UNREGISTER_CONTROLLER not in {request.api_key for request in admin_only_mock.received}


def test_client_is_allowed_until_a_deny_acl_matches_its_host(make_mock_controller, kafka_tools):
    """The tools connect from 127.0.0.1, as User:ANONYMOUS."""
    tools = kafka_tools(NEWEST)
    mock = make_mock_controller(
        authorizer="standard", allow_everyone_if_no_acl_found=True, register=[f"{STALE_ID}=4.0"]
    )
    add_alter_cluster_acl(tools, mock, "--allow-principal", "User:ANONYMOUS")
    add_alter_cluster_acl(tools, mock, "--deny-principal", "User:ANONYMOUS", "--deny-host", "10.9.9.9")
    assert unregister_stale_controller(tools, mock).returncode == 0
    assert STALE_ID not in mock.registrations

    add_alter_cluster_acl(tools, mock, "--deny-principal", "User:*", "--deny-host", "127.0.0.0/8")
    assert_not_authorized(unregister_stale_controller(tools, mock))
