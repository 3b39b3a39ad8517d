"""Runs ``kafkaproto`` in this process, and provides a sample request for it."""

from __future__ import annotations

import pytest

from kafkaproto.tools.inspect.kafkaproto_command import main

Capture = pytest.CaptureFixture[str]

NAME = "UnregisterControllerRequest"
FRAME = "00000012005e00000000000700026d65000000270600"
"""Version 0 of that request for node 9990, with correlation id 7 and client id "me"."""


def run_failing(capsys: Capture, expected_code: int, *arguments: str) -> str:
    """Run a command that must fail with this exit code and print only one error line, and return that line."""
    try:
        exit_code: object = main(arguments)
    except SystemExit as exit_request:
        exit_code = exit_request.code
    printed = capsys.readouterr()
    assert exit_code == expected_code
    assert printed.out == ""
    assert printed.err.startswith("kafkaproto: ")
    assert printed.err.endswith("\n")
    assert printed.err.count("\n") == 1
    return printed.err.removeprefix("kafkaproto: ").rstrip("\n")
