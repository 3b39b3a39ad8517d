"""Ready lines, logs and exit codes of the commands that serve until a signal. Each runs in its own process."""

import json
import os
import socket
import subprocess
import sys
from contextlib import contextmanager
from pathlib import Path

from tests.compatibility.commands import CLUSTER_ID, FRAME, split_command
from tests.compatibility.recordings import mask
from tests.support.paths import ROOT

TIMEOUT_S = 60
UNSTABLE_KEYS = ("time", "broker_epoch", "ca_file", "client_properties")


@contextmanager
def start_process(line, variables):
    """Yield a process that runs the command line, and kill it afterwards."""
    entry_point, arguments = split_command(line, variables)
    module, function = entry_point.split(":")
    program = f"import sys, {module}; sys.exit({module}.{function}())"
    environment = os.environ | {
        "PYTHONPATH": f"{ROOT}{os.pathsep}{ROOT / 'server'}",
        # Without Java and Maven, real-kafka fails before any download.
        "PATH": "",
        "JAVA_HOME": str(Path.cwd()),
    }
    command = [sys.executable, "-c", program, *arguments]
    with subprocess.Popen(
        command, env=environment, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True
    ) as process:
        try:
            yield process
        finally:
            process.kill()


@contextmanager
def serve_and_record(results, line, **variables):
    """Yield the ready line. Then stop the server with SIGTERM, and add its results."""
    with start_process(line, variables) as process:
        first_line = process.stdout.readline()
        assert first_line, process.stderr.read()
        ready = json.loads(first_line)
        yield ready
        process.terminate()
        stdout, stderr = process.communicate(timeout=TIMEOUT_S)
    log = [json.loads(entry) for entry in stderr.splitlines() if entry.startswith("{")]
    result = {
        "exit_code": process.returncode,
        "stdout": [ready, *map(json.loads, stdout.splitlines())],
        # The number of other requests, such as heartbeats, depends on timing.
        "log": [entry for entry in log if entry.get("api") == "UnregisterController"],
    }
    results[line] = mask(result, UNSTABLE_KEYS)


def send_request(address):
    """Send the sample UnregisterController request, and wait for its response."""
    host, port = address.split(":")
    with socket.create_connection((host, int(port)), TIMEOUT_S) as connection, connection.makefile("rb") as stream:
        connection.sendall(bytes.fromhex(FRAME))
        size = int.from_bytes(stream.read(4))
        assert stream.read(size)


def record_startup_failures(results, *, mock_address):
    """Add the results of servers that cannot start. A mock already listens at ``mock_address``."""
    for line in (
        "mock-controller --listen $MOCK",
        "mock-controller --unknown",
        "mock-controller serve --control $MOCK",
        "mock-controller serve --unknown",
        "mock-broker -C $MOCK --id 2 --release 4.0",
        "mock-broker --unknown",
        "real-kafka 4.4.0 kafka-topics --help",
        "real-kafka --unknown",
    ):
        with start_process(line, {"MOCK": mock_address}) as process:
            stdout, _ = process.communicate(timeout=TIMEOUT_S)
        results[line] = {"exit_code": process.returncode, "stdout": stdout}


def record_servers():
    """Run each server, and return the results by command line."""
    results = {}
    controller = f"mock-controller --listen 127.0.0.1:0 --cluster-id {CLUSTER_ID}"
    with serve_and_record(results, f"{controller} --register 9990=4.0 --log-format json") as ready:
        address = ready["bootstrap_controller"]
        with serve_and_record(results, "kafkaproto tap --json --listen 127.0.0.1:0 --to $MOCK", MOCK=address) as tap:
            send_request(tap["listen"])
        with serve_and_record(results, "mock-broker -C $MOCK --id 1", MOCK=address):
            pass
        record_startup_failures(results, mock_address=address)
    for line in (
        f"{controller} --nodes 1=4.4,2=4.4 --broker-listen 127.0.0.1:0 --tls auto --control 127.0.0.1:0",
        "mock-controller serve --control 127.0.0.1:0",
    ):
        with serve_and_record(results, line):
            pass
    return results
