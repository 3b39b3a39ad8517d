"""Runs the command lines of a plan with the tools' own code, inside the test's trio run."""

from __future__ import annotations

import contextlib
import io
import shlex
from unittest import mock

from kafkaproto.client import ClientError
from kafkaproto.tools.kafka import kafka_cluster, kafka_configs, kafka_features, kafka_metadata_quorum
from kafkaproto.tools.runner import ToolError

TOOLS = {tool.TOOL: tool for tool in (kafka_cluster, kafka_configs, kafka_features, kafka_metadata_quorum)}


async def run_command(command_line: str) -> tuple[int, str]:
    """Run a command line, and return its exit code and output."""
    name, *arguments = shlex.split(command_line)
    tool = TOOLS[name]
    output = io.StringIO()
    with contextlib.redirect_stdout(output), contextlib.redirect_stderr(output):
        # A tool would start a trio run of its own. With this patch, `main` returns the function for that run.
        with mock.patch.object(tool, "run_tool", lambda _name, command, **_options: command):
            command = tool.main(arguments)
        try:
            code = await command()
        except (ToolError, ClientError) as error:
            return 1, f"{output.getvalue()}{error}"
    return code, output.getvalue()
