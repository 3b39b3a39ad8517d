"""Moves real nodes to a controller listener with TLS, as the planner and docs/guides/upgrades/voters.md advise."""

from contextlib import ExitStack

import pytest
from javaproperties import dumps

from tests.support.real_kafka.nodes import RealBroker, reserve_port
from tests.support.real_kafka.voters import create_voters, start_voters
from tests.support.releases import NEWEST
from tests.support.upgrade.kafka_upgrade_runs import BLOCKED, PASSED, run_json

OLD = "CONTROLLER"
NEW = "SECURE"


class Move:
    """Three voters and a broker, whose files and gates use either listener."""

    def __init__(self, controllers, broker, certificates, directory):
        self.quorum = controllers[0].quorum
        self.broker = broker
        self.nodes = [*controllers, broker]
        self.ports = {
            OLD: {node.node_id: node.port for node in controllers},
            NEW: {node.node_id: reserve_port() for node in controllers},
        }
        self.stores = {**certificates.write_trust_store(), **certificates.write_key_store("127.0.0.1")}
        client_file = directory / "client.properties"
        client_file.write_text(dumps({"security.protocol": "SSL", **certificates.write_trust_store()}))
        broker_client_file = directory / "broker-client.properties"
        broker_client_file.write_text(dumps({"security.protocol": "PLAINTEXT"}))
        clients = f"--command-config {client_file} --broker-command-config {broker_client_file}"
        self.sources = {
            OLD: f"--bootstrap-controller {self.format_addresses(OLD)}",
            NEW: f"--bootstrap-controller {self.format_addresses(NEW)} {clients}",
        }

    def format_addresses(self, name, template="127.0.0.1:{port}"):
        return ",".join(template.format(node_id=node_id, port=port) for node_id, port in self.ports[name].items())

    def write_files(self, *names):
        """Give each node these controller listeners, and the voters' addresses on the first."""
        for node in self.nodes:
            properties = node.properties() | self.stores
            properties["controller.listener.names"] = ",".join(names)
            properties["listener.security.protocol.map"] += f",{NEW}:SSL"
            if node is not self.broker:
                listeners = [f"{name}://127.0.0.1:{self.ports[name][node.node_id]}" for name in names]
                properties["listeners"] = ",".join(listeners)
            if self.quorum == "dynamic":
                properties["controller.quorum.bootstrap.servers"] = self.format_addresses(names[0])
            else:
                properties["controller.quorum.voters"] = self.format_addresses(names[0], "{node_id}@127.0.0.1:{port}")
            node.config_file.write_text(dumps(properties))

    def plan(self, listener):
        files = " ".join(str(node.config_file) for node in self.nodes)
        return run_json(f"plan {self.sources[listener]} --restart-all --server-properties {files}")

    def roll(self, gate_listener):
        """Take the restarts of a plan, each between its gates."""
        source = self.sources[gate_listener]
        code, report = self.plan(gate_listener)
        assert code != BLOCKED, report["blockers"]
        node_ids = [restart["nodeId"] for step in report["plan"] for restart in step["restarts"]]
        nodes = {node.node_id: node for node in self.nodes}
        assert sorted(node_ids) == sorted(nodes)
        for node_id in node_ids:
            self.pass_gate(f"ok-to-stop {source} --node-id {node_id}")
            nodes[node_id].stop()
            nodes[node_id].launch()
            self.pass_gate(f"health {source} --node-id {node_id}")

    def pass_gate(self, line):
        code, report = run_json(f"{line} --wait 60")
        assert code == PASSED, (line, report["blockers"], report["notChecked"])


@pytest.fixture(params=["dynamic", "static"])
def move(request, newest_kafka, certificates, tmp_path):
    with ExitStack() as stack:
        controllers = create_voters(NEWEST, (3000, 3001, 3002), request.param, tmp_path)
        start_voters(controllers, stack)
        broker = stack.enter_context(RealBroker(controllers[0], folder=tmp_path / "broker"))
        yield Move(controllers, broker, certificates, tmp_path)


def test_advised_rolls_move_the_nodes_to_a_new_listener(move):
    move.write_files(NEW)
    code, report = move.plan(OLD)
    (blocker,) = report["blockers"]
    assert code == BLOCKED
    assert f"In the first, add {NEW} on every node" in blocker

    move.write_files(OLD, NEW)
    move.roll(gate_listener=OLD)
    move.write_files(NEW, OLD)
    move.roll(gate_listener=OLD)
    move.write_files(NEW)
    move.roll(gate_listener=NEW)

    assert run_json(f"check {move.sources[NEW]}").code == PASSED
