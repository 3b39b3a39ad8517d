"""Runs Kafka's `kafka-cluster` against the mock, and checks exit codes, exceptions and written records.

A "patched" controller simulates the fork, which decommissions a controller by adding a marker feature to its
registration (docs/guides/upgrades/stale-controller.md). A "vanilla" controller behaves like Apache Kafka.
By default a mock is a patched 4.4, whose guards reject the removal of a voter.

Covers S1 of docs/dev/requirements.md. Ids such as U5 and D6 name other requirements there.
"""

from __future__ import annotations

import socket

import pytest

from kafkaproto.messages import RegisterControllerRecord, UnregisterControllerRecord
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.releases import DECOMMISSION_MARKER, release_of
from mockcontroller import MockController
from mockcontroller.real_kafka.tools import Completed, KafkaTools
from mockcontroller.testing.plugin import GetKafkaTools, MakeMockController
from tests.support.releases import NEWEST

pytestmark = pytest.mark.quick


ACTIVE_ID = 3000
"""The id that a mock has by default."""
STALE_ID = 9990
UNKNOWN_ID = 4711
STALE_REGISTRATION = f"{STALE_ID}=4.0"
"""A controller of release 4.0 that is registered, but does not run."""
PATCHED_4_2 = {"release": "4.2", "metadata_version": "3.9", "register": [STALE_REGISTRATION]}

NOT_REGISTERED = "ControllerIdNotRegisteredException"
INVALID_REQUEST = "InvalidRequestException"
# Size, API key 94, version, correlation id, client id "test", tags, controller 9990, tags.
UNREGISTER_CONTROLLER_FRAME = bytes.fromhex("00000014 005e 0000 00000001 000474657374 00 00002706 00")


class ClusterTool:
    """`kafka-cluster` of one release, pointed at one mock."""

    def __init__(self, tools: KafkaTools, mock: MockController) -> None:
        self._tools = tools
        self._mock = mock

    def __call__(self, command: str, *arguments: str) -> Completed:
        return self._tools.cluster(command, "--bootstrap-controller", self._mock.bootstrap, *arguments)

    def unregister(self, controller_id: int) -> Completed:
        return self("unregister-controller", "--id", str(controller_id))

    def list_ids(self) -> list[int]:
        """Return the sorted ids that list-endpoints prints."""
        result = self("list-endpoints")
        assert result.returncode == 0, result.stderr
        return sorted(int(line.split()[0]) for line in result.stdout.splitlines()[1:] if line.strip())


def test_cluster_id_prints_the_mocks_id(make_mock_controller: MakeMockController, kafka_tools: GetKafkaTools) -> None:
    """Here the tool has a process of its own, as it does for a user."""
    mock = make_mock_controller(behaviour="vanilla", register=[STALE_REGISTRATION])
    tool = ClusterTool(KafkaTools(kafka_tools(NEWEST).version), mock)
    assert tool("cluster-id").stdout.strip() == f"Cluster ID: {mock.cluster_id}"


def test_vanilla_4_4_unregisters_a_stale_controller_only_once(make_mock_controller, kafka_tools):
    """Unregistering deletes the registration, so a second attempt fails (U1, U2)."""
    mock = make_mock_controller(behaviour="vanilla", register=[STALE_REGISTRATION])
    tool = ClusterTool(kafka_tools(NEWEST), mock)
    assert tool.list_ids() == [ACTIVE_ID, STALE_ID]

    result = tool.unregister(STALE_ID)
    assert result.returncode == 0
    assert result.stdout.strip() == f"Controller {STALE_ID} is no longer registered."
    assert tool.list_ids() == [ACTIVE_ID]
    assert isinstance(mock.records[-1], UnregisterControllerRecord)

    repeated = tool.unregister(STALE_ID)
    assert repeated.returncode == 1
    assert NOT_REGISTERED in repeated.stderr


@pytest.mark.parametrize(
    ("target_id", "exception"),
    [
        pytest.param(UNKNOWN_ID, NOT_REGISTERED, id="unknown id"),
        pytest.param(-1, NOT_REGISTERED, id="negative id"),
        pytest.param(ACTIVE_ID, INVALID_REQUEST, id="active controller"),
    ],
)
def test_u5_vanilla_4_4_rejects_active_and_unknown_ids(make_mock_controller, kafka_tools, target_id, exception):
    mock = make_mock_controller(behaviour="vanilla")
    result = ClusterTool(kafka_tools(NEWEST), mock).unregister(target_id)
    assert result.returncode == 1
    assert exception in result.stderr


def test_api_versions_lists_the_controller_apis(mock_controller: MockController, kafka_tools: GetKafkaTools) -> None:
    """S1: the node must register its real address, or the tool waits for 60 s."""
    result = ClusterTool(kafka_tools(NEWEST), mock_controller)("api-versions")
    assert result.returncode == 0
    assert f"{mock_controller.bootstrap} (id: {ACTIVE_ID} rack: null isFenced: false) -> (" in result.stdout
    assert "UnregisterController(94): 0 [usable: 0]" in result.stdout
    assert "DescribeCluster(60): 0 to 2 [usable: 2]" in result.stdout


def test_vanilla_4_4_reports_unsupported_below_4_4_iv2(
    make_mock_controller: MakeMockController, kafka_tools: GetKafkaTools
) -> None:
    """U5: the tool prints UNSUPPORTED_VERSION on stdout and exits with 0."""
    mock = make_mock_controller(behaviour="vanilla", metadata_version="4.3", register=[STALE_REGISTRATION])
    before = len(mock.records)
    result = ClusterTool(kafka_tools(NEWEST), mock).unregister(STALE_ID)
    assert result.returncode == 0
    assert "not support" in result.stdout
    assert len(mock.records) == before
    assert STALE_ID in mock.registrations


@pytest.mark.parametrize("release", ["4.0", "4.1", "4.2", "4.3"])
def test_patched_release_marks_the_registration_once(
    release: str, make_mock_controller: MakeMockController, kafka_tools: GetKafkaTools
) -> None:
    """Marking works at the lowest metadata.version that has registrations (D1, D4, D5, D6)."""
    mock = make_mock_controller(release=release, metadata_version="3.7-IV0", register=[STALE_REGISTRATION])
    tool = ClusterTool(kafka_tools(NEWEST), mock)
    result = tool.unregister(STALE_ID)
    assert result.returncode == 0, result.stderr
    assert tool.list_ids() == [ACTIVE_ID, STALE_ID]
    record = mock.records[-1]
    assert isinstance(record, RegisterControllerRecord)
    assert record.features[-1].name == DECOMMISSION_MARKER

    before = mock.records
    assert tool.unregister(STALE_ID).returncode == 0
    assert mock.records == before


@pytest.mark.parametrize("release", ["4.0", "4.1", "4.2", "4.3"])
def test_patched_release_rejects_active_and_unknown_ids(
    release: str, make_mock_controller: MakeMockController, kafka_tools: GetKafkaTools
) -> None:
    mock = make_mock_controller(release=release, metadata_version="3.7-IV0", register=[STALE_REGISTRATION])
    tool = ClusterTool(kafka_tools(NEWEST), mock)
    before = mock.records
    assert INVALID_REQUEST in tool.unregister(ACTIVE_ID).stderr
    assert NOT_REGISTERED in tool.unregister(UNKNOWN_ID).stderr
    assert mock.records == before


def assert_guard_rejected(result: Completed, mock: MockController) -> None:
    assert result.returncode == 1
    assert INVALID_REQUEST in result.stderr
    assert DECOMMISSION_MARKER not in str(mock.registrations[STALE_ID])


@pytest.mark.parametrize(
    "quorum_options",
    [
        pytest.param({"static_voters": [ACTIVE_ID, STALE_ID]}, id="static list at kraft.version 1"),
        pytest.param({"quorum": "static", "voters": [ACTIVE_ID, STALE_ID]}, id="static quorum"),
    ],
)
def test_d9_guard_rejects_a_static_voter(make_mock_controller, kafka_tools, quorum_options):
    mock = make_mock_controller(**PATCHED_4_2, **quorum_options)
    result = ClusterTool(kafka_tools(NEWEST), mock).unregister(STALE_ID)
    assert_guard_rejected(result, mock)
    assert "controller.quorum.voters" in result.stderr


def test_d10_guard_rejects_a_dynamic_voter(make_mock_controller, kafka_tools):
    mock = make_mock_controller(**PATCHED_4_2, voters=[ACTIVE_ID, STALE_ID])
    result = ClusterTool(kafka_tools(NEWEST), mock).unregister(STALE_ID)
    assert_guard_rejected(result, mock)
    assert "remove-controller" in result.stderr
    assert "controller.quorum.voters" not in result.stderr


def test_guards_accept_a_non_voter(make_mock_controller, kafka_tools):
    mock = make_mock_controller(**PATCHED_4_2)
    assert ClusterTool(kafka_tools(NEWEST), mock).unregister(STALE_ID).returncode == 0


def test_patched_4_4_marks_the_registration_below_4_4_iv2(make_mock_controller, kafka_tools):
    mock = make_mock_controller(metadata_version="4.4-IV1", register=[STALE_REGISTRATION])
    assert ClusterTool(kafka_tools(NEWEST), mock).unregister(STALE_ID).returncode == 0
    assert DECOMMISSION_MARKER in str(mock.registrations[STALE_ID])


def test_patched_4_4_deletes_the_registration_at_4_4_iv2(make_mock_controller, kafka_tools):
    """That metadata.version is the first that has UnregisterControllerRecord (D6, D7)."""
    mock = make_mock_controller(metadata_version="4.4-IV2", register=[STALE_REGISTRATION])
    tool = ClusterTool(kafka_tools(NEWEST), mock)
    assert tool.unregister(STALE_ID).returncode == 0
    assert STALE_ID not in mock.registrations
    assert NOT_REGISTERED in tool.unregister(STALE_ID).stderr


def test_guards_reject_the_deletion_of_a_voter(make_mock_controller, kafka_tools):
    mock = make_mock_controller(voters=[ACTIVE_ID, STALE_ID], register=[f"{STALE_ID}=4.4"])
    assert ClusterTool(kafka_tools(NEWEST), mock).unregister(STALE_ID).returncode == 1


def test_u2_without_guards_a_voter_is_deleted_as_in_kip_1312(make_mock_controller, kafka_tools):
    mock = make_mock_controller(voters=[ACTIVE_ID, STALE_ID], register=[f"{STALE_ID}=4.4"], guards="none")
    assert ClusterTool(kafka_tools(NEWEST), mock).unregister(STALE_ID).returncode == 0
    assert STALE_ID not in mock.registrations


def test_vanilla_4_2_does_not_support_unregister_controller(
    make_mock_controller: MakeMockController, kafka_tools: GetKafkaTools
) -> None:
    """D16: the tool never sends the request, and the mock closes a connection that does."""
    mock = make_mock_controller(release="4.2", behaviour="vanilla", register=[STALE_REGISTRATION])
    result = ClusterTool(kafka_tools(NEWEST), mock).unregister(STALE_ID)
    assert result.returncode == 0
    assert "not support" in result.stdout
    assert ApiKey.UNREGISTER_CONTROLLER not in {request.api_key for request in mock.received}
    with socket.create_connection((mock.host, mock.port), timeout=10) as connection:
        connection.sendall(UNREGISTER_CONTROLLER_FRAME)
        assert connection.recv(1) == b""


@pytest.mark.parametrize(
    ("version", "exception"),
    [
        # Up to 4.0 the client sends `unregister` to brokers only.
        ("4.0.2", "UnsupportedEndpointTypeException"),
        ("4.1.2", "BrokerIdNotRegisteredException"),
        ("4.2.1", "BrokerIdNotRegisteredException"),
        ("4.3.1", "BrokerIdNotRegisteredException"),
    ],
)
@pytest.mark.extended
def test_older_tools_work_with_their_own_and_the_newest_release(
    version: str, exception: str, make_mock_controller: MakeMockController, kafka_tools: GetKafkaTools
) -> None:
    """Each tool reads the cluster id, lists the controllers, and fails to unregister an unknown broker (S1)."""
    for release in (release_of(version), "4.4"):
        mock = make_mock_controller(release=release, metadata_version="3.9", register=[STALE_REGISTRATION])
        tool = ClusterTool(kafka_tools(version), mock)
        assert tool("cluster-id").stdout.strip() == f"Cluster ID: {mock.cluster_id}"
        assert tool.list_ids() == [ACTIVE_ID, STALE_ID]
        result = tool("unregister", "--id", str(UNKNOWN_ID))
        assert result.returncode == 1
        assert exception in result.stderr
