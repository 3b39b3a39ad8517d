"""The time in which the cluster recovers from a fault is not the application's."""

from unittest.mock import AsyncMock, Mock

import trio
from trio.testing import wait_all_tasks_blocked

from everyfault.application.faults import cluster_change
from everyfault.application.faults.leader_changes import Move
from everyfault.application.faults.table import list_faults
from tests.everyfault.application.runs import build_case
from tests.everyfault.application.simulated_run import SimulatedRun


async def test_move_lasts_until_the_coordinators_have_loaded(tmp_path, monkeypatch, nursery):
    run = SimulatedRun(tmp_path)
    loaded = trio.Event()
    held = Mock(triggered=AsyncMock())
    monkeypatch.setattr(cluster_change, "prepare_coordinators", lambda _: loaded.wait())
    monkeypatch.setattr(Move, "change", AsyncMock())
    (move,) = list_faults(build_case("move@Produce#1"))

    nursery.start_soon(move._change_when_held, run.context, held)
    await wait_all_tasks_blocked()

    held.release.assert_called_once()
    assert run.state.is_busy

    loaded.set()
    await wait_all_tasks_blocked()

    assert not run.state.is_busy
