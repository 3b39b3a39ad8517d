"""Runs the Java programs in the directory ``java``, which expose Kafka's own classes through stdin and stdout."""

from __future__ import annotations

import subprocess
from collections.abc import Iterable
from pathlib import Path

from kafkaproto.kraft.binaries.java import java_environment
from mockcontroller.real_kafka.tools import KafkaTools

TIMEOUT_S = 600.0


def run_java(tools: KafkaTools, program: str | Path, lines: Iterable[str]) -> list[str]:
    """Feed lines to a program such as ``Batches.java``, with the release's jars, and return its output lines."""
    command = [
        str(tools.java),
        "-Xmx1g",
        "-Dorg.slf4j.simpleLogger.defaultLogLevel=off",
        "-cp",
        tools.distribution.classpath,
        str(Path(__file__).with_name("java") / program),
    ]
    result = subprocess.run(
        command,
        input="".join(f"{line}\n" for line in lines),
        env=java_environment(),
        capture_output=True,
        encoding="utf-8",
        timeout=TIMEOUT_S,
        check=False,
    )
    assert result.returncode == 0, result.stderr
    return result.stdout.split("\n")[:-1]
