"""S3: a real tool that waits at a rehearsal which ends does not go on to the cluster that was copied."""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import pytest

from kafkaproto.protocol.api_keys import ApiKey
from mockcontroller import MockController, running
from mockcontroller.real_kafka.process import wait_until
from mockcontroller.testing.plugin import GetKafkaTools

from .conftest import NEWEST

STALE = 9990


def _was_asked(mock: MockController) -> bool:
    return any(one.api_key == ApiKey.UNREGISTER_CONTROLLER for one in mock.received)


@pytest.mark.parametrize("kept", [False, True])
def test_the_tool_gives_up(kafka_tools: GetKafkaTools, tmp_path: Path, kept: bool) -> None:
    """The copied cluster has two voters, and one still runs where its registration says.  ``kept``: the rehearsal goes
    on by ``--data-dir`` alone.
    """
    tools = kafka_tools(NEWEST)
    patience = tmp_path / "client.properties"
    patience.write_text("default.api.timeout.ms=6000\nrequest.timeout.ms=3000\n")
    quorum: dict[str, Any] = {"quorum": "static", "voters": "3000,3001", "behaviour": "vanilla"}
    with running(data_dir=tmp_path / "real", register=[f"{STALE}=4.0"], **quorum) as real:
        options: dict[str, Any] = {"from_": tmp_path / "real", "node_id": 3001, "behaviour": "vanilla"}
        if kept:
            options["data_dir"] = tmp_path / "copy"
            with running(**options):
                pass
            del options["from_"]
        with ThreadPoolExecutor(1) as beside:
            with running(**options) as rehearsal:
                rehearsal.hold_commits()
                done = beside.submit(
                    tools.cluster, "unregister-controller", "--bootstrap-controller", rehearsal.bootstrap,
                    "--id", str(STALE), "--config", str(patience),
                )  # fmt: skip
                wait_until(lambda: done.done() or _was_asked(rehearsal), "the tool has asked")
                assert not done.done(), done.result().stderr
            assert done.result().returncode == 1
        assert real.received == []
        assert STALE in real.registrations
