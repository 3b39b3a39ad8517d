"""Tests that the reports of ``every-fault`` escape the user's text and hide passwords."""

import re
import sys
from xml.etree import ElementTree

import pytest

from everyfault.command import main as every_fault
from everyfault.report.redaction import Redactor
from tests.support.user_files.samples import DATA

pytestmark = pytest.mark.debian


# Prints a password and its arguments, sends ApiVersions v0, and fails if no response arrives.
CLIENT_SCRIPT = """
import socket, sys
print("\x1b[1m wonderland", *sys.argv[2:])
with socket.create_connection(sys.argv[1].split(",")[0].split(":")) as server:
    server.sendall(bytes.fromhex("0000000a00120000000000010000"))
    sys.exit(not server.recv(1))
"""


def test_every_report_format_hides_passwords_and_xml_escapes_markup(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    options = "--override ssl.key.password=wonderland --faults drop=before --repeat 2 --html r.html --junit-xml r.xml"
    client = [
        sys.executable,
        "-Sc",
        CLIENT_SCRIPT,
        "{bootstrap_controller}",
        "<b>",
        "--password",
        "it's hunter2",
    ]
    assert every_fault.main([*options.split(), "--", *client]) == 1
    printed = capsys.readouterr()
    assert "at least 2 times" in printed.err
    for report in (printed.out, (tmp_path / "r.html").read_text(), (tmp_path / "r.xml").read_text()):
        assert "[hidden]" in report
        assert not re.search("wonderland|hunter2", report)
    assert "<b>" in ElementTree.parse("r.xml").find("testcase/failure").text


@pytest.mark.parametrize(
    ("options", "command"),
    [
        ({"sasl_user": ["alice=builder"]}, []),
        ({"config": DATA / "bitnami.properties"}, []),
        ({}, ["-X", "sasl.password=builder"]),
        ({}, ["sh", "-c", "tool --sasl-password 'builder' list"]),
        ({}, ["--add-config", "SCRAM-SHA-256=[password=builder]"]),
        ({}, ["kafka://bob:builder@host"]),
    ],
)
def test_passwords_are_found_in_options_and_in_the_command(options, command):
    assert Redactor(options, command).text("password=builder, builders") == "password=[hidden], builders"
