"""``every_fault`` runs functions for asyncio and for trio."""

import asyncio
import threading

import pytest

from everyfault.cases.errors import BaselineFailedError
from everyfault.cases.outcomes import Outcome
from kafkaproto.client.asyncio import AdminClient
from mockcontroller import every_fault
from tests.everyfault.controller_clients import STALE_CONTROLLERS
from tests.everyfault.controller_clients import unregister_first as unregister_in_trio

STALE_ID = 9990
"""The first of `STALE_CONTROLLERS`."""
UNREGISTERED_ID = 7
OPTIONS = {"register": STALE_CONTROLLERS, "faults": "drop=after@UnregisterController"}


async def unregister_in_asyncio(mock, node_id=STALE_ID):
    async with AdminClient(bootstrap_controllers=mock.bootstrap) as admin:
        await admin.unregister_controller(node_id)


@pytest.mark.parametrize("function", [unregister_in_asyncio, unregister_in_trio])
def test_async_function_runs_without_an_event_loop(function):
    report = every_fault(function, **OPTIONS)
    assert [result.outcome for result in report.results] == [Outcome.SAME]


@pytest.mark.parametrize("function", [unregister_in_asyncio, unregister_in_trio])
def test_async_function_runs_inside_an_asyncio_loop(function):
    async def run_in_loop():
        return every_fault(function, **OPTIONS)

    report = asyncio.run(run_in_loop())
    assert [result.outcome for result in report.results] == [Outcome.SAME]


def test_the_first_try_in_trio_leaves_no_call_of_an_asyncio_client_running():
    """Its retries would reach the next cluster that gets one of the ports."""
    earlier_threads = set(threading.enumerate())

    every_fault(unregister_in_asyncio, **OPTIONS)

    new_threads = set(threading.enumerate()) - earlier_threads
    assert "kafkaproto.client" not in [thread.name for thread in new_threads]


def test_an_asyncio_setup_reports_its_own_failure():
    async def prepare(mock):
        await unregister_in_asyncio(mock, node_id=UNREGISTERED_ID)

    with pytest.raises(BaselineFailedError, match="CONTROLLER_ID_NOT_REGISTERED"):
        every_fault(unregister_in_trio, setup=prepare, **OPTIONS)
