"""How often an application runs again after an error. Its processes are replaced by a list of exit codes."""

from types import SimpleNamespace
from unittest.mock import AsyncMock, MagicMock

import pytest

from everyfault.application.model.settings import DeliverySettings
from everyfault.application.run import runner, supervisor
from everyfault.application.subject.application import Application
from everyfault.application.subject.workspace import Workspace
from everyfault.process.client_result import ClientResult
from everyfault.process.client_under_test import Command
from tests.everyfault.application.runs import build_case
from tests.everyfault.application.simulated_run import SimulatedBroker


@pytest.fixture
def run_application(monkeypatch):
    """A function that returns the exit codes of a run in which the application may be restarted twice."""
    broker = SimulatedBroker()
    broker.cluster.faults = MagicMock()
    broker.check_brokers = lambda: None
    monkeypatch.setattr(runner, "DirectClient", lambda _: broker)
    topics = AsyncMock(start=MagicMock(is_late=True), lasting_names=())
    monkeypatch.setattr(runner, "RunTopics", lambda *_: topics)
    monkeypatch.setattr(runner.RunContext, "write_input", AsyncMock())
    for module in (runner, supervisor):
        monkeypatch.setattr(module, "prepare_coordinators", AsyncMock())

    async def run(case, exit_codes, *, needs_rerun=False):
        monkeypatch.setattr(Workspace, "run", AsyncMock(side_effect=[ClientResult(code) for code in exit_codes]))
        application = Application(Command(["relay", "{bootstrap_server}"]), None, DeliverySettings(restarts=2))
        mock = SimpleNamespace(cluster=broker.cluster, received=MagicMock(), clear=lambda: None)
        application_runner = runner.ApplicationRunner(application, mock)
        await application_runner.prepare()
        ledger = await application_runner.run(case, needs_rerun=lambda _: needs_rerun)
        return [attempt.result.exit for attempt in ledger.attempts]

    return run


CASE = build_case("drop=before@Produce#1")


async def test_run_without_faults_gets_no_restart(run_application, autojump_clock):
    assert await run_application((), [1, 0]) == [1]


async def test_case_gets_no_more_than_its_restarts(run_application, autojump_clock):
    assert await run_application(CASE, [1, 1, 1, 0]) == [1, 1, 1]


async def test_further_run_without_faults_gets_the_restarts_of_its_case_anew(run_application, autojump_clock):
    assert await run_application(CASE, [1, 0, 1, 1, 0], needs_rerun=True) == [1, 0, 1, 1, 0]
