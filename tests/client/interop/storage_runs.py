"""Runs our ``kafka-storage`` and Kafka's, with results that can be compared."""

from __future__ import annotations

import contextlib
import io
from collections.abc import Iterable, Sequence
from typing import NamedTuple

from kafkaproto.tools.kafka.kafka_storage import main
from mockcontroller.real_kafka.tools import KafkaTools
from tests.support.real_kafka.resident_tools import resident_tools


class Result(NamedTuple):
    exit_code: int
    stdout: str


def run_kafka_tool(tools: KafkaTools, command_lines: Iterable[Sequence[str]]) -> list[Result]:
    """Exit code and stdout of Kafka's tool for each list of arguments."""
    with resident_tools(tools) as run:
        results = [run("kafka-storage", *arguments) for arguments in command_lines]
    return [Result(code, stdout) for code, stdout, _ in results]


def run_our_tool(arguments: Sequence[str]) -> Result:
    """Return the exit code and stdout of our tool."""
    out = io.StringIO()
    with contextlib.redirect_stdout(out), contextlib.redirect_stderr(io.StringIO()) as err:
        try:
            code = main(list(arguments))
        except SystemExit as exit_request:
            code = exit_request.code
    assert "Traceback" not in err.getvalue()
    assert err.getvalue() or out.getvalue(), "the tool must never be silent"
    return Result(code, out.getvalue())
