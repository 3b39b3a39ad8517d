"""Tests that `every-fault` finds the error-handling bugs of Kafka 4.4.0's own tools (P3)."""

from __future__ import annotations

import json
import os
import signal
import subprocess
import sys
from pathlib import Path

import pytest
import trio

from kafkaproto.captures.conversations import Exchange
from kafkaproto.protocol.addresses import Address
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.sets import SchemaSet
from kafkaproto.tools.inspect.proxy import Tap
from mockcontroller.real_kafka.tools import Completed
from mockcontroller.testing.plugin import GetKafkaTools

from .feature_requests import RANGES_4_4, register
from .real_kafka import RealQuorum, wait_until

pytestmark = pytest.mark.interop

MOCK_CONTROLLER = Path(sys.executable).with_name("mock-controller")
REAL_KAFKA = str(MOCK_CONTROLLER.with_name("real-kafka"))
CONNECTION = ("--bootstrap-controller", "{bootstrap_controller}")


@pytest.mark.parametrize(
    ("options", "tool", "faults"),
    [
        (
            ["--behaviour", "vanilla", "--register", "9990=4.4"],
            ["kafka-cluster", "unregister-controller", *CONNECTION, "--id", "9990"],
            {"elect@UnregisterController#1": "clean-failure", "drop=after@UnregisterController#1": "false-failure"},
        ),
        (
            ["--killed", "3002", "--nodes", ",".join(f"{node_id}=4.4/vanilla" for node_id in range(3000, 3004))],
            ["kafka-metadata-quorum", *CONNECTION, "remove-controller", "--controller-id", "3002",
             "--controller-directory-id", "{directory:3002}", "--unregister"],
            {"elect@UnregisterController#1": "half-done"},
        ),
    ],
    ids=["unregister-controller", "remove-controller --unregister"],
)  # fmt: skip
def test_every_fault_reports_the_known_outcomes(
    kafka_tools: GetKafkaTools, options: list[str], tool: list[str], faults: dict[str, str]
) -> None:
    """``faults`` maps each injection point, written as ``action@API#occurrence``, to its expected outcome."""
    kafka_tools("4.4.0")
    command = [MOCK_CONTROLLER, "every-fault", "--format", "json", "--faults", ",".join(faults), *options]

    result = subprocess.run([*command, "--", REAL_KAFKA, "4.4.0", *tool], capture_output=True, text=True, check=False)

    assert result.returncode == 1, result.stderr
    cases = json.loads(result.stdout)["cases"]
    assert {f"{case['fault']}@{case['api']}#{case['nth']}": case["outcome"] for case in cases} == faults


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


def test_kafkas_tool_fails_on_a_real_leader_change(kafka_tools: GetKafkaTools, tmp_path: Path) -> None:
    """A proxy holds the tool's request, and pauses the leader until another controller is elected."""
    tools = kafka_tools("4.4.0")
    with RealQuorum("4.4.0", folder=tmp_path) as quorum:
        leader = quorum.active()
        register(leader, controller_id=9990, ranges=RANGES_4_4)

        async def on_request(exchange: Exchange) -> None:
            if exchange.api_key == ApiKey.UNREGISTER_CONTROLLER:
                await trio.to_thread.run_sync(replace_leader, quorum, leader)

        async def unregister_through_proxy() -> Completed:
            async with trio.open_nursery() as nursery:
                tap = Tap(SchemaSet.bundled(), nursery, lambda *_: None, print, asked=on_request)
                proxy_address = await tap.listen(Address("127.0.0.1", 0), Address.parse(leader.bootstrap))
                arguments = ("unregister-controller", "--bootstrap-controller", str(proxy_address), "--id", "9990")
                result = await trio.to_thread.run_sync(lambda: tools.cluster(*arguments))
                nursery.cancel_scope.cancel()
            return result

        result = trio.run(unregister_through_proxy)
        assert result.returncode == 1
        assert "NotControllerException" in result.stderr
        assert 9990 in quorum.active().registered()
