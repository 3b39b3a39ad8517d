"""The limit of 10,000 records for one request. ``tests/interop/differential`` sends the same cases to real Kafka."""

import json
import subprocess
import sys
from contextlib import closing

import pytest

from kafkaproto.messages import CreatePartitionsRequest
from kafkaproto.messages.create_partitions_request import CreatePartitionsTopic
from kafkaproto.protocol.addresses import Address
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller import running
from tests.support.differential import record_limit_cases as cases
from tests.support.differential.side import Side
from tests.support.real_kafka.nodes import CLUSTER_ID

ADDRESS_SPACE_KB = 2_000_000
WITH_LASTING_BROKERS = {"broker_listen": "127.0.0.1:0", "broker_session_timeout_ms": 3_600_000}


def connect(address):
    return closing(Side("mock", *Address.parse(address)))


def check_case(case, release, listener):
    with (
        running(release=release, cluster_id=CLUSTER_ID, **WITH_LASTING_BROKERS) as mock,
        connect(mock.bootstrap) as controller,
        connect(mock.bootstrap_server) as broker,
    ):
        cases.register_brokers(controller)
        for exchange in case(release):
            exchange.check(broker if listener == "broker" else controller)


@pytest.mark.extended
@pytest.mark.parametrize("case", cases.CASES)
def test_a_request_gets_the_errors_of_kafka(case):
    check_case(case, "4.4", "controller")


@pytest.mark.extended
def test_a_broker_passes_on_the_errors():
    check_case(cases.create_topics_counts_topics_and_partitions, "4.4", "broker")


def test_a_release_without_eligible_leader_replicas_has_room_for_one_more_partition():
    check_case(cases.create_topics_counts_configs, "3.9", "controller")


def test_an_older_release_adds_the_partitions_that_fit_and_logs_the_cause(caplog):
    check_case(cases.create_partitions_counts_new_partitions, "4.3", "controller")
    assert "needs more than 10000 records" in caplog.text


@pytest.mark.extended
@pytest.mark.skipif(sys.platform != "linux", reason="only Linux enforces a limit on the address space")
@pytest.mark.parametrize(
    ("release", "error"), [("4.4", ErrorCode.POLICY_VIOLATION), ("4.3", ErrorCode.UNKNOWN_SERVER_ERROR)]
)
def test_two_billion_partitions_get_an_error_within_limited_memory(release, error):
    limit_memory = ["sh", "-c", f'ulimit -v {ADDRESS_SPACE_KB} && exec "$@"', "sh"]
    options = ["--listen=127.0.0.1:0", "--broker-listen=127.0.0.1:0", "--topic=orders", f"--release={release}"]
    command = [*limit_memory, sys.executable, "-m", "mockcontroller", *options]
    topic = CreatePartitionsTopic(name="orders", count=2_000_000_000, assignments=None)
    request = CreatePartitionsRequest(topics=[topic], timeout_ms=30_000)

    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as process:
        try:
            ready = json.loads(process.stdout.readline())
            with connect(ready["bootstrap_server"]) as side:
                cases.Exchange("two billion", request, {error: 1}).check(side)
        finally:
            process.terminate()
        # A handler that runs out of memory responds with UNKNOWN_SERVER_ERROR too.
        assert "MemoryError" not in process.stderr.read()
