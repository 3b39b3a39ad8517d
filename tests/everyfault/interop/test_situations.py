"""The cases that change the state of a service's input.

`make long NAME=relay-test` shows that the other default cases miss these defects.
"""

import os
import sys

import pytest

from everyfault.application.selection.service_cases import select_service_cases
from everyfault.cases.outcomes import Outcome
from mockcontroller import every_fault
from tests.everyfault.interop.default_cases import spy_on_selection
from tests.everyfault.interop.delivery_commands import (
    RETRIED_WRITE,
    SERVICE_OPTIONS,
    build_command,
    list_risks,
    list_verdicts,
)
from tests.everyfault.long_forms.relay_defects import (
    PLAIN,
    SITUATION_DEFECTS,
    STALL_TIMEOUT_S,
    TRANSACTIONAL,
    name_case,
)

pytestmark = pytest.mark.usefixtures("newest_kafka")

SITUATIONS = ("resume", "expired-offset", "gaps", "bad-record", "no-offset")
DECODER = build_command("decoding_service.py")
WRITE_ORDERS = """
import sys
from confluent_kafka import Producer

producer = Producer({"bootstrap.servers": sys.argv[1]})
for number in range(1, 21):
    producer.produce("orders", str(number), str(number))
producer.flush()
"""


def judge_service(command, *faults, **options):
    return every_fault(command, faults=",".join(faults), **SERVICE_OPTIONS, **options)


def assert_stop_is_a_risk(report, situation):
    (result,) = [result for result in report.results if result.name == name_case(situation)]
    assert result.right, report
    assert result.outcome in (Outcome.FAILED, Outcome.HUNG), report
    assert list(list_risks(report)[situation].cases) == [result.name]


@pytest.mark.parametrize(
    "defect", [defect for defect in SITUATION_DEFECTS if defect.risk is None], ids=lambda defect: defect.switch
)
def test_default_case_finds_the_defect(defect, monkeypatch):
    list_default_cases = spy_on_selection(monkeypatch, select_service_cases)
    command = defect.mode.build_command(switch=defect.switch)

    report = every_fault(command, real_brokers=1, faults=defect.situation, **defect.mode.options)

    assert [(result.name, result.outcome) for result in report.wrong] == [(defect.case, defect.outcome)], report
    (result,) = report.results
    assert result.wrong == result.tries
    assert result.case in list_default_cases()


def test_losses_at_latest_are_a_risk_that_names_the_records(monkeypatch):
    list_default_cases = spy_on_selection(monkeypatch, select_service_cases)
    mode = PLAIN.as_service()
    command = mode.build_command(switch="start-at-latest")

    report = every_fault(command, real_brokers=1, faults="no-offset,expired-offset", **mode.options)

    assert [(result.outcome, result.right) for result in report.results] == [(Outcome.LOST, True)] * 2, report
    risk = list_risks(report)["latest"]
    assert set(risk.cases) == {name_case("no-offset"), name_case("expired-offset")}
    assert report.failing_risks == [risk]
    assert risk.inputs
    assert all(result.case in list_default_cases() for result in report.results)


def test_lookup_table_is_complete_before_a_service_without_offsets_starts():
    options = SERVICE_OPTIONS | {"input_topic": ["orders", "prices"], "timeout": STALL_TIMEOUT_S}

    report = every_fault(build_command("pricing_service.py"), faults="no-offset", **options)

    assert [(result.outcome, result.right) for result in report.results] == [(Outcome.LOST, True)], report
    assert not any("no price" in line for line in report.results[0].difference), report


@pytest.mark.parametrize("mode", [PLAIN.as_service(), TRANSACTIONAL.as_service()], ids=lambda mode: mode.name)
def test_correct_relay_passes_each_situation_without_a_risk(mode):
    report = every_fault(mode.build_command(), real_brokers=1, faults=",".join(SITUATIONS), **mode.options)

    passed_cases = {result.name for result in report.results if result.right and result.is_counted}
    assert passed_cases == set(map(name_case, SITUATIONS)), report
    assert report.risks == [], report


def test_reader_that_only_polls_end_offsets_gets_a_verdict():
    command = build_command("micro_batch_service.py", "{work_dir}/checkpoint")

    report = judge_service(command, RETRIED_WRITE, "resume", output_topic=["invoices"])

    assert report.record_count == 20
    assert list_verdicts(report) == {RETRIED_WRITE: "ok", name_case("resume"): "ok"}, report
    assert "latest" in list_risks(report)


def test_exits_at_an_expired_offset_and_at_a_bad_record_are_risks():
    report = judge_service([*DECODER, "--no-reset", "--invalid=exit"], "expired-offset", "bad-record")

    assert_stop_is_a_risk(report, "expired-offset")
    assert_stop_is_a_risk(report, "bad-record")


def test_endless_retry_of_a_bad_record_is_a_risk_before_the_timeout():
    timeout_s = 300

    report = judge_service([*DECODER, "--invalid=retry"], "bad-record", timeout=timeout_s)

    assert_stop_is_a_risk(report, "bad-record")
    assert report.seconds < timeout_s


@pytest.mark.parametrize("option", ["--suffix=offset", "--batch-size=4", "--batch-size=5"])
def test_service_that_writes_offsets_or_waits_for_full_batches_is_not_accused(option):
    report = judge_service(
        [*DECODER, option], RETRIED_WRITE, *SITUATIONS, timeout=STALL_TIMEOUT_S, output_topic=["invoices"]
    )

    assert set(list_verdicts(report)) == {RETRIED_WRITE, *map(name_case, SITUATIONS)}, report
    assert (report.wrong, report.failing_risks) == ([], []), report


def test_situation_is_not_met_if_the_order_of_arrival_changes_the_output():
    report = judge_service([*DECODER, "--suffix=end-offset"], RETRIED_WRITE, "resume")

    outcomes = {result.name: result.outcome for result in report.results}
    assert outcomes == {RETRIED_WRITE: Outcome.SAME, name_case("resume"): Outcome.NOT_MET}, report
    assert any("the order of arrival changes the output" in entry for entry in report.coverage.not_tried), report


def test_situations_are_left_out_if_setup_writes_the_input():
    setup = [sys.executable, "-c", WRITE_ORDERS, "{bootstrap_server}"]

    report = judge_service(DECODER, RETRIED_WRITE, *SITUATIONS, input=os.devnull, setup=setup)

    assert list_verdicts(report) == {RETRIED_WRITE: "ok"}, report
    assert any("--setup writes the input" in entry for entry in report.coverage.not_tried), report
