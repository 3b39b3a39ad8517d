"""The default cases find each known defect of a relay.

`make long NAME=relay-test` runs all of them on the correct relay.
"""

import pytest

from everyfault.application.model.settings import NUMBERED_COUNT
from everyfault.application.selection.case_selection import select_command_cases
from everyfault.application.selection.service_cases import select_service_cases
from mockcontroller import every_fault
from tests.everyfault.interop.default_cases import spy_on_selection
from tests.everyfault.long_forms.relay_defects import DEFECTS, MODES, SPEEDS

pytestmark = [pytest.mark.usefixtures("newest_kafka"), pytest.mark.timeout(600)]


@pytest.fixture
def list_default_cases(monkeypatch):
    return spy_on_selection(monkeypatch, select_command_cases)


@pytest.fixture
def list_default_service_cases(monkeypatch):
    return spy_on_selection(monkeypatch, select_service_cases)


@pytest.mark.parametrize("defect", DEFECTS, ids=lambda defect: defect.switch)
@pytest.mark.parametrize("speed", SPEEDS)
def test_default_case_finds_the_defect(defect, speed, list_default_cases):
    command = defect.mode.build_command(switch=defect.switch, speed=speed)

    report = every_fault(command, real_brokers=1, faults=defect.case, **defect.mode.options)

    print(report)
    assert [(result.name, result.outcome) for result in report.wrong] == [(defect.case, defect.outcome)]
    (result,) = report.results
    assert result.wrong == result.tries
    # This also compares the parameters that the name omits, such as the delay of a crash.
    assert result.case in list_default_cases()
    assert sum(point.api == "Produce" for point in report.points) == NUMBERED_COUNT


@pytest.mark.parametrize("defect", DEFECTS, ids=lambda defect: defect.switch)
def test_default_case_of_a_service_finds_the_defect(defect, list_default_service_cases):
    mode = defect.mode.as_service()

    report = every_fault(mode.build_command(switch=defect.switch), real_brokers=1, faults=defect.case, **mode.options)

    print(report)
    assert [(result.name, result.outcome) for result in report.wrong] == [(defect.case, defect.outcome)]
    (result,) = report.results
    assert result.wrong == result.tries
    default_cases = list_default_service_cases()
    assert result.case in default_cases
    assert len(default_cases) <= 20


@pytest.mark.parametrize("mode", MODES, ids=lambda mode: mode.name)
@pytest.mark.parametrize("speed", SPEEDS)
def test_same_cases_pass_without_the_defects(mode, speed):
    cases = sorted({defect.case for defect in DEFECTS if defect.mode is mode})

    report = every_fault(mode.build_command(speed=speed), real_brokers=1, faults=",".join(cases), **mode.options)

    print(report)
    assert sorted(result.name for result in report.results if result.right and result.is_counted) == cases
