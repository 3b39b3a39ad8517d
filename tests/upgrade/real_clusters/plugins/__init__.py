"""Plugins for real nodes."""

import subprocess
from pathlib import Path

from kafkaproto.kraft.binaries.distribution import KafkaDistribution


def compile_plugin(node, name):
    """Compile a plugin for the node's release, and return the directory of its class."""
    directory = node.folder.parent / "plugins"
    jars = KafkaDistribution.fetch(node.version).directory / "lib" / "*"
    source = Path(__file__).with_name(f"{name}.java")
    subprocess.run(["javac", "-proc:none", "-cp", jars, "-d", directory, source], check=True)
    return directory
