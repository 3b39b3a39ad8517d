"""``kafka-upgrade apply`` as a process: its question, its COMMAND, signals and locks.

COMMAND connects to the test, which restarts the mock node and then sends the exit code.
"""

import json
import os
import signal
import socket
import subprocess
import sys
from contextlib import ExitStack, contextmanager, redirect_stdout
from pathlib import Path

import pytest

from kafkaupgrade import Event, EventKind
from kafkaupgrade.commands.apply_output import EventPrinter
from mockcontroller import running_cluster

pytestmark = pytest.mark.extended


PROGRAM = Path(sys.executable).with_name("kafka-upgrade")
TIMEOUT_S = 60
COMMAND = """
import json, os, signal, socket, sys
with socket.create_connection(("127.0.0.1", int(sys.argv[1]))) as test:
    test.sendall(json.dumps(dict(json.load(sys.stdin), arguments=sys.argv[2:])).encode() + b"\\n")
    order = test.recv(1)
    print("output of COMMAND", flush=True)
    if order == b"i" and os.fork() == 0:
        signal.signal(signal.SIGTERM, signal.SIG_IGN)
        test.sendall(b"ignoring\\n")
        test.recv(1)
        os._exit(0)
    if order == b"i":
        os.wait()
    if order == b"d":
        parent_end, child_end = os.pipe()
        if os.fork() == 0:
            os.close(child_end)
            os.read(parent_end, 1)
            test.sendall(b"daemon\\n")
            test.recv(1)
        os._exit(0)
    test.sendall(b"finished\\n")
sys.exit(int(order or 1))
"""
"""With the order ``d``, it leaves a daemon behind that has all its descriptors.

With ``i``, it waits for a child that ignores SIGTERM.
"""


class Operator:
    """Runs a rolling restart of three mock controllers in a directory."""

    def __init__(self, directory, stack, nodes="1=4.2,2=4.2,3=4.2", **options):
        self.directory = directory
        self.cluster = stack.enter_context(running_cluster(nodes=nodes, **options))
        self._stack = stack
        self._server = stack.enter_context(socket.create_server(("127.0.0.1", 0)))
        self._server.settimeout(TIMEOUT_S)

    def start(self, options="--yes --format json", *, bootstrap=None, **streams):
        # The only bootstrap address is that of the first node to restart.
        bootstrap = bootstrap or self.cluster.bootstrap.split(",")[1]
        line = f"apply --bootstrap-controller {bootstrap} --restart-all --stable-for 0 {options} --"
        command = [sys.executable, "-c", COMMAND, str(self._server.getsockname()[1]), "--", "{node_id}", "a b;"]
        pipes = dict.fromkeys(("stdin", "stdout", "stderr"), subprocess.PIPE) | streams
        process = subprocess.Popen(
            [PROGRAM, *line.split(), *command], cwd=self.directory, text=True, start_new_session=True, **pipes
        )
        self._stack.enter_context(process)
        self._stack.callback(process.kill)
        return process

    @contextmanager
    def accept_command(self):
        """Yield the request of the next COMMAND, and a stream to it."""
        connection, _ = self._server.accept()
        connection.settimeout(TIMEOUT_S)
        with connection, connection.makefile("rwb", buffering=0) as stream:
            yield json.loads(stream.readline()), stream

    def restart(self, node_id):
        self.cluster.kill(node_id)
        self.cluster.start(node_id)

    def serve_restarts(self, *node_ids):
        for node_id in node_ids:
            with self.accept_command() as (request, command):
                assert (request["nodeId"], request["arguments"]) == (node_id, ["--", str(node_id), "a b;"])
                self.restart(node_id)
                finish(command)


@pytest.fixture
def operator(tmp_path):
    with ExitStack() as stack:
        yield Operator(tmp_path, stack)


def finish(command, exit_code=b"0"):
    command.write(exit_code)
    assert command.readline() == b"finished\n"


def read_last_event(process):
    events = list(map(json.loads, process.stdout))
    assert process.wait(TIMEOUT_S) == events[-1]["exitCode"]
    return events[-1]


def interrupt(process, number=signal.SIGINT):
    """Signal the process group as a terminal does, and wait until the run has taken note."""
    os.killpg(process.pid, number)
    assert any("Interrupt again" in line for line in process.stdout)


def assert_error(process, message):
    _, errors = process.communicate(timeout=TIMEOUT_S)
    assert process.returncode == 2
    assert message in errors


@pytest.mark.core
def test_it_asks_and_then_shows_the_progress_of_each_node(operator):
    declined = operator.start("")
    assert "not approved" in declined.communicate("", TIMEOUT_S)[0]

    process = operator.start("")
    print("yes", file=process.stdin, flush=True)
    operator.serve_restarts(2, 3, 1)
    output, errors = process.communicate(timeout=TIMEOUT_S)

    assert process.returncode == 0
    assert output.startswith("Rolling restart at 4.2-IV1: ready\n")
    assert "[node 3] Done." in output
    assert errors.count("output of COMMAND") == 3
    assert list(operator.directory.iterdir()) == []


def test_a_failed_command_is_repeated_although_the_bootstrap_node_is_down(operator):
    process = operator.start()
    with operator.accept_command() as (_, command):
        operator.cluster.kill(2)
        finish(command, b"7")
    exit_code, state_of_node = read_last_event(process)["seen"]
    assert exit_code == "COMMAND exited with 7."
    assert state_of_node.startswith("Node 2 did not respond")

    with running_cluster(nodes="1=4.2,2=4.2,3=4.2") as other:
        assert_error(operator.start(bootstrap=other.bootstrap), "is for another cluster")

    process = operator.start()
    with operator.accept_command() as (request, command):
        operator.cluster.start(request["nodeId"])
        finish(command)
    operator.serve_restarts(3, 1)
    assert read_last_event(process)["doneNodeIds"] == [2, 3, 1]


@pytest.mark.parametrize("name", ["SIGINT", "SIGHUP"])
def test_a_signal_lets_command_finish(operator, name):
    # Under nohup, the run would inherit that a hangup is ignored.
    previous_handler = signal.signal(signal.SIGHUP, signal.SIG_DFL)
    process = operator.start()
    signal.signal(signal.SIGHUP, previous_handler)
    with operator.accept_command() as (_, command):
        interrupt(process, signal.Signals[name])
        finish(command)

    event = read_last_event(process)
    assert (event["exitCode"], event["pendingNodeIds"]) == (130, [2])
    assert "node 2" in event["goBack"]


def test_a_run_outlasts_the_reader_of_its_output(operator):
    process = operator.start()
    process.stdout.close()
    operator.serve_restarts(2, 3, 1)

    assert '"event": "completed"' in process.stderr.read()
    assert process.wait(TIMEOUT_S) == 0


@pytest.mark.parametrize("closed_streams", [["stderr"], ["stdout", "stderr"]], ids=" and ".join)
def test_a_run_keeps_its_exit_code_without_a_reader(operator, monkeypatch, closed_streams):
    monkeypatch.delenv("PYTHONUNBUFFERED", raising=False)
    process = operator.start()
    for name in closed_streams:
        getattr(process, name).close()
    operator.serve_restarts(2, 3, 1)

    assert process.wait(TIMEOUT_S) == 0


@pytest.mark.skipif(sys.platform != "linux", reason="only Linux has /dev/full")
def test_events_go_to_stderr_if_the_disk_is_full(capsys):
    with Path("/dev/full").open("w") as full, redirect_stdout(full):
        EventPrinter("json", verbose=False)(Event(EventKind.NOTICE, "Still running."))

    assert "Still running." in capsys.readouterr().err


def test_a_repeated_ctrl_c_terminates_command(operator):
    process = operator.start()
    with operator.accept_command() as (_, command):
        interrupt(process)
        os.killpg(process.pid, signal.SIGINT)
        assert command.read() == b""

    assert read_last_event(process)["event"] == "interrupted"


def test_a_repeated_ctrl_c_keeps_the_lock_until_the_children_of_command_have_ended(operator):
    process = operator.start()
    with operator.accept_command() as (_, command):
        command.write(b"i")
        assert command.readline() == b"ignoring\n"
        interrupt(process)
        os.killpg(process.pid, signal.SIGINT)

        assert read_last_event(process)["seen"] == ["COMMAND was terminated, so node 2 may be down."]
        assert command.read() == b""
    assert not list(operator.directory.glob("*.lock"))


def test_a_terminal_shows_the_times_of_a_wait(operator, monkeypatch):
    monkeypatch.setenv("TERM", "xterm")
    controller, terminal = os.openpty()
    with os.fdopen(controller, "rb", buffering=0) as screen, os.fdopen(terminal, "wb") as stderr:
        operator.start(stderr=stderr)
        with operator.accept_command():
            output = b""
            while b"elapsed) [node 2] COMMAND is running." not in output:
                output += screen.read(4096)


def test_command_holds_the_lock_after_a_crash_but_its_daemon_does_not(operator):
    crashed = operator.start()
    with operator.accept_command() as (_, command):
        assert_error(operator.start(), "another run holds the lock")
        crashed.kill()
        crashed.communicate(timeout=TIMEOUT_S)
        assert_error(operator.start(), "COMMAND of an earlier run")

        operator.restart(2)
        command.write(b"d")
        assert command.readline() == b"daemon\n"
        resumed = operator.start()
        operator.serve_restarts(3, 1)
        assert read_last_event(resumed)["event"] == "completed"


@pytest.fixture
def batch_operator(tmp_path):
    """An operator whose restarts are 2, 3, 4, then 5 and 6 together, and 1."""
    nodes = [f"{node_id}=4.2" for node_id in range(1, 7)]
    with ExitStack() as stack:
        yield Operator(tmp_path, stack, nodes, voters="1,2,3", broker_listen="127.0.0.1:0")


@contextmanager
def accept_batch(operator):
    """Serve the single restarts, and yield the streams to the COMMANDs of the batch, which run at the same time."""
    for _ in range(3):
        with operator.accept_command() as (request, command):
            operator.restart(request["nodeId"])
            finish(command)
    with operator.accept_command() as first, operator.accept_command() as second:
        yield {request["nodeId"]: command for request, command in (first, second)}


def test_failure_in_a_batch_lets_the_other_command_finish_and_output_names_its_node(batch_operator):
    process = batch_operator.start("--yes --batch 2")
    with accept_batch(batch_operator) as commands:
        finish(commands[5], exit_code=b"3")
        batch_operator.restart(6)
        finish(commands[6])
    output, errors = process.communicate(timeout=TIMEOUT_S)

    assert process.returncode == 1
    assert "[nodes 5, 6] Checking that they can be stopped together." in output
    assert "Done: nodes 2, 3, 4, 6." in output
    assert "Begun, but not verified: node 5." in output
    assert "The output of COMMAND for node 5 ended with:" in output
    assert sorted(errors.splitlines()) == [f"[node {node_id}] output of COMMAND" for node_id in range(2, 7)]


def test_repeated_interrupt_terminates_each_command_of_a_batch(batch_operator):
    process = batch_operator.start("--yes --batch 2 --format json")
    with accept_batch(batch_operator) as commands:
        interrupt(process)
        os.killpg(process.pid, signal.SIGINT)
        ending = read_last_event(process)

        assert [command.read() for command in commands.values()] == [b"", b""]
    assert (ending["event"], ending["pendingNodeIds"]) == ("interrupted", [5, 6])
    assert all(f"node {node_id} may be down" in ending["seen"][0] for node_id in (5, 6))
    assert not list(batch_operator.directory.glob("*.lock*"))


def test_each_command_of_a_killed_batch_excludes_a_run_and_the_rollback(batch_operator):
    process = batch_operator.start("--yes --batch 2")
    with accept_batch(batch_operator) as commands:
        process.kill()
        process.wait()
        finish(commands[5])
        assert commands[5].read() == b""

        assert_error(batch_operator.start(), "still holds the lock")
        rollback = subprocess.run(
            ["sh", "kafka-upgrade-state.json.rollback.sh"],
            cwd=batch_operator.directory,
            env={**os.environ, "RESTORED": "yes"},
            capture_output=True,
            text=True,
            check=False,
        )
        assert (rollback.returncode, "command.lock.1" in rollback.stderr) == (1, True)
        finish(commands[6])
