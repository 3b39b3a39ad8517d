"""The clients' reproductions in docs/dev/upstream-defects.md show their defects on a real node."""

import os
import subprocess
import sys

import pytest

from mockcontroller.real_kafka.quorum_member import OF_ONE_BROKER
from tests.everyfault.long_forms.services.catalog import SERVICES
from tests.support.clients.installation import DRIVERS_DIRECTORY, install_python_packages
from tests.support.programs import require_program
from tests.support.real_kafka.nodes import RealBroker, RealCombined

DOCUMENTED_RELEASE = "4.4.0"
PROPERTIES = {**OF_ONE_BROKER, "max.incremental.fetch.session.cache.slots": "0"}
# Faust cannot import aiokafka 0.15, and with 0.12 it sends a version of CreateTopics that Kafka 4 lacks.
FAUST_PACKAGES = ["faust-streaming==0.15.3", "aiokafka==0.13.0"]
TELEGRAF_PACKAGE = "github.com/influxdata/telegraf/cmd/telegraf@v1.37.2"
TELEGRAF_TAGS = "custom,inputs.kafka_consumer,outputs.http,parsers.influx,serializers.influx"


@pytest.fixture(scope="module")
def node(kafka_tools):
    kafka_tools(DOCUMENTED_RELEASE)
    with RealCombined(DOCUMENTED_RELEASE, properties=PROPERTIES) as combined:
        yield combined


def run_program(*command, environment=None):
    """Return the lines that a command prints in the directory of the reproductions."""
    result = subprocess.run(
        command, cwd=DRIVERS_DIRECTORY, env=environment, stdout=subprocess.PIPE, text=True, check=True
    )
    return result.stdout.splitlines()


def run_with_packages(program, node, requirements, directory):
    """Return the lines that a reproduction prints with those Python packages."""
    packages = directory / "packages"
    install_python_packages(packages, requirements)
    command = [sys.executable, program, "--bootstrap-server", node.bootstrap_server]
    return run_program(*command, environment={**os.environ, "PYTHONPATH": str(packages)})


def test_java_producer_hangs_after_aborted_offsets(node):
    command = [node.tools.java, "-cp", node.tools.distribution.classpath, "AbortedOffsetsHang.java"]

    # Each attempt is a race.
    assert "the next transaction hangs" in run_program(*command, node.bootstrap_server)


def test_confluent_kafka_stalls_after_a_rejected_offset_fetch(node):
    assert run_program(sys.executable, "confluent_stall.py", "--bootstrap-server", node.bootstrap_server) == ["stalled"]


def test_only_the_old_confluent_kafka_skips_records_after_a_late_validation(kafka_tools, tmp_path):
    kafka_tools(DOCUMENTED_RELEASE)
    program = "confluent_skipped_records.py"
    with RealCombined(DOCUMENTED_RELEASE, properties=OF_ONE_BROKER) as first, RealBroker(first, first.node_id + 1):
        # Each attempt is a race, since the client's Metadata request may wait behind the held response.
        old_outputs = (run_with_packages(program, first, ["confluent-kafka==2.3.0"], tmp_path) for _ in range(5))
        assert ["polled offsets: [0, 4]"] in old_outputs

        lines = run_program(sys.executable, program, "--bootstrap-server", first.bootstrap_server)
        assert lines == ["polled offsets: [0, 1, 2, 3, 4]"]


def test_bytewax_succeeds_despite_a_rejected_write(node, tmp_path):
    (service,) = (service for service in SERVICES if service.name == "bytewax")

    lines = run_with_packages("bytewax_rejected_write.py", node, service.program.packages, tmp_path)

    assert lines == ["the dataflow has succeeded, and stored 2 of 3 records"]


def test_faust_commits_past_unacknowledged_first_records_and_a_single_later_one(node, tmp_path):
    lines = run_with_packages("faust_skipped_record.py", node, FAUST_PACKAGES, tmp_path)

    assert lines == [
        "not acknowledged: [0, 1], committed offset: 4",
        "not acknowledged: [1], committed offset: 4",
        "not acknowledged: [1, 2], committed offset: 1",
    ]


@pytest.mark.timeout(1800)
def test_telegraf_loses_the_waiting_records_before_a_bad_one(node, tmp_path):
    require_program("go")
    environment = {**os.environ, "GOBIN": str(tmp_path)}
    run_program("go", "install", "-tags", TELEGRAF_TAGS, TELEGRAF_PACKAGE, environment=environment)

    program = "telegraf_bad_record.py"
    lines = run_program(sys.executable, program, "--bootstrap-server", node.bootstrap_server, tmp_path / "telegraf")

    assert lines == [
        "bad record: committed offset during the outage: 11, delivered: [99]",
        f"control: committed offset during the outage: None, delivered: {[*range(10), 99]}",
    ]


@pytest.mark.parametrize(("manifest", "is_fetched"), [("defects.mod", "false"), ("go.mod", "true")])
def test_only_the_old_franz_go_stalls_without_a_fetch_session(node, manifest, is_fetched):
    require_program("go")

    lines = run_program("go", "run", "-C", "go", "-modfile", manifest, "./sessionless-fetch", node.bootstrap_server)

    assert lines == ["first record fetched: true", f"second record fetched: {is_fetched}"]
