"""A newcomer's first runs of ``every-fault`` on the service of the guide."""

import os
import shlex
import signal
import socket
import subprocess
from contextlib import suppress
from itertools import islice
from pathlib import Path

import pytest

from mockcontroller.real_kafka.process import reserve_port
from tests.everyfault.command.every_fault_runs import EVERY_FAULT, run_every_fault
from tests.everyfault.interop.example_service import LOSSY_SERVICE
from tests.support.docs.console import PATH

pytestmark = pytest.mark.usefixtures("newest_kafka")

ARGUMENTS = "--real-brokers 1 --service --broker-listen 127.0.0.1:9092 --input-topic orders -- python billing.py"
SASL = '"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN", "sasl.username": "a", "sasl.password": "b"'

MISTAKES = {
    "missing module": ("from confluent_kafka", "from absent", "No module named 'absent'"),
    "JSON input": (
        "order.value()",
        '__import__("json").loads(order.value())["id"]',
        "the numbers 1 to 20; it printed: TypeError",
    ),
    "other port": ("localhost:9092", "127.0.0.1:CLOSED_PORT", "no request to the brokers at 127.0.0.1:"),
    "output with a time and no id": (
        "order.value(), order.key()",
        'str(__import__("time").time())',
        "different output in invoices",
    ),
    "unwritable report": ("--service", "--service --html billing.py/r.html", "r.html: cannot write the report"),
    "misspelled topic": ("--input-topic orders", "--input-topic order", "the missing topic orders"),
    "misspelled script": ("billing.py", "biling.py", "biling.py': [Errno 2]"),
    "no interpreter": ("python billing.py", "billing.py", "needs its interpreter"),
    "quoted command": ("python billing.py", "'python billing.py'", "give each word as an argument"),
    "no address": ("--broker-listen 127.0.0.1:9092", "", "--broker-listen can give its fixed address"),
    "no mode": ("--real-brokers 1 --service", "", "requires --real-brokers or --service"),
    "no --service": ("--service", "", "add --service"),
    "SASL": ("cluster = {", f"cluster = {{{SASL}, ", "SASL authentication"),
    "failing setup": ("--service", "--service --setup 'python -m absent'", "the setup exits with 1"),
}
"""For each, a text of the service or of the arguments, its replacement, and the cause that the error must name."""


@pytest.fixture
def prepare(tmp_path, monkeypatch):
    """Return a function that writes the service, and returns the arguments. No process may outlast the test."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("PATH", PATH)
    monkeypatch.setenv("FIRST_USE", str(tmp_path))
    port = reserve_port()

    def replace(old, new):
        new = new.replace("CLOSED_PORT", str(closed.getsockname()[1]))
        service, arguments = (
            text.replace(old, new).replace(":9092", f":{port}") for text in (LOSSY_SERVICE, ARGUMENTS)
        )
        Path("billing.py").write_text(service)
        return shlex.split(arguments)

    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        yield replace
    assert list(list_processes(f"FIRST_USE={tmp_path}")) == []


def drop_signs_of_life(lines):
    return (line for line in lines if not line.startswith("still running after "))


def list_processes(variable):
    for process in Path("/proc").glob("[0-9]*"):
        with suppress(OSError):
            if os.fsencode(variable) in (process / "environ").read_bytes().split(b"\0"):
                yield (process / "cmdline").read_bytes()


@pytest.mark.parametrize(("old", "new", "cause"), MISTAKES.values(), ids=MISTAKES)
def test_first_line_names_the_mistake(prepare, old, new, cause):
    process = run_every_fault("--timeout", "20", *prepare(old, new))

    assert cause in next(drop_signs_of_life(process.stderr.splitlines())), process.stderr
    assert (process.returncode, process.stdout) == (2, "")


def test_ctrl_c_keeps_the_loss_that_the_short_command_has_named(prepare):
    faults = "move@Produce#1,crash=before@Produce#1,rejected-write@Produce#1"
    command = [EVERY_FAULT, "--faults", faults, *prepare("--real-brokers 1", "")]

    with subprocess.Popen(
        command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, process_group=0
    ) as process:
        _, first_case, wrong_run = islice(drop_signs_of_life(process.stderr), 3)
        os.killpg(process.pid, signal.SIGINT)
        stdout, stderr = process.communicate(timeout=60)

    assert first_case.startswith("[1/3] move@Produce#1: ")
    assert wrong_run.startswith("wrong run of crash=before@Produce#1: its output lacks records; 1 lost: ")
    assert "crash=before@Produce#1: its output lacks records (in 1 of 1 tries)" in stdout
    assert stdout.endswith(": 1 wrong, 1 not run, 1 risk (1 failing)\n")
    assert stderr == "every-fault: interrupted: 1 of 3 cases did not run\n"
    assert process.returncode == 128 + signal.SIGINT
