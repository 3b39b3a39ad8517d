"""Runs ``kafkaproto explain`` in this process."""

from __future__ import annotations

from kafkaproto.tools.inspect.kafkaproto_command import main
from tests.unit.tools.inspect.command_runs import Capture


def run(capsys: Capture, *words: object) -> str:
    """What the command prints. Nothing may be wrong with the input."""
    assert main([str(word) for word in words]) == 0
    return capsys.readouterr().out
