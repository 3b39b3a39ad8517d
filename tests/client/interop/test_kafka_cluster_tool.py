"""Runs our ``kafka-cluster`` as a process against the mock, and against real controllers and brokers.

Where Kafka 4.4.0's tool has the same command, stdout and exit code are compared. A "vanilla" mock simulates Apache
Kafka, and a "patched" one the fork that can decommission controllers. Ids such as D7 refer to docs/dev/requirements.md.
The tests that start real nodes are extended.
"""

from __future__ import annotations

import json
import signal
import subprocess
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import TYPE_CHECKING

import pytest

from mockcontroller.testing.plugin import GetKafkaTools
from tests.support.forked_programs import run_module
from tests.support.real_kafka.nodes import CLUSTER_ID, RealBroker, RealController, add_stale_registration
from tests.support.releases import NEWEST, RELEASES_SINCE_4_0

pytestmark = pytest.mark.quick


if TYPE_CHECKING:
    from tests.support.real_kafka.fixtures import RealCluster

TIMEOUT_S = 60.0
MOCK_ID = 3000
"""The mock's default node id. This node is the active controller."""
STALE_ID = 9990
UNKNOWN_ID = 77
STALE_REGISTRATION = ("--register", f"{STALE_ID}=4.0")
"""Mock options that register a 4.0 controller which does not run."""
STATIC_VOTER_ID = 9990
DYNAMIC_VOTER_ID = 9991


def run_our_tool(*arguments: str) -> subprocess.CompletedProcess[str]:
    return run_module("kafkaproto.tools.kafka.kafka_cluster", *arguments)


@contextmanager
def running_mock(*options: str) -> Iterator[str]:
    """Run ``mock-controller`` as a process and yield its address. It must exit with 0 on SIGTERM."""
    command = [sys.executable, "-m", "mockcontroller", "--listen", "127.0.0.1:0", "--cluster-id", CLUSTER_ID, *options]
    process = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True)
    assert process.stdout is not None
    try:
        yield json.loads(process.stdout.readline())["bootstrap_controller"]
        process.send_signal(signal.SIGTERM)
        assert process.wait(TIMEOUT_S) == 0
    finally:
        process.kill()
        process.wait()
        process.stdout.close()


def assert_decommissions(bootstrap: str, controller_id: int) -> None:
    result = run_our_tool("decommission-controller", "-C", bootstrap, "--controller-id", str(controller_id))
    assert result.returncode == 0, result.stderr
    assert result.stderr == ""
    assert result.stdout.startswith(f"Controller {controller_id} no longer counts for upgrades; it may still be listed")


def run_failing_decommission(bootstrap: str, controller_id: int) -> str:
    """Check that ``decommission-controller`` fails with one line on stderr, and return that line."""
    result = run_our_tool("decommission-controller", "-C", bootstrap, "--controller-id", str(controller_id))
    assert result.returncode == 1
    assert result.stdout == ""
    assert result.stderr.count("\n") == 1, result.stderr
    assert result.stderr.startswith(f"kafka-cluster: controller {controller_id} is not decommissioned: ")
    return result.stderr


def unregister(bootstrap: str, controller_id: int) -> subprocess.CompletedProcess[str]:
    return run_our_tool("unregister-controller", "-C", bootstrap, "--id", str(controller_id))


def assert_succeeded(result: subprocess.CompletedProcess[str], *, stdout: str) -> None:
    assert result.returncode == 0
    assert result.stdout == stdout
    assert result.stderr == ""


def assert_failed(result: subprocess.CompletedProcess[str], *, error: str) -> None:
    assert result.returncode == 1
    assert result.stdout == ""
    assert error in result.stderr


def list_controller_ids(bootstrap: str) -> list[int]:
    """Ids of the controllers that ``list-endpoints`` shows."""
    result = run_our_tool("list-endpoints", "--bootstrap-controller", bootstrap)
    assert result.returncode == 0
    assert result.stderr == ""
    _heading, *rows = result.stdout.splitlines()
    return [int(row.split()[0]) for row in rows]


def assert_tools_agree(tools: GetKafkaTools, *arguments: str, rows_in_order: bool = True) -> None:
    """Check that our tool and Kafka 4.4.0's have the same output and exit code."""
    actual = run_our_tool(*arguments)
    expected = tools(NEWEST).cluster(*arguments)
    assert actual.returncode == expected.returncode
    if rows_in_order:
        assert actual.stdout == expected.stdout
    else:
        # Java lists nodes as a hash map happens to hold them.
        assert sorted(actual.stdout.splitlines()) == sorted(expected.stdout.splitlines())
    assert bool(actual.stderr) == bool(expected.stderr)


@pytest.fixture(scope="module")
def vanilla_bootstrap() -> Iterator[str]:
    """The address of a shared vanilla mock. Only one test uses its stale registration."""
    with running_mock("--behaviour", "vanilla", *STALE_REGISTRATION) as bootstrap:
        yield bootstrap


def test_cluster_id_is_printed(vanilla_bootstrap: str) -> None:
    result = run_our_tool("cluster-id", "--bootstrap-controller", vanilla_bootstrap)
    assert_succeeded(result, stdout=f"Cluster ID: {CLUSTER_ID}\n")


def test_vanilla_mock_unregisters_a_stale_controller_only_once(vanilla_bootstrap: str) -> None:
    assert list_controller_ids(vanilla_bootstrap) == [MOCK_ID, STALE_ID]
    result = unregister(vanilla_bootstrap, STALE_ID)
    assert_succeeded(result, stdout=f"Controller {STALE_ID} is no longer registered.\n")
    assert list_controller_ids(vanilla_bootstrap) == [MOCK_ID]
    assert_failed(unregister(vanilla_bootstrap, STALE_ID), error="CONTROLLER_ID_NOT_REGISTERED (136)")


@pytest.mark.parametrize(
    ("node_id", "error"),
    [
        pytest.param(1, "CONTROLLER_ID_NOT_REGISTERED (136)", id="unknown"),
        pytest.param(-1, "CONTROLLER_ID_NOT_REGISTERED (136)", id="negative"),
        pytest.param(MOCK_ID, "INVALID_REQUEST (42)", id="active controller"),
    ],
)
def test_vanilla_mock_rejects_an_invalid_id(vanilla_bootstrap: str, node_id: int, error: str) -> None:
    assert_failed(unregister(vanilla_bootstrap, node_id), error=error)


@pytest.mark.parametrize(
    ("options", "reason"),
    [(("--metadata-version", "4.3"), "UNSUPPORTED_VERSION"), (("--release", "4.2"), "does not list API key 94")],
    ids=["level too low", "release too old"],
)
def test_unsupported_cluster_fails_both_commands(options: tuple[str, str], reason: str) -> None:
    with running_mock("--behaviour", "vanilla", *STALE_REGISTRATION, *options) as bootstrap:
        result = unregister(bootstrap, STALE_ID)
        assert_failed(result, error="the cluster does not support unregistering controllers: ")
        assert reason in result.stderr
        assert "UNSUPPORTED_VERSION (35)" in run_failing_decommission(bootstrap, STALE_ID)
        assert list_controller_ids(bootstrap) == [MOCK_ID, STALE_ID]


@pytest.fixture(scope="module", params=RELEASES_SINCE_4_0)
def patched_bootstrap(request: pytest.FixtureRequest) -> Iterator[str]:
    """The address of a patched mock of each release, at the lowest metadata.version that has registrations."""
    options = ("--release", request.param, "--metadata-version", "3.7-IV0", *STALE_REGISTRATION)
    with running_mock("--behaviour", "patched", *options) as bootstrap:
        yield bootstrap


def test_patched_mock_decommissions_idempotently_and_keeps_the_registration(patched_bootstrap: str) -> None:
    """A decommissioned controller stays listed, and a second call succeeds too (D1, D4, D5, D6)."""
    assert_decommissions(patched_bootstrap, STALE_ID)
    assert list_controller_ids(patched_bootstrap) == [MOCK_ID, STALE_ID]
    assert_decommissions(patched_bootstrap, STALE_ID)


def test_patched_mock_rejects_active_and_unknown_ids(patched_bootstrap: str) -> None:
    assert "it is the active controller" in run_failing_decommission(patched_bootstrap, MOCK_ID)
    assert "CONTROLLER_ID_NOT_REGISTERED (136)" in run_failing_decommission(patched_bootstrap, UNKNOWN_ID)


@pytest.fixture(scope="module")
def bootstrap_with_voters() -> Iterator[str]:
    """The address of a patched mock with one id in controller.quorum.voters, and another in its dynamic quorum."""
    release = ("--release", "4.2", "--metadata-version", "3.7-IV0")
    registrations = ("--register", f"{STATIC_VOTER_ID}=4.0", "--register", f"{DYNAMIC_VOTER_ID}=4.0")
    voters = ("--static-voters", str(STATIC_VOTER_ID), "--voters", f"{MOCK_ID},{DYNAMIC_VOTER_ID}")
    with running_mock(*release, *registrations, *voters) as bootstrap:
        yield bootstrap


def test_patched_mock_rejects_a_static_voter(bootstrap_with_voters: str) -> None:
    """D9: the error names the config that lists the voter."""
    error = run_failing_decommission(bootstrap_with_voters, STATIC_VOTER_ID)
    assert "INVALID_REQUEST (42)" in error
    assert "controller.quorum.voters" in error


def test_patched_mock_rejects_a_dynamic_voter(bootstrap_with_voters: str) -> None:
    """D10: the error names the tool that removes a voter."""
    result = unregister(bootstrap_with_voters, DYNAMIC_VOTER_ID)
    assert_failed(result, error="INVALID_REQUEST (42)")
    assert "kafka-metadata-quorum" in result.stderr


def test_decommission_is_unsupported_below_metadata_version_15() -> None:
    """D8: like a real controller, the mock already rejects DescribeCluster."""
    with running_mock("--release", "4.0", "--metadata-version", "14") as bootstrap:
        line = run_failing_decommission(bootstrap, STALE_ID)
        assert "UNSUPPORTED_VERSION (35)" in line


@pytest.mark.parametrize("behaviour", ["patched", "vanilla"])
def test_output_for_the_mock_matches_kafkas_tool(kafka_tools: GetKafkaTools, behaviour: str) -> None:
    with running_mock("--behaviour", behaviour) as bootstrap:
        assert_tools_agree(kafka_tools, "cluster-id", "-C", bootstrap)
        assert_tools_agree(kafka_tools, "list-endpoints", "-C", bootstrap)
        assert_tools_agree(kafka_tools, "api-versions", "-C", bootstrap)
        assert_tools_agree(kafka_tools, "unregister-controller", "-C", bootstrap, "--id", str(UNKNOWN_ID))


@pytest.mark.extended
def test_output_for_a_real_controller_matches_kafkas_tool(
    make_real_controller: Callable[..., RealController], kafka_tools: GetKafkaTools
) -> None:
    """The controller is not shared, since another test's stale registration would delay Kafka's tool by a minute."""
    controller = make_real_controller()
    for command in ("cluster-id", "list-endpoints", "api-versions"):
        assert_tools_agree(kafka_tools, command, "--bootstrap-controller", controller.bootstrap)
    for controller_id in (9987, 9988, 9989):
        add_stale_registration(controller, controller_id, host=f"host-{controller_id}.invalid", port=19093)
    assert_tools_agree(kafka_tools, "list-endpoints", "-C", controller.bootstrap, rows_in_order=False)
    assert_tools_agree(kafka_tools, "list-endpoints", "-C", controller.bootstrap, "--include-fenced-brokers")


@pytest.mark.extended
def test_output_for_a_real_broker_matches_kafkas_tool(real_cluster: RealCluster, kafka_tools: GetKafkaTools) -> None:
    bootstrap = real_cluster.broker.bootstrap
    for command in ("cluster-id", "list-endpoints", "api-versions"):
        assert_tools_agree(kafka_tools, command, "--bootstrap-server", bootstrap)
    assert_tools_agree(kafka_tools, "list-endpoints", "-b", bootstrap, "--include-fenced-brokers")


@pytest.mark.extended
def test_real_controller_deletes_the_decommissioned_registration(
    real_controller: RealController, controller_id: int
) -> None:
    """D7: at metadata.version 33, decommissioning is the same as unregistering."""
    add_stale_registration(real_controller, controller_id)
    assert controller_id in list_controller_ids(real_controller.bootstrap)
    assert_decommissions(real_controller.bootstrap, controller_id)
    assert controller_id not in real_controller.registered()
    line = run_failing_decommission(real_controller.bootstrap, controller_id)
    assert "CONTROLLER_ID_NOT_REGISTERED (136)" in line


@pytest.mark.extended
def test_real_controller_rejects_its_own_id(real_controller: RealController) -> None:
    assert_failed(unregister(real_controller.bootstrap, real_controller.node_id), error="INVALID_REQUEST (42)")


@pytest.mark.parametrize("command", ["unregister-controller", "decommission-controller"])
@pytest.mark.extended
def test_real_broker_forwards_the_request(real_cluster: RealCluster, controller_id: int, command: str) -> None:
    controller, broker = real_cluster
    add_stale_registration(controller, controller_id)
    arguments = (command, "--bootstrap-server", broker.bootstrap, "--id", str(controller_id))
    result = run_our_tool(*arguments)
    assert result.returncode == 0
    assert result.stderr == ""
    assert controller_id not in controller.registered()
    assert_failed(run_our_tool(*arguments), error="CONTROLLER_ID_NOT_REGISTERED (136)")


@pytest.mark.extended
def test_stopped_broker_can_be_unregistered_only_once(make_real_controller: Callable[..., RealController]) -> None:
    controller = make_real_controller()
    with RealBroker(controller, node_id=7) as broker:
        broker.stop()
    arguments = ("unregister", "-C", controller.bootstrap, "--id", str(broker.node_id))
    assert_succeeded(run_our_tool(*arguments), stdout=f"Broker {broker.node_id} is no longer registered.\n")
    assert_failed(run_our_tool(*arguments), error="BROKER_ID_NOT_REGISTERED (102)")


@pytest.mark.extended
def test_a_call_at_a_follower_reaches_the_active_controller(static_quorum, controller_id: int) -> None:
    add_stale_registration(static_quorum.active, controller_id)
    follower = next(node for node in static_quorum.nodes.values() if node.node_id != static_quorum.active_id)
    assert_decommissions(follower.bootstrap, controller_id)
    assert controller_id not in static_quorum.registrations


@pytest.mark.extended
def test_unreachable_bootstrap_address_is_skipped(static_quorum) -> None:
    result = run_our_tool("cluster-id", "-C", f"127.0.0.1:1,{static_quorum.bootstrap}")
    assert_succeeded(result, stdout=f"Cluster ID: {CLUSTER_ID}\n")


@pytest.mark.extended
def test_mismatched_endpoint_type_is_rejected(real_cluster: RealCluster, kafka_tools: GetKafkaTools) -> None:
    controller, broker = real_cluster
    assert_tools_agree(kafka_tools, "cluster-id", "-C", broker.bootstrap)
    assert_tools_agree(kafka_tools, "cluster-id", "-b", controller.bootstrap)
    line = run_failing_decommission(broker.bootstrap, UNKNOWN_ID)
    assert "MISMATCHED_ENDPOINT_TYPE (114)" in line
    assert "belongs in --bootstrap-server" in line


@pytest.mark.parametrize(
    ("version", "metadata_version", "reason"),
    [
        pytest.param(NEWEST, "4.3", "--reregister", id="level too low for unregistering"),
        pytest.param("4.2.1", None, "does not list API key 94", id="release lacks UnregisterController"),
        pytest.param("4.0.2", "3.6", "3.7-IV0", id="level too low for controller registrations"),
    ],
)
@pytest.mark.extended
def test_real_controller_without_support_reports_the_reason(
    make_real_controller: Callable[..., RealController],
    kafka_tools: GetKafkaTools,
    version: str,
    metadata_version: str | None,
    reason: str,
) -> None:
    """Both of our commands fail, while ``unregister-controller`` of Kafka's tool exits with 0."""
    controller = make_real_controller(version, metadata_version=metadata_version)
    arguments = ("unregister-controller", "-C", controller.bootstrap, "--id", str(STALE_ID))
    assert_failed(run_our_tool(*arguments), error="the cluster does not support unregistering controllers")
    assert kafka_tools(NEWEST).cluster(*arguments).returncode == 0

    line = run_failing_decommission(controller.bootstrap, STALE_ID)
    assert "UNSUPPORTED_VERSION (35)" in line
    assert reason in line
