"""However ``every-fault`` ends, it keeps its results, says why it has ended, and leaves no process."""

import json
import os
import signal
import socket
import subprocess
import sys
from contextlib import contextmanager
from xml.etree import ElementTree

import pytest

from everyfault.cases.errors import BaselineFailedError
from everyfault.command.main import main
from mockcontroller import every_fault
from tests.everyfault.command.every_fault_runs import EVERY_FAULT

CLIENT = """
import socket, struct, sys
addresses, counter, waiting_run, test_port = sys.argv[1:]
with open(counter, "ab") as file:
    file.write(b".")
    run = file.tell()
if run == int(waiting_run):
    socket.create_connection(("127.0.0.1", int(test_port))).recv(1)
connection = socket.create_connection(addresses.split(",")[0].split(":"))
connection.sendall(struct.pack(">ihhih", 10, 18, 0, 1, -1))
sys.exit(not connection.recv(1000))
"""
"""Sends ApiVersions once, and fails without a response. In one of its runs, it first waits for the test."""
RIGHT = ("--faults", "delay=0.001")
WRONG = ("--faults", "drop=before,drop=after")


@pytest.fixture(autouse=True)
def own_directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def build_client(waiting_run=0, port=0):
    # The shell stays, so that the client is a grandchild.
    shell = ["sh", "-c", '"$@"; exit $?', "sh"]
    return ["--", *shell, sys.executable, "-Sc", CLIENT, "{bootstrap_controller}", "runs", str(waiting_run), str(port)]


@contextmanager
def pause_at_run(number, *options, prefix=(), output=subprocess.PIPE):
    """Yield every-fault, and the connection on which that run of its client waits. The third has the first fault."""
    with socket.create_server(("127.0.0.1", 0)) as server:
        server.settimeout(60)
        command = [*prefix, EVERY_FAULT, "--jobs", "1", *options, *build_client(number, server.getsockname()[1])]
        with (
            subprocess.Popen(command, stdout=output, stderr=output, text=True) as process,
            server.accept()[0] as client,
        ):
            client.settimeout(30)
            yield process, client


@pytest.fixture
def default_hangup():
    """The tests themselves may run under nohup."""
    previous_handler = signal.signal(signal.SIGHUP, signal.SIG_DFL)
    yield
    signal.signal(signal.SIGHUP, previous_handler)


@pytest.mark.extended
@pytest.mark.usefixtures("default_hangup")
@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM, signal.SIGHUP])
def test_signal_ends_the_command_and_keeps_a_wrong_run(number):
    with pause_at_run(5, *WRONG, "--format", "json") as (process, client):
        process.send_signal(number)
        stdout, stderr = process.communicate(timeout=30)
        assert client.recv(1) == b"", "the client's exit closes its connection"

    report = json.loads(stdout)
    assert (report["wrong"], len(report["not_run"])) == (1, 1)
    assert report["error"] == "interrupted: 1 of 2 cases did not run"
    assert report["error"] in stderr
    assert process.returncode == 128 + number


@pytest.mark.extended
def test_signal_before_the_first_case_gives_no_report():
    with pause_at_run(1) as (process, client):
        process.terminate()
        stdout, stderr = process.communicate(timeout=30)
        assert client.recv(1) == b""

    assert (stdout, process.returncode) == ("", 128 + signal.SIGTERM)
    assert "no case ran" in stderr


@pytest.mark.extended
@pytest.mark.usefixtures("default_hangup")
def test_files_are_written_after_the_terminal_has_closed(tmp_path):
    terminal, device = os.openpty()
    with pause_at_run(3, *RIGHT, "--junit-xml", "a.xml", "--html", "a.html", output=device) as (process, _):
        os.close(device)
        os.close(terminal)
        process.send_signal(signal.SIGHUP)
        assert process.wait(30) == 128 + signal.SIGHUP

    suite = ElementTree.parse("a.xml").getroot()
    assert [suite.get(name) for name in ("tests", "skipped", "errors")] == ["2", "1", "1"]
    assert "1 not run" in (tmp_path / "a.html").read_text("utf-8")


@pytest.mark.usefixtures("default_hangup")
@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGHUP])
def test_signal_during_the_reports_discards_none(number, tmp_path, monkeypatch, capsys):
    monkeypatch.setattr("everyfault.command.output.write_junit", lambda *_, **__: signal.raise_signal(number))

    with pytest.raises(SystemExit, match=str(128 + number)):
        main([*RIGHT, "--junit-xml", "r.xml", "--html", "r.html", *build_client()])

    assert "1 passed" in (tmp_path / "r.html").read_text("utf-8")
    assert capsys.readouterr().out.endswith("none wrong\n")


@pytest.mark.extended
def test_sigterm_ends_a_report_that_has_no_reader(tmp_path):
    for name in ("r.xml", "r.html"):
        os.mkfifo(name)
    command = [EVERY_FAULT, *RIGHT, "--junit-xml", "r.xml", "--html", "r.html", *build_client()]

    with subprocess.Popen(command) as process:
        assert "<testsuite" in (tmp_path / "r.xml").read_text("utf-8")
        process.terminate()
        assert process.wait(30) == -signal.SIGTERM


@pytest.mark.extended
def test_hangup_is_ignored_under_nohup():
    with pause_at_run(3, *RIGHT, prefix=["nohup"]) as (process, client):
        process.send_signal(signal.SIGHUP)
        client.close()
        assert process.wait(30) == 0


@pytest.mark.extended
def test_fail_fast_cancels_the_parallel_cases(capsys):
    assert main([*WRONG, "--fail-fast", "--jobs", "2", *build_client()]) == 1
    assert capsys.readouterr().out.endswith(": 1 wrong, 1 not run\n")


def test_directories_of_the_reports_are_created(tmp_path, monkeypatch):
    monkeypatch.setenv("HOME", str(tmp_path))

    assert main([*RIGHT, "--junit-xml", "a/b/r.xml", "--html=~/c/r.html", *build_client()]) == 0

    assert ElementTree.parse("a/b/r.xml").getroot().get("tests") == "1"
    assert "1 passed" in (tmp_path / "c/r.html").read_text("utf-8")
    assert not os.access("c/r.html", os.X_OK)


@pytest.mark.parametrize("path", [".", "", "new/", "old.xml/r.html", "./old.xml"])
def test_unusable_path_is_rejected_before_the_first_run(path, tmp_path, capsys):
    (tmp_path / "old.xml").write_text("an earlier report")

    with pytest.raises(SystemExit, match="2"):
        main(["--junit-xml", "old.xml", "--html", path, *build_client()])

    assert f"--html {path}: " in capsys.readouterr().err
    assert [file.read_text() for file in tmp_path.iterdir()] == ["an earlier report"]


@pytest.mark.extended
@pytest.mark.skipif(sys.platform != "linux", reason="needs /dev/full")
@pytest.mark.parametrize(("faults", "exit_code"), [(RIGHT, 2), (WRONG, 1)])
def test_other_reports_are_written_if_one_fails(faults, exit_code, tmp_path, capsys):
    assert main([*faults, "--junit-xml", "/dev/full", "--html", "r.html", *build_client()]) == exit_code

    printed = capsys.readouterr()
    assert printed.out.endswith(" wrong\n")
    assert "--junit-xml /dev/full: cannot write the report: No space" in printed.err
    assert (tmp_path / "r.html").stat().st_size


def test_failed_first_run_prints_its_lines_without_passwords_and_leaves_no_empty_report(tmp_path, capsys):
    command = ["sh", "-c", "echo one; echo '  two' $1; exit 3", "{bootstrap_controller}", "--password=wonderland"]

    assert main(["--html", "r.html", "--", *command]) == 2

    cause, label, first, second = capsys.readouterr().err.splitlines()
    assert cause == "every-fault: without any fault it exits with 3"
    assert (label, first) == ("its output:", "  one")
    assert second.startswith("    two --password=")
    assert "wonderland" not in second
    assert list(tmp_path.iterdir()) == []


@pytest.mark.extended
@pytest.mark.parametrize("compare_output", [False, True])
@pytest.mark.parametrize(
    "script",
    ['echo "$1"', 'echo "$1"; yes | head -c 19992', 'printf "%s %019992d" "$1" 0'],
    ids=["whole", "cut", "cut line"],
)
def test_error_of_the_function_hides_each_line_of_a_key(script, compare_output):
    command = ["sh", "-c", f"{script}; exit 1", "{bootstrap_controller}", "ssl.keystore.key=BEGIN\nwonderland"]

    with pytest.raises(BaselineFailedError, match="its output") as raised:
        every_fault(command, compare_output=compare_output)

    assert "land" not in str(raised.value)


@pytest.mark.parametrize(("mode", "remedy"), [(0o644, "chmod +x"), (0o755, "CRLF")])
def test_script_that_cannot_start_gets_its_remedy(mode, remedy, tmp_path, capsys):
    script = tmp_path / "client.sh"
    script.write_bytes(b"#!/bin/sh\r\n")
    script.chmod(mode)

    with pytest.raises(SystemExit, match="2"):
        main(["--", "./client.sh", "{bootstrap_controller}"])

    assert remedy in capsys.readouterr().err
