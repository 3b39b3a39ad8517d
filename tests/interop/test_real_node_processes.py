"""The processes of real nodes: their build, their errors, and that none of them or their directories remains."""

import json
import signal
import subprocess
from pathlib import Path

import pytest
import trio

from mockcontroller import running
from mockcontroller.node import process_runner
from mockcontroller.node.cluster import RealNodeError
from mockcontroller.node.node_life import NodeStatus
from mockcontroller.node.real_nodes.readiness import Readiness
from tests.support.mocks.control_port import ControlPortClient
from tests.support.mocks.controller_process import COMMAND, run_mock_controller
from tests.support.real_kafka.nodes import wait_until
from tests.support.releases import NEWEST, NEWEST_RELEASE

pytest_plugins = ["pytester"]
pytestmark = pytest.mark.usefixtures("newest_kafka")

NODES = ("--nodes", f"1={NEWEST_RELEASE},11={NEWEST_RELEASE}/roles=broker")


@pytest.fixture
def scratch(tmp_path, monkeypatch):
    """The directory in which the nodes of this process and of its subprocesses have theirs."""
    directory = tmp_path / "scratch"
    directory.mkdir()
    monkeypatch.setenv("TMPDIR", str(directory))
    monkeypatch.setattr("tempfile.tempdir", str(directory))
    return directory


def list_processes(directory):
    """Return the command lines that name the directory, as those of a node and of its supervisor do."""
    listing = subprocess.run(["ps", "-A", "-ww", "-o", "args="], capture_output=True, text=True, check=True).stdout
    return [line for line in listing.splitlines() if str(directory) in line]


def assert_nothing_remains(directory):
    wait_until(lambda: not list_processes(directory) and not any(directory.iterdir()), "all nodes are gone")


def start_command(*options):
    return subprocess.Popen([*COMMAND, *options], stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True)


@pytest.mark.parametrize("signal_number", [signal.SIGINT, signal.SIGKILL], ids=["Ctrl-C", "SIGKILL"])
def test_signal_during_the_start_leaves_nothing(scratch, signal_number):
    with start_command("--listen", "127.0.0.1:0", "--real-nodes", *NODES) as mock:
        wait_until(lambda: len(list(scratch.glob("*/node.pid"))) == 2, "both nodes are launched")
        mock.send_signal(signal_number)
    assert_nothing_remains(scratch)


@pytest.mark.parametrize("signal_number", [signal.SIGINT, signal.SIGKILL], ids=["Ctrl-C", "SIGKILL"])
def test_signal_to_serve_leaves_no_node_whether_it_is_paused_or_down(scratch, signal_number):
    with start_command("serve", "--real-nodes") as mock:
        try:
            port = ControlPortClient(json.loads(mock.stdout.readline())["control"])
            cluster = port.start_cluster(nodes=NODES[1])
            for node in cluster["real_nodes"].values():
                assert (node["version"], node["build"]) == (NEWEST, "stock")
                assert f"Kafka version: {NEWEST}" in Path(node["log"]).read_text()
            assert port.request("POST", "/clusters/1/nodes/1/pause", {}).status == 200
            assert port.request("POST", "/clusters/1/nodes/11/kill", {}).status == 200
        finally:
            mock.send_signal(signal_number)
    assert_nothing_remains(scratch)


def test_node_that_fails_to_start_shows_its_own_error_and_leaves_nothing(scratch):
    options = ("--listen", "127.0.0.1:0", "--real-nodes", *NODES, "--override", "num.network.threads=-1")
    result = run_mock_controller(*options, env={})
    assert (result.returncode, result.stdout) == (1, "")
    assert "cannot start real nodes: node " in result.stderr.splitlines()[-1]
    assert "num.network.threads" in result.stderr.splitlines()[-1]
    assert (list_processes(scratch), list(scratch.iterdir())) == ([], [])


def test_new_cluster_whose_node_never_catches_up_fails_and_leaves_nothing(scratch, monkeypatch):
    async def never(*_):
        return False

    monkeypatch.setattr(Readiness, "_has_applied", never)
    monkeypatch.setattr(Readiness, "_patience_s", 1)
    with pytest.raises(RealNodeError, match="has not caught up"), running(real_nodes=True):
        pass
    assert_nothing_remains(scratch)


async def test_reset_during_a_start_restores_the_first_nodes(make_mock_cluster):
    cluster = await make_mock_cluster(nodes=f"1={NEWEST_RELEASE}", real_nodes=True)
    await cluster.add(f"2={NEWEST_RELEASE}")
    await cluster.kill(2)

    async def start():
        with pytest.raises(RealNodeError):
            await cluster.start(2)

    async with trio.open_nursery() as nursery:
        nursery.start_soon(start)
        while cluster.backend.runners[2].status is NodeStatus.DOWN:
            await trio.lowlevel.checkpoint()
        await cluster.backend.reset()
    assert [node.node_id for node in cluster.backend.plan.nodes] == list(cluster.registrations) == [1]


def test_changes_of_a_failed_restart_are_undone(make_mock_controller):
    mock = make_mock_controller(real_nodes=True)
    mock.stop(3000)
    with pytest.raises(RealNodeError, match=r"node 3000 exited: .*num\.network\.threads"):
        mock.start(3000, properties={"num.network.threads": -1})
    mock.start(3000)
    assert mock.backend.active_id == 3000


def test_report_of_a_failed_test_has_the_log_of_a_node_that_has_ended(pytester):
    pytester.makeini("[pytest]\ntrio_mode = true")
    pytester.makepyfile("""
        async def test_that_fails(mock_controller):
            await mock_controller.stop(3000)
            assert False
    """)
    result = pytester.runpytest_subprocess("--real-nodes")
    result.stdout.fnmatch_lines(["*log of controller 3000*", "* INFO *"])


def test_limit_counts_the_nodes_of_all_clusters(make_mock_cluster, scratch, monkeypatch):
    monkeypatch.setattr(process_runner, "MAX_REAL_NODES", 1)
    cluster = make_mock_cluster(nodes=f"1={NEWEST_RELEASE}", real_nodes=True)
    with pytest.raises(RealNodeError, match="already runs 1, and the limit is 1"), running(real_nodes=True):
        pass
    with pytest.raises(RealNodeError, match="the limit is 1"):
        cluster.add(f"2={NEWEST_RELEASE}")
    assert list(cluster.controller_addresses) == [1]
    assert len(list(scratch.iterdir())) == 1


@pytest.mark.skipif(not Path("/proc/net/tcp").exists(), reason="it reads the sockets of a process from /proc")
def test_node_listens_only_on_loopback(make_mock_controller):
    mock = make_mock_controller(real_nodes=True, roles="broker,controller")
    pid = (mock.backend.runners[3000].process.folder / "node.pid").read_text()
    sockets = {str(path.readlink()) for path in Path(f"/proc/{pid}/fd").iterdir() if path.exists()}
    rows = [line.split() for table in Path("/proc/net").glob("tcp*") for line in table.read_text().splitlines()[1:]]
    hosts = [row[1].partition(":")[0] for row in rows if row[3] == "0A" and f"socket:[{row[9]}]" in sockets]
    # The controller listener and the broker listener. Linux writes 127.0.0.1 backwards.
    assert [host[-8:] for host in hosts] == ["0100007F"] * 2


def test_kafka_home_runs_the_build_and_writes_nothing_into_it(kafka_tools, tmp_path):
    libs = tmp_path / "my fork" / "libs"
    libs.mkdir(parents=True)
    for jar in kafka_tools("4.2.1").distribution.jars:
        (libs / jar.name).symlink_to(jar)

    with running(real_nodes=True, kafka_home=libs.parent, behaviour="patched") as mock:
        (node,) = mock.backend.ready_facts["real_nodes"].values()
        assert (node["version"], node["build"]) == ("4.2.1", str(libs.parent))
        assert len(list_processes(libs)) == 2
    assert list(libs.parent.iterdir()) == [libs]
