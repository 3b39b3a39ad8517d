"""Tests ``real-kafka VERSION controller`` without ``--bootstrap-controller`` (docs/guides/testing/confirming.md)."""

import json
import subprocess
import sys
from contextlib import contextmanager

from kafkaproto.client.blocking import AdminClient
from tests.support.docs.console import Session
from tests.support.docs.pages import Reader
from tests.support.paths import ROOT
from tests.support.real_kafka.nodes import reserve_port, wait_until
from tests.support.releases import NEWEST

LAST_STATIC_VERSION = "3.8.1"


@contextmanager
def running_node(*arguments):
    """Run the command, yield its ready line, and check that a signal ends it cleanly."""
    command = [sys.executable, "-m", "mockcontroller.command.real_kafka", *map(str, arguments)]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
        try:
            yield json.loads(process.stdout.readline())
        finally:
            process.terminate()
    assert process.returncode == 0


def describe_quorum(ready):
    with AdminClient(bootstrap_controllers=ready["bootstrap_controller"]) as admin:
        return admin.describe_metadata_quorum()


def test_documented_examples_work(kafka_tools, tmp_path):
    kafka_tools(NEWEST)  # Skips the test if this release cannot run.
    with Session(tmp_path) as session:
        Reader(tmp_path, session).read((ROOT / "docs/guides/testing/confirming.md").read_text("utf-8"))


def test_a_further_controller_becomes_a_voter_with_the_config_of_its_ready_line(kafka_tools):
    kafka_tools(NEWEST)  # Skips the test if this release cannot run.
    with (
        running_node(NEWEST, "controller") as first,
        running_node(NEWEST, "controller", "-C", first["bootstrap_controller"]) as second,
    ):
        tool = [sys.executable, "-m", "mockcontroller.command.real_kafka", NEWEST, "kafka-metadata-quorum"]
        options = ["--bootstrap-controller", first["bootstrap_controller"], "--command-config", second["config"]]
        subprocess.run([*tool, *options, "add-controller"], check=True)

        assert second["cluster_id"] == first["cluster_id"]
        assert {voter.replica_id for voter in describe_quorum(first).voters} == {3000, 3001}


def test_a_second_start_resumes_the_quorum_at_its_port_or_at_a_given_one(kafka_tools, tmp_path):
    kafka_tools(NEWEST)  # Skips the test if this release cannot run.
    arguments = (NEWEST, "controller", "--data-dir", tmp_path / "data")
    with running_node(*arguments, "--node-id", 7) as first:
        first_epoch = describe_quorum(first).leader_epoch

    with running_node(*arguments) as second:
        for name in ("node_id", "cluster_id", "bootstrap_controller"):
            assert second[name] == first[name]
        assert describe_quorum(second).leader_epoch > first_epoch

    port = reserve_port()
    with running_node(*arguments, "--port", port) as moved:
        assert moved["bootstrap_controller"] == f"127.0.0.1:{port}"
        wait_until(lambda: describe_quorum(moved).endpoints[7][0].port == port, "the voter has its new port")


def test_a_broker_joins_the_static_quorum_of_an_older_release(kafka_tools):
    kafka_tools(LAST_STATIC_VERSION)  # Skips the test if this release cannot run.
    with (
        running_node(LAST_STATIC_VERSION, "controller") as controller,
        running_node(LAST_STATIC_VERSION, "broker", "-C", controller["bootstrap_controller"]) as broker,
    ):
        assert broker["cluster_id"] == controller["cluster_id"]
        assert broker["bootstrap_controller"] == controller["bootstrap_controller"]
