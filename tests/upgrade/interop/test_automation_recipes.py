"""The guides' recipes for systemd and Ansible, with stand-ins for ssh, sudo and systemctl."""

import json
from contextlib import ExitStack

import pytest

from kafkaproto.protocol.releases import LAST_TESTED_PATCHES
from mockcontroller import running_cluster
from mockcontroller.real_kafka.tools import KafkaTools
from tests.support.docs.pages import find_files
from tests.support.paths import ROOT
from tests.support.real_kafka.nodes import RealCombined
from tests.support.real_kafka.voters import create_voters, start_voters

from .stand_in_hosts import running_hosts

GUIDES = ROOT / "docs/guides/upgrades"
BLOCKS = find_files((GUIDES / "systemd.md").read_text("utf-8") + (GUIDES / "ansible.md").read_text("utf-8"))
PAGE_BOOTSTRAP = "kafka1:9093,kafka2:9093,kafka3:9093"
NODE_IDS = (1, 2, 3)
OLD, MIDDLE, NEW = (LAST_TESTED_PATCHES[release] for release in ("4.0", "4.2", "4.4"))


class RealNodes:
    def __init__(self, nodes):
        self.by_id = {node.node_id: node for node in nodes}
        self.bootstrap = ",".join(node.bootstrap for node in nodes)

    @property
    def versions(self):
        return {node_id: node.version for node_id, node in self.by_id.items()}

    def stop(self, node_id):
        self.by_id[node_id].stop()

    def start(self, node_id, version):
        """Return before the node is ready, as systemd does, so that the recipe has to wait."""
        node = self.by_id[node_id]
        node.version = version
        node.tools = KafkaTools(version)
        node.launch()


class MockNodes:
    """Nodes that keep their release."""

    def __init__(self, cluster):
        self._cluster = cluster
        self.bootstrap = cluster.bootstrap
        self.versions = dict.fromkeys(NODE_IDS, MIDDLE)

    def stop(self, node_id):
        self._cluster.kill(node_id)

    def start(self, node_id, _version):
        self._cluster.start(node_id)


@pytest.fixture
def real_hosts(kafka_tools, tmp_path):
    for version in (OLD, MIDDLE, NEW):
        kafka_tools(version)
    properties = {"broker.heartbeat.interval.ms": "200", "log.cleaner.dedupe.buffer.size": "2097152"}
    nodes = create_voters(OLD, NODE_IDS, "static", tmp_path, node_class=RealCombined, properties=properties)
    with ExitStack() as stack:
        start_voters(nodes, stack)
        yield stack.enter_context(running_hosts(tmp_path, RealNodes(nodes)))


@pytest.fixture
def mock_hosts(tmp_path):
    with running_cluster(nodes="1=4.2,2=4.2,3=4.2") as cluster, running_hosts(tmp_path, MockNodes(cluster)) as hosts:
        yield hosts


@pytest.fixture(autouse=True)
def _write_recipes(tmp_path):
    for name in ("restart-node.sh", "roll.yml"):
        (tmp_path / name).write_text(BLOCKS[name])


def run_apply(hosts, goal="--release-version 4.4", wait_s=120):
    mappings = " ".join(f"--host {host.node_id}={host.name}" for host in hosts.by_id.values())
    script = BLOCKS["apply.sh"].replace("--release-version 4.4", goal)
    options = f"{hosts.bootstrap} {mappings} --yes --stable-for 0 --wait {wait_s}"
    return hosts.run(script.replace(PAGE_BOOTSTRAP, options))


def run_command(hosts, arguments, restart=None):
    return hosts.run(f"echo '{json.dumps(restart or {})}' | sh restart-node.sh {arguments}")


def run_playbook(hosts, release, wait_s=120):
    inventory = BLOCKS["inventory.ini"].replace(PAGE_BOOTSTRAP, hosts.bootstrap)
    for host in hosts.by_id.values():
        inventory = inventory.replace(
            host.name, f"{host.name} link={host.link} ansible_python_interpreter={host.python}"
        )
    (hosts.directory / "inventory.ini").write_text(inventory)
    variables = {
        "ansible_connection": "local",
        "ansible_become": False,
        "ansible_pipelining": True,
        "ansible_remote_tmp": str(hosts.directory / "ansible"),
        "kafka_link": "{{ link }}",
        "kafka_config": str(hosts.directory / "{{ inventory_hostname }}/etc/kafka/server.properties"),
        "release": release,
        "wait": wait_s,
        "stable_for": 0,
    }
    script = f"{BLOCKS['roll.sh'].strip()} -e '{json.dumps(variables)}'"
    return hosts.run(script, ANSIBLE_HOME=str(hosts.directory / "ansible"), LC_ALL="C.UTF-8")


def list_restarts(node_ids, before=MIDDLE, after=MIDDLE):
    return [action for node_id in node_ids for action in (("stop", node_id, before), ("start", node_id, after))]


def find_last_task(result):
    return result.stdout.rpartition("TASK [")[2].partition("]")[0]


def test_each_recipe_upgrades_real_nodes_one_at_a_time(real_hosts):
    real_hosts.unpack(MIDDLE)
    played = run_playbook(real_hosts, MIDDLE)
    assert played.returncode == 0, played.stdout
    assert real_hosts.actions == list_restarts(NODE_IDS, OLD, MIDDLE)

    real_hosts.actions.clear()
    real_hosts.unpack(NEW)
    applied = run_apply(real_hosts)
    assert applied.returncode == 0, applied.stdout
    assert "Held: " in applied.stdout
    order = [node_id for action, node_id, _ in real_hosts.actions if action == "stop"]
    assert sorted(order) == list(NODE_IDS)
    assert real_hosts.actions == list_restarts(order, MIDDLE, NEW)

    health = real_hosts.run(f"kafka-upgrade health --bootstrap-controller {real_hosts.bootstrap} --release-version 4.4")
    assert health.returncode == 0, health.stdout


def test_the_command_keeps_the_release_and_starts_a_failed_node_on_resuming(mock_hosts):
    mock_hosts.by_id[2].crashes_at_start = True
    failed = run_apply(mock_hosts, "--restart-all", wait_s=2)
    assert failed.returncode == 1, failed.stdout
    assert mock_hosts.actions == list_restarts([2])

    mock_hosts.by_id[2].crashes_at_start = False
    resumed = run_apply(mock_hosts, "--restart-all")
    assert resumed.returncode == 0, resumed.stdout
    assert mock_hosts.actions == list_restarts([2, 2, 3, 1])


def test_the_command_can_be_repeated_and_rolled_back(mock_hosts):
    mock_hosts.unpack(NEW)
    for version in (NEW, NEW, MIDDLE):
        result = run_command(mock_hosts, f"kafka2 2 {version}")
        assert result.returncode == 0, result.stdout
        assert mock_hosts.actions[-1] == ("start", 2, version)


def test_the_command_stops_no_node_without_the_release(mock_hosts):
    result = run_apply(mock_hosts)
    assert result.returncode == 1, result.stdout
    assert f"Kafka {NEW} is not unpacked" in result.stdout
    assert mock_hosts.actions == []


@pytest.mark.parametrize("edits", [{"properties": {"log.cleaner.enable": None}}, {"dropVoters": [4]}])
def test_the_command_stops_no_node_that_needs_an_edit(mock_hosts, edits):
    result = run_command(mock_hosts, "kafka2 2 keep", edits)
    assert (result.returncode, result.stdout) == (1, f"restart-node.sh cannot apply {json.dumps(edits)}\n")
    assert mock_hosts.actions == []


def test_the_command_stops_no_node_on_the_wrong_host(mock_hosts):
    result = run_command(mock_hosts, "kafka3 2 keep")
    assert (result.returncode, result.stdout) == (1, "This host is not node 2.\n")
    assert mock_hosts.actions == []


def test_the_play_ends_at_a_node_that_does_not_come_back(mock_hosts):
    mock_hosts.by_id[1].crashes_at_start = True
    result = run_playbook(mock_hosts, MIDDLE, wait_s=2)
    assert result.returncode == 2, result.stdout
    assert find_last_task(result) == "Wait until the cluster stays healthy"
    assert "The cluster is not healthy." in result.stdout
    assert "kafka2" not in result.stdout
    assert mock_hosts.actions == list_restarts([1])


def test_the_play_stops_no_node_while_another_is_down(mock_hosts):
    mock_hosts.by_id[3].stop()
    result = run_playbook(mock_hosts, MIDDLE, wait_s=1)
    assert result.returncode == 2, result.stdout
    assert find_last_task(result) == "Wait until the node can be stopped"
    assert mock_hosts.actions == []


def test_the_play_stops_no_node_on_the_wrong_host(mock_hosts):
    (mock_hosts.directory / "kafka1/etc/kafka/server.properties").write_text("node.id=11\n")
    result = run_playbook(mock_hosts, MIDDLE)
    assert result.returncode == 2, result.stdout
    assert find_last_task(result).startswith("Verify the node id")
    assert mock_hosts.actions == []


def test_the_play_stops_no_node_without_the_release(mock_hosts):
    result = run_playbook(mock_hosts, NEW)
    assert result.returncode == 2, result.stdout
    assert find_last_task(result) == "Verify the symlink and the unpacked release"
    assert mock_hosts.actions == []
