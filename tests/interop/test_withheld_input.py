"""A fault can decide when the input of its case arrives."""

import pytest

from mockcontroller import every_fault
from mockcontroller.failure_points.delivery.faults.delivery_fault import DeliveryFault
from mockcontroller.failure_points.delivery.faults.mock_triggers import WatchedRequest, add_to_mock
from mockcontroller.failure_points.delivery.faults.table import FAULTS
from tests.interop.delivery_commands import SERVICE_OPTIONS, build_command, list_verdicts

pytestmark = [pytest.mark.interop, pytest.mark.usefixtures("newest_kafka")]


class LateInput(DeliveryFault):
    """The input arrives at that request."""

    name = "late-input"
    withholds_input = True

    def arm(self, run, nursery):
        watched = WatchedRequest(self.words)

        async def write_input():
            await watched.triggered.wait()
            if any(run.traffic.fetched.values()):
                run.state.add_obstacle("the input was there already")
            await run.write_input()

        nursery.start_soon(write_input)
        return add_to_mock(run, watched)


@pytest.fixture
def extended_table():
    FAULTS.append(LateInput)
    yield
    FAULTS.remove(LateInput)


@pytest.mark.usefixtures("extended_table")
def test_service_gets_its_input_only_from_the_fault():
    command = build_command("shutdown_service.py", "full-flush")

    report = every_fault(command, faults="late-input@Fetch#6", exactly_once=True, **SERVICE_OPTIONS)

    assert list_verdicts(report) == {"late-input@Fetch#6": "ok"}, report
