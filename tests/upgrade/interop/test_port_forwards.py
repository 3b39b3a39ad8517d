"""Unblocks an upgrade through port-forwards, on real mTLS controllers whose names resolve only inside their own JVMs.

As in the README, the operator runs ``kafka-upgrade plan``, and then the commands of its plan. They decommission the
stale controller, check the cluster's health, and finalize the metadata.version.
"""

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
from tests.support.certificates import Certificates
from tests.support.forwarding import forwarding
from tests.support.real_kafka.metadata_versions import MV_3_9_IV0
from tests.support.real_kafka.nodes import CLUSTER_ID, RealController, reserve_port, wait_until

VOTER_IDS = (1, 2, 3)
STALE_ID = 4
BACKUP_DIRECTORY = "blocked-upgrade"
"""A node's copy of the data directory from which each test starts."""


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
        self.ports = {node_id: reserve_port() for node_id in self.hosts}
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
            quorum="static",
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
    kafka_tools("3.7.2")  # Skips the test if this release cannot run.
    kafka_tools("3.9.1")  # Skips the test if this release cannot run.
    deployment = Deployment(tmp_path_factory.mktemp("forwards"))
    nodes = [deployment.make_node(node_id, deployment.hosts) for node_id in deployment.hosts]
    for node in nodes:
        node.format()
    with deployment.run(nodes):
        pass  # Entering the block waits until all four have registered.
    for node in nodes:
        # The fourth voter may have led, so the next start must not remember it.
        (node.data_folder / "__cluster_metadata-0" / "quorum-state").unlink()
        node.data_folder.rename(node.folder / BACKUP_DIRECTORY)
    return deployment


def run_command(line):
    program, *arguments = shlex.split(line)
    command = [Path(sysconfig.get_path("scripts"), program), *arguments]
    return subprocess.run(command, capture_output=True, text=True, timeout=120, check=False)


def restore_voters(deployment):
    """Return the voters by id, each with a fresh copy of the directory whose upgrade is blocked."""
    nodes = {node_id: deployment.make_node(node_id, VOTER_IDS) for node_id in VOTER_IDS}
    for node in nodes.values():
        node.configure()
        shutil.rmtree(node.data_folder, ignore_errors=True)
        shutil.copytree(node.folder / BACKUP_DIRECTORY, node.data_folder)
    return nodes


@contextmanager
def forward_ports(deployment, nodes):
    """Forward a port to each node, and yield the tool options that bootstrap from the first and map all of them."""
    with ExitStack() as stack:
        addresses = [stack.enter_context(forwarding(node.bootstrap)).address for node in nodes]
        options = f"--bootstrap-controller {addresses[0]} --command-config {deployment.client_properties}"
        # The mappings are necessary, since no certificate is valid for a local address.
        assert "invalid certificate" in run_command(f"kafka-cluster cluster-id {options}").stderr
        for node, address in zip(nodes, addresses, strict=True):
            options += f" --connect-to {deployment.advertised[node.node_id]}={address}"
        yield options


def plan_blocked_upgrade(connection_options):
    """Run ``kafka-upgrade plan``, and return the command lines of its steps."""
    report = run_command(f"kafka-upgrade plan {connection_options} --release-version 3.9")
    assert report.returncode == 1, report.stderr
    assert f"Cluster ID: {CLUSTER_ID}" in report.stdout
    _, _, steps = report.stdout.partition("\nSteps\n")
    return [line for line in steps.splitlines() if line.lstrip().startswith("kafka-")]


def upgrade_by_plan(admin, connection_options):
    """Upgrade to 3.9 with the planned commands, and return the output of the one that decommissions."""
    decommission, health, finalize = plan_blocked_upgrade(connection_options)
    assert f"Controller {STALE_ID} only supports" in run_command(finalize).stdout

    decommissioned = run_command(decommission)
    assert decommissioned.returncode == 0, decommissioned.stderr

    gate = run_command(health)
    assert gate.returncode == 0, gate.stdout + gate.stderr

    assert run_command(finalize).stdout == f"metadata.version was upgraded to {MV_3_9_IV0}.\n"
    wait_until(lambda: admin.describe_features().finalized_features["metadata.version"] == MV_3_9_IV0, "the new level")
    return decommissioned.stdout


def test_upgrade_through_forwards_to_every_voter_skips_no_check(deployment):
    voters = restore_voters(deployment)
    with deployment.run(voters.values()) as admin:
        leader = voters[admin.describe_metadata_quorum().leader_id]
        followers = [voter for voter in voters.values() if voter is not leader]
        with forward_ports(deployment, [*followers, leader]) as options:
            output = upgrade_by_plan(admin, options)
    assert "not checked" not in output


def test_upgrade_through_a_forward_to_the_leader_reports_the_unchecked_followers(deployment):
    voters = restore_voters(deployment)
    with deployment.run(voters.values()) as admin:
        leader = voters[admin.describe_metadata_quorum().leader_id]
        with forward_ports(deployment, [leader]) as options:
            output = upgrade_by_plan(admin, options)
    follower_count = len(voters) - 1
    assert output.count("not checked") == follower_count
