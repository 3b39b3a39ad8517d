"""The cases of ``--instances 2``, in which partitions move between two processes of a service."""

import socket

import pytest

from everyfault.application.selection.service_cases import select_service_cases
from everyfault.cases.outcomes import Outcome
from mockcontroller import every_fault
from tests.everyfault.interop.default_cases import spy_on_selection
from tests.everyfault.interop.delivery_commands import RETRIED_WRITE, SERVICE_OPTIONS, build_command, find_warning
from tests.everyfault.long_forms.relay_defects import INSTANCE_DEFECTS, PLAIN, TRANSACTIONAL, name_case

pytestmark = pytest.mark.usefixtures("newest_kafka")

HANDOVER = name_case("handover")
TAKEOVER = name_case("takeover")
CONFLICT = "the second instance cannot run beside the first"


def list_passed_cases(report):
    return sorted(result.name for result in report.results if result.right and result.is_counted)


@pytest.mark.parametrize("defect", INSTANCE_DEFECTS, ids=lambda defect: defect.switch)
def test_default_case_finds_the_defect(defect, monkeypatch):
    list_default_cases = spy_on_selection(monkeypatch, select_service_cases)
    command = defect.mode.build_command(switch=defect.switch)

    report = every_fault(command, real_brokers=1, faults=defect.situation, **defect.mode.options)

    assert [(result.name, result.outcome) for result in report.wrong] == [(defect.case, defect.outcome)], report
    (result,) = report.results
    assert result.wrong == result.tries
    assert result.case in list_default_cases()


@pytest.mark.parametrize("mode", [PLAIN, TRANSACTIONAL], ids=lambda mode: mode.name)
def test_correct_relay_passes_both_cases(mode):
    pair = mode.as_service().with_two_instances()

    report = every_fault(pair.build_command(), real_brokers=1, faults="handover,takeover", **pair.options)

    assert list_passed_cases(report) == [HANDOVER, TAKEOVER], report


def test_second_instance_with_a_port_conflict_is_reported_and_not_accused():
    with socket.create_server(("127.0.0.1", 0)) as listener:
        _, free_port = listener.getsockname()
    command = build_command("decoding_service.py", f"--port={free_port}")

    report = every_fault(command, instances=2, faults=f"{RETRIED_WRITE},handover,takeover", **SERVICE_OPTIONS)

    outcomes = {result.name: result.outcome for result in report.results}
    assert outcomes == {RETRIED_WRITE: Outcome.SAME, HANDOVER: Outcome.NOT_MET, TAKEOVER: Outcome.NOT_MET}, report
    assert not report.wrong
    assert find_warning(report, CONFLICT)
    assert any(CONFLICT in entry for entry in report.coverage.not_tried), report


def test_crashed_instance_delivers_its_own_outbox_before_a_record_counts_as_lost():
    report = every_fault(build_command("spooling_service.py"), instances=2, faults="takeover", **SERVICE_OPTIONS)

    assert list_passed_cases(report) == [TAKEOVER], report
    assert report.results[0].delivery.lost == 0
