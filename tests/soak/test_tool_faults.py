"""Every mutating command under every default fault, with a valid and with an invalid target.

The short form injects faults only at writes and the first DescribeQuorum. KAFKAPROTO_ROUNDS above 1 tries all.
"""

import os
from importlib import import_module

import pytest

from kafkaproto.client.blocking import AdminClient
from kafkaproto.uuids import uuid_to_text
from mockcontroller import every_fault, running_cluster
from mockcontroller.failure_points.points import DEFAULT_FAULTS
from mockcontroller.failure_points.report import Outcome
from tests.unit.client.broker_registration import register_broker
from tests.unit.tools.in_process import run

LONG = int(os.environ.get("KAFKAPROTO_ROUNDS", "1")) > 1
WRITES = (
    "UnregisterBroker", "UnregisterController", "ControllerRegistration", "AddRaftVoter", "RemoveRaftVoter",
    "UpdateFeatures", "IncrementalAlterConfigs", "AlterClientQuotas", "AlterUserScramCredentials",
)  # fmt: skip
SHORT_FAULTS = ",".join(
    f"{fault}@{api}" for fault in DEFAULT_FAULTS.split(",") for api in (*WRITES, "DescribeQuorum#1")
)
CLUSTER = {
    "nodes": "1=4.4,2=4.4,3=4.4",
    "register": ["9=4.4"],
    "topic": ["t"],
    "controller_quorum_fetch_timeout_ms": 20,
}
STOCK = {"nodes": "1=4.2/vanilla,2=4.2/vanilla,3=4.2/vanilla"}
ABSENT_VOTER = {"voters": [1, 2, 3, 9]}
OBSERVER = {"nodes": "1=4.4,2=4.4,3=4.4,4=4.4", "voters": [1, 2, 3]}
CONTROLLER = "--bootstrap-controller"
BROKER = "--bootstrap-server"
ALL_ROUTES = (CONTROLLER, BROKER)
OTHER_DIRECTORY = "MvDxzVmcRsaTz33bUuRU6A"
REREGISTER = "cluster decommission-controller {at} --reregister --id {target}"
REMOVE_VOTER = "metadata-quorum {at} remove-controller -i 9 -d {target}"
ADD_AND_DELETE = "configs {at} --alter --user a --add-config %s;configs {at} --alter --user {target} --delete-config %s"
AT_4_0 = {"metadata_version": "4.0"}

# Commands (only the last one has the target), valid target, invalid target, routes, cluster options.
COMMANDS = [
    ("cluster unregister {at} --id {target}", 7, 8, ALL_ROUTES, {}),
    ("cluster unregister-controller {at} --id {target}", 9, 8, ALL_ROUTES, {}),
    ("cluster decommission-controller {at} --id {target}", 9, 8, ALL_ROUTES, AT_4_0),
    (REREGISTER, 9, 3, [CONTROLLER], STOCK),
    ("cluster decommission-controller {at} --reregister -i {target}", 9, 8, [CONTROLLER], {}),
    (REMOVE_VOTER, "{directory}", OTHER_DIRECTORY, ALL_ROUTES, ABSENT_VOTER),
    (f"{REMOVE_VOTER} --unregister", "{directory}", OTHER_DIRECTORY, ALL_ROUTES, ABSENT_VOTER),
    ("metadata-quorum {at} add-controller", 4, 3, ALL_ROUTES, OBSERVER),
    ("features {at} upgrade --release-version {target}", 4.4, 3.9, ALL_ROUTES, AT_4_0),
    ("features {at} downgrade --feature transaction.version={target}", 1, 9, ALL_ROUTES, {}),
    ("features {at} disable --feature {target}", "group.version", "metadata.version", ALL_ROUTES, {}),
    ("configs {at} --alter --topic {target} --add-config retention.ms=1", "t", "nosuch", ALL_ROUTES, {}),
    (ADD_AND_DELETE % ("producer_byte_rate=1", "producer_byte_rate"), "a", "b", [BROKER], {}),
    (ADD_AND_DELETE % ("SCRAM-SHA-256=[password=x]", "SCRAM-SHA-256"), "a", "b", [BROKER], {}),
]


pytestmark = pytest.mark.usefixtures("short_guard_waits")


def read_directory_id(mock, node_id):
    with AdminClient(bootstrap_controllers=mock.bootstrap) as admin:
        quorum = admin.describe_metadata_quorum()
    replicas = (*quorum.voters, *quorum.observers)
    return next(uuid_to_text(replica.directory_id) for replica in replicas if replica.replica_id == node_id)


def run_commands(commands, mock, route, target, directory):
    """Prepare what the semicolon-separated commands need, and yield each one's exit code, stdout and stderr."""
    settings = "retry.backoff.ms=5\n"
    if "cluster unregister " in commands:
        register_broker(mock, 7)
    if "add-controller" in commands:
        (directory / "meta.properties").write_text(f"directory.id={read_directory_id(mock, target)}")
        settings += f"node.id={target}\nprocess.roles=controller\nlog.dirs={directory}\n"
        settings += f"controller.listener.names=CONTROLLER\nlisteners=CONTROLLER://{mock.node(target).bootstrap}"
    if target == "{directory}":
        target = read_directory_id(mock, 9)
    (directory / "settings").write_text(settings)
    address = mock.bootstrap if route == CONTROLLER else mock.bootstrap_server
    connection = f"{route} {address} --command-config {directory / 'settings'}"
    for command in commands.format(at=connection, target=target).split(";"):
        tool, *arguments = command.split()
        module = import_module(f"kafkaproto.tools.kafka.kafka_{tool.replace('-', '_')}")
        yield run(module.main, *arguments)


def list_cases():
    cases = []
    for commands, valid_target, invalid_target, routes, options in COMMANDS:
        for route in routes:
            cases.append((commands, valid_target, True, route, options))
            cases.append((commands, invalid_target, False, route, options))
    return cases


@pytest.mark.parametrize(("commands", "target", "valid", "route", "options"), list_cases())
def test_command_never_reports_a_false_success(tmp_path, commands, target, valid, route, options):
    def client(mock):
        *setup, (code, out, err) = run_commands(commands, mock, route, target, tmp_path)
        assert all(setup_code == 0 for setup_code, _, _ in setup), setup
        assert code == (0 if valid else 1), out + err

    options = CLUSTER | options
    if route == BROKER:
        options["broker_listen"] = "127.0.0.1:0"
    # The tools redirect stdout, so they can't share the process.
    report = every_fault(client, jobs=1, faults=DEFAULT_FAULTS if LONG else SHORT_FAULTS, **options)
    print(f"\n{len(report.results)} cases, {len(report.wrong)} with an unknown outcome")
    # A broker does not show controller registrations.
    unreadable = valid and route == BROKER and ("unregister-controller" in commands or "--unregister" in commands)
    for result in report.wrong:
        assert unreadable, (result.name, result.outcome, result.difference, result.output)
        assert result.outcome is Outcome.FALSE_FAILURE
        assert "the outcome is unknown" in result.output


@pytest.mark.parametrize("fault", ["elect", "kill", "drop=before", "drop=after", "error=NOT_LEADER_OR_FOLLOWER"])
@pytest.mark.parametrize("skip", range(4))
def test_reregister_survives_faults_at_fetches(tmp_path, fault, skip):
    """every-fault does not cover these, because it treats fetches as polling."""
    with running_cluster(**CLUSTER | STOCK) as mock:
        injected = mock.fault(f"Fetch {fault} skip={skip}")
        [(code, _, err)] = run_commands(REREGISTER, mock, CONTROLLER, target=9, directory=tmp_path)
        assert code == 0, err
        assert injected.hits == 1, err
        assert mock.registrations[9].features[-1].name == "__decommissioned_controller"
