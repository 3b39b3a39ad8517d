"""Tests that the tools' mutating commands report their true outcome when a fault is injected at one of their requests.

The faults are leader changes, leader crashes, dropped connections and NOT_CONTROLLER. They are injected at writes and
at the first DescribeQuorum, or at every request in ``make soak``.
"""

import pytest

from everyfault.cases.fault_specs import DEFAULT_FAULTS
from everyfault.cases.outcomes import Outcome
from kafkaproto.protocol.releases import DECOMMISSION_MARKER
from mockcontroller import every_fault, running_cluster
from mockcontroller.options.api_names import api_keys
from tests.client.soak.tool_runner import VIA_BROKER, VIA_CONTROLLER, ToolRunner
from tests.client.soak.tool_scenarios import CLUSTER_OPTIONS, SCENARIOS, STALE_ID, UNPATCHED_4_2
from tests.support.seeding import IS_SOAK

# The fixture shortens the waits in the safety checks of --reregister.
pytestmark = pytest.mark.usefixtures("short_guard_waits")

WRITE_APIS = (
    "UnregisterBroker", "UnregisterController", "ControllerRegistration", "AddRaftVoter", "RemoveRaftVoter",
    "UpdateFeatures", "IncrementalAlterConfigs", "AlterClientQuotas", "AlterUserScramCredentials",
)  # fmt: skip
WRITE_KEYS = {api_keys()[api] for api in WRITE_APIS}
SHORT_FAULTS = ",".join(
    f"{fault}@{api}" for fault in DEFAULT_FAULTS.split(",") for api in (*WRITE_APIS, "DescribeQuorum#1")
)
FAULTS = DEFAULT_FAULTS if IS_SOAK else SHORT_FAULTS
TESTED_FETCH_COUNT = 4
"""``--reregister`` reads the metadata log with at least this many Fetch requests."""

# A route is the bootstrap option. A case is verifiable if the tool can look up a write whose response was lost.
CASES = [(name, route) for name, scenario in SCENARIOS.items() for route in scenario.routes]
VERIFIABLE_CASES = [(name, route) for name, route in CASES if SCENARIOS[name].is_verifiable(route)]
UNVERIFIABLE_CASES = [case for case in CASES if case not in VERIFIABLE_CASES]


def run_under_every_fault(run_command, extra_options, route, directory, *, expected_exit_code, faults=FAULTS):
    """Run a command on a new mock for each fault, and return the runs with an unexpected exit code or cluster state."""

    def run_client(mock):
        result = run_command(ToolRunner(mock, route, directory))
        assert result.code == expected_exit_code, result.out + result.err

    options = CLUSTER_OPTIONS | extra_options
    if route == VIA_BROKER:
        options["broker_listen"] = "127.0.0.1:0"
    # Each run redirects this process's stdout, so the runs cannot overlap.
    report = every_fault(run_client, jobs=1, faults=faults, **options)
    print(f"\n{len(report.results)} cases, {len(report.wrong)} with an unknown outcome")
    return report.wrong


@pytest.mark.parametrize(("name", "route"), CASES)
def test_command_with_an_invalid_target_fails_under_every_fault(tmp_path, name, route):
    scenario = SCENARIOS[name]
    unexpected_runs = run_under_every_fault(scenario.invalid, scenario.options, route, tmp_path, expected_exit_code=1)
    assert not unexpected_runs


@pytest.mark.parametrize(("name", "route"), VERIFIABLE_CASES)
def test_verifiable_command_succeeds_under_every_fault(tmp_path, name, route):
    scenario = SCENARIOS[name]
    unexpected_runs = run_under_every_fault(scenario.valid, scenario.options, route, tmp_path, expected_exit_code=0)
    assert not unexpected_runs


@pytest.mark.parametrize(("name", "route"), UNVERIFIABLE_CASES)
def test_unverifiable_command_succeeds_or_reports_an_unknown_outcome(tmp_path, name, route):
    scenario = SCENARIOS[name]
    unexpected_runs = run_under_every_fault(scenario.valid, scenario.options, route, tmp_path, expected_exit_code=0)
    for run in unexpected_runs:
        # The command failed although its change was made.
        assert run.outcome is Outcome.FALSE_FAILURE
        assert "the outcome is unknown" in run.output


@pytest.mark.parametrize("name", [name for name, route in CASES if route == VIA_BROKER])
def test_command_verifies_a_change_that_the_broker_has_repeated(tmp_path, name):
    scenario = SCENARIOS[name]
    seen_requests = set()

    def is_new_write(envelope):
        """Select the first attempt of each write. A request begins with its API key."""
        data = envelope.body.request_data
        is_new = int.from_bytes(data[:2]) in WRITE_KEYS and data not in seen_requests
        seen_requests.add(data)
        return is_new

    with running_cluster(**CLUSTER_OPTIONS | scenario.options, broker_listen="127.0.0.1:0") as mock:
        fault = mock.fault("Envelope", drop="after", where=is_new_write, times=None)

        result = scenario.valid(ToolRunner(mock, VIA_BROKER, tmp_path))

        assert fault.hits
    if scenario.is_verifiable(VIA_BROKER):
        assert result.code == 0, result.err
    else:
        assert result.code == 1
        assert "CONTROLLER_ID_NOT_REGISTERED" in result.err
        assert "if it has made the change, and then repeated the request" in result.err


@pytest.mark.parametrize("name", [name for name, route in CASES if route == VIA_BROKER])
def test_command_does_not_depend_on_reading_its_own_write(tmp_path, name):
    scenario = SCENARIOS[name]
    failures = run_under_every_fault(
        scenario.valid, scenario.options, VIA_BROKER, tmp_path, expected_exit_code=0, faults="stale-read"
    )
    if name == "delete a quota":
        # This script deletes the quota that it has just added. Like Kafka's tool, ours first checks that it is set.
        (failure,) = failures
        assert "quotas that are not set" in failure.output
    else:
        assert not failures


@pytest.mark.parametrize("fault", ["elect", "kill", "drop=before", "drop=after", "error=NOT_LEADER_OR_FOLLOWER"])
@pytest.mark.parametrize("earlier_fetches", range(TESTED_FETCH_COUNT))
def test_reregister_survives_faults_at_fetches(tmp_path, fault, earlier_fetches):
    """``every_fault`` does not cover these, because it treats fetches as polling."""
    with running_cluster(**CLUSTER_OPTIONS | UNPATCHED_4_2) as mock:
        injected = mock.fault(f"Fetch {fault} skip={earlier_fetches}")
        tools = ToolRunner(mock, VIA_CONTROLLER, tmp_path)

        result = tools.run_cluster("decommission-controller", "--reregister", "--id", STALE_ID)

        assert result.code == 0, result.err
        assert injected.hits == 1, result.err
        assert mock.registrations[STALE_ID].features[-1].name == DECOMMISSION_MARKER
