"""Tests that Kafka's tool does not fail over from a stopped rehearsal to the cluster that was copied (S3)."""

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

STALE_ID = 9990


def _received_unregister(mock: MockController) -> bool:
    return any(request.api_key == ApiKey.UNREGISTER_CONTROLLER for request in mock.received)


@pytest.mark.parametrize("restarted", [False, True])
def test_tool_fails_without_contacting_the_original_cluster(
    kafka_tools: GetKafkaTools, tmp_path: Path, restarted: bool
) -> None:
    """One voter of the original cluster still runs at its registered address.

    With ``restarted``, the rehearsal resumes from ``--data-dir`` alone.
    """
    tools = kafka_tools(NEWEST)
    client_config = tmp_path / "client.properties"
    client_config.write_text("default.api.timeout.ms=6000\nrequest.timeout.ms=3000\n")
    quorum: dict[str, Any] = {"quorum": "static", "voters": "3000,3001", "behaviour": "vanilla"}
    with running(data_dir=tmp_path / "real", register=[f"{STALE_ID}=4.0"], **quorum) as original:
        options: dict[str, Any] = {"from_": tmp_path / "real", "node_id": 3001, "behaviour": "vanilla"}
        if restarted:
            options["data_dir"] = tmp_path / "copy"
            with running(**options):
                pass
            del options["from_"]

        with ThreadPoolExecutor(1) as pool:
            with running(**options) as rehearsal:
                rehearsal.hold_commits()
                tool_run = pool.submit(
                    tools.cluster,
                    "unregister-controller",
                    "--bootstrap-controller",
                    rehearsal.bootstrap,
                    "--id",
                    str(STALE_ID),
                    "--config",
                    str(client_config),
                )
                wait_until(lambda: tool_run.done() or _received_unregister(rehearsal), "the tool has asked")
                assert not tool_run.done(), tool_run.result().stderr
            assert tool_run.result().returncode == 1

        assert original.received == []
        assert STALE_ID in original.registrations
