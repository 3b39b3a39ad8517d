"""Runs this project's versions of Kafka's tools as processes."""

import subprocess
import sys

TIMEOUT_S = 120


def run_our_tool(tool: str, *arguments: str) -> subprocess.CompletedProcess[str]:
    """Run a tool by its module name, such as ``kafka_configs``."""
    command = [sys.executable, "-m", f"kafkaproto.tools.kafka.{tool}", *arguments]
    return subprocess.run(command, capture_output=True, text=True, timeout=TIMEOUT_S, check=False)
