"""The README's three commands on real controllers with mTLS, whose names resolve only inside their own JVMs."""

import shlex
import shutil
import subprocess
import sysconfig
from contextlib import ExitStack, contextmanager
from dataclasses import replace
from pathlib import Path

import pytest
import trustme

from kafkaproto.client import AdminError, ClientConfig
from kafkaproto.client.blocking import AdminClient
from tests.certificates import Certificates
from tests.forwarding import forwarding

from .real_kafka import CLUSTER_ID, RealController, free_port, wait_until

VOTER_IDS = (1, 2, 3)
STALE_ID = 4


class NamedController(RealController):
    """A controller that resolves host names from the deployment's own hosts file."""

    def _spawn(self, command, **options):
        java, *arguments = command
        return super()._spawn([java, f"-Djdk.net.hosts.file={self.folder.parent / 'hosts'}", *arguments], **options)


class Deployment:
    """The host names, ports and certificates of four controllers and their operator."""

    def __init__(self, directory):
        self.directory = directory
        self.certificates = Certificates(directory, trustme.CA())
        self.hosts = {node_id: f"controller-{node_id}.kafka.invalid" for node_id in (*VOTER_IDS, STALE_ID)}
        self.ports = {node_id: free_port() for node_id in self.hosts}
        self.advertised = {node_id: f"{host}:{self.ports[node_id]}" for node_id, host in self.hosts.items()}
        (directory / "hosts").write_text(f"127.0.0.1 localhost {' '.join(self.hosts.values())}\n")
        settings = {
            "security.protocol": "SSL",
            **self.certificates.write_trust_store(),
            **self.certificates.write_key_store("operator"),
        }
        self.client_properties = directory / "client.properties"
        self.client_properties.write_text("".join(f"{name}={value}\n" for name, value in settings.items()))

    def make_node(self, node_id, voter_ids):
        properties = {
            "listeners": f"CONTROLLER://{self.advertised[node_id]}",
            "listener.security.protocol.map": "CONTROLLER:SSL",
            "controller.quorum.voters": ",".join(f"{voter}@{self.advertised[voter]}" for voter in voter_ids),
            # A busy machine must not move the leadership away from the only forward.
            "controller.quorum.fetch.timeout.ms": "8000",
            "controller.quorum.election.timeout.ms": "2000",
            "ssl.client.auth": "required",
            **self.certificates.write_trust_store(),
            **self.certificates.write_key_store(self.hosts[node_id]),
        }
        version = "3.7.2" if node_id == STALE_ID else "3.9.1"
        return NamedController(
            version,
            node_id,
            "static",
            metadata_version="3.7",
            properties=properties,
            folder=self.directory / str(node_id),
            port=self.ports[node_id],
        )

    @contextmanager
    def run(self, nodes):
        """Yield an admin client once every node lists all four registrations, and the voters have caught up."""
        with ExitStack() as stack:
            for node in nodes:
                node.launch()
                stack.callback(node.kill)
            mappings = {self.advertised[node.node_id]: node.bootstrap for node in nodes}
            config = replace(ClientConfig.from_file(self.client_properties), connect_to=mappings)
            for address in mappings:
                with AdminClient(bootstrap_controllers=address, config=config) as admin:
                    wait_until(lambda: self.is_ready(admin), f"{address} is ready")
            yield stack.enter_context(AdminClient(bootstrap_controllers=list(mappings), config=config))

    def is_ready(self, admin):
        try:
            registered = {node.id for node in admin.describe_cluster().nodes}
        except AdminError:
            # It has not read its metadata.version yet.
            return False
        voters = admin.describe_metadata_quorum().voters
        return registered == self.hosts.keys() and all(voter.last_caught_up_timestamp > 0 for voter in voters)


@pytest.fixture(scope="module")
def deployment(kafka_tools, tmp_path_factory):
    """The directories of a quorum whose fourth voter ran Kafka 3.7."""
    kafka_tools("3.7.2")
    kafka_tools("3.9.1")
    deployment = Deployment(tmp_path_factory.mktemp("forwards"))
    nodes = [deployment.make_node(node_id, deployment.hosts) for node_id in deployment.hosts]
    for node in nodes:
        node.format()
    with deployment.run(nodes):
        pass
    for node in nodes:
        # The fourth voter may have led, so the next start must not remember it.
        (node.data_folder / "__cluster_metadata-0" / "quorum-state").unlink()
        node.data_folder.rename(node.folder / "stuck")
    return deployment


def run_command(line):
    program, *arguments = shlex.split(line)
    command = [Path(sysconfig.get_path("scripts"), program), *arguments]
    return subprocess.run(command, capture_output=True, text=True, timeout=120, check=False)


def restore_stuck_nodes(deployment):
    """Return the voters by id, each with a fresh copy of the directory whose upgrade is blocked."""
    nodes = {node_id: deployment.make_node(node_id, VOTER_IDS) for node_id in VOTER_IDS}
    for node in nodes.values():
        node.configure()
        shutil.rmtree(node.data_folder, ignore_errors=True)
        shutil.copytree(node.folder / "stuck", node.data_folder)
    return nodes


@pytest.mark.parametrize("forwards_followers", [True, False], ids=["each controller", "the leader alone"])
def test_three_commands_upgrade_the_cluster_through_forwards(deployment, forwards_followers):
    nodes = restore_stuck_nodes(deployment)
    with deployment.run(nodes.values()) as admin, ExitStack() as stack:
        leader_id = admin.describe_metadata_quorum().leader_id
        follower_ids = [node_id for node_id in VOTER_IDS if node_id != leader_id]
        forwarded_ids = [*follower_ids, leader_id] if forwards_followers else [leader_id]
        local_addresses = {
            node_id: stack.enter_context(forwarding(nodes[node_id].bootstrap)).address for node_id in forwarded_ids
        }

        bootstrap = local_addresses[forwarded_ids[0]]
        unmapped = f"--bootstrap-controller {bootstrap} --command-config {deployment.client_properties}"
        assert "invalid certificate" in run_command(f"kafka-cluster cluster-id {unmapped}").stderr
        mappings = " ".join(
            f"--connect-to {deployment.advertised[node_id]}={local_addresses[node_id]}" for node_id in local_addresses
        )

        report = run_command(f"mock-controller explain-upgrade {unmapped} {mappings} --release-version 3.9 --plan")
        assert report.returncode == 1, report.stderr
        assert f"Cluster ID: {CLUSTER_ID}" in report.stdout
        _, _, steps = report.stdout.partition("\nSteps\n")
        decommission, finalize = (line for line in steps.splitlines() if line.lstrip().startswith("kafka-"))
        assert f"Controller {STALE_ID} only supports" in run_command(finalize).stdout

        decommissioned = run_command(decommission)
        assert decommissioned.returncode == 0, decommissioned.stderr
        assert decommissioned.stdout.count("not checked") == len(VOTER_IDS) - len(local_addresses)
        assert run_command(finalize).stdout == "metadata.version was upgraded to 21.\n"
        wait_until(lambda: admin.describe_features().finalized_features["metadata.version"] == 21, "the new level")
