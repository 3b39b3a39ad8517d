"""Runs this project's versions of Kafka's tools against a mock, in this process."""

from dataclasses import dataclass
from pathlib import Path

from kafkaproto.client.blocking import AdminClient
from kafkaproto.common.uuids import uuid_to_text
from kafkaproto.tools.kafka import kafka_cluster, kafka_configs, kafka_features, kafka_metadata_quorum
from mockcontroller import MockCluster
from tests.support.commands.in_process import run

VIA_CONTROLLER = "--bootstrap-controller"
VIA_BROKER = "--bootstrap-server"
_FAST_RETRIES = "retry.backoff.ms=5"


@dataclass(frozen=True)
class ToolRunner:
    """Adds the connection options to a tool's arguments. Each ``run_`` method returns the exit code and the output."""

    mock: MockCluster
    route: str
    """VIA_CONTROLLER or VIA_BROKER."""
    directory: Path
    """Where the tools' properties files are written."""

    def run_cluster(self, subcommand, *arguments):
        return run(kafka_cluster.main, subcommand, *self._prepare_connection(), *arguments)

    def run_configs(self, *arguments):
        return run(kafka_configs.main, *self._prepare_connection(), *arguments)

    def run_features(self, *arguments):
        return run(kafka_features.main, *self._prepare_connection(), *arguments)

    def run_quorum(self, *arguments):
        return run(kafka_metadata_quorum.main, *self._prepare_connection(), *arguments)

    def run_add_controller(self, node_id):
        """Add one of the mock's nodes as a voter. The tool reads its identity from its config and meta.properties."""
        (self.directory / "meta.properties").write_text(f"directory.id={self.read_directory_id(node_id)}")
        options = self._prepare_connection(
            f"node.id={node_id}",
            "process.roles=controller",
            f"log.dirs={self.directory}",
            "controller.listener.names=CONTROLLER",
            f"listeners=CONTROLLER://{self.mock.node(node_id).bootstrap}",
        )
        return run(kafka_metadata_quorum.main, *options, "add-controller")

    def read_directory_id(self, node_id):
        """Look up the directory id of a voter or an observer with DescribeQuorum."""
        with AdminClient(bootstrap_controllers=self.mock.bootstrap) as admin:
            quorum = admin.describe_metadata_quorum()
        replicas = (*quorum.voters, *quorum.observers)
        return next(uuid_to_text(replica.directory_id) for replica in replicas if replica.replica_id == node_id)

    def _prepare_connection(self, *properties):
        """Write the command config with these extra lines, and return the connection options."""
        config = self.directory / "command.properties"
        config.write_text("\n".join([_FAST_RETRIES, *properties]))
        address = self.mock.bootstrap if self.route == VIA_CONTROLLER else self.mock.bootstrap_server
        return [self.route, address, "--command-config", config]
