"""Tests that `every-fault` finds the error-handling bugs of Kafka 4.4.0's own tools.

The command runs a tool against a mock once for each injected fault (P3 in docs/dev/requirements.md). If the tool fails,
the outcome is `clean-failure` for an unchanged cluster, `half-done` for a partial change, and `false-failure` for a
complete one.
"""

from __future__ import annotations

import json
import os
import signal
import subprocess
from pathlib import Path

import trio

from kafkaproto.protocol.addresses import Address
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.sets import SchemaSet
from kafkaproto.tools.inspect.proxy import Tap
from mockcontroller.real_kafka.tools import Completed
from mockcontroller.testing.plugin import GetKafkaTools
from tests.everyfault.command.every_fault_runs import EVERY_FAULT
from tests.support.real_kafka.feature_requests import RANGES_4_4, register
from tests.support.real_kafka.nodes import wait_until
from tests.support.real_kafka.real_quorum import RealQuorum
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


def replace_leader(quorum, leader) -> None:
    """Pause the leader until a follower is elected, and wait for the quorum to have an active controller."""
    os.kill(leader.pid, signal.SIGSTOP)
    try:
        followers = [node for node in quorum.controllers if node is not leader]
        follower_ids = {node.node_id for node in followers}
        wait_until(lambda: all(node.active_id() in follower_ids for node in followers), "a follower is elected")
    finally:
        os.kill(leader.pid, signal.SIGCONT)
    quorum.active()


async def unregister_during_leader_change(tools, quorum, leader) -> Completed:
    """Run Kafka's tool through a proxy that holds UnregisterController until another controller is elected."""

    async def connect(address):
        stream = await trio.open_tcp_stream(address.host, address.port)
        send_all = stream.send_all

        async def hold_and_send(frame):
            if int.from_bytes(frame[4:6]) == ApiKey.UNREGISTER_CONTROLLER:
                await trio.to_thread.run_sync(replace_leader, quorum, leader)
            await send_all(frame)

        stream.send_all = hold_and_send
        return stream

    async with trio.open_nursery() as nursery:
        proxy = Tap(SchemaSet.bundled(), nursery, exchanged=lambda *_: None, note=print, connect=connect)
        proxy_address = await proxy.listen(Address("127.0.0.1", port=0), Address.parse(leader.bootstrap))
        arguments = ("unregister-controller", "--bootstrap-controller", str(proxy_address), "--id", str(STALE_ID))
        result = await trio.to_thread.run_sync(tools.cluster, *arguments)
        nursery.cancel_scope.cancel()
    return result


def test_kafkas_tool_fails_on_a_real_leader_change(kafka_tools: GetKafkaTools, tmp_path: Path) -> None:
    """Real controllers confirm the `clean-failure` that every-fault finds with the mock."""
    tools = kafka_tools(NEWEST)
    with RealQuorum(NEWEST, folder=tmp_path) as quorum:
        leader = quorum.active()
        register(leader, controller_id=STALE_ID, ranges=RANGES_4_4)

        result = trio.run(unregister_during_leader_change, tools, quorum, leader)

        assert result.returncode == 1
        assert "NotControllerException" in result.stderr
        assert STALE_ID in quorum.active().registered()
