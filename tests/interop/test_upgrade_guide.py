"""The guides connecting.md and upgrading.md lead from the ACLs to a finalized upgrade of a secured real cluster.

The operator has only the permissions that the guide grants. ssh, sudo and systemctl are stand-ins.
"""

import shlex
import shutil

import pytest
import trustme

from kafkaproto.client import ClientConfig
from tests.certificates import Certificates
from tests.unit.docs.console import ROOT, Session
from tests.unit.docs.pages import Reader, find_files
from tests.upgrade.cluster import Cluster
from tests.upgrade.network import format_host_name
from tests.upgrade.node import COMBINED, VERSIONS
from tests.upgrade.security import AUTHORIZER, authenticate_traffic, build_sasl_ssl_client, build_sasl_ssl_settings

from .stand_in_hosts import running_hosts

GUIDES = ROOT / "docs/guides/upgrades"
STALE_ID = 9990
OLD, NEW = VERSIONS["3.9"], VERSIONS["4.4"]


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


class OperatorSession(Session):
    """Runs a guide's commands in a shell, with the cluster's addresses."""

    def __init__(self, cluster, hosts):
        super().__init__(hosts.directory)
        self._cluster = cluster
        self._hosts = hosts
        self.last_output = ""

    def _run(self, step):
        program, subcommand, arguments = step.command.split(" ", 2)
        options = self._cluster.connect_to_options
        for node_id, node in self._cluster.nodes.items():
            arguments = arguments.replace(f"kafka{node_id}:9093", node.endpoint)
        if subcommand == "apply":
            options += ["--yes", "--stable-for=0"]
            options += [f"--host={node_id}={host.name}" for node_id, host in self._hosts.by_id.items()]
        self.last_output = self._hosts.run(f"{program} {subcommand} {shlex.join(options)} {arguments}").stdout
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
        cluster.settings |= AUTHORIZER | build_sasl_ssl_settings() | trust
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
