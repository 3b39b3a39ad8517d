"""Tests the ready line, log and exit codes of `mock-controller` as a process."""

from __future__ import annotations

import ast
import contextlib
import json
import os
import re
import signal
import socket
import subprocess
import sys
import time
import urllib.request
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any

import pytest

from kafkaproto.messages import (
    ApiVersionsRequest,
    DescribeClusterRequest,
    DescribeClusterResponse,
    UnregisterControllerRequest,
)
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.frames import LENGTH_BYTES
from mockcontroller.command.main import build_parser
from tests.unit.command.process import COMMAND, TIMEOUT_S, MockProcess, run_mock_controller
from tests.unit.command.socket_client import SCHEMA_SET, describe_cluster, send_request
from tests.unit.controller.harness import CONTROLLER_ENDPOINTS


def test_ready_line_is_the_only_one_on_stdout() -> None:
    with MockProcess("--node-id", "7", "--cluster-id", "a-cluster-of-my-own-22") as mock:
        assert list(mock.ready) == ["event", "bootstrap_controller", "cluster_id", "node_id"]
        assert mock.ready == {
            "event": "ready",
            "bootstrap_controller": f"127.0.0.1:{mock.port}",
            "cluster_id": "a-cluster-of-my-own-22",
            "node_id": 7,
        }
        assert mock.port > 0
        # Clients can connect at once, and get the real port.
        response = describe_cluster(mock.port)
        assert [(node.broker_id, node.host, node.port) for node in response.brokers] == [(7, "127.0.0.1", mock.port)]
        result = mock.end()
    assert result.returncode == 0
    assert result.stdout == ""


@pytest.mark.parametrize("signal_number", [signal.SIGTERM, signal.SIGINT])
def test_signal_exits_with_0(signal_number: signal.Signals) -> None:
    with MockProcess() as mock:
        result = mock.end(signal_number)
    assert result.returncode == 0
    assert result.stdout == ""
    assert result.stderr == ""


def test_signal_exits_while_clients_are_connected() -> None:
    with MockProcess() as mock, socket.create_connection(("127.0.0.1", mock.port), timeout=TIMEOUT_S) as client:
        partial_length_prefix = b"\x00\x00"
        client.sendall(partial_length_prefix)
        assert mock.end().returncode == 0
        assert client.recv(1) == b""


def test_signal_before_the_ready_line_exits_with_0() -> None:
    program = """
import os, signal, sys
from mockcontroller.command import main as cli

build_parser = cli.build_parser

def signal_and_build_parser():
    os.kill(os.getpid(), signal.SIGTERM)
    return build_parser()

cli.build_parser = signal_and_build_parser
sys.exit(cli.main([]))
"""
    result = subprocess.run(
        [sys.executable, "-c", program], capture_output=True, text=True, timeout=TIMEOUT_S, check=False
    )
    assert result.returncode == 0
    assert result.stdout == ""
    assert result.stderr == ""


@pytest.mark.parametrize(
    ("options", "message"),
    [
        (["--nonsense"], "unrecognized arguments: --nonsense"),
        (["extra"], "unknown command"),
        (["--listen"], "--listen: expected one argument"),
        (["--listen", "9093"], "--listen: '9093' has no port"),
        (["--listen", "::1:9093"], "--listen: '::1:9093': an IPv6 address is written in brackets"),
        (["--listen", "127.0.0.1:99999"], "--listen: '127.0.0.1:99999': the port must be a number from 0 to 65535"),
        (["--listen", "0.0.0.0:9093"], "--listen: clients can't connect to 0.0.0.0:9093"),
        (["--listen", ":9093"], "set an address with --advertise"),
        (["--advertise", "x"], "--advertise: 'x' has no port"),
        (["--advertise", "[::]:1"], "--advertise: clients can't connect to [::]:1"),
        (["--node-id", "x"], "--node-id"),
        (["--node-id", "-1"], "--node-id"),
        (["--cluster-id", ""], "--cluster-id"),
        (["--release", "3.8"], "--release"),
        (["--behaviour", "odd"], "--behaviour"),
        (["--encoding", "G"], "--encoding"),
        (["--guards", "all"], "--guards"),
        (["--guards", "none,live"], "--guards"),
        (["--metadata-version", "99"], "--metadata-version"),
        (["--metadata-version", "4.4-IV9"], "--metadata-version"),
        (["--release", "4.2", "--escalate"], "--escalate"),
        (["--quorum", "odd"], "--quorum"),
        (["--voters", "1,2"], "--voters"),
        (["--voters", "3000,x"], "--voters"),
        (["--static-voters", "1,1"], "--static-voters"),
        (["--register", "9990"], "--register"),
        (["--register", "9990=3.6"], "--register"),
        (["--register", "3000=4.0"], "--register"),
        (["--metadata-version", "14", "--register", "9990=4.0"], "--register"),
        (["--max-frame-bytes", "0"], "the largest frame"),
        (["--max-frame-bytes", "x"], "--max-frame-bytes"),
        (["--max-connections", "0"], "at least 1 connection"),
        (["--idle-timeout-ms", "0"], "idle timeout"),
        (["--log-format", "xml"], "--log-format"),
        (["--seed", "x"], "--seed"),
        (["--list", "127.0.0.1:0"], "unrecognized arguments"),
    ],
    ids=lambda value: " ".join(value) if isinstance(value, list) else "",
)
def test_invalid_options_print_one_line_and_exit_with_2(options: list[str], message: str) -> None:
    result = run_mock_controller(*options)
    assert result.returncode == 2
    assert result.stdout == ""
    (line,) = result.stderr.splitlines()
    assert line.startswith("mock-controller: ")
    assert message in line


def test_port_in_use_prints_one_line_and_exits_with_1() -> None:
    with MockProcess() as mock:
        address = str(mock.ready["bootstrap_controller"])
        result = run_mock_controller("--listen", address)
    assert result.returncode == 1
    assert result.stdout == ""
    assert result.stderr == f"mock-controller: can't listen on {address}: Address already in use\n"


def test_unknown_host_prints_one_line_and_exits_with_1() -> None:
    result = run_mock_controller("--listen", "no-such-host.invalid:0")
    assert result.returncode == 1
    assert result.stdout == ""
    assert len(result.stderr.splitlines()) == 1
    assert result.stderr.startswith("mock-controller: can't listen on no-such-host.invalid:0: ")


def test_help_of_an_option_with_a_value_states_its_default() -> None:
    options_without_default = ("escalate", "seed", "register")
    actions = [
        action for action in build_parser()._actions if action.nargs != 0 and action.dest not in options_without_default
    ]
    for action in actions:
        assert "default: " in (action.help or ""), action.option_strings


def test_help_names_every_option_and_the_lifecycle() -> None:
    """D18: help states the precondition and the lifecycle of decommissioning."""
    result = run_mock_controller("--help", env={"COLUMNS": "200"})
    assert result.returncode == 0
    assert result.stderr == ""
    for action in build_parser()._actions:
        for option in action.option_strings:
            assert option in result.stdout
    text = " ".join(result.stdout.split())
    assert "active, decommissioned, unregistered" in text
    assert "stop the process first" in text
    assert "may still be listed" in text


def test_version_option_prints_the_version() -> None:
    result = run_mock_controller("--version")
    assert result.returncode == 0
    assert re.fullmatch(r"mock-controller \d+\.\d+\S*\n", result.stdout)


def test_each_request_is_one_line_of_text() -> None:
    with MockProcess("--release", "4.2", "--metadata-version", "3.7-IV0", "--register", "9990=4.0") as mock:
        describe_cluster(mock.port)
        send_request(mock.port, UnregisterControllerRequest(controller_id=9990), version=0, client_id="evil\nline")
        send_request(mock.port, UnregisterControllerRequest(controller_id=1), version=0, client_id=None)
        log = mock.end().stderr
    # A request's line has a peer but no log level.
    lines = [line for line in log.splitlines() if " 127.0.0.1:" in line and "INFO" not in line]
    time_and_peer = re.compile(r"^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z 127\.0\.0\.1:\d+ ")
    assert all(time_and_peer.match(line) for line in lines)
    first, second, third = (time_and_peer.sub("", line) for line in lines)
    assert first == "test DescribeCluster v2 NONE"
    assert second.startswith(
        r'"evil\nline" DecommissionController v0 NONE RegisterControllerRecord(controller_id=9990,'
    )
    assert "__decommissioned_controller: 1-1]" in second
    assert third == "- DecommissionController v0 CONTROLLER_ID_NOT_REGISTERED"


def test_denied_request_is_rejected_and_logged() -> None:
    """S4: one log line gives the principal, the operation and the reason."""
    with MockProcess("--authorizer", "standard", "--super-users", "User:admin;User:kafka") as mock:
        assert describe_cluster(mock.port).error_code == ErrorCode.CLUSTER_AUTHORIZATION_FAILED
        log = mock.end().stderr
    denial = "User:ANONYMOUS from 127.0.0.1 is denied ALTER on CLUSTER kafka-cluster for DescribeCluster: "
    assert len([line for line in log.splitlines() if denial in line]) == 1


@pytest.mark.parametrize("options", [["--super-users", "User:ANONYMOUS"], ["--allow-everyone-if-no-acl-found"]])
def test_options_can_authorize_the_anonymous_user(options: list[str]) -> None:
    with MockProcess("--authorizer", "standard", *options) as mock:
        assert describe_cluster(mock.port).error_code == ErrorCode.NONE


def test_each_request_is_one_line_of_json() -> None:
    with MockProcess("--log-format", "json") as mock:
        send_request(mock.port, ApiVersionsRequest(client_software_name="x", client_software_version="1"), version=4)
        events = [json.loads(line) for line in mock.end().stderr.splitlines()]
    (event,) = [entry for entry in events if entry["event"] == "request"]
    assert event.pop("time").endswith("Z")
    assert event.pop("peer").startswith("127.0.0.1:")
    assert event == {
        "level": "info",
        "event": "request",
        "principal": "User:ANONYMOUS",
        "client_id": "test",
        "api": "ApiVersions",
        "api_key": ApiKey.API_VERSIONS,
        "api_version": 4,
        "outcome": "NONE",
        "records": [],
    }


def test_other_protocols_are_named_in_one_line() -> None:
    with MockProcess() as mock:
        with socket.create_connection(("127.0.0.1", mock.port), timeout=TIMEOUT_S) as client:
            client.sendall(b"GET / HTTP/1.1\r\nHost: x\r\n\r\n")
            with contextlib.suppress(ConnectionResetError):
                assert client.recv(1) == b""
        (line,) = mock.end().stderr.splitlines()
    assert "it looks like HTTP" in line


def test_clients_get_the_advertised_address() -> None:
    with MockProcess("--advertise", "controller.example:19093") as mock:
        (node,) = describe_cluster(mock.port).brokers
        assert node.host == "controller.example"
        assert node.port == 19093
        assert mock.ready["bootstrap_controller"] == f"127.0.0.1:{mock.port}"


def test_advertised_port_0_means_the_bound_port() -> None:
    with MockProcess("--advertise", "localhost:0") as mock:
        assert [(node.host, node.port) for node in describe_cluster(mock.port).brokers] == [("localhost", mock.port)]


def test_wildcard_is_reached_by_loopback() -> None:
    with MockProcess("--listen", "0.0.0.0:0", "--advertise", "127.0.0.1:0") as mock:
        assert mock.ready["bootstrap_controller"] == f"127.0.0.1:{mock.port}"
        assert describe_cluster(mock.port).controller_id == 3000


def test_mock_listens_on_ipv6() -> None:
    try:
        with socket.socket(socket.AF_INET6) as probe:
            probe.bind(("::1", 0))
    except OSError:
        pytest.skip("this machine has no IPv6")
    with MockProcess("--listen", "[::1]:0") as mock:
        assert mock.ready["bootstrap_controller"] == f"[::1]:{mock.port}"
        body = send_request(
            mock.port, DescribeClusterRequest(endpoint_type=CONTROLLER_ENDPOINTS), version=2, host="::1"
        )
        assert isinstance(body, DescribeClusterResponse)
        assert body.brokers[0].host == "::1"


def test_seed_determines_the_cluster_id() -> None:
    ids = []
    for seed in ("1", "1", "2"):
        with MockProcess("--seed", seed) as mock:
            ids.append(mock.ready["cluster_id"])
    first_id, same_seed_id, other_seed_id = ids
    assert same_seed_id == first_id
    assert other_seed_id != first_id


def test_without_a_seed_every_start_is_another_cluster() -> None:
    with MockProcess() as first, MockProcess() as second:
        assert first.ready["cluster_id"] != second.ready["cluster_id"]


def test_connection_and_frame_limits_are_enforced() -> None:
    with MockProcess("--max-connections", "1", "--max-frame-bytes", "5") as mock:
        address = "127.0.0.1", mock.port
        with (
            socket.create_connection(address, timeout=TIMEOUT_S) as first,
            socket.create_connection(address, timeout=TIMEOUT_S) as second,
        ):
            assert first.recv(1) == b""
            oversized_length = 6
            second.sendall(oversized_length.to_bytes(LENGTH_BYTES, "big"))
            assert second.recv(1) == b""
        log = mock.end().stderr
    assert "was evicted for a new connection: 1 connections are open" in log
    assert "frame length 6 is over the limit of 5 bytes" in log


@contextlib.contextmanager
def running_process(command: Sequence[str], **streams: Any) -> Iterator[subprocess.Popen[str]]:
    """Start a process, and kill it if the test fails."""
    with subprocess.Popen(command, text=True, **streams) as process:
        try:
            yield process
        except BaseException:
            process.kill()
            raise


def wait_until_serving(process: subprocess.Popen[str], port: int) -> None:
    """Poll a process whose ready line cannot be read, until it responds or exits."""
    deadline = time.monotonic() + TIMEOUT_S
    while process.poll() is None:
        assert time.monotonic() < deadline
        with contextlib.suppress(ConnectionRefusedError):
            assert describe_cluster(port).controller_id == 3000
            return


def find_free_port() -> int:
    with socket.create_server(("127.0.0.1", 0)) as probe:
        _, port = probe.getsockname()
    return port


def read_ready_port(process: subprocess.Popen[str]) -> int:
    assert process.stdout is not None
    ready = json.loads(process.stdout.readline())
    _, _, port = ready["bootstrap_controller"].rpartition(":")
    return int(port)


def test_closed_stdout_pipe_is_not_an_error() -> None:
    port = find_free_port()
    reader, writer = os.pipe()
    os.close(reader)
    command = [*COMMAND, "--listen", f"127.0.0.1:{port}", "--log-level", "warning"]
    with running_process(command, stdout=writer, stderr=subprocess.PIPE) as process:
        os.close(writer)
        wait_until_serving(process, port)
        process.terminate()
        _, stderr = process.communicate(timeout=TIMEOUT_S)
    assert process.returncode == 0
    assert stderr == ""


def send_requests(port: int, times: int) -> None:
    """Send requests on one connection, each after the response to the previous one."""
    request = SCHEMA_SET.encode_request(UnregisterControllerRequest(controller_id=1), version=0, client_id="often")
    with socket.create_connection(("127.0.0.1", port), timeout=TIMEOUT_S) as client, client.makefile("rb") as stream:
        for _ in range(times):
            client.sendall(request)
            stream.read(int.from_bytes(stream.read(4), "big"))


def test_unread_log_blocks_neither_requests_nor_signals() -> None:
    """The stderr pipe is full after about 700 requests."""
    command = [*COMMAND, "--listen", "127.0.0.1:0"]
    with running_process(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as process:
        port = read_ready_port(process)
        send_requests(port, times=2_000)
        process.terminate()
        # A late reader still gets every line.
        _, log = process.communicate(timeout=TIMEOUT_S)
    assert process.returncode == 0
    assert log.count(" often UnregisterController v0 ") == 2_000


def test_full_stdout_pipe_does_not_block_startup() -> None:
    reader, writer = os.pipe()
    os.set_blocking(writer, False)
    with contextlib.suppress(BlockingIOError):
        while os.write(writer, bytes(4096)):
            pass
    os.set_blocking(writer, True)
    port = find_free_port()
    with running_process([*COMMAND, "--listen", f"127.0.0.1:{port}"], stdout=writer, stderr=writer) as process:
        os.close(writer)
        wait_until_serving(process, port)
        process.terminate()
        with os.fdopen(reader, encoding="utf-8") as stream:
            assert '{"event": "ready", ' in stream.read()
    assert process.returncode == 0


@pytest.mark.parametrize("descriptor", [0, 1, 2])
def test_missing_standard_stream_is_replaced_by_the_null_device(descriptor: int, tmp_path: Path) -> None:
    """Otherwise output for the stream would go to a client, or into the metadata log."""
    port = find_free_port()
    command = [*COMMAND, "--listen", f"127.0.0.1:{port}", "--data-dir", str(tmp_path / "data")]
    shell_command = ["sh", "-c", f'exec "$@" {descriptor}>&-', "sh", *command]
    with running_process(shell_command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
        wait_until_serving(process, port)
        if sys.platform == "linux":  # Other systems have no /proc to show the descriptor's target.
            assert Path(f"/proc/{process.pid}/fd/{descriptor}").readlink() == Path(os.devnull)
        process.terminate()
    assert process.returncode == 0


def test_connections_leave_descriptors_for_lazy_imports() -> None:
    """Clients connect up to the descriptor limit before the first request is sent."""
    command = ["sh", "-c", 'ulimit -n 64; exec "$@"', "sh", *COMMAND, "--listen", "127.0.0.1:0"]
    with (
        running_process(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as process,
        contextlib.ExitStack() as stack,
    ):
        port = read_ready_port(process)
        clients = [
            stack.enter_context(socket.create_connection(("127.0.0.1", port), timeout=TIMEOUT_S)) for _ in range(64)
        ]
        # The oldest connections are evicted for the newest.
        assert clients[0].recv(1) == b""
        request = SCHEMA_SET.encode_request(
            DescribeClusterRequest(endpoint_type=CONTROLLER_ENDPOINTS), version=2, correlation_id=1
        )
        clients[-1].sendall(request)
        assert clients[-1].recv(4)
        process.terminate()
        _, log = process.communicate(timeout=TIMEOUT_S)
    assert process.returncode == 0
    assert "connections are open, and the process may not open more files" in log
    assert "ERROR" not in log


LAZY_PACKAGES = (
    "kafkaproto.client",
    "kafkaproto.compiler",
    "kafkaproto.config",
    "kafkaproto.sets",
    "kafkaproto.schema.sources",
    "mockcontroller.decisions",
    "mockcontroller.exchange",
    "mockcontroller.handlers",
    "mockcontroller.security",
    "mockcontroller.storage",
)
MAX_OWN_MODULES = 83


def test_startup_imports_only_what_it_needs() -> None:
    program = (
        "import sys; from mockcontroller.command import main as cli, process;"
        "process._print_ready = lambda *_: (print(sorted(sys.modules)), process._leave());"
        "cli.main(['--listen', '127.0.0.1:0'])"
    )
    # Unbuffered, since the process exits at once.
    result = subprocess.run(
        [sys.executable, "-u", "-c", program], capture_output=True, text=True, timeout=TIMEOUT_S, check=True
    )
    modules = ast.literal_eval(result.stdout)
    assert "encodings.idna" not in modules, "an IP address needs no tables of international names"
    loaded = {name.partition(".")[0] for name in modules}
    assert "trio" in loaded
    assert not loaded & {
        "rich",
        "scramp",
        "crc32c",
        "cramjam",
        "javaproperties",
        "structlog",
        "pytest",
        "importlib_metadata",
        "asyncio",
        # A dataclass takes a quarter of a millisecond or more to make, a NamedTuple or a plain class far less.
        "dataclasses",
    }
    own_modules = [name for name in modules if name.startswith(("kafkaproto", "mockcontroller"))]
    assert not [name for name in own_modules if name.startswith(LAZY_PACKAGES)]
    assert len(own_modules) <= MAX_OWN_MODULES, (
        f"each takes a third of a millisecond; is all of this needed? {own_modules}"
    )


def test_mock_is_controlled_over_http() -> None:
    """P2: an ordinary mock can have a control port too."""
    with MockProcess("--control", "127.0.0.1:0", "--register", "9990=4.0") as mock:
        with urllib.request.urlopen(f"{mock.ready['control']}/clusters/1", timeout=TIMEOUT_S) as response:
            assert json.load(response)["bootstrap_controller"] == mock.ready["bootstrap_controller"]
        assert mock.end().returncode == 0


def test_serve_exits_when_stdin_is_closed() -> None:
    command = [*COMMAND, "serve", "--end-with-stdin"]
    result = subprocess.run(command, input="", capture_output=True, text=True, timeout=TIMEOUT_S, check=True)
    assert json.loads(result.stdout)["control"].startswith("http://127.0.0.1:")


def test_control_port_for_other_machines_needs_a_token() -> None:
    result = run_mock_controller("serve", "--control", "0.0.0.0:0")
    assert result.returncode == 2
    assert result.stdout == ""
    assert "--control 0.0.0.0:0: a non-loopback address requires --control-token" in result.stderr
