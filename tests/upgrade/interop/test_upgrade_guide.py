"""The guides connecting.md and upgrading.md lead from the ACLs to a finalized upgrade of a secured real cluster.

The operator has only the permissions that the guide grants. ssh, sudo and systemctl are stand-ins.
"""

import re
import shlex
import shutil

import pytest
import trustme
from confluent_kafka.admin import NewPartitions

from kafkaproto.client import ClientConfig
from tests.support.certificates import Certificates
from tests.support.docs.console import Session, parse_steps
from tests.support.docs.pages import Reader, find_files
from tests.support.paths import ROOT
from tests.upgrade.real_clusters.cluster import Cluster
from tests.upgrade.real_clusters.network import format_host_name
from tests.upgrade.real_clusters.node import COMBINED, VERSIONS
from tests.upgrade.real_clusters.security import (
    AUTHORIZER,
    authenticate_traffic,
    build_sasl_ssl_client,
    build_sasl_ssl_settings,
)

from .stand_in_hosts import running_hosts

GUIDES = ROOT / "docs/guides/upgrades"
STALE_ID = 9990
OLD, NEW = VERSIONS["3.9"], VERSIONS["4.4"]
RETENTION = "log.retention.hours"


class Units:
    """The nodes as systemd sees them: a start returns before the node is ready."""

    def __init__(self, cluster):
        self._nodes = cluster.nodes
        self.bootstrap = cluster.controller_addresses
        self.versions = dict.fromkeys(cluster.nodes, OLD)

    def stop(self, node_id):
        self._nodes[node_id].stop()

    def start(self, node_id, version):
        self._nodes[node_id].change(version)
        self._nodes[node_id].launch()


class UnitsThatLoseRetention(Units):
    """The last node to start has lost its retention, as after a package has replaced its file."""

    def __init__(self, cluster):
        super().__init__(cluster)
        self.started_ids = []

    def start(self, node_id, version):
        self.started_ids.append(node_id)
        if len(self.started_ids) == len(self._nodes):
            self._nodes[node_id].change(properties={RETENTION: None})
        super().start(node_id, version)


class OperatorSession(Session):
    """Runs a guide's commands in a shell, with the cluster's addresses. ``apply`` also gets ``apply_options``."""

    def __init__(self, cluster, hosts, apply_options=("--stable-for=0",)):
        super().__init__(hosts.directory)
        self._cluster = cluster
        self._hosts = hosts
        self._apply_options = apply_options
        self.last_command = ""
        self.last_output = ""

    def run(self, step):
        """Return the command's output, without comparing it with the page."""
        return self._run(step)

    def _run(self, step):
        program, subcommand, arguments = step.command.split(" ", 2)
        options = self._cluster.connect_to_options
        for node_id, node in self._cluster.nodes.items():
            arguments = arguments.replace(f"kafka{node_id}:9093", node.endpoint)
        if subcommand == "apply":
            options += ["--yes", *self._apply_options]
            options += [f"--host={node_id}={host.name}" for node_id, host in self._hosts.by_id.items()]
        self.last_command = f"{program} {subcommand} {shlex.join(options)} {arguments}"
        self.last_output = self._hosts.run(self.last_command).stdout
        print(self.last_output)
        return self.last_output

    def grant(self, script):
        """Run a script's calls of kafka-acls.sh with Kafka's own tool, as the super user."""
        _, super_user_file = self._cluster.broker_credentials
        actual = {"kafka1:9092": self._cluster.broker_addresses, "super-user.properties": super_user_file}
        for command in script.replace("\\\n", "").splitlines():
            _, *arguments = (actual.get(word, word) for word in shlex.split(command))
            result = self._cluster.nodes[1].tools.acls(*arguments)
            assert result.returncode == 0, result.stdout + result.stderr


@pytest.fixture
def cluster(kafka_tools, tmp_path):
    """Three combined nodes of 3.9 with a topic and a stale registration. Their CA is in ca.pem."""
    kafka_tools(OLD)
    kafka_tools(NEW)
    (tmp_path / "nodes").mkdir()
    with Cluster(tmp_path / "nodes") as cluster:
        certificates = Certificates(cluster.directory, trustme.CA())
        trust = certificates.write_trust_store()
        shutil.copy(trust["ssl.truststore.location"], tmp_path / "ca.pem")
        cluster.settings |= AUTHORIZER | build_sasl_ssl_settings() | trust | {RETENTION: "720"}
        for node in cluster.define("3.9", dict.fromkeys((1, 2, 3), COMBINED)):
            node.settings |= certificates.write_key_store(node.host, format_host_name(node.node_id))
        super_user = build_sasl_ssl_client("node", trust)
        cluster.controller_config = ClientConfig.from_properties(super_user)
        cluster.broker_credentials = ["--command-config", cluster.write_client_properties("node", super_user)]
        authenticate_traffic(cluster, trust)
        cluster.start_all()
        cluster.topics.create("orders")
        cluster.add_stale_registration(STALE_ID, release="3.9")
        yield cluster


@pytest.mark.timeout(900)
def test_guides_upgrade_a_secured_cluster_with_a_stale_controller(cluster, tmp_path):
    connecting = (GUIDES / "connecting.md").read_text("utf-8").replace("changeit", "operator")
    with running_hosts(tmp_path, Units(cluster)) as hosts, OperatorSession(cluster, hosts) as session:
        hosts.unpack(NEW)
        reader = Reader(tmp_path, session)

        session.grant(find_files(connecting)["grant-reading.sh"])
        reader.read(connecting)
        assert "Not checked" not in session.last_output

        session.grant(find_files(connecting)["grant-changing.sh"])
        reader.read((GUIDES / "systemd.md").read_text("utf-8"))
        reader.read((GUIDES / "upgrading.md").read_text("utf-8"))

    assert str(STALE_ID) not in session.last_output.split()
    assert sorted(action for action in hosts.actions if "start" in action) == [("start", n, NEW) for n in (1, 2, 3)]


def list_entries(output):
    """Return each event, heading and list item as one line, without its time. Blank lines are left out."""
    entries = re.split(r"^(?:\d\d:\d\d:\d\d |(?=[A-Z]| +- ))", output, flags=re.MULTILINE)
    return [" ".join(entry.split()) for entry in entries if entry.strip()]


def rename_nodes(output, names):
    """Replace the ids of nodes, hosts and partitions, since the order of the restarts depends on the first election."""
    output = re.sub(r"(?<=orders-)\d", lambda index: str(int(names[str(int(index[0]) + 1)]) - 1), output)
    ids = r"(?:\b(?:[Nn]odes?|[Bb]rokers?) |\bkafka)[123]\b(?!:9093)(?:, [123]\b)*"
    return re.sub(ids, lambda match: re.sub(r"\d", lambda digit: names[digit[0]], match[0]), output)


@pytest.mark.timeout(900)
def test_guide_shows_a_restart_and_a_stopped_run_in_full(cluster, tmp_path):
    """This run has the default watch of each broker's leadership, which is too slow for the core."""
    connecting = (GUIDES / "connecting.md").read_text("utf-8").replace("changeit", "operator")
    guide = (GUIDES / "upgrading.md").read_text("utf-8")
    consoles = re.findall(r"^```console\n(.*?)^```", guide, re.MULTILINE | re.DOTALL)
    apply_step = next(step for block in consoles for step in parse_steps(block) if "restart-node.sh" in step.command)
    # Each broker gets a partition with which to prove that it can lead.
    admin = cluster.topics.make_admin()
    partitions = NewPartitions("orders", 3, replica_assignment=[[2, 3, 1], [3, 1, 2]])
    admin.create_partitions([partitions])["orders"].result()
    units = UnitsThatLoseRetention(cluster)
    with running_hosts(tmp_path, units) as hosts, OperatorSession(cluster, hosts, apply_options=()) as session:
        hosts.unpack(NEW)
        for script in ("grant-reading.sh", "grant-changing.sh"):
            session.grant(find_files(connecting)[script])
        for page in (connecting, (GUIDES / "systemd.md").read_text("utf-8")):
            Reader(tmp_path, session).read(page)
        output = session.run(apply_step)

    # The ending inserts options before COMMAND.
    commands = (shlex.join(shlex.split(command)) for command in (session.last_command, apply_step.command))
    output = output.replace(*(command.partition(" -- ")[0] for command in commands))
    names = dict(zip(map(str, units.started_ids), "123", strict=True))
    printed = [rename_nodes(entry, names) for entry in list_entries(output)]
    restart, ending = map(list_entries, re.findall(r"^```text\n(.*?)^```", guide, re.MULTILINE | re.DOTALL))

    # Which waits occur, and for which node, depends on timing.
    waits = {re.sub(r"\d+", "N", entry) for entry in printed if "(waiting)" in entry}
    assert {re.sub(r"\d+", "N", entry) for entry in restart if "(waiting)" in entry} <= waits
    assert [entry for entry in restart if "(waiting)" not in entry] == [
        entry for entry in printed if entry.startswith("[node 2]") and "(waiting)" not in entry
    ]
    assert ending[0].startswith("Failed:")
    assert ending == printed[-len(ending) :]
