"""Tests feature updates with Kafka's `kafka-features` and with ours, against the mock and real controllers (S1)."""

from __future__ import annotations

import re
from collections.abc import Callable

import pytest

from kafkaproto.messages import (
    ApiVersionsRequest,
    UpdateFeaturesRequest,
)
from kafkaproto.messages.update_features_request import FeatureUpdateKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.releases import DECOMMISSION_MARKER
from mockcontroller import MockController
from mockcontroller.real_kafka.tools import Completed
from mockcontroller.testing.plugin import GetKafkaTools, MakeMockController

from .feature_requests import (
    MARKED_4_0,
    PERMISSIVE_4_0,
    PERMISSIVE_4_4,
    RANGES_4_0,
    RANGES_4_4,
    STALE,
    UPGRADE,
    Ranges,
    open_client,
    register,
)
from .our_tools import run_our_tool
from .real_kafka import RealController

Tool = Callable[..., Completed]


@pytest.fixture(params=["4.2.1", "4.4.0"])
def features(request: pytest.FixtureRequest, kafka_tools: GetKafkaTools) -> Tool:
    """Kafka's own `kafka-features`, called with a node and arguments."""
    tools = kafka_tools(request.param)

    def run(node: MockController | RealController, *arguments: str) -> Completed:
        return tools.features("--bootstrap-controller", node.bootstrap, *arguments)

    return run


def decommission(mock: MockController) -> None:
    result = run_our_tool(
        "kafka_cluster", "decommission-controller", "-C", mock.bootstrap, "--controller-id", str(STALE)
    )
    assert result.returncode == 0, result.stderr


@pytest.mark.parametrize(
    ("release", "quorum", "level"), [("4.1", "static", 27), ("4.2", "static", 29), ("4.2", "dynamic", 29)]
)
def test_d2_a_stale_controller_blocks_until_it_is_decommissioned(
    make_mock_controller: MakeMockController, features: Tool, release: str, quorum: str, level: int
) -> None:
    mock = make_mock_controller(release=release, quorum=quorum, metadata_version="3.7-IV0", register=[f"{STALE}=4.0"])
    arguments = ["--release-version", release]
    check_upgrade_is_blocked(features, mock, arguments, level=level, stale_max_level=25)
    decommission(mock)
    check_upgrade_succeeds(features, mock, arguments, level=level)


def test_d2_an_older_controller_blocks_4_0_until_it_is_decommissioned(
    make_mock_controller: MakeMockController, features: Tool
) -> None:
    mock = make_mock_controller(release="4.0", quorum="dynamic", metadata_version="3.7-IV0")
    register(mock, STALE, {"metadata.version": (7, 20)})
    arguments = ["--feature", "metadata.version=25"]
    check_upgrade_is_blocked(features, mock, arguments, level=25, stale_max_level=20)
    decommission(mock)
    check_upgrade_succeeds(features, mock, arguments, level=25)


def check_upgrade_is_blocked(
    features: Tool, mock: MockController, arguments: list[str], *, level: int, stale_max_level: int
) -> None:
    """Check that the error names the stale controller and its range, and that nothing is written."""
    before = mock.records
    for options in (["--dry-run"], []):
        result = features(mock, "upgrade", *arguments, *options)
        assert result.returncode == 1
        (line,) = (line for line in result.stdout.splitlines() if f"upgrade metadata.version to {level}" in line)
        for fact in ("metadata.version", str(STALE), "7", str(stale_max_level)):
            assert fact in line
    assert mock.records == before


def check_upgrade_succeeds(features: Tool, mock: MockController, arguments: list[str], *, level: int) -> None:
    """Check that the level is finalized while the stale controller stays registered and its marker hidden."""
    result = features(mock, "upgrade", *arguments)
    assert result.returncode == 0, result.stdout
    assert f"metadata.version was upgraded to {level}." in result.stdout
    described = features(mock, "describe")
    assert described.returncode == 0
    assert DECOMMISSION_MARKER not in described.stdout
    assert STALE in mock.registrations


@pytest.fixture
def mock(make_mock_controller: MakeMockController) -> MockController:
    """A 4.2 mock with one marked registration."""
    mock = make_mock_controller(release="4.2", metadata_version="3.9", register=[f"{STALE}=4.0"])
    decommission(mock)
    return mock


def test_d13_the_marker_cannot_be_finalized(mock: MockController, features: Tool) -> None:
    rejected = features(mock, "upgrade", "--feature", f"{DECOMMISSION_MARKER}=1")
    assert rejected.returncode == 1
    for level in (0, 1):
        update = FeatureUpdateKey(feature=DECOMMISSION_MARKER, max_version_level=level, upgrade_type=UPGRADE)
        with open_client(mock.host, mock.port) as client:
            response = client.request(UpdateFeaturesRequest(feature_updates=[update]), version=2)
        assert response["errorCode"] == ErrorCode.INVALID_UPDATE_VERSION


def test_d13_the_marker_is_hidden_from_clients(mock: MockController, kafka_tools: GetKafkaTools) -> None:
    listed = kafka_tools("4.4.0").cluster("list-endpoints", "--bootstrap-controller", mock.bootstrap)
    assert str(STALE) in listed.stdout
    assert DECOMMISSION_MARKER not in listed.stdout
    with open_client(mock.host, mock.port) as client:
        for version in range(5):
            response = client.request(
                ApiVersionsRequest(client_software_name="t", client_software_version="1"), version
            )
            assert DECOMMISSION_MARKER not in str(response)


@pytest.mark.parametrize(
    ("release", "behaviour", "ranges", "exit_code"),
    [
        pytest.param("4.2", "patched", MARKED_4_0, 0, id="patched skips narrow ranges"),
        pytest.param("4.2", "patched", PERMISSIVE_4_0, 0, id="patched skips missing features"),
        pytest.param("4.2", "vanilla", MARKED_4_0, 1, id="narrow ranges block 4.2"),
        pytest.param("4.2", "vanilla", PERMISSIVE_4_0, 1, id="missing features block 4.2"),
        pytest.param("4.2", "vanilla", PERMISSIVE_4_4, 0, id="wide ranges unblock 4.2"),
        pytest.param("4.4", "vanilla", MARKED_4_0, 1, id="narrow ranges block 4.4"),
        pytest.param("4.4", "vanilla", PERMISSIVE_4_4, 0, id="wide ranges unblock 4.4"),
    ],
)
def test_d16_marked_registration_blocks_only_vanilla_mocks_whose_upgrade_exceeds_its_ranges(
    make_mock_controller: MakeMockController,
    kafka_tools: GetKafkaTools,
    release: str,
    behaviour: str,
    ranges: Ranges,
    exit_code: int,
) -> None:
    mock = make_mock_controller(release=release, behaviour=behaviour, metadata_version="3.9")
    register(mock, STALE, ranges)
    result = kafka_tools("4.4.0").features(
        "--bootstrap-controller", mock.bootstrap, "upgrade", "--release-version", "4.2"
    )
    assert result.returncode == exit_code, result.stdout


@pytest.mark.parametrize("version", ["4.2.1", "4.4.0"])
@pytest.mark.parametrize(
    ("ranges", "exit_codes"),
    [
        pytest.param(MARKED_4_0, {"metadata.version=29": 1, "share.version=1": 1}, id="marker alone"),
        pytest.param(PERMISSIVE_4_0, {"metadata.version=29": 0, "share.version=1": 1}, id="widened by 4.0"),
        pytest.param(PERMISSIVE_4_4, {"metadata.version=29": 0, "share.version=1": 0}, id="widened by 4.4"),
    ],
)
def test_d16_permissive_ranges_unblock_real_controllers(
    make_real_controller: Callable[..., RealController],
    kafka_tools: GetKafkaTools,
    version: str,
    ranges: Ranges,
    exit_codes: dict[str, int],
) -> None:
    """An unpatched controller allows an upgrade of each feature that the registration's writer knew."""
    controller = make_real_controller(version, metadata_version="3.9")
    register(controller, STALE, ranges)
    for level, exit_code in exit_codes.items():
        result = kafka_tools("4.4.0").features(
            "--bootstrap-controller", controller.bootstrap, "upgrade", "--dry-run", "--feature", level
        )
        assert result.returncode == exit_code, result.stdout


def test_d17_marked_or_unregistered_static_voter_blocks_upgrade_until_it_registers(
    make_mock_controller: MakeMockController, features: Tool
) -> None:
    marked = make_mock_controller(
        release="4.2", metadata_version="3.9", static_voters=[3000, STALE], register=[f"{STALE}=4.0"], guards="none"
    )
    decommission(marked)
    missing = make_mock_controller(release="4.2", metadata_version="3.9", quorum="static", voters=[3000, STALE])
    for mock in (marked, missing):
        result = features(mock, "upgrade", "--feature", "metadata.version=22")
        assert result.returncode == 1
        assert f"controller {STALE} is in controller.quorum.voters and has not registered" in result.stdout
        register(mock, STALE, RANGES_4_4)
        assert features(mock, "upgrade", "--feature", "metadata.version=22").returncode == 0


def test_a_static_quorum_becomes_dynamic(
    make_mock_controller: MakeMockController, features: Tool, kafka_tools: GetKafkaTools
) -> None:
    mock = make_mock_controller(metadata_version="4.2", quorum="static", voters=[3000, 3001], register=["3001=4.4"])
    assert features(mock, "upgrade", "--feature", "kraft.version=1").returncode == 0
    output = features(mock, "describe").stdout
    assert "FinalizedVersionLevel: 1" in next(line for line in output.splitlines() if "kraft.version" in line)
    status = kafka_tools("4.4.0").metadata_quorum("--bootstrap-controller", mock.bootstrap, "describe", "--status")
    assert status.returncode == 0
    assert "directoryId" in status.stdout


def assert_tools_agree(tools: GetKafkaTools, node: MockController | RealController | None, *arguments: str) -> None:
    """Check that our tool and Kafka's agree on the exit code, on stdout, and on whether stderr is empty."""
    connection = [] if node is None else ["--bootstrap-controller", node.bootstrap]
    actual = run_our_tool("kafka_features", *connection, *arguments)
    expected = tools("4.4.0").features(*connection, *arguments)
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
    real = make_real_controller("4.4.0", metadata_version="3.9")
    mock = make_mock_controller(behaviour="vanilla", metadata_version="3.9", register=[f"{STALE}=4.0"])
    register(real, STALE, RANGES_4_0)
    for node in (real, mock):
        for arguments in (
            "describe",
            "describe --node-id 3000",
            "upgrade --release-version 4.2 --dry-run",
            "upgrade --release-version 4.2",
            "upgrade --feature nope=1 --feature group.version=1",
            "upgrade --release-version 4.0 --dry-run",
            "upgrade --release-version 4.0",
            "describe",
            "downgrade --release-version 3.7 --dry-run",
            "downgrade --feature group.version=0 --dry-run",
            "downgrade --feature metadata.version=21 --unsafe",
            "disable --feature nope --feature group.version --unsafe",
            "disable --feature transaction.version --dry-run",
            "disable --feature transaction.version",
            "upgrade",
            "upgrade --feature a=b",
        ):
            assert_tools_agree(kafka_tools, node, *arguments.split())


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
    assert_tools_agree(kafka_tools, None, *arguments.split())


def test_our_tools_unblock_a_real_upgrade_by_unregistering_the_stale_controller(
    make_real_controller: Callable[..., RealController],
) -> None:
    controller = make_real_controller("4.4.0")
    connection = ("--bootstrap-controller", controller.bootstrap)
    assert run_our_tool("kafka_features", *connection, "disable", "--feature", "share.version").returncode == 0
    register(controller, STALE, RANGES_4_0)
    rejected = run_our_tool("kafka_features", *connection, "upgrade", "--release-version", "4.4")
    assert rejected.returncode == 1
    assert str(STALE) in rejected.stdout
    assert run_our_tool("kafka_cluster", "unregister-controller", *connection, "--id", str(STALE)).returncode == 0
    assert run_our_tool("kafka_features", *connection, "upgrade", "--release-version", "4.4").returncode == 0
