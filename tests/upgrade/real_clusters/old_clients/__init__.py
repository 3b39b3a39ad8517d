"""Installs and runs real clients with old API versions. Each uses its name as its id, topic and group."""

from __future__ import annotations

import os
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from kafkaproto.kraft.binaries.distribution import default_cache

_SOURCES = Path(__file__).parent
_JAVA_VERSIONS = ("0.10.2.2", "1.1.1")
_SLF4J = "org.slf4j:slf4j-api:1.7.36"
_PYTHON_PACKAGES = ("kafka-python==2.0.2", "six==1.17.0")
_PYTHON_CLIENTS = ("confluent-kafka", "confluent-kafka-ahead", "kafka-python-2.0.2", "kafka-python-2.0.2-pinned")
_TIMEOUT_S = 90
"""A rejected client may retry for ever."""


def install(directory):
    """Install the clients, and return the command of each by its name."""
    directory.mkdir()
    pip = [sys.executable, "-m", "pip", "install", "--quiet", "--disable-pip-version-check"]
    subprocess.run([*pip, "--target", directory / "python", *_PYTHON_PACKAGES], check=True)
    python = ["env", f"PYTHONPATH={directory / 'python'}", sys.executable, _SOURCES / "python_client.py"]
    commands = dict.fromkeys(_PYTHON_CLIENTS, python)

    subprocess.run(["go", "build", "-o", directory / "sarama", "."], cwd=_SOURCES / "sarama", check=True)
    commands["sarama-1.38.0"] = [directory / "sarama"]

    for version in _JAVA_VERSIONS:
        jars = [_fetch_jar(f"org.apache.kafka:kafka-clients:{version}"), _fetch_jar(_SLF4J)]
        classpath = os.pathsep.join(map(str, [*jars, directory / version]))
        subprocess.run(["javac", "-cp", classpath, "-d", directory / version, _SOURCES / "OldClient.java"], check=True)
        commands[f"java-{version}"] = ["java", "-Xmx128m", "-XX:TieredStopAtLevel=1", "-cp", classpath, "OldClient"]
    return commands


def _fetch_jar(coordinates):
    _, artifact, version = coordinates.split(":")
    jar = default_cache() / "old-clients" / f"{artifact}-{version}.jar"
    if not jar.exists():
        options = [f"-Dartifact={coordinates}", f"-DoutputDirectory={jar.parent}"]
        subprocess.run(["mvn", "--quiet", "--batch-mode", "dependency:copy", *options], check=True)
    return jar


def find_failing(cluster, commands):
    """Run all clients, and return the names of those that cannot produce, consume or commit."""

    def fails(name):
        command = [*commands[name], cluster.broker_addresses, name]
        try:
            result = subprocess.run(command, capture_output=True, text=True, timeout=_TIMEOUT_S, check=False)
        except subprocess.TimeoutExpired:
            cluster.log(f"client {name} has not ended")
            return True
        cluster.log(f"client {name}: exit code {result.returncode}\n{result.stderr[-600:]}")
        return result.returncode != 0

    with ThreadPoolExecutor(4) as pool:
        return {name for name, has_failed in zip(commands, pool.map(fails, commands), strict=True) if has_failed}
