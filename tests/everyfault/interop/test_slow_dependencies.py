"""One slow call and a long outage, on a real broker. `make long NAME=dependencies-test` has them with PostgreSQL."""

import pytest

from mockcontroller import every_fault
from mockcontroller.real_kafka.process import reserve_port
from tests.everyfault.interop.delivery_commands import SERVICE_OPTIONS, build_command, list_verdicts
from tests.support.clients.installation import DRIVERS_DIRECTORY

pytestmark = pytest.mark.usefixtures("newest_kafka")

SERVICES = DRIVERS_DIRECTORY / "services"


def judge(faults, program, *arguments, **command_options):
    address = f"127.0.0.1:{reserve_port()}"
    command = build_command(program, f"http://{address}/invoices", *arguments, **command_options)
    return every_fault(command, input=SERVICES / "orders.jsonl", output_http=address, faults=faults, **SERVICE_OPTIONS)


def list_unseen(report):
    return [line for line in report.coverage.not_tried if "last retry" in line]


def test_only_a_slow_call_finds_a_pool_that_commits_past_an_unfinished_record():
    report = judge("crash-in-call@Http#1,slow-call@Http#1", "pool_billing.py", directory=SERVICES)

    assert [(result.right, result.wrong) for result in report.results] == [(True, 0), (False, 3)], report
    assert (report.results[1].outcome.value, len(report.results[1].delivery.lost_inputs)) == ("lost", 1)


def test_pool_that_commits_in_order_survives_a_slow_call():
    report = judge("slow-call", "pool_billing.py", "--in-order", directory=SERVICES)

    assert [(result.right, result.is_counted) for result in report.results] == [(True, True)] * 2, report


def test_only_a_long_outage_finds_retries_that_run_out():
    report = judge("long-outage,outage@Http#1", "giving_up_service.py", "skip")

    assert list(list_verdicts(report).items()) == [("outage@Http#1", "ok"), ("long-outage@Http#11", "lost 3/3")], report
    assert list_unseen(report) == []


@pytest.mark.parametrize("after_retries", ["exit", "dead-letter"])
def test_right_response_ends_a_long_outage(after_retries):
    report = judge("long-outage delay=600", "giving_up_service.py", after_retries)

    assert [(result.right, result.is_counted) for result in report.results] == [(True, True)], report
    assert list_unseen(report) == []
    assert ("(dead letters)" in str(report)) == (after_retries == "dead-letter")


def test_report_says_that_endless_retries_were_not_seen_to_end():
    report = judge("long-outage delay=25", "giving_up_service.py", "go-on")

    assert (report.results[0].shown, report.warnings) == ("ok", []), report
    (line,) = list_unseen(report)
    assert "long-outage delay=125@Http" in line
