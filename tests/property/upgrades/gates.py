"""Runs the ``ok-to-stop`` and ``health`` command lines of a plan with the tool's own code, in the test's trio run."""

from __future__ import annotations

import argparse
import contextlib
import io
import shlex
from typing import NamedTuple
from unittest import mock

import trio

from kafkaproto.client import ClientError
from mockcontroller.command import gate_commands, kafka_upgrade
from mockcontroller.planner import render_text
from mockcontroller.planner.live import ClusterInspector

_PARSER = kafka_upgrade.build_parser()
_ERROR_EXIT_CODE = 2


class GateResult(NamedTuple):
    """How a gate ended. ``last_round_s`` is when its last round began, on trio's clock."""

    exit_code: int
    output: str
    last_round_s: float

    @property
    def passed(self) -> bool:
        return self.exit_code == 0


def parse_gate(command_line: str) -> argparse.Namespace:
    program, *arguments = shlex.split(command_line)
    assert program == kafka_upgrade.PROGRAM
    return _PARSER.parse_args(arguments)


async def run_gate(command_line: str) -> GateResult:
    """Run a gate. An unreachable cluster is a result, but invalid options raise, since no plan may have them."""
    round_starts_s = []
    inspect = ClusterInspector.inspect

    async def record_round(*arguments, **options):
        round_starts_s.append(trio.current_time())
        return await inspect(*arguments, **options)

    options = parse_gate(command_line)
    with mock.patch.object(ClusterInspector, "inspect", record_round), contextlib.redirect_stderr(io.StringIO()):
        try:
            assessment = await gate_commands.run_gate(options)
        except ClientError as error:
            return GateResult(_ERROR_EXIT_CODE, f"$ {command_line}\n{error}", round_starts_s[-1])
    return GateResult(assessment.exit_code, f"$ {command_line}\n{render_text(assessment)}", round_starts_s[-1])
