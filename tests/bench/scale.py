"""The mock at production size, and its everyday admin requests beside kfake's. Times are the server's CPU time."""

import itertools
import json
import subprocess
import sys
import tempfile
import threading
import time
import urllib.request
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from typing import NamedTuple

from kafkaproto import Message, messages
from kafkaproto.constants import ConfigResourceType
from kafkaproto.messages.create_partitions_request import CreatePartitionsTopic
from kafkaproto.messages.create_topics_request import CreatableTopic
from kafkaproto.messages.describe_configs_request import DescribeConfigsResource
from kafkaproto.protocol.addresses import Address
from kafkaproto.protocol.error_fields import errors_of
from tests.bench import programs
from tests.bench.rows import Row
from tests.bench.timing import read_child_cpu_seconds
from tests.large_cluster import build_registration, write_cluster
from tests.unit.handlers.acl_requests import ANY_CODES
from tests.unit.storage.client import Client


class Request(NamedTuple):
    body: Message
    version: int


MOCK_COMMAND = [sys.executable, "-m", "mockcontroller"]
SERVER_COMMAND = [*MOCK_COMMAND, "--listen", "127.0.0.1:0", "--broker-listen", "127.0.0.1:0"]
ALL_TOPICS = Request(messages.MetadataRequest(topics=None), version=12)
NEW_TOPIC_NAMES = (f"new-{number}" for number in itertools.count())
ROUNDS = 7
REQUESTS_PER_ROUND = 20


class Server:
    """A server process whose CPU time is measured."""

    def __init__(self, process):
        self.pid = process.pid
        self.ready = json.loads(process.stdout.readline())
        self.start_ms = self.read_cpu_ms()

    def read_cpu_ms(self):
        # Linux's clock id for the CPU time of another process.
        return time.clock_gettime(~self.pid << 3 | 2) * 1000

    def connect(self, listener="bootstrap_server"):
        # kfake reports only one address.
        address = self.ready.get(listener, self.ready["bootstrap_controller"])
        client = Client(Address.parse(address).port)
        # The test client's own timeout is meant for small clusters.
        client._socket.settimeout(300)
        return client

    def call_control_api(self, path, body=None):
        """Send a request to the control API, and discard the response."""
        url = f"{self.ready['control']}/clusters/1/{path}"
        request = urllib.request.Request(url, body, {"Content-Type": "application/json"})
        with urllib.request.urlopen(request) as response:
            while response.read(1 << 20):
                pass

    def measure_cpu_ms(self, job):
        before = self.read_cpu_ms()
        job()
        return self.read_cpu_ms() - before

    def measure_wait(self, job):
        """The most CPU time that the server spends during one request of another client."""
        waits = []
        finished = threading.Event()

        def probe():
            with self.connect("bootstrap_controller") as client:
                while not waits or not finished.wait(0.001):
                    waits.append(self.measure_cpu_ms(lambda: client.frame(messages.ApiVersionsRequest(), version=0)))

        thread = threading.Thread(target=probe)
        thread.start()
        try:
            job()
        finally:
            finished.set()
            thread.join()
        return max(waits)


@contextmanager
def serve(*command):
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as process:
        try:
            yield Server(process)
        finally:
            process.kill()


def build_create_topics(*names):
    """Build a request for these topics, or for one with an unused name."""
    names = names or (next(NEW_TOPIC_NAMES),)
    topics = [CreatableTopic(name=name, num_partitions=3, replication_factor=1) for name in names]
    return Request(messages.CreateTopicsRequest(topics=topics), version=7)


def build_describe_configs(*names):
    resources = [
        DescribeConfigsResource(resource_type=ConfigResourceType.TOPIC, resource_name=name, configuration_keys=None)
        for name in names
    ]
    return Request(messages.DescribeConfigsRequest(resources=resources), version=4)


def build_time_row(title, *, own_ms, baseline_ms, against, case):
    return Row(title, unit="ms", own=own_ms, yardstick=baseline_ms, against=against, case=case, operation="scale")


def compare(case, servers, against, *build_requests):
    """Time two servers in alternating rounds, and keep the best. Each builder returns a request and its version."""

    def send(client):
        for build_request in build_requests * REQUESTS_PER_ROUND:
            client.frame(*build_request())

    server, baseline = servers
    server_ms = []
    baseline_ms = []
    with server.connect() as server_client, baseline.connect() as baseline_client:
        for client, build_request in itertools.product((server_client, baseline_client), build_requests):
            assert not errors_of(client.ask(*build_request()))
        for _ in range(ROUNDS):
            server_ms.append(server.measure_cpu_ms(partial(send, server_client)) / REQUESTS_PER_ROUND)
            baseline_ms.append(baseline.measure_cpu_ms(partial(send, baseline_client)) / REQUESTS_PER_ROUND)
    return build_time_row(case, own_ms=min(server_ms), baseline_ms=min(baseline_ms), against=against, case=case)


def compare_with_kfake(kfake):
    """Yield a row for each everyday admin request, on clusters of 1,000 topics."""
    names = [f"topic-{number}" for number in range(1000)]
    unchanged = iter(names)

    def change_topic():
        topic = CreatePartitionsTopic(name=next(unchanged), count=4, assignments=None)
        return Request(messages.CreatePartitionsRequest(topics=[topic], timeout_ms=1000), version=3)

    with serve(*SERVER_COMMAND) as mock, serve(kfake) as peer:
        servers = mock, peer
        for server in servers:
            with server.connect() as client:
                client.ask(*build_create_topics(*names))
        yield compare("Metadata, 1,000 topics", servers, "kfake", lambda: ALL_TOPICS)
        yield compare("a topic change and Metadata", servers, "kfake", change_topic, lambda: ALL_TOPICS)
        yield compare("DescribeConfigs", servers, "kfake", lambda: build_describe_configs(next(unchanged)))
        yield compare("CreateTopics", servers, "kfake", build_create_topics)


def compare_sizes(small, large):
    """Yield the rows that compare a large cluster with a small one, and with its own loading time."""
    authorizer_options = ["--authorizer", "standard", "--super-users", "User:ANONYMOUS"]
    command = [*SERVER_COMMAND, *authorizer_options, "--control", "127.0.0.1:0", "--from"]
    with (
        serve(*command, large) as mock,
        serve(*command, small) as smaller,
        serve(*SERVER_COMMAND, "--from", large) as without_authorizer,
    ):
        builders = {
            "CreateTopics": build_create_topics,
            "DescribeTopicPartitions": lambda: Request(messages.DescribeTopicPartitionsRequest(), version=0),
            "ListPartitionReassignments": lambda: Request(messages.ListPartitionReassignmentsRequest(), version=0),
        }
        for case, build_request in builders.items():
            yield compare(case, (mock, smaller), "20,000 partitions", build_request)
        loading_ms = without_authorizer.start_ms
        state_ms = mock.measure_cpu_ms(lambda: mock.call_control_api("state"))
        yield build_time_row("GET /state", own_ms=state_ms, baseline_ms=loading_ms, against="loading", case="state")
        yield from measure_waits(mock, loading_ms=loading_ms)


def join_as_broker(client):
    """Register broker 1, and unfence it by reporting an offset beyond the end of the log."""
    epoch = client.ask(build_registration(1), version=4).broker_epoch
    heartbeat = messages.BrokerHeartbeatRequest(broker_id=1, broker_epoch=epoch, current_metadata_offset=1 << 40)
    assert not client.ask(heartbeat, version=1).is_fenced


def measure_waits(mock, *, loading_ms):
    """Yield how long each expensive operation blocks another client."""
    all_acls = messages.DescribeAclsRequest(
        **ANY_CODES, resource_name_filter=None, principal_filter=None, host_filter=None
    )
    with mock.connect() as client, mock.connect("bootstrap_controller") as broker:
        jobs = {
            "Metadata of all topics": lambda: client.frame(*ALL_TOPICS),
            "DescribeAcls of all": lambda: client.frame(all_acls, version=3),
            "ElectLeaders of all": lambda: client.frame(messages.ElectLeadersRequest(topic_partitions=None), version=2),
            "GET /state": lambda: mock.call_control_api("state"),
            "GET /upgrade": lambda: mock.call_control_api("upgrade"),
            "a fork": lambda: mock.call_control_api("fork", b"{}"),
            "one broker leaving": lambda: client.frame(messages.UnregisterBrokerRequest(broker_id=30), version=0),
            "a broker joining, which fences the others": lambda: join_as_broker(broker),
            "GET /records": lambda: mock.call_control_api("records?type=RegisterBrokerRecord"),
        }
        for name, job in jobs.items():
            title = f"longest wait during {name}"
            wait_ms = mock.measure_wait(job)
            yield build_time_row(title, own_ms=wait_ms, baseline_ms=loading_ms, against="loading", case="wait")


def measure_every_fault(directory):
    """CPU time of the command and its clients, in ms."""
    program = Path(sys.executable).with_name("kafka-cluster")
    client = [program, "unregister-controller", "--id", "9990", "-C", "{bootstrap_controller}"]
    before = read_child_cpu_seconds()
    command = [*MOCK_COMMAND, "every-fault", "--from", directory, "--", *client]
    subprocess.run(command, stdout=subprocess.DEVNULL, check=True)
    return (read_child_cpu_seconds() - before) * 1000


def read_peak_memory_kb(pid):
    status = Path(f"/proc/{pid}/status").read_text()
    _, _, after_label = status.partition("VmHWM:")
    return int(after_label.split()[0])


def compare_every_fault(*, small, tiny):
    small_ms = measure_every_fault(small)
    tiny_ms = measure_every_fault(tiny)
    title = "every-fault at 20,000 partitions"
    return build_time_row(title, own_ms=small_ms, baseline_ms=tiny_ms, against="10 partitions", case="every-fault")


def measure_peak_memory(directory):
    with serve(*SERVER_COMMAND, "--from", directory) as mock:
        peak_mb = read_peak_memory_kb(mock.pid) * 1024 / 1e6
    title = "peak memory for 1,000,000 partitions"
    return Row(title, unit="MB", own=peak_mb, yardstick=1000, against="1 GB", case="memory", operation="scale")


def measure_rows():
    """Generate clusters of four sizes, and yield all rows of this part."""
    with tempfile.TemporaryDirectory() as root:
        if kfake := programs.build_kfake(Path(root)):
            yield from compare_with_kfake(kfake)
        tiny, small, large, huge = (write_cluster(Path(root, str(size)), size) for size in (10, 20_000, 200_000, 10**6))
        yield from compare_sizes(small, large)
        yield compare_every_fault(small=small, tiny=tiny)
        yield measure_peak_memory(huge)
