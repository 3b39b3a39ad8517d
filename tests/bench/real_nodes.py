"""The start of three real controllers and a broker, by ``--real-nodes`` and as Kafka's scripts do it, as wall time.

The jars from Maven have no scripts, so the baseline runs Java with the options of ``kafka-storage.sh`` and
``kafka-server-start.sh``. It formats all nodes at once, and then starts all at once.
"""

import os
import statistics
import subprocess
import sys
import tempfile
import time
from contextlib import ExitStack
from pathlib import Path

from javaproperties import dumps

from kafkaproto.kraft.binaries.errors import KafkaUnavailable
from kafkaproto.kraft.binaries.java import java_environment
from mockcontroller.real_kafka.archive_writer import ArchiveWriter
from mockcontroller.real_kafka.main_classes import main_class
from mockcontroller.real_kafka.process import CLUSTER_ID, random_uuid, reserve_port
from mockcontroller.real_kafka.tools import KafkaTools
from tests.bench.rows import Row
from tests.bench.targets import Target
from tests.support.real_kafka.nodes import wait_until
from tests.support.releases import NEWEST

PART = "real-nodes"
SCRIPTS = "Kafka's scripts"
TARGETS = (Target.limit_ratio(PART, "start", against=SCRIPTS, must=1.0, aim=0.5),)
_ROLES = {1: "controller", 2: "controller", 3: "controller", 11: "broker"}
_PAIRS = 5
_SCRIPT_OPTIONS = (
    "-server -XX:+UseG1GC -XX:MaxGCPauseMillis=20 -XX:InitiatingHeapOccupancyPercent=35 "
    "-XX:+ExplicitGCInvokesConcurrent -XX:MaxInlineLevel=15 -Djava.awt.headless=true"
)


def measure_rows():
    """Write the class archive, and yield the median times of alternating starts."""
    try:
        tools = KafkaTools(NEWEST)
    except KafkaUnavailable as error:
        print(f"skipping the rows that need Kafka: {error}")
        return
    ArchiveWriter(tools).write()
    with tempfile.TemporaryDirectory() as bytecode:
        # As in an installed package, the bytecode is written.
        env = {**os.environ, "PYTHONPYCACHEPREFIX": bytecode, "PYTHONDONTWRITEBYTECODE": ""}
        time_real_nodes(env)
        pairs = [(time_real_nodes(env), time_scripts(tools)) for _ in range(_PAIRS)]
    ours_ms, scripts_ms = map(statistics.median, zip(*pairs, strict=True))
    title = f"three real controllers and a broker to the ready line, median of {_PAIRS}"
    yield Row(title, "ms", ours_ms, scripts_ms, against=SCRIPTS, case="start", operation=PART)


def time_real_nodes(env):
    """Milliseconds from the start of the process to its ready line."""
    nodes = ",".join(f"{node_id}={NEWEST}/roles={role}" for node_id, role in _ROLES.items())
    command = [sys.executable, "-m", "mockcontroller", "--listen", "127.0.0.1:0", "--real-nodes", "--nodes", nodes]
    start = time.perf_counter()
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, env=env) as mock:
        ready_line = mock.stdout.readline()
        seconds = time.perf_counter() - start
        mock.terminate()
    assert b"real_nodes" in ready_line, "the nodes did not start"
    return seconds * 1000


def time_scripts(tools):
    """Milliseconds from the start of the storage tools until each node has logged that it has started."""
    ports = {node_id: reserve_port() for node_id in _ROLES}
    voters = {node_id: f"127.0.0.1:{ports[node_id]}" for node_id, role in _ROLES.items() if role == "controller"}
    initial_controllers = ",".join(f"{node_id}@{address}:{random_uuid()}" for node_id, address in voters.items())

    def run(script, heap, arguments, log):
        java = [tools.java, *heap.split(), *_SCRIPT_OPTIONS.split(), "-cp", tools.distribution.classpath]
        with log.open("ab") as output:
            command = [*java, main_class(script, NEWEST), *arguments]
            return subprocess.Popen(command, env=java_environment(), stdout=output, stderr=output)

    with tempfile.TemporaryDirectory() as directory, ExitStack() as stack:
        configs = {node_id: _write_config(Path(directory), node_id, ports[node_id], voters) for node_id in _ROLES}
        logs = {node_id: config.with_suffix(".log") for node_id, config in configs.items()}
        start = time.perf_counter()
        storage_tools = []
        for node_id, config in configs.items():
            quorum = ["--initial-controllers", initial_controllers] if node_id in voters else []
            arguments = ["format", "--cluster-id", CLUSTER_ID, "--config", config, *quorum]
            storage_tools.append(run("kafka-storage", "-Xmx256M", arguments, logs[node_id]))
        assert [tool.wait() for tool in storage_tools] == [0] * len(_ROLES)

        for node_id, config in configs.items():
            node = stack.enter_context(run("kafka-server-start", "-Xmx1G -Xms1G", [config], logs[node_id]))
            stack.callback(node.kill)
        wait_until(
            lambda: all(b"Kafka Server started" in log.read_bytes() for log in logs.values()), "all have started"
        )
        return (time.perf_counter() - start) * 1000


def _write_config(directory, node_id, port, voters):
    config = directory / f"{node_id}.properties"
    properties = {
        "process.roles": _ROLES[node_id],
        "node.id": str(node_id),
        "listeners": f"{'CONTROLLER' if node_id in voters else 'PLAINTEXT'}://127.0.0.1:{port}",
        "controller.listener.names": "CONTROLLER",
        "controller.quorum.bootstrap.servers": ",".join(voters.values()),
        "log.dirs": str(directory / str(node_id)),
    }
    config.write_text(dumps(properties))
    return config
