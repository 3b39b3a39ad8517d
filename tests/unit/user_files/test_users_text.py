"""Users' text stays text in reports and in the action's outputs, and passwords stay out."""

import json
import os
import re
import subprocess
import sys
from xml.etree import ElementTree

import pytest
import yaml

from mockcontroller.command import every_fault
from mockcontroller.failure_points.redaction import Redactor
from tests.unit.docs.console import ROOT

from .samples import DATA, save

CLIENT = """
import socket, sys
print("wonderland", *sys.argv[2:])
with socket.create_connection(sys.argv[1].split(",")[0].split(":")) as server:
    server.sendall(bytes.fromhex("0000000a00120000000000010000"))
    sys.exit(not server.recv(1))
"""


def test_every_fault_reports(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    options = "--override ssl.key.password=wonderland --faults drop=before --repeat 2 --html r.html --junit-xml r.xml"
    client = [sys.executable, "-Sc", CLIENT, "{bootstrap_controller}", "\x1b[1m<b>", "--password", "it's hunter2"]
    assert every_fault.main([*options.split(), "--", *client]) == 1
    printed = capsys.readouterr()
    assert "at least 2 runs" in printed.err
    for report in (printed.out, (tmp_path / "r.html").read_text(), (tmp_path / "r.xml").read_text()):
        assert "[hidden]" in report
        assert not re.search("wonderland|hunter2", report)
    assert "<b>" in ElementTree.parse("r.xml").getroot().get("name")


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
def test_where_passwords_are_found(options, command):
    assert Redactor(options, command).text("bob=builder, builders") == "bob=[hidden], builders"


def run_action(directory, options):
    """Run the action's script, with a program that reports its arguments in place of the installation."""
    ready = "json.dumps({'arguments': json.dumps(sys.argv[3:]), 'cluster_id': 'a\\nbootstrap_server=other'})"
    (directory / "bin").mkdir()
    (directory / "bin/python").symlink_to(sys.executable)
    save(directory / "bin/mock-controller", f"#!{sys.executable}\nimport json, sys\nprint({ready})").chmod(0o700)
    script = yaml.safe_load((ROOT / "action.yml").read_text())["runs"]["steps"][0]["run"]
    environment = {"OPTIONS": options, "directory": str(directory), "GITHUB_OUTPUT": str(directory / "output")}
    command = ["bash", "-eo", "pipefail", "-c", script[script.index("mkfifo") :]]
    return subprocess.run(command, env=os.environ | environment, capture_output=True, text=True, check=False)


def test_the_action_splits_as_a_shell_does(tmp_path):
    options = r"""a \
  "b \"c\" \$d \e" 'f\g' '' h\ i j#k l\
m # it's a comment"""
    expected = subprocess.check_output(["bash", "-c", f"printf '%s\\n' {options}"], text=True).splitlines()
    assert run_action(tmp_path, options + "\n$(true)").returncode == 0
    outputs = dict(line.split("=", 1) for line in (tmp_path / "output").read_text().splitlines())
    assert list(outputs) == ["arguments", "cluster_id", "log"]
    assert json.loads(outputs["arguments"]) == [*expected, "$(true)"]


def test_the_action_reports_an_unclosed_quote(tmp_path):
    done = run_action(tmp_path, "a 'b")
    assert (done.returncode, done.stdout) == (1, "options: unclosed quote at character 3\n")
