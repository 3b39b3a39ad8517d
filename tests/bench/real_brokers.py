"""The start of ``--real-brokers 1`` beside that of a combined Kafka node, as wall time.

The combined node is formatted and started with the same JVM options and heap, but without a class archive.
"""

import os
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from kafkaproto.kraft.binaries.errors import KafkaUnavailable
from kafkaproto.kraft.binaries.java import java_environment
from mockcontroller.real_kafka.archive_writer import ArchiveWriter
from mockcontroller.real_kafka.class_archive import DISABLING_VARIABLE
from mockcontroller.real_kafka.main_classes import main_class
from mockcontroller.real_kafka.process import CLUSTER_ID, reserve_port
from mockcontroller.real_kafka.supervised_broker import SupervisedBroker
from mockcontroller.real_kafka.tools import KafkaTools
from tests.bench.rows import Row
from tests.bench.targets import Target
from tests.support.releases import NEWEST

PART = "real-brokers"
VERSION = NEWEST
COMBINED = "a combined node without an archive"
TARGETS = (
    Target(
        f"--real-brokers 1 against {COMBINED}",
        operation=PART,
        against=COMBINED,
        cases=("start",),
        aggregate=max,
        must=0.5,
        aim=None,
        at_most=True,
        part=PART,
    ),
)
_PAIRS = 9


def measure_rows():
    """Write the class archive, and yield the median times of alternating starts."""
    try:
        tools = KafkaTools(VERSION)
    except KafkaUnavailable as error:
        print(f"skipping the rows that need Kafka: {error}")
        return
    ArchiveWriter(tools).write()
    assert tools.class_archive.find(), f"no archive; see {tools.class_archive.failure_file}"
    with tempfile.TemporaryDirectory() as bytecode:
        # As in an installed package, the bytecode is written.
        env = {**os.environ, "PYTHONPYCACHEPREFIX": bytecode, "PYTHONDONTWRITEBYTECODE": ""}
        time_mock(env)
        pairs = [(time_mock(env), time_combined_node(tools)) for _ in range(_PAIRS)]
    mock_ms = statistics.median(mock for mock, _ in pairs)
    combined_ms = statistics.median(combined for _, combined in pairs)
    title = f"--real-brokers 1 to its ready line, median of {_PAIRS}"
    yield Row(title, "ms", mock_ms, combined_ms, against=COMBINED, case="start", operation=PART)


def time_mock(env):
    """Milliseconds from the start of the process to its ready line."""
    command = [sys.executable, "-m", "mockcontroller", "--listen", "127.0.0.1:0", "--real-brokers", "1"]
    start = time.perf_counter()
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, env=env) as mock:
        ready_line = mock.stdout.readline()
        seconds = time.perf_counter() - start
        mock.terminate()
    assert b"broker_logs" in ready_line, "the mock did not start"
    return seconds * 1000


def time_combined_node(tools):
    """Milliseconds from the start of the storage tool to the node's log line that it has started."""
    env = java_environment({DISABLING_VARIABLE: "1"})
    with tempfile.TemporaryDirectory() as directory:
        config = _write_config(Path(directory))
        format_arguments = "format", "--cluster-id", CLUSTER_ID, "--config", config
        format_command = tools.command(main_class("kafka-storage", VERSION), *format_arguments, env=env)
        main = main_class("kafka-server-start", VERSION)
        node_command = tools.command(main, config, heap_mb=SupervisedBroker.heap_mb, log_level="info", env=env)
        start = time.perf_counter()
        subprocess.run(format_command, env=env, capture_output=True, check=True)
        with subprocess.Popen(node_command, env=env, stderr=subprocess.PIPE) as node:
            started = any(b"Kafka Server started" in line for line in node.stderr)
            seconds = time.perf_counter() - start
            node.kill()
    assert started, "the combined node did not start"
    return seconds * 1000


def _write_config(directory):
    controller = f"127.0.0.1:{reserve_port()}"
    config = directory / "server.properties"
    config.write_text(
        "process.roles=broker,controller\n"
        "node.id=1\n"
        f"listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://{controller}\n"
        "controller.listener.names=CONTROLLER\n"
        f"controller.quorum.voters=1@{controller}\n"
        f"log.dirs={directory / 'data'}\n"
        # As for the mock's broker. The default takes longer to allocate.
        f"log.cleaner.dedupe.buffer.size={16 * 2**20}\n"
    )
    return str(config)
