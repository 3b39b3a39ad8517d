"""Measures how the mock's CPU time and memory grow with the size of the cluster that it has loaded.

A `Row` is one measurement, together with its baseline from the same benchmark run.
"""

import subprocess
import sys
import tempfile
from pathlib import Path

from kafkaproto import messages
from tests.bench import admin_requests, programs
from tests.bench.rows import Row
from tests.bench.server_process import start_mock
from tests.mock.handlers.acl_requests import ANY_CODES
from tests.support.child_time import read_child_cpu_seconds
from tests.support.large_cluster import build_registration, write_cluster

TINY_PARTITION_COUNT = 10
SMALL_PARTITION_COUNT = 20_000
LARGE_PARTITION_COUNT = 200_000
HUGE_PARTITION_COUNT = 1_000_000

# write_cluster registers the brokers 1 to BROKER_COUNT, and one controller that is not a voter.
BROKER_COUNT = 30
JOINING_BROKER_ID = 1
LEAVING_BROKER_ID = BROKER_COUNT
LEAVING_BROKER_EPOCH = LEAVING_BROKER_ID
STALE_CONTROLLER_ID = 9990

OFFSET_BEYOND_LOG_END = 2**40


def measure_rows():
    """Yield the rows against kfake (franz-go's mock broker), and then those for generated clusters of four sizes."""
    with tempfile.TemporaryDirectory() as root:
        if kfake := programs.build_kfake(Path(root)):
            yield from admin_requests.compare_with_kfake(kfake)
        tiny_directory = write_cluster(Path(root, "tiny"), TINY_PARTITION_COUNT, BROKER_COUNT)
        small_directory = write_cluster(Path(root, "small"), SMALL_PARTITION_COUNT, BROKER_COUNT)
        large_directory = write_cluster(Path(root, "large"), LARGE_PARTITION_COUNT, BROKER_COUNT)
        huge_directory = write_cluster(Path(root, "huge"), HUGE_PARTITION_COUNT, BROKER_COUNT)
        yield from _measure_large_cluster(large_directory, small_directory)
        yield _compare_every_fault(small_directory, tiny_directory)
        yield _measure_peak_memory(huge_directory)


def _measure_large_cluster(large_directory, small_directory):
    """Yield the rows that compare a large cluster with a small one, and with its own loading time."""
    with start_mock("--from", large_directory) as plain_mock:
        loading_ms = plain_mock.startup_cpu_ms

    options = ["--authorizer", "standard", "--super-users", "User:ANONYMOUS", "--control", "127.0.0.1:0"]
    with (
        start_mock(*options, "--from", large_directory) as large_mock,
        start_mock(*options, "--from", small_directory) as small_mock,
    ):
        comparison = admin_requests.Comparison(
            mock=large_mock, baseline=small_mock, baseline_name=f"{SMALL_PARTITION_COUNT:,} partitions"
        )
        yield from admin_requests.measure_size_independent_requests(comparison)
        state_ms = large_mock.measure_cpu_ms(lambda: large_mock.call_control_api("state"))
        yield _build_time_row("GET /state", own_ms=state_ms, baseline_ms=loading_ms, against="loading", case="state")
        yield from _measure_waits(large_mock, loading_ms=loading_ms)


def _measure_waits(mock, *, loading_ms):
    """Yield how long each expensive operation blocks another client."""
    all_acls = messages.DescribeAclsRequest(
        **ANY_CODES, resource_name_filter=None, principal_filter=None, host_filter=None
    )
    with mock.connect_to_broker() as client, mock.connect_to_controller() as controller_client:
        # Client.frame sends a request, and leaves the response undecoded.
        jobs = {
            "Metadata of all topics": lambda: client.frame(messages.MetadataRequest(topics=None), version=12),
            "DescribeAcls of all": lambda: client.frame(all_acls, version=3),
            "ElectLeaders of all": lambda: client.frame(messages.ElectLeadersRequest(topic_partitions=None), version=2),
            "GET /state": lambda: mock.call_control_api("state"),
            "GET /upgrade": lambda: mock.call_control_api("upgrade"),
            "a fork": lambda: mock.call_control_api("fork", body=b"{}"),
            "one broker leaving": lambda: _leave_as_broker(controller_client),
            "a broker joining, which fences the others": lambda: _join_as_broker(controller_client),
            "GET /records": lambda: mock.call_control_api("records?type=RegisterBrokerRecord"),
        }
        for name, job in jobs.items():
            title = f"longest wait during {name}"
            wait_ms = mock.measure_longest_wait_ms(job)
            yield _build_time_row(title, own_ms=wait_ms, baseline_ms=loading_ms, against="loading", case="wait")


def _leave_as_broker(client):
    """Fence a broker. UnregisterBroker would be rejected, since it may change only 10,000 partitions."""
    heartbeat = messages.BrokerHeartbeatRequest(
        broker_id=LEAVING_BROKER_ID, broker_epoch=LEAVING_BROKER_EPOCH, want_fence=True
    )
    response = client.send(heartbeat, version=1)
    assert not response.error_code
    assert response.is_fenced


def _join_as_broker(client):
    """Register a broker, and unfence it by reporting that it has caught up."""
    epoch = client.send(build_registration(JOINING_BROKER_ID), version=4).broker_epoch
    heartbeat = messages.BrokerHeartbeatRequest(
        broker_id=JOINING_BROKER_ID, broker_epoch=epoch, current_metadata_offset=OFFSET_BEYOND_LOG_END
    )
    response = client.send(heartbeat, version=1)
    assert not response.is_fenced


def _compare_every_fault(small_directory, tiny_directory):
    return _build_time_row(
        f"every-fault at {SMALL_PARTITION_COUNT:,} partitions",
        own_ms=_time_every_fault(small_directory),
        baseline_ms=_time_every_fault(tiny_directory),
        against=f"{TINY_PARTITION_COUNT} partitions",
        case="every-fault",
    )


def _time_every_fault(directory):
    """Return the CPU time in ms of ``every-fault``, including the client that it runs per fault."""
    program = Path(sys.executable).with_name("kafka-cluster")
    client = [program, "unregister-controller", "--id", str(STALE_CONTROLLER_ID), "-C", "{bootstrap_controller}"]
    command = [Path(sys.executable).with_name("every-fault"), "--from", directory, "--", *client]
    before = read_child_cpu_seconds()
    subprocess.run(command, stdout=subprocess.DEVNULL, check=True)
    return (read_child_cpu_seconds() - before) * 1000


def _measure_peak_memory(huge_directory):
    with start_mock("--from", huge_directory) as mock:
        peak_mb = mock.read_peak_memory_mb()
    title = f"peak memory for {HUGE_PARTITION_COUNT:,} partitions"
    return Row(title, unit="MB", own=peak_mb, yardstick=1000, against="1 GB", case="memory", operation="scale")


def _build_time_row(title, *, own_ms, baseline_ms, against, case):
    return Row(title, unit="ms", own=own_ms, yardstick=baseline_ms, against=against, case=case, operation="scale")
