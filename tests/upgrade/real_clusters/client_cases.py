"""The report on clients names exactly those that then fail on 4.4, from a real request log and from a capture.

The capture needs ``dumpcap`` with the permission to capture on the loopback interface.
"""

from __future__ import annotations

import json
import os
import re
import shlex
import socket
import struct
import subprocess
from contextlib import contextmanager
from functools import partial

from kafkaproto.kraft.binaries.distribution import KafkaDistribution
from kafkaproto.protocol.api_keys import ApiKey

from . import old_clients
from .node import COMBINED, VERSIONS
from .planner import BLOCKED, INCOMPLETE, PASSED, request_plan, run_planner
from .polling import eventually

_REJECTED = {"java-0.10.2.2", "kafka-python-2.0.2-pinned", "sarama-1.38.0"}
_AHEAD = "confluent-kafka-ahead"
_FLAGGED_BY_3_7 = {"java-1.1.1", "kafka-python-2.0.2"}
"""Clients that work on 4.4, although Kafka 3.7 calls some of their versions deprecated."""

_LOG4J_PROPERTIES = """\
log4j.rootLogger=INFO, console
log4j.appender.console=org.apache.log4j.ConsoleAppender
log4j.appender.console.layout=org.apache.log4j.PatternLayout
log4j.appender.console.layout.ConversionPattern=[%d] %p %m (%c)%n
log4j.logger.kafka.request.logger=WARN, requests
log4j.additivity.kafka.request.logger=false
log4j.appender.requests=org.apache.log4j.FileAppender
log4j.appender.requests.File={path}
log4j.appender.requests.layout=org.apache.log4j.PatternLayout
log4j.appender.requests.layout.ConversionPattern=[%d] %p %m (%c)%n
"""


def check_clients(cluster, release):
    commands = old_clients.install(cluster.directory / "clients")
    request_log = cluster.directory / "kafka-request.log"
    capture = cluster.directory / "broker.pcapng"
    cluster.settings["group.initial.rebalance.delay.ms"] = "0"
    [node] = cluster.define(release, {1: COMBINED})
    node.jvm_options = _configure_log4j(cluster, release, request_log)
    cluster.start_all()
    for name in commands:
        cluster.topics.create_empty(name)

    plan = run_planner(cluster, "kafka-upgrade plan", "--release-version", "4.4").stdout
    start_logging, end_logging = re.findall(r"kafka-configs .*broker-loggers.*", plan)
    assert _report(cluster, request_log, INCOMPLETE)["clients"] == []
    assert cluster.shell.run(start_logging).returncode == 0
    with _capturing(node, capture):
        assert old_clients.find_failing(cluster, commands) == set()
    assert cluster.shell.run(end_logging).returncode == 0
    log_size = request_log.stat().st_size

    for path in (request_log, capture):
        report = _report(cluster, path, BLOCKED)
        assert report["complete"]
        assert sorted(client["clientId"] for client in report["clients"]) == sorted(_REJECTED)
        assert all(client["topics"] == [client["clientId"]] and client["hosts"] for client in report["clients"])
    if release == "3.7":
        flagged = re.findall(r'"clientId":"([^"]*)"[^{}]*"requestApiVersionDeprecated"', request_log.read_text())
        assert _FLAGGED_BY_3_7.issubset(flagged)
    _verify_plan(cluster, request_log)
    assert request_log.stat().st_size == log_size

    node.jvm_options = []
    cluster.restart(1, "4.4")
    assert old_clients.find_failing(cluster, commands) == _REJECTED | {_AHEAD}


def check_rejections(cluster, release):
    """An upgraded broker's output names the clients that it rejects, but none whose version is too new."""
    [node] = cluster.define(release, {1: COMBINED})
    node.jvm_options = ["-Dorg.slf4j.simpleLogger.log.kafka.request.logger=debug"]
    cluster.start_all()
    _send_until_closed(node, "too-new", [(ApiKey.LIST_OFFSETS, 99)])
    node.wait_for_log("unsupported version 99")
    assert _report(cluster, node.log_file, PASSED)["clients"] == []

    _send_until_closed(node, "unnamed", [(ApiKey.LIST_OFFSETS, 0)])
    _send_until_closed(node, "named", [(ApiKey.API_VERSIONS, 0), (ApiKey.PRODUCE, 2)])
    node.wait_for_log("unsupported version 2")
    report = _report(cluster, node.log_file, BLOCKED)
    rows = [(row["clientId"], row["hosts"], row["apiVersions"][0]["api"]) for row in report["clients"]]
    assert rows == [("", ["127.0.0.1"], "ListOffsets"), ("named", ["127.0.0.1"], "Produce")], rows
    assert report["complete"]
    assert request_plan(cluster, release, "--client-evidence", str(node.log_file))["readiness"] == "needs a decision"

    request_log = cluster.directory / "kafka-request.log"
    request_log.write_text("".join(re.findall(r"(?m)^.*Completed request:.*\n", node.log_file.read_text())))
    assert "server.log*" in _report(cluster, request_log, INCOMPLETE)["notChecked"][0]


def _send_until_closed(node, client_id, apis):
    """Send requests without bodies, of which the broker rejects the last by its header."""
    host, port = node.broker_address.split(":")
    with socket.create_connection((host, int(port)), timeout=60) as connection:
        for api_key, version in apis:
            header = struct.pack(">hhih", api_key, version, 1, len(client_id)) + client_id.encode() + b"\0"
            connection.sendall(struct.pack(">i", len(header)) + header)
        while connection.recv(4096):
            pass


def _configure_log4j(cluster, release, request_log):
    """Return the JVM options that give a node Kafka's usual logging, which admin clients can change."""
    properties = cluster.directory / "log4j.properties"
    properties.write_text(_LOG4J_PROPERTIES.format(path=request_log))
    libraries = KafkaDistribution.fetch(VERSIONS[release]).directory / "lib"
    jars = [*libraries.glob("slf4j-api-*.jar"), *libraries.glob("*reload4j-*.jar")]
    return [f"-Xbootclasspath/a:{os.pathsep.join(map(str, jars))}", f"-Dlog4j.configuration={properties.as_uri()}"]


@contextmanager
def _capturing(node, path):
    host, port = node.broker_address.split(":")
    command = ["dumpcap", "-q", "-i", "lo", "-f", f"host {host} and tcp port {port}", "-a", "duration:600", "-w", "-"]
    with path.open("wb") as file, subprocess.Popen(command, stdout=file) as process:
        try:
            eventually(lambda: path.stat().st_size, "the capture has begun")
            yield
        finally:
            process.terminate()


def _report(cluster, path, exit_code):
    result = cluster.shell.run(f"kafka-upgrade clients --release-version 4.4 --format json {shlex.quote(str(path))}")
    assert result.returncode == exit_code
    return json.loads(result.stdout)


def _verify_plan(cluster, request_log):
    evidence = ("--client-evidence", str(request_log))
    plan = request_plan(cluster, "4.4")
    assert plan["ready"]
    assert any(f"such records in topic {_AHEAD}." in warning for warning in plan["warnings"])
    assert request_plan(cluster, "4.4", *evidence)["readiness"] == "needs a decision"
    # Clusters that run at the same time would share the default state file, and its lock.
    state_file = cluster.directory / "dry-run-state.json"
    options = ("--release-version", "4.4", "--dry-run", "--state-file", str(state_file), *evidence)
    assert "risk=clients_are_accepted" in run_planner(cluster, "kafka-upgrade apply", *options).stdout


CLIENT_CHECKS = {f"clients-{release}": partial(check_clients, release=release) for release in ("3.7", "3.9")}
CLIENT_CHECKS |= {
    f"clients-rejected-{release}": partial(check_rejections, release=release) for release in ("4.0", "4.4")
}
