"""Tests ``python -m kafkaproto.backends.compiler``, which prints the generated source of a codec."""

from __future__ import annotations

import subprocess
import sys

EXPECTED_SOURCE = """\
# UnregisterControllerRequest v0

def decode(data, o):
    if type(data) is not bytes: data = view_bytes(data)
    message = new(UnregisterControllerRequest)
    message.unknown_tagged_fields = ()
    message.controller_id, tags = READ_iB(data, o)
    if tags:
        message.unknown_tagged_fields, o = unknown_tags(data, o, 5, tags)
    return message, o + 5


def encode(message):
    if type(message) is not UnregisterControllerRequest:
        raise Refused
    if message.unknown_tagged_fields is not NO_TAGS:
        raise Refused
    return PACK_ix(message.controller_id)
"""


def run_compiler(*arguments: str) -> subprocess.CompletedProcess[str]:
    command = [sys.executable, "-m", "kafkaproto.backends.compiler", *arguments]
    return subprocess.run(command, capture_output=True, text=True, check=False)


def test_command_prints_the_compiled_source() -> None:
    process = run_compiler("UnregisterControllerRequest", "0")
    assert process.returncode == 0
    assert process.stdout == EXPECTED_SOURCE
    assert process.stderr == ""


def test_command_compiles_a_message_of_an_overlay() -> None:
    overlay = run_compiler("DecommissionControllerRequest", "0", "--overlay", "decommission")
    assert "new(DecommissionControllerRequest)" in overlay.stdout


def test_command_rejects_an_unknown_message() -> None:
    assert run_compiler("NoSuchRequest", "0").returncode == 1


def test_command_rejects_an_unknown_version() -> None:
    assert "not one of its versions" in run_compiler("UnregisterControllerRequest", "9").stderr
