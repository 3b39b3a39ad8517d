"""Runs the ``ok-to-stop`` and ``health`` command lines of a plan with the tool's own code, in the test's trio run."""

from __future__ import annotations

import argparse
import contextlib
import io
import shlex
from typing import NamedTuple

from kafkaproto.client import ClientError
from kafkaupgrade import render_text
from kafkaupgrade.commands import gate_commands, kafka_upgrade

_PARSER = kafka_upgrade.build_parser()
_ERROR_EXIT_CODE = 2


class GateResult(NamedTuple):
    """How a gate ended."""

    exit_code: int
    output: str

    @property
    def passed(self) -> bool:
        return self.exit_code == 0


def parse_gate(command_line: str) -> argparse.Namespace:
    program, *arguments = shlex.split(command_line)
    assert program == kafka_upgrade.PROGRAM
    return _PARSER.parse_args(arguments)


async def run_gate(command_line: str) -> GateResult:
    """Run a gate. An unreachable cluster is a result, but invalid options raise, since no plan may have them."""
    options = parse_gate(command_line)
    with contextlib.redirect_stderr(io.StringIO()):
        try:
            assessment = await gate_commands.run_gate(options)
        except ClientError as error:
            return GateResult(_ERROR_EXIT_CODE, f"$ {command_line}\n{error}")
    return GateResult(assessment.exit_code, f"$ {command_line}\n{render_text(assessment)}")
