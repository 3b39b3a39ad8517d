"""Tests that Kafka's tool does not fail over from a stopped rehearsal to the cluster that was copied.

A rehearsal is a mock that runs on a copy of a cluster's metadata, in which the original controllers are registered.
Covers S3 of docs/dev/requirements.md.
"""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Unpack

import pytest

from kafkaproto.protocol.api_keys import ApiKey
from mockcontroller import MockController, MockOptions, running
from mockcontroller.testing.plugin import GetKafkaTools
from tests.support.real_kafka.nodes import wait_until
from tests.support.releases import NEWEST

STALE_ID = 9990
ORIGINAL_ID = 3000
REHEARSAL_ID = 3001


def _received_unregister(mock: MockController) -> bool:
    return any(request.api_key == ApiKey.UNREGISTER_CONTROLLER for request in mock.received)


@pytest.fixture
def original(tmp_path):
    """A voter of the cluster that is copied. It keeps running at its registered address."""
    with running(
        data_dir=tmp_path / "original",
        node_id=ORIGINAL_ID,
        quorum="static",
        voters=[ORIGINAL_ID, REHEARSAL_ID],
        behaviour="vanilla",
        register=[f"{STALE_ID}=4.0"],
    ) as mock:
        yield mock


def stop_rehearsal_during_unregister(kafka_tools: GetKafkaTools, tmp_path: Path, **options: Unpack[MockOptions]) -> int:
    """Start a rehearsal, and stop it while Kafka's tool waits for its response. Returns the tool's exit code."""
    tools = kafka_tools(NEWEST)
    short_timeouts = tmp_path / "client.properties"
    short_timeouts.write_text("default.api.timeout.ms=6000\nrequest.timeout.ms=3000\n")
    unregister = ("unregister-controller", "--id", str(STALE_ID), "--config", str(short_timeouts))
    with ThreadPoolExecutor(max_workers=1) as pool:
        with running(node_id=REHEARSAL_ID, behaviour="vanilla", **options) as rehearsal:
            rehearsal.hold_commits()
            tool_run = pool.submit(tools.cluster, *unregister, "--bootstrap-controller", rehearsal.bootstrap)
            wait_until(lambda: tool_run.done() or _received_unregister(rehearsal), "the tool has sent its request")
            assert not tool_run.done(), tool_run.result().stderr
        return tool_run.result().returncode


def test_tool_fails_without_contacting_the_original_cluster(kafka_tools, tmp_path, original):
    exit_code = stop_rehearsal_during_unregister(kafka_tools, tmp_path, from_=tmp_path / "original")

    assert exit_code == 1
    assert original.received == []
    assert STALE_ID in original.registrations


def test_tool_fails_without_contacting_the_original_cluster_of_a_resumed_rehearsal(kafka_tools, tmp_path, original):
    with running(from_=tmp_path / "original", data_dir=tmp_path / "copy", node_id=REHEARSAL_ID, behaviour="vanilla"):
        pass  # The first start writes the copy.

    exit_code = stop_rehearsal_during_unregister(kafka_tools, tmp_path, data_dir=tmp_path / "copy")

    assert exit_code == 1
    assert original.received == []
    assert STALE_ID in original.registrations
