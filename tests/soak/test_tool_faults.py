"""Every mutating command under every default fault, with a valid and with an invalid target.

The short form injects faults only at writes and the first DescribeQuorum. KAFKAPROTO_ROUNDS above 1 tries all.
"""

import os
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from importlib import import_module

import pytest

from kafkaproto.client.blocking import AdminClient
from kafkaproto.uuids import uuid_to_text
from mockcontroller import every_fault, running_cluster
from mockcontroller.failure_points.points import DEFAULT_FAULTS
from mockcontroller.failure_points.report import Outcome
from tests.unit.client.broker_registration import register_broker
from tests.unit.tools.in_process import run

pytestmark = pytest.mark.usefixtures("short_guard_waits")

IS_LONG_RUN = int(os.environ.get("KAFKAPROTO_ROUNDS", "1")) > 1
WRITE_APIS = (
    "UnregisterBroker", "UnregisterController", "ControllerRegistration", "AddRaftVoter", "RemoveRaftVoter",
    "UpdateFeatures", "IncrementalAlterConfigs", "AlterClientQuotas", "AlterUserScramCredentials",
)  # fmt: skip
SHORT_FAULTS = ",".join(
    f"{fault}@{api}" for fault in DEFAULT_FAULTS.split(",") for api in (*WRITE_APIS, "DescribeQuorum#1")
)
BROKER_ID = 7
UNKNOWN_ID = 8
STALE_ID = 9
CLUSTER_OPTIONS = {
    "nodes": "1=4.4,2=4.4,3=4.4",
    "register": [f"{STALE_ID}=4.4"],
    "topic": ["t"],
    "controller_quorum_fetch_timeout_ms": 20,
}
VANILLA = {"nodes": "1=4.2/vanilla,2=4.2/vanilla,3=4.2/vanilla"}
ABSENT_VOTER = {"voters": [1, 2, 3, STALE_ID]}
OBSERVER = {"nodes": "1=4.4,2=4.4,3=4.4,4=4.4", "voters": [1, 2, 3]}
CONTROLLER = "--bootstrap-controller"
BROKER = "--bootstrap-server"
ALL_ROUTES = (CONTROLLER, BROKER)
OTHER_DIRECTORY = "MvDxzVmcRsaTz33bUuRU6A"
REREGISTER = "cluster decommission-controller {at} --reregister --id {target}"
REMOVE_VOTER = "metadata-quorum {at} remove-controller -i 9 -d {target}"
AT_4_0 = {"metadata_version": "4.0"}


@dataclass
class Scenario:
    """Commands whose last one succeeds with a valid target, and fails with an invalid one."""

    commands: str
    """Separated by semicolons. ``{at}`` stands for the connection options, and ``{target}`` for the target."""
    valid: object
    """The valid target. ``{directory}`` stands for the directory id of STALE_ID, read from the running mock."""
    invalid: object
    routes: Sequence[str] = ALL_ROUTES
    """The bootstrap options to test."""
    options: Mapping[str, object] = field(default_factory=dict)
    """The mock's options in addition to CLUSTER_OPTIONS."""


def build_user_scenario(config_name, value):
    """Add a config to user a, and then delete it from that user or from one that lacks it."""
    add = f"configs {{at}} --alter --user a --add-config {config_name}={value}"
    delete = f"configs {{at}} --alter --user {{target}} --delete-config {config_name}"
    return Scenario(f"{add};{delete}", valid="a", invalid="b", routes=[BROKER])


SCENARIOS = [
    Scenario("cluster unregister {at} --id {target}", valid=BROKER_ID, invalid=UNKNOWN_ID),
    Scenario("cluster unregister-controller {at} --id {target}", valid=STALE_ID, invalid=UNKNOWN_ID),
    Scenario("cluster decommission-controller {at} --id {target}", valid=STALE_ID, invalid=UNKNOWN_ID, options=AT_4_0),
    # Node 3 is a voter, so it can be neither decommissioned nor added.
    Scenario(REREGISTER, valid=STALE_ID, invalid=3, routes=[CONTROLLER], options=VANILLA),
    Scenario(
        "cluster decommission-controller {at} --reregister -i {target}",
        valid=STALE_ID,
        invalid=UNKNOWN_ID,
        routes=[CONTROLLER],
    ),
    Scenario(REMOVE_VOTER, valid="{directory}", invalid=OTHER_DIRECTORY, options=ABSENT_VOTER),
    Scenario(f"{REMOVE_VOTER} --unregister", valid="{directory}", invalid=OTHER_DIRECTORY, options=ABSENT_VOTER),
    Scenario("metadata-quorum {at} add-controller", valid=4, invalid=3, options=OBSERVER),
    Scenario("features {at} upgrade --release-version {target}", valid=4.4, invalid=3.9, options=AT_4_0),
    Scenario("features {at} downgrade --feature transaction.version={target}", valid=1, invalid=9),
    Scenario("features {at} disable --feature {target}", valid="group.version", invalid="metadata.version"),
    Scenario("configs {at} --alter --topic {target} --add-config retention.ms=1", valid="t", invalid="nosuch"),
    build_user_scenario("producer_byte_rate", value="1"),
    build_user_scenario("SCRAM-SHA-256", value="[password=x]"),
]


def read_directory_id(mock, node_id):
    with AdminClient(bootstrap_controllers=mock.bootstrap) as admin:
        quorum = admin.describe_metadata_quorum()
    replicas = (*quorum.voters, *quorum.observers)
    return next(uuid_to_text(replica.directory_id) for replica in replicas if replica.replica_id == node_id)


def run_commands(commands, mock, *, route, target, directory):
    """Prepare what the semicolon-separated commands need, and yield each one's exit code, stdout and stderr."""
    settings = "retry.backoff.ms=5\n"
    if "cluster unregister " in commands:
        register_broker(mock, BROKER_ID)
    if "add-controller" in commands:
        (directory / "meta.properties").write_text(f"directory.id={read_directory_id(mock, target)}")
        settings += f"node.id={target}\nprocess.roles=controller\nlog.dirs={directory}\n"
        settings += f"controller.listener.names=CONTROLLER\nlisteners=CONTROLLER://{mock.node(target).bootstrap}"
    if target == "{directory}":
        target = read_directory_id(mock, STALE_ID)
    (directory / "settings").write_text(settings)
    address = mock.bootstrap if route == CONTROLLER else mock.bootstrap_server
    connection = f"{route} {address} --command-config {directory / 'settings'}"
    for command in commands.format(at=connection, target=target).split(";"):
        tool, *arguments = command.split()
        module = import_module(f"kafkaproto.tools.kafka.kafka_{tool.replace('-', '_')}")
        yield run(module.main, *arguments)


def can_verify_outcome(scenario, route):
    """Whether the tool can look up a write whose response was lost. Brokers do not show controller registrations."""
    unregisters_controller = "unregister-controller" in scenario.commands or "--unregister" in scenario.commands
    return route == CONTROLLER or not unregisters_controller


CASES = [
    pytest.param(scenario, route, id=scenario.commands.replace("{at}", route))
    for scenario in SCENARIOS
    for route in scenario.routes
]
VERIFIABLE_CASES = [case for case in CASES if can_verify_outcome(*case.values)]
UNVERIFIABLE_CASES = [case for case in CASES if not can_verify_outcome(*case.values)]


def find_wrong_results(scenario, route, *, target, expected_code, directory):
    """Run the scenario under each fault, and return the results with a wrong exit code or cluster state."""

    def client(mock):
        *setup, (code, out, err) = run_commands(
            scenario.commands, mock, route=route, target=target, directory=directory
        )
        assert all(setup_code == 0 for setup_code, _, _ in setup), setup
        assert code == expected_code, out + err

    options = CLUSTER_OPTIONS | scenario.options
    if route == BROKER:
        options["broker_listen"] = "127.0.0.1:0"
    # The tools redirect stdout, so they can't share the process.
    report = every_fault(client, jobs=1, faults=DEFAULT_FAULTS if IS_LONG_RUN else SHORT_FAULTS, **options)
    print(f"\n{len(report.results)} cases, {len(report.wrong)} with an unknown outcome")
    return report.wrong


@pytest.mark.parametrize(("scenario", "route"), CASES)
def test_command_with_an_invalid_target_fails_under_every_fault(tmp_path, scenario, route):
    assert not find_wrong_results(scenario, route, target=scenario.invalid, expected_code=1, directory=tmp_path)


@pytest.mark.parametrize(("scenario", "route"), VERIFIABLE_CASES)
def test_verifiable_command_succeeds_under_every_fault(tmp_path, scenario, route):
    assert not find_wrong_results(scenario, route, target=scenario.valid, expected_code=0, directory=tmp_path)


@pytest.mark.parametrize(("scenario", "route"), UNVERIFIABLE_CASES)
def test_unverifiable_command_succeeds_or_reports_an_unknown_outcome(tmp_path, scenario, route):
    for result in find_wrong_results(scenario, route, target=scenario.valid, expected_code=0, directory=tmp_path):
        assert result.outcome is Outcome.FALSE_FAILURE
        assert "the outcome is unknown" in result.output


@pytest.mark.parametrize("fault", ["elect", "kill", "drop=before", "drop=after", "error=NOT_LEADER_OR_FOLLOWER"])
@pytest.mark.parametrize("skip", range(4))
def test_reregister_survives_faults_at_fetches(tmp_path, fault, skip):
    """every-fault does not cover these, because it treats fetches as polling."""
    with running_cluster(**CLUSTER_OPTIONS | VANILLA) as mock:
        injected = mock.fault(f"Fetch {fault} skip={skip}")
        [(code, _, err)] = run_commands(REREGISTER, mock, route=CONTROLLER, target=STALE_ID, directory=tmp_path)
        assert code == 0, err
        assert injected.hits == 1, err
        assert mock.registrations[STALE_ID].features[-1].name == "__decommissioned_controller"
