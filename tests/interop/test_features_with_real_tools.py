"""Tests which controller registrations block a feature upgrade by Kafka's `kafka-features`.

STALE is the id of a registered controller that no longer runs. Decommissioning "marks" its registration with a
pseudo-feature, the marker. A "patched" controller, which the mock simulates by default, skips marked registrations.
A "vanilla" (Apache Kafka) controller still checks their ranges: MARKED_4_0 keeps the ranges of 4.0, and PERMISSIVE_*
widens those of a release to the highest possible level.

Covers S1, D2, D13, D16 and D17 of docs/dev/requirements.md.
"""

from __future__ import annotations

from collections.abc import Callable

import pytest

from kafkaproto.common.constants import UpgradeType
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
from tests.support.real_kafka.feature_requests import (
    MARKED_4_0,
    PERMISSIVE_4_0,
    PERMISSIVE_4_4,
    RANGES_4_4,
    STALE,
    Ranges,
    open_client,
    register,
)
from tests.support.real_kafka.nodes import RealController
from tests.support.real_kafka.our_tools import run_our_tool
from tests.support.releases import NEWEST

Tool = Callable[..., Completed]


# Levels of metadata.version.
LOWEST_LEVEL = 7
LEVEL_OF_3_8 = 20
FIRST_LEVEL_OF_4_0 = 22
LEVEL_OF_4_0 = 25
LEVEL_OF_4_1 = 27
LEVEL_OF_4_2 = 29

# The exit codes of an upgrade.
ACCEPTED = 0
BLOCKED = 1

MOCK_ID = 3000
"""The mock's default node id."""
MAX_API_VERSIONS_VERSION = 4


@pytest.fixture(params=["4.2.1", NEWEST])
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
    ("release", "quorum", "level"),
    [("4.1", "static", LEVEL_OF_4_1), ("4.2", "static", LEVEL_OF_4_2), ("4.2", "dynamic", LEVEL_OF_4_2)],
)
def test_a_stale_controller_blocks_until_it_is_decommissioned(
    make_mock_controller: MakeMockController, features: Tool, release: str, quorum: str, level: int
) -> None:
    mock = make_mock_controller(release=release, quorum=quorum, metadata_version="3.7-IV0", register=[f"{STALE}=4.0"])
    arguments = ["--release-version", release]
    check_upgrade_is_blocked(features, mock, arguments, level=level, stale_max_level=LEVEL_OF_4_0)
    decommission(mock)
    check_upgrade_succeeds(features, mock, arguments, level=level)


def test_an_older_controller_blocks_4_0_until_it_is_decommissioned(
    make_mock_controller: MakeMockController, features: Tool
) -> None:
    mock = make_mock_controller(release="4.0", quorum="dynamic", metadata_version="3.7-IV0")
    register(mock, STALE, {"metadata.version": (LOWEST_LEVEL, LEVEL_OF_3_8)})
    arguments = ["--feature", f"metadata.version={LEVEL_OF_4_0}"]
    check_upgrade_is_blocked(features, mock, arguments, level=LEVEL_OF_4_0, stale_max_level=LEVEL_OF_3_8)
    decommission(mock)
    check_upgrade_succeeds(features, mock, arguments, level=LEVEL_OF_4_0)


def check_upgrade_is_blocked(
    features: Tool, mock: MockController, arguments: list[str], *, level: int, stale_max_level: int
) -> None:
    """Check that the error names the stale controller and its range, and that nothing is written."""
    before = mock.records
    for options in (["--dry-run"], []):
        result = features(mock, "upgrade", *arguments, *options)
        assert result.returncode == 1
        (line,) = (line for line in result.stdout.splitlines() if f"upgrade metadata.version to {level}" in line)
        for fact in ("metadata.version", str(STALE), str(LOWEST_LEVEL), str(stale_max_level)):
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


def test_the_marker_cannot_be_finalized(mock: MockController, features: Tool) -> None:
    rejected = features(mock, "upgrade", "--feature", f"{DECOMMISSION_MARKER}=1")
    assert rejected.returncode == 1
    for level in (0, 1):
        update = FeatureUpdateKey(
            feature=DECOMMISSION_MARKER, max_version_level=level, upgrade_type=UpgradeType.UPGRADE.value
        )
        with open_client(mock.host, mock.port) as client:
            response = client.request(UpdateFeaturesRequest(feature_updates=[update]), version=2)
        assert response["errorCode"] == ErrorCode.INVALID_UPDATE_VERSION


def test_the_marker_is_hidden_from_clients(mock: MockController, kafka_tools: GetKafkaTools) -> None:
    listed = kafka_tools(NEWEST).cluster("list-endpoints", "--bootstrap-controller", mock.bootstrap)
    assert str(STALE) in listed.stdout
    assert DECOMMISSION_MARKER not in listed.stdout
    with open_client(mock.host, mock.port) as client:
        for version in range(MAX_API_VERSIONS_VERSION + 1):
            response = client.request(
                ApiVersionsRequest(client_software_name="t", client_software_version="1"), version
            )
            assert DECOMMISSION_MARKER not in str(response)


@pytest.mark.parametrize(
    ("release", "behaviour", "ranges", "exit_code"),
    [
        pytest.param("4.2", "patched", MARKED_4_0, ACCEPTED, id="patched skips narrow ranges"),
        pytest.param("4.2", "patched", PERMISSIVE_4_0, ACCEPTED, id="patched skips missing features"),
        pytest.param("4.2", "vanilla", MARKED_4_0, BLOCKED, id="narrow ranges block 4.2"),
        pytest.param("4.2", "vanilla", PERMISSIVE_4_0, BLOCKED, id="missing features block 4.2"),
        pytest.param("4.2", "vanilla", PERMISSIVE_4_4, ACCEPTED, id="wide ranges unblock 4.2"),
        pytest.param("4.4", "vanilla", MARKED_4_0, BLOCKED, id="narrow ranges block 4.4"),
        pytest.param("4.4", "vanilla", PERMISSIVE_4_4, ACCEPTED, id="wide ranges unblock 4.4"),
    ],
)
def test_marked_registration_blocks_only_vanilla_mocks_whose_upgrade_exceeds_its_ranges(
    make_mock_controller: MakeMockController,
    kafka_tools: GetKafkaTools,
    release: str,
    behaviour: str,
    ranges: Ranges,
    exit_code: int,
) -> None:
    mock = make_mock_controller(release=release, behaviour=behaviour, metadata_version="3.9")
    register(mock, STALE, ranges)
    result = kafka_tools(NEWEST).features(
        "--bootstrap-controller", mock.bootstrap, "upgrade", "--release-version", "4.2"
    )
    assert result.returncode == exit_code, result.stdout


@pytest.mark.parametrize("version", ["4.2.1", NEWEST])
@pytest.mark.parametrize(
    ("ranges", "exit_codes"),
    [
        pytest.param(
            MARKED_4_0, {f"metadata.version={LEVEL_OF_4_2}": BLOCKED, "share.version=1": BLOCKED}, id="marker alone"
        ),
        pytest.param(
            PERMISSIVE_4_0,
            {f"metadata.version={LEVEL_OF_4_2}": ACCEPTED, "share.version=1": BLOCKED},
            id="widened by 4.0",
        ),
        pytest.param(
            PERMISSIVE_4_4,
            {f"metadata.version={LEVEL_OF_4_2}": ACCEPTED, "share.version=1": ACCEPTED},
            id="widened by 4.4",
        ),
    ],
)
def test_permissive_ranges_unblock_real_controllers(
    make_real_controller: Callable[..., RealController],
    kafka_tools: GetKafkaTools,
    version: str,
    ranges: Ranges,
    exit_codes: dict[str, int],
) -> None:
    """Widened ranges cover only the features of their release, and 4.0 does not know share.version."""
    controller = make_real_controller(version, metadata_version="3.9")
    register(controller, STALE, ranges)
    for update, exit_code in exit_codes.items():
        result = kafka_tools(NEWEST).features(
            "--bootstrap-controller", controller.bootstrap, "upgrade", "--dry-run", "--feature", update
        )
        assert result.returncode == exit_code, result.stdout


def check_upgrade_is_blocked_until_voter_registers(features: Tool, mock: MockController) -> None:
    upgrade = ("upgrade", "--feature", f"metadata.version={FIRST_LEVEL_OF_4_0}")
    result = features(mock, *upgrade)
    assert result.returncode == BLOCKED
    assert f"controller {STALE} is in controller.quorum.voters and has not registered" in result.stdout

    register(mock, STALE, RANGES_4_4)
    assert features(mock, *upgrade).returncode == ACCEPTED


def test_marked_static_voter_blocks_until_it_registers(
    make_mock_controller: MakeMockController, features: Tool
) -> None:
    # With its guards, the mock would reject the decommissioning of a static voter.
    mock = make_mock_controller(
        release="4.2", metadata_version="3.9", static_voters=[MOCK_ID, STALE], register=[f"{STALE}=4.0"], guards="none"
    )
    decommission(mock)
    check_upgrade_is_blocked_until_voter_registers(features, mock)


def test_unregistered_static_voter_blocks_until_it_registers(
    make_mock_controller: MakeMockController, features: Tool
) -> None:
    mock = make_mock_controller(release="4.2", metadata_version="3.9", quorum="static", voters=[MOCK_ID, STALE])
    check_upgrade_is_blocked_until_voter_registers(features, mock)


def test_static_quorum_of_registered_voters_can_become_dynamic(
    make_mock_controller: MakeMockController, features: Tool, kafka_tools: GetKafkaTools
) -> None:
    mock = make_mock_controller(metadata_version="4.2", quorum="static", voters=[MOCK_ID, 3001], register=["3001=4.4"])
    assert features(mock, "upgrade", "--feature", "kraft.version=1").returncode == 0
    output = features(mock, "describe").stdout
    assert "FinalizedVersionLevel: 1" in next(line for line in output.splitlines() if "kraft.version" in line)
    status = kafka_tools(NEWEST).metadata_quorum("--bootstrap-controller", mock.bootstrap, "describe", "--status")
    assert status.returncode == 0
    assert "directoryId" in status.stdout
