"""Puts Kafka's own scripts on the PATH of this process, as an operator has them."""

from __future__ import annotations

import os
import shlex
from unittest import mock

from mockcontroller.real_kafka.tools import main_class

_TOOLS = ("get-offsets", "topics", "console-producer", "console-consumer", "metadata-quorum", "leader-election")


def install_scripts(cluster):
    """Write scripts that run the first node's present release, and resolve host names as that node does."""
    tools = next(iter(cluster.nodes.values())).tools
    directory = cluster.directory / "bin"
    directory.mkdir()
    for tool in _TOOLS:
        script = directory / f"kafka-{tool}.sh"
        command = tools.command(main_class(f"kafka-{tool}", tools.version))
        script.write_text(f'#!/bin/sh\nexec {shlex.join(command)} "$@"\n')
        script.chmod(0o755)
    cluster.enter_context(mock.patch.dict(os.environ, PATH=f"{directory}{os.pathsep}{os.environ['PATH']}"))
