"""every-fault gives each kind of client defect its own outcome (P3 in docs/dev/requirements.md).

A case is named ``FAULT@API#N``, for the Nth request of that API. ``report.wrong`` has the cases that the client failed.
docs/guides/testing/every-fault.md defines the outcomes. `STALE_CONTROLLERS` registers the controllers 9990 and 9991.
"""

from __future__ import annotations

import secrets
from collections import Counter
from contextlib import suppress

import pytest
import trio
import trio.testing

from everyfault.admin.settings import AdminSettings
from everyfault.cases.outcomes import Outcome
from everyfault.entry_points import mock_options
from everyfault.modes import run_trial
from everyfault.process.client_under_test import Function
from everyfault.report.monitor import Monitor
from everyfault.report.results import Report
from kafkaproto.client import AdminClient, ClientConfig, blocking
from kafkaproto.client.errors import ClientError
from kafkaproto.messages import AlterUserScramCredentialsRequest, AlterUserScramCredentialsResponse
from kafkaproto.messages.alter_user_scram_credentials_request import ScramCredentialUpsertion
from mockcontroller import AsyncMockCluster, MockCluster, aevery_fault, every_fault
from tests.everyfault.controller_clients import STALE_CONTROLLERS, unregister, unregister_first

NO_RETRIES = ClientConfig(retries=0)
MAX_TRIES = 3
"""How often every-fault runs a case that fails, or whose fault does not trigger."""
SCRAM_SHA_256 = 1


async def unregister_with_retries(cluster: AsyncMockCluster) -> None:
    await unregister(cluster, 9990, 9991)


async def unregister_without_retries(cluster: AsyncMockCluster) -> None:
    await unregister(cluster, 9990, 9991, config=NO_RETRIES)


async def unregister_and_ignore_errors(cluster: AsyncMockCluster) -> None:
    with suppress(ClientError):
        await unregister(cluster, 9990, config=NO_RETRIES)


async def unregister_and_hang_on_error(cluster: AsyncMockCluster) -> None:
    try:
        await unregister(cluster, 9990, config=NO_RETRIES)
    except ClientError:
        await trio.sleep_forever()


def collect_outcomes(report: Report) -> dict[str, str]:
    return {result.name: result.outcome.value for result in report.results}


@pytest.mark.extended
async def test_client_that_retries_passes_each_default_fault_at_each_request(
    autojump_clock: trio.testing.MockClock,
) -> None:
    report = await aevery_fault(unregister_with_retries, register=STALE_CONTROLLERS)
    assert report.wrong == [], str(report)
    assert {result.outcome for result in report.results} == {Outcome.SAME}
    assert [str(point) for point in report.points] == [
        "ApiVersions#1",
        "DescribeCluster#1",
        "UnregisterController#1",
        "DescribeCluster#2",
        "UnregisterController#2",
    ]
    # A follower rejects only changes, so NOT_CONTROLLER applies to two requests.
    assert Counter(result.case[0].fault for result in report.results) == {
        "elect": 5,
        "kill": 5,
        "drop=before": 5,
        "drop=after": 5,
        "error=NOT_CONTROLLER": 2,
    }


@pytest.mark.extended
async def test_failures_of_a_client_without_retries_are_classified_by_the_state(
    autojump_clock: trio.testing.MockClock,
) -> None:
    report = await aevery_fault(
        unregister_without_retries, register=STALE_CONTROLLERS, faults="drop=before,drop=after,error=NOT_CONTROLLER"
    )
    outcomes = collect_outcomes(report)
    assert outcomes["drop=before@UnregisterController#1"] == "clean-failure"
    assert outcomes["drop=after@UnregisterController#1"] == "half-done"
    assert outcomes["drop=before@UnregisterController#2"] == "half-done"
    assert outcomes["drop=after@UnregisterController#2"] == "false-failure"
    assert outcomes["error=NOT_CONTROLLER@UnregisterController#2"] == "half-done"
    assert {result.tries for result in report.wrong} == {MAX_TRIES}
    assert all(result.wrong == result.tries for result in report.wrong)
    assert "unexpected: RegisterControllerRecord controller=9991" in str(report)


@pytest.mark.extended
async def test_result_says_whether_a_rerun_repairs_the_cluster(autojump_clock: trio.testing.MockClock) -> None:
    report = await aevery_fault(
        unregister_without_retries, register=STALE_CONTROLLERS, faults="drop=before@UnregisterController"
    )
    is_repaired = {result.name: result.rerun for result in report.results}
    assert is_repaired["drop=before@UnregisterController#1"] is True
    # The rerun fails at the first controller, which is already gone.
    assert is_repaired["drop=before@UnregisterController#2"] is False


async def test_ignored_error_is_a_false_success(autojump_clock: trio.testing.MockClock) -> None:
    report = await aevery_fault(
        unregister_and_ignore_errors, register=STALE_CONTROLLERS, faults="drop=before@UnregisterController"
    )
    assert collect_outcomes(report) == {"drop=before@UnregisterController#1": "false-success"}


async def test_client_that_never_returns_is_hung(autojump_clock: trio.testing.MockClock) -> None:
    report = await aevery_fault(
        unregister_and_hang_on_error, register=STALE_CONTROLLERS, faults="drop=before@UnregisterController", timeout=20
    )
    assert collect_outcomes(report) == {"drop=before@UnregisterController#1": "hung"}
    assert report.wrong[0].exit is None


@pytest.mark.extended
async def test_clean_failure_passes_under_a_permanent_fault(autojump_clock: trio.testing.MockClock) -> None:
    faults = "error=CLUSTER_AUTHORIZATION_FAILED,error=NOT_CONTROLLER times=always"
    report = await aevery_fault(unregister_first, register=STALE_CONTROLLERS, faults=faults)
    assert {result.case[0].fault for result in report.results} == set(faults.split(","))
    assert {result.outcome for result in report.results} == {Outcome.CLEAN_FAILURE}
    assert all(result.right for result in report.results)


async def test_random_salt_of_the_client_is_ignored(autojump_clock: trio.testing.MockClock) -> None:
    async def add_user(cluster: AsyncMockCluster) -> None:
        credential = ScramCredentialUpsertion(
            name="alice",
            mechanism=SCRAM_SHA_256,
            iterations=4096,
            salt=secrets.token_bytes(16),
            salted_password=secrets.token_bytes(32),
        )
        async with AdminClient(bootstrap_controllers=cluster.bootstrap) as admin:
            request = AlterUserScramCredentialsRequest(deletions=[], upsertions=[credential])
            await admin.request(request, AlterUserScramCredentialsResponse)

    report = await aevery_fault(add_user, faults="drop=after,elect")
    assert report.wrong == [], str(report)


async def test_plus_joins_two_faults_in_one_case(autojump_clock: trio.testing.MockClock) -> None:
    faults = "drop=before@UnregisterController#1+drop=after@UnregisterController#2"
    report = await aevery_fault(unregister_with_retries, faults=faults, register=STALE_CONTROLLERS, seed=7)
    (result,) = report.results
    assert result.name == faults
    assert result.outcome == Outcome.SAME


@pytest.mark.extended
async def test_seed_determines_the_random_pairs(autojump_clock: trio.testing.MockClock) -> None:
    options = {"register": STALE_CONTROLLERS, "seed": 7, "faults": "elect,drop=after", "pairs": 5}
    first = await aevery_fault(unregister_with_retries, **options)
    second = await aevery_fault(unregister_with_retries, **options)
    names = [result.name for result in first.results]
    assert names == [result.name for result in second.results]
    assert sum("+" in name for name in names) == 5
    assert not first.wrong, str(first)


async def test_fault_at_a_request_that_is_never_sent_is_not_counted(autojump_clock: trio.testing.MockClock) -> None:
    faults = "elect@UnregisterController#1,drop=before@UnregisterController#1+elect@UnregisterController#9"
    _, result = (await aevery_fault(unregister_with_retries, register=STALE_CONTROLLERS, faults=faults)).results
    assert result.outcome == Outcome.NOT_MET
    assert result.right is True
    assert result.tries == MAX_TRIES


def test_pytest_failure_counts_as_a_failure_of_the_client() -> None:
    def unregister_or_fail(cluster: MockCluster) -> None:
        with blocking.AdminClient(bootstrap_controllers=cluster.bootstrap, config=NO_RETRIES) as admin:
            try:
                admin.unregister_controller(9990)
            except ClientError:
                pytest.fail("unregistration failed")

    report = every_fault(unregister_or_fail, register=STALE_CONTROLLERS, faults="drop=after@UnregisterController")
    assert [result.outcome for result in report.wrong] == [Outcome.FALSE_FAILURE]
    assert "unregistration failed" in report.wrong[0].output


@pytest.mark.extended
def test_lost_response_to_the_brokers_envelope_is_a_false_failure() -> None:
    def unregister_through_broker(cluster: MockCluster) -> None:
        with blocking.AdminClient(bootstrap_servers=cluster.bootstrap_server) as admin:
            admin.unregister_controller(9990)

    report = every_fault(
        unregister_through_broker, register=STALE_CONTROLLERS, broker_listen="127.0.0.1:0", faults="drop=after@Envelope"
    )
    assert [result.outcome for result in report.wrong] == [Outcome.FALSE_FAILURE]
    assert not report.warnings


def test_fault_that_matches_no_request_is_reported_beside_one_that_does() -> None:
    faults = "drop=before@UnregisterController#1,drop=after@Envelope"
    report = every_fault(unregister_first, register=STALE_CONTROLLERS, faults=faults)
    (warning,) = report.warnings
    assert "drop=after@Envelope: matches no request" in warning


async def test_monitor_gets_the_progress_before_and_after_a_case(autojump_clock):
    options = mock_options({"register": STALE_CONTROLLERS})
    settings = AdminSettings(faults="drop=before@UnregisterController")
    progress = []
    monitor = Monitor()
    monitor.show_progress = progress.append

    report = await run_trial(Function(unregister_first), options, settings, monitor, setup=None)

    assert collect_outcomes(report) == {"drop=before@UnregisterController#1": "same"}
    assert progress == [(0, 1, 0), (1, 1, 0)]
