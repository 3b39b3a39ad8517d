"""Runs client libraries' own integration suites with --real-brokers, through its proxy, and on real Kafka.

``make soak AREA=mock`` fails if a test passes on real Kafka, but not in both other setups.
The suites are downloaded into build/suites, which also gets their logs.
"""

import json
import subprocess
import sys
from collections import Counter
from contextlib import contextmanager
from functools import partial

from kafkaproto.client.blocking import AdminClient
from kafkaproto.messages import (
    DescribeGroupsRequest,
    DescribeGroupsResponse,
    FindCoordinatorRequest,
    FindCoordinatorResponse,
)
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.real_kafka.process import reserve_port
from mockcontroller.real_kafka.quorum_member import OF_ONE_BROKER as SINGLE_BROKER_PROPERTIES
from tests.mock.clients.library_suites import BUILD_DIR, FranzGo, KafkaPython
from tests.support.real_kafka.nodes import RealBroker, RealController, wait_until
from tests.support.releases import NEWEST

SUITES = {"kafka-python": KafkaPython, "franz-go": FranzGo}
MAX_ATTEMPTS = 3
DEFAULT_PARTITION_COUNT = 4
# kafka-python's tests assume this id and these properties.
BROKER_ID = 0
BROKER_PROPERTIES = {"node.id": str(BROKER_ID), "group.min.session.timeout.ms": "1000"}
# By the key type of FindCoordinator. The last has the form of a share partition.
COORDINATOR_KEYS = {0: "any", 1: "any", 2: f"any:{'A' * 22}:0"}


@contextmanager
def start_mock(*options):
    """Yield the address of a real broker whose controller is the mock."""
    command = [
        sys.executable,
        "-m",
        "mockcontroller",
        "--listen=127.0.0.1:0",
        "--real-brokers=1",
        f"--num-partitions={DEFAULT_PARTITION_COUNT}",
        "--authorizer=standard",
        "--super-users=User:ANONYMOUS",
        "--end-with-stdin",
        "--log-level=warning",
        *(f"--real-broker-property={name}={value}" for name, value in BROKER_PROPERTIES.items()),
        *options,
    ]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as mock:
        yield json.loads(mock.stdout.readline())["bootstrap_server"]


@contextmanager
def start_proxy():
    """Yield the address of the mock's proxy in front of such a broker."""
    address = f"127.0.0.1:{reserve_port()}"
    with start_mock("--proxy-brokers", f"--broker-listen={address}") as server:
        assert server == address
        yield address


@contextmanager
def start_kafka():
    """Yield the address of a real broker with a real controller, configured like those of ``start_mock``."""
    shared_properties = {
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users": "User:ANONYMOUS",
        "num.partitions": str(DEFAULT_PARTITION_COUNT),
    }
    with RealController(NEWEST, properties=shared_properties) as controller:
        port = reserve_port()
        properties = {
            **SINGLE_BROKER_PROPERTIES,
            **shared_properties,
            **BROKER_PROPERTIES,
            "advertised.listeners": f"PLAINTEXT://127.0.0.1:{port}",
        }
        with RealBroker(controller, node_id=BROKER_ID, properties=properties, port=port) as broker:
            yield broker.bootstrap


def prepare_coordinators(server):
    """Wait until the coordinators' topics exist, and the group coordinator has loaded.

    The suites expect a cluster that has been in use. On a new one, TestShareGroupOffsetsAdmin fails on Kafka too.
    """
    with AdminClient(bootstrap_servers=server) as admin:
        # A broker applies metadata in order, so the group coordinator's topic comes last.
        for key_type, key in reversed(COORDINATOR_KEYS.items()):
            wait_until(partial(has_coordinator, admin, key_type, key), f"a coordinator of key type {key_type}")
        wait_until(partial(has_loaded_groups, admin), "the loading of the group coordinator")


def has_coordinator(admin, key_type, key):
    request = FindCoordinatorRequest(key_type=key_type, coordinator_keys=[key])
    (coordinator,) = admin.request(request, FindCoordinatorResponse).coordinators
    return coordinator.error_code == ErrorCode.NONE


def has_loaded_groups(admin):
    """Ask for so many groups that each partition of the coordinator's topic has one."""
    request = DescribeGroupsRequest(groups=[str(number) for number in range(1_000)])
    groups = admin.request(request, DescribeGroupsResponse).groups
    return all(group.error_code == ErrorCode.GROUP_ID_NOT_FOUND for group in groups)


def run_with_retries(suite, start_cluster, label):
    """Run a suite, and return the names of the tests that pass.

    Some tests depend on timing and leave state behind, so failures are retried on a new cluster.
    """
    results = {}
    tests = suite.TESTS
    for attempt in range(1, MAX_ATTEMPTS + 1):
        with start_cluster() as server:
            prepare_coordinators(server)
            results |= suite.run(server, tests, BUILD_DIR / f"{label}-{attempt}.log")
        tests = [name for name, result in results.items() if result == "fail"]
        counts = ", ".join(f"{count} {result}" for result, count in Counter(results.values()).items())
        print(f"{label}, attempt {attempt}: {counts}", *tests, sep="\n  ")
        if not tests:
            break
    return {name for name, result in results.items() if result == "pass"}


def compare_setups(name):
    """Install a suite, run it in each setup, and return the problems as lines of text."""
    BUILD_DIR.mkdir(parents=True, exist_ok=True)
    suite = SUITES[name]()
    suite.install()
    problems = []
    passing_on_kafka = run_with_retries(suite, start_kafka, label=f"{name}-kafka")
    for setup, start_cluster in (("mock", start_mock), ("proxy", start_proxy)):
        passing = run_with_retries(suite, start_cluster, label=f"{name}-{setup}")
        missing = sorted(passing_on_kafka - passing)
        problems += [f"{name}: passes on real Kafka, but not with the {setup}: {test}" for test in missing]
    if not passing_on_kafka:
        problems.append(f"{name}: nothing passes on real Kafka; see {BUILD_DIR}")
    return problems
