"""``every_fault`` runs functions for asyncio and for trio."""

import asyncio

import pytest

from kafkaproto.client.asyncio import AdminClient
from mockcontroller import every_fault
from mockcontroller.failure_points.report import Outcome
from mockcontroller.failure_points.runner import BaselineFailedError
from tests.unit.failure_points.single_case import STALE_CONTROLLERS
from tests.unit.failure_points.single_case import unregister_first as unregister_in_trio

OPTIONS = {"register": STALE_CONTROLLERS, "faults": "drop=after@UnregisterController"}


async def unregister_in_asyncio(mock, node_id=9990):
    async with AdminClient(bootstrap_controllers=mock.bootstrap) as admin:
        await admin.unregister_controller(node_id)


@pytest.mark.parametrize("function", [unregister_in_asyncio, unregister_in_trio])
def test_both_libraries_work_inside_and_outside_an_asyncio_loop(function):
    async def run_inside():
        return every_fault(function, **OPTIONS)

    for report in (every_fault(function, **OPTIONS), asyncio.run(run_inside())):
        assert [result.outcome for result in report.results] == [Outcome.SAME]


def test_an_asyncio_setup_reports_its_own_failure():
    async def prepare(mock):
        await unregister_in_asyncio(mock, node_id=7)

    with pytest.raises(BaselineFailedError, match="CONTROLLER_ID_NOT_REGISTERED"):
        every_fault(unregister_in_trio, setup=prepare, **OPTIONS)
