"""P3: the faults of Kafka 4.4.0's own tools, each found by one command."""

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

from .feature_requests import OF_4_4, register
from .real_kafka import RealQuorum, wait_until

pytestmark = pytest.mark.interop

PROGRAM = Path(sys.executable).with_name("mock-controller")
REAL_KAFKA = str(PROGRAM.with_name("real-kafka"))
AT = ("--bootstrap-controller", "{bootstrap_controller}")


@pytest.mark.parametrize(
    ("options", "tool", "faults"),
    [
        (
            ["--register", "9990=4.4"],
            ["kafka-cluster", "unregister-controller", *AT, "--id", "9990"],
            {"elect@UnregisterController#1": "clean-failure", "drop=after@UnregisterController#1": "false-failure"},
        ),
        (
            ["--killed", "3002", "--nodes", ",".join(f"{one}=4.4/vanilla" for one in range(3000, 3004))],
            ["kafka-metadata-quorum", *AT, "remove-controller", "--controller-id", "3002",
             "--controller-directory-id", "{directory:3002}", "--unregister"],
            {"elect@UnregisterController#1": "half-done"},
        ),
    ],
    ids=["unregister-controller", "remove-controller --unregister"],
)  # fmt: skip
def test_they_are_found(
    kafka_tools: GetKafkaTools, options: list[str], tool: list[str], faults: dict[str, str]
) -> None:
    kafka_tools("4.4.0")
    behaviour = [] if "--nodes" in options else ["--behaviour", "vanilla"]
    done = subprocess.run(
        [PROGRAM, "every-fault", "--format", "json", "--faults", ",".join(faults), *behaviour, *options, "--",
         REAL_KAFKA, "4.4.0", *tool],
        capture_output=True, text=True, check=False,
    )  # fmt: skip
    assert done.returncode == 1, done.stderr
    found = json.loads(done.stdout)["cases"]
    assert {f"{one['fault']}@{one['api']}#{one['nth']}": one["outcome"] for one in found} == faults


def test_a_real_quorum_shows_it_too(kafka_tools: GetKafkaTools, tmp_path: Path) -> None:
    """Three real controllers, whose leader is stopped until another leads when the tool asks for its change."""
    tools = kafka_tools("4.4.0")
    with RealQuorum("4.4.0", folder=tmp_path) as quorum:
        leader = quorum.active()
        register(leader, 9990, OF_4_4)

        def change_leader() -> None:
            os.kill(leader.pid, signal.SIGSTOP)
            try:
                others = [one for one in quorum.controllers if one is not leader]
                wait_until(
                    lambda: {one.active_id() for one in others} <= {one.node_id for one in others}, "another leads"
                )
            finally:
                os.kill(leader.pid, signal.SIGCONT)
            quorum.active()

        async def asked(exchange: Exchange) -> None:
            if exchange.api_key == ApiKey.UNREGISTER_CONTROLLER:
                await trio.to_thread.run_sync(change_leader)

        async def main() -> Completed:
            async with trio.open_nursery() as nursery:
                tap = Tap(SchemaSet.bundled(), nursery, lambda *_: None, print, asked=asked)
                door = await tap.listen(Address("127.0.0.1", 0), Address.parse(leader.bootstrap))
                words = ("unregister-controller", "--bootstrap-controller", str(door), "--id", "9990")
                done = await trio.to_thread.run_sync(lambda: tools.cluster(*words))
                nursery.cancel_scope.cancel()
            return done

        done = trio.run(main)
        assert done.returncode == 1
        assert "NotControllerException" in done.stderr
        assert 9990 in quorum.active().registered()
