"""P3: what clients do wrong is told as what it is, and one that does right has no red point."""

from __future__ import annotations

import secrets
import threading
from collections import Counter
from collections.abc import Callable
from contextlib import suppress

import pytest
import trio
import trio.testing

from kafkaproto.client import AdminClient, ClientConfig, blocking
from kafkaproto.client.errors import ClientError
from kafkaproto.messages import AlterUserScramCredentialsRequest, AlterUserScramCredentialsResponse
from kafkaproto.messages.alter_user_scram_credentials_request import ScramCredentialUpsertion
from mockcontroller import AsyncMockCluster, MockCluster, aevery_fault, every_fault
from mockcontroller.failure_points.report import Outcome, Report
from mockcontroller.failure_points.runner import BaselineFailedError
from mockcontroller.options.table import OptionError
from tests.unit.failure_points.single_case import BOTH, one, unregister

HASTY = ClientConfig(retries=0)
"""With it a client never tries again."""


async def patient(cluster: AsyncMockCluster) -> None:
    await unregister(cluster, 9990, 9991)


async def hasty(cluster: AsyncMockCluster) -> None:
    await unregister(cluster, 9990, 9991, config=HASTY)


async def careless(cluster: AsyncMockCluster) -> None:
    with suppress(ClientError):
        await unregister(cluster, 9990, config=HASTY)


async def stubborn(cluster: AsyncMockCluster) -> None:
    try:
        await unregister(cluster, 9990, config=HASTY)
    except ClientError:
        await trio.sleep_forever()


def outcomes(report: Report) -> dict[str, str]:
    return {one.name: one.outcome.value for one in report.results}


async def test_who_tries_again_has_no_red_point(autojump_clock: trio.testing.MockClock) -> None:
    report = await aevery_fault(patient, register=BOTH)
    assert report.wrong == [], str(report)
    assert {one.outcome for one in report.results} == {Outcome.SAME}
    assert [str(one) for one in report.points] == [
        "ApiVersions#1", "DescribeCluster#1", "UnregisterController#1", "DescribeCluster#2", "UnregisterController#2",
    ]  # fmt: skip
    # A follower refuses changes, and answers everything else.
    assert Counter(one.case[0].fault for one in report.results) == {
        "elect": 5, "kill": 5, "drop=before": 5, "drop=after": 5, "error=NOT_CONTROLLER": 2,
    }  # fmt: skip


async def test_who_never_tries_again(autojump_clock: trio.testing.MockClock) -> None:
    report = await aevery_fault(hasty, register=BOTH, faults="drop=before,drop=after,error=NOT_CONTROLLER")
    found = outcomes(report)
    assert found["drop=before@UnregisterController#1"] == "clean-failure"
    assert found["drop=after@UnregisterController#1"] == "half-done"
    assert found["drop=before@UnregisterController#2"] == "half-done"
    assert found["drop=after@UnregisterController#2"] == "false-failure"
    assert found["error=NOT_CONTROLLER@UnregisterController#2"] == "half-done"
    assert {(one.wrong, one.tries) for one in report.wrong} == {(3, 3)}
    again = {one.name: one.rerun for one in report.results}
    assert again["drop=before@UnregisterController#1"] is True
    # It ends at the first one, which is gone already.
    assert again["drop=before@UnregisterController#2"] is False
    assert "unexpected: RegisterControllerRecord controller=9991" in str(report)


async def test_who_doesnt_care(autojump_clock: trio.testing.MockClock) -> None:
    report = await aevery_fault(careless, register=BOTH, faults="drop=before@UnregisterController")
    assert outcomes(report) == {"drop=before@UnregisterController#1": "false-success"}


async def test_who_never_ends(autojump_clock: trio.testing.MockClock) -> None:
    report = await aevery_fault(stubborn, register=BOTH, faults="drop=before@UnregisterController", timeout=20)
    assert outcomes(report) == {"drop=before@UnregisterController#1": "hung"}
    assert report.wrong[0].exit is None


async def test_to_fail_is_right_where_the_fault_lasts(autojump_clock: trio.testing.MockClock) -> None:
    faults = "error=CLUSTER_AUTHORIZATION_FAILED,error=NOT_CONTROLLER times=always"
    report = await aevery_fault(one, register=BOTH, faults=faults)
    found = {(one.case[0].fault, one.outcome, one.right) for one in report.results}
    assert found == {(one, Outcome.CLEAN_FAILURE, True) for one in faults.split(",")}


async def test_what_a_client_draws_itself_is_no_difference(autojump_clock: trio.testing.MockClock) -> None:
    async def add_user(cluster: AsyncMockCluster) -> None:
        salted = ScramCredentialUpsertion(
            name="alice", mechanism=1, iterations=4096,
            salt=secrets.token_bytes(16), salted_password=secrets.token_bytes(32),
        )  # fmt: skip
        async with AdminClient(bootstrap_controllers=cluster.bootstrap) as admin:
            request = AlterUserScramCredentialsRequest(deletions=[], upsertions=[salted])
            await admin.request(request, AlterUserScramCredentialsResponse)

    report = await aevery_fault(add_user, faults="drop=after,elect")
    assert report.wrong == [], str(report)


async def test_two_faults_at_once(autojump_clock: trio.testing.MockClock) -> None:
    options = {"register": BOTH, "seed": 7}
    said = "drop=before@UnregisterController#1+drop=after@UnregisterController#2"
    (one,) = (await aevery_fault(patient, faults=said, **options)).results  # type: ignore[arg-type]
    assert one.name == said
    assert one.outcome == Outcome.SAME
    found = [await aevery_fault(patient, faults="elect,drop=after", pairs=5, **options) for _ in range(2)]  # type: ignore[arg-type]
    names = [[one.name for one in report.results] for report in found]
    assert names[0] == names[1]
    assert sum("+" in name for name in names[0]) == 5
    assert not found[0].wrong, str(found[0])


async def test_a_request_that_never_comes(autojump_clock: trio.testing.MockClock) -> None:
    faults = "drop=before@UnregisterController#1+elect@UnregisterController#9"
    (one,) = (await aevery_fault(patient, register=BOTH, faults=faults)).results
    assert one.outcome == Outcome.NOT_MET
    assert one.right is True
    assert one.tries == 3


async def test_nothing_is_tried_with_a_client_that_fails_anyway(autojump_clock: trio.testing.MockClock) -> None:
    with pytest.raises(BaselineFailedError, match="CONTROLLER_ID_NOT_REGISTERED"):
        await aevery_fault(patient, register=["9991=4.0"])
    turns = iter((9990, 9991))

    async def fickle(cluster: AsyncMockCluster) -> None:
        await unregister(cluster, next(turns))

    with pytest.raises(BaselineFailedError, match="different states"):
        await aevery_fault(fickle, register=BOTH)
    with pytest.raises(BaselineFailedError, match="the async function itself"):
        await aevery_fault(lambda one: unregister(one, 9990), register=BOTH)

    async def silent(_: AsyncMockCluster) -> None:
        pass

    with pytest.raises(BaselineFailedError, match="sent no request"):
        await aevery_fault(silent)


@pytest.mark.parametrize(
    ("options", "text"),
    [
        ({"faults": "elekt"}, "did you mean elect"),
        ({"faults": "elect@UnregisterControler"}, "did you mean UnregisterController"),
        ({"faults": "elect skip=1"}, "after @"),
        ({"faults": "elect@CreateTopics"}, "UnregisterController#2"),
        ({"fault": "elect"}, "--fault"),
        ({"data_dir": "/nowhere"}, "--data-dir"),
        ({"repeat": 0}, "--repeat"),
    ],
)
async def test_wrong_options(autojump_clock: trio.testing.MockClock, options: dict[str, object], text: str) -> None:
    with pytest.raises(OptionError, match=text):
        await aevery_fault(patient, register=BOTH, **options)  # type: ignore[arg-type]


def test_a_function_without_trio() -> None:
    """It runs in several threads at once, unless there may be only one job."""
    at_once: list[int] = []
    most = Counter[int]()

    def retire(jobs: int) -> Callable[[MockCluster], None]:
        def run(cluster: MockCluster) -> None:
            at_once.append(threading.get_ident())
            most[jobs] = max(most[jobs], len(at_once))
            with blocking.AdminClient(bootstrap_controllers=cluster.bootstrap) as admin:
                admin.unregister_controller(9990)
            at_once.remove(threading.get_ident())

        return run

    for jobs in (1, 4):
        report = every_fault(retire(jobs), register=BOTH, faults="elect,drop=after", jobs=jobs)
        assert report.wrong == [], str(report)
        assert len(report.results) == 6
    assert most[1] == 1 < most[4]


def test_a_function_that_asserts() -> None:
    def retire(cluster: MockCluster) -> None:
        with blocking.AdminClient(bootstrap_controllers=cluster.bootstrap, config=HASTY) as admin:
            try:
                admin.unregister_controller(9990)
            except ClientError:
                pytest.fail("it can't")

    report = every_fault(retire, register=BOTH, faults="drop=after@UnregisterController")
    assert [one.outcome for one in report.wrong] == [Outcome.FALSE_FAILURE]
    assert "it can't" in report.wrong[0].output
