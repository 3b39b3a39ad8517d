"""Tests that `every-fault` finds the error-handling bugs of Kafka 4.4.0's own tools.

The command runs a tool against a mock once for each injected fault (P3 in docs/dev/requirements.md). If the tool fails,
the outcome is `clean-failure` for an unchanged cluster, `half-done` for a partial change, and `false-failure` for a
complete one.
"""

from __future__ import annotations

import json
import subprocess
from concurrent.futures import ThreadPoolExecutor

from mockcontroller.testing.plugin import GetKafkaTools
from tests.everyfault.command.every_fault_runs import EVERY_FAULT
from tests.support.real_kafka.nodes import describe_cluster
from tests.support.releases import NEWEST

REAL_KAFKA = str(EVERY_FAULT.with_name("real-kafka"))
# every-fault replaces the placeholders in braces in a tool's arguments.
CONNECTION = ("--bootstrap-controller", "{bootstrap_controller}")
STALE_ID = 9990

# Faults are written as ACTION@API#OCCURRENCE.
LEADER_CHANGE = "elect@UnregisterController#1"
LOST_RESPONSE = "drop=after@UnregisterController#1"


def assert_outcomes(tools, *, mock_options, tool_command, expected):
    """Inject each fault that is a key of ``expected``, and check that every-fault fails with those outcomes."""
    every_fault = [EVERY_FAULT, "--format", "json", "--faults", ",".join(expected), *mock_options]
    command = [*every_fault, "--", REAL_KAFKA, tools.version, *tool_command]
    result = subprocess.run(command, capture_output=True, text=True, check=False)
    assert result.returncode == 1, result.stderr
    cases = json.loads(result.stdout)["cases"]
    outcomes = {f"{case['fault']}@{case['api']}#{case['nth']}": case["outcome"] for case in cases}
    assert outcomes == expected


def test_unregister_controller_fails_on_a_leader_change_and_on_a_lost_response(kafka_tools: GetKafkaTools) -> None:
    assert_outcomes(
        kafka_tools(NEWEST),
        mock_options=["--behaviour", "vanilla", "--register", f"{STALE_ID}=4.4"],
        tool_command=["kafka-cluster", "unregister-controller", *CONNECTION, "--id", str(STALE_ID)],
        expected={LEADER_CHANGE: "clean-failure", LOST_RESPONSE: "false-failure"},
    )


def test_remove_controller_is_left_half_done_by_a_leader_change(kafka_tools: GetKafkaTools) -> None:
    nodes = ",".join(f"{node_id}=4.4/vanilla" for node_id in (3000, 3001, 3002, 3003))
    killed_voter = ["--controller-id", "3002", "--controller-directory-id", "{directory:3002}"]
    assert_outcomes(
        kafka_tools(NEWEST),
        mock_options=["--killed", "3002", "--nodes", nodes],
        tool_command=["kafka-metadata-quorum", *CONNECTION, "remove-controller", *killed_voter, "--unregister"],
        expected={LEADER_CHANGE: "half-done"},
    )


def test_kafkas_tool_fails_on_a_real_leader_change(kafka_tools: GetKafkaTools, make_real_cluster) -> None:
    """Real controllers confirm the `clean-failure` that every-fault finds with the mock."""
    cluster = make_real_cluster(3000, 3001, 3002, quorum="static", register=f"{STALE_ID}=4.4")
    held = cluster.fault("UnregisterController", hold=True)
    arguments = ("unregister-controller", "--bootstrap-controller", cluster.bootstrap, "--id", str(STALE_ID))

    with ThreadPoolExecutor() as pool:
        tool = pool.submit(kafka_tools(NEWEST).cluster, *arguments)
        held.wait()
        old_leader = cluster.active
        cluster.pause(old_leader.node_id)
        cluster.wait_for(lambda: cluster.active_id not in (-1, old_leader.node_id))
        cluster.resume(old_leader.node_id)
        cluster.wait_for(lambda: describe_cluster(old_leader.host, old_leader.port).active_id == cluster.active_id)
        held.release()
        result = tool.result()

    assert result.returncode == 1
    assert "NotControllerException" in result.stderr
    assert STALE_ID in cluster.registrations
