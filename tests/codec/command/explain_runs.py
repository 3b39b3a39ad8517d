"""Runs ``kafkaproto`` commands that must succeed, in this process."""

from __future__ import annotations

from kafkaproto.tools.inspect.kafkaproto_command import main
from tests.support.codec.command_runs import Capture


def run(capsys: Capture, *arguments: object) -> str:
    """Run a command that must succeed, and return its stdout."""
    assert main([str(argument) for argument in arguments]) == 0
    return capsys.readouterr().out
