"""Runs our `kafka-features` against real controllers and the mock, and compares it with Kafka 4.4.0's."""

from __future__ import annotations

import re
from collections.abc import Callable

import pytest

from mockcontroller.testing.plugin import GetKafkaTools, MakeMockController
from tests.support.real_kafka.feature_requests import RANGES_4_0, STALE, register
from tests.support.real_kafka.nodes import RealController
from tests.support.real_kafka.our_tools import run_our_tool
from tests.support.releases import NEWEST, NEWEST_RELEASE

CLUSTER_COMMANDS = (
    "describe",
    "describe --node-id 3000",  # The default id of both controllers.
    # The stale 4.0 registration blocks 4.2.
    "upgrade --release-version 4.2 --dry-run",
    "upgrade --release-version 4.2",
    # One of two features is unknown.
    "upgrade --feature nope=1 --feature group.version=1",
    # Every controller supports 4.0.
    "upgrade --release-version 4.0 --dry-run",
    "upgrade --release-version 4.0",
    "describe",
    # Each way to lower a level.
    "downgrade --release-version 3.7 --dry-run",
    "downgrade --feature group.version=0 --dry-run",
    "downgrade --feature metadata.version=21 --unsafe",
    "disable --feature nope --feature group.version --unsafe",
    "disable --feature transaction.version --dry-run",
    "disable --feature transaction.version",
    # Missing and malformed arguments.
    "upgrade",
    "upgrade --feature a=b",
)


def assert_tools_agree(tools: GetKafkaTools, *arguments: str) -> None:
    """Check that our tool and Kafka's agree on the exit code, on stdout, and on whether stderr is empty."""
    actual = run_our_tool("kafka_features", *arguments)
    expected = tools(NEWEST).features(*arguments)
    assert actual.returncode == expected.returncode
    assert actual.stdout == merge_repeated_reasons(expected.stdout)
    assert bool(actual.stderr) == bool(expected.stderr)


def merge_repeated_reasons(printed: str) -> str:
    """Rewrite Kafka's output as our tool prints it: a reason that all lines share appears once, at the end."""
    pattern = re.compile(r"(?P<failure>(?:Can|Could) not .*?(?: to \d+)?\.) (?P<reason>.*)")
    matches = [pattern.fullmatch(line) for line in printed.splitlines()]
    if len(matches) < 2 or not all(matches):
        return printed
    reasons = {match["reason"] for match in matches}
    if len(reasons) > 1:
        return printed
    failures = "".join(f"{match['failure']}\n" for match in matches)
    return f"{failures}The reason for each: {reasons.pop()}\n"


def test_output_matches_kafkas_tool(
    make_real_controller: Callable[..., RealController],
    make_mock_controller: MakeMockController,
    kafka_tools: GetKafkaTools,
) -> None:
    """The commands run in order on each node, so later ones see the levels that earlier ones finalized."""
    real = make_real_controller(NEWEST, metadata_version="3.9")
    mock = make_mock_controller(behaviour="vanilla", metadata_version="3.9", register=[f"{STALE}=4.0"])
    register(real, STALE, RANGES_4_0)
    for node in (real, mock):
        for command in CLUSTER_COMMANDS:
            assert_tools_agree(kafka_tools, "--bootstrap-controller", node.bootstrap, *command.split())


@pytest.mark.parametrize(
    "arguments",
    [
        "version-mapping",
        "version-mapping --release-version 3.7",
        "version-mapping --release-version 4.2-IV0",
        "version-mapping --release-version 4.5",
        "feature-dependencies --feature eligible.leader.replicas.version=1 --feature metadata.version=15",
        "feature-dependencies --feature share.version=2 --feature nope=1",
        "describe",
        "nope",
    ],
)
def test_output_without_a_cluster_matches_kafkas_tool(kafka_tools: GetKafkaTools, arguments: str) -> None:
    assert_tools_agree(kafka_tools, *arguments.split())


def test_our_tools_unblock_a_real_upgrade_by_unregistering_the_stale_controller(
    make_real_controller: Callable[..., RealController],
) -> None:
    controller = make_real_controller(NEWEST)
    connection = ("--bootstrap-controller", controller.bootstrap)
    # Leave one feature to upgrade, which a 4.0 controller does not support.
    assert run_our_tool("kafka_features", *connection, "disable", "--feature", "share.version").returncode == 0
    register(controller, STALE, RANGES_4_0)
    rejected = run_our_tool("kafka_features", *connection, "upgrade", "--release-version", NEWEST_RELEASE)
    assert rejected.returncode == 1
    assert str(STALE) in rejected.stdout
    assert run_our_tool("kafka_cluster", "unregister-controller", *connection, "--id", str(STALE)).returncode == 0
    assert run_our_tool("kafka_features", *connection, "upgrade", "--release-version", NEWEST_RELEASE).returncode == 0
