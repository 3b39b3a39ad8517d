"""The text report on an application."""

import io
import re

import pytest
from rich.console import Console
from rich.text import Text

from everyfault.application.explain.run_reports import report_run
from everyfault.application.faults.delivery_fault import DeliveryFault
from everyfault.application.faults.table import FAULTS, describe_case
from everyfault.cases.outcomes import Outcome
from everyfault.report.text import print_report
from tests.everyfault.application.runs import UNTRIGGERED, build_baseline, build_case, build_run

from .application_reports import CRASH, INPUTS, MARKUP, RISK, build_loss, build_report, build_result

OK = build_result("drop=before@Produce#1")
LOST = build_loss()
NOT_MET = build_result(faults=UNTRIGGERED)


@pytest.mark.parametrize(
    ("results", "fields", "verdict"),
    [
        ([OK, OK], {}, "passes 2 of 2 cases"),
        ([OK, NOT_MET], {}, "passes 1 of 2 cases"),
        ([OK], {"risks": [RISK]}, "passes 1 of 1 case, but has 1 risk: latest"),
        ([OK], {"risks": [RISK._replace(fails=True)]}, "does not pass, since it has 1 risk: latest"),
        ([OK, LOST], {"error": "interrupted"}, "loses records in 1 of 2 cases"),
        ([LOST._replace(outcome=Outcome.HUNG), LOST], {}, "loses records in 1 of 2 cases, and hangs in 1"),
        ([build_loss(name="no-fault@Produce#1")], {}, "loses records without any fault"),
    ],
)
def test_first_line_is_the_verdict(results, fields, verdict):
    assert str(build_report(*results, **fields)).splitlines()[0] == f"The application {verdict}."


def test_interrupted_trial_is_no_pass():
    lines = str(build_report(OK, error="interrupted", not_run=[CRASH])).splitlines()

    assert lines[0].startswith("There is no verdict")
    assert lines[1] == "Error: interrupted."
    assert lines[-1].endswith("1 not run")


def test_loss_that_is_only_a_risk_is_no_pass():
    text = str(build_report(LOST._replace(wrong=0), risks=[RISK._replace(cases=[CRASH])]))

    assert text.startswith("The application passes 0 of 1 case, but loses records in 1, so you must judge 1 risk")
    assert "lost (risk)  it is killed" in text


def test_pass_points_to_its_warnings():
    assert str(build_report(OK, warnings=["slow"])).splitlines()[1].startswith("See 1 warning and")


def test_wrong_cases_and_risks_precede_the_list_and_the_totals_are_last():
    text = str(build_report(OK, LOST, risks=[RISK], warnings=["slow"]))

    parts = (f"1 lost: {MARKUP}", "risk latest:", OK.name, "warning: slow", "not tried:")
    assert sorted(parts, key=text.index) == list(parts)
    assert text.splitlines()[-1] == "2 cases with 3 output records in 1.0 s: 1 wrong, 1 risk"


def test_list_says_what_each_case_did():
    pair = OK._replace(case=(*OK.case, *LOST.case))
    text = " ".join(str(build_report(build_result(records=INPUTS * 2), NOT_MET, pair)).split())

    assert f"duplicated (allowed) it is killed before the broker gets write 1 {CRASH}" in text
    assert "not-met not tested: it is killed" in text
    assert f"{OK.name}+{CRASH}" in text


def test_list_does_not_claim_a_fault_that_has_not_triggered():
    assert "write 1 (this did not take full effect)" in str(build_report(OK, build_loss(faults=UNTRIGGERED)))


def test_wrong_case_ends_with_its_loss_and_its_cause_and_one_line_on_what_was_not_tried():
    lines = str(build_report(LOST, not_run=[OK.name])).splitlines()

    starts = [re.split("[:,]", line)[0].strip() for line in lines[-8:] if line]
    assert starts[:4] == ["1 lost", "lost input", "usual cause", "to reproduce"]
    assert starts.count("not tried") == 1
    assert "broker-crash" not in "".join(lines)


def test_case_whose_records_are_dead_letters_says_so():
    result = OK._replace(delivery=OK.delivery._replace(diverted=2))

    assert "ok (dead letters)" in str(build_report(result))


def test_risk_that_fails_has_the_option_that_accepts_it():
    assert "--accept-risk latest" in str(build_report(OK, risks=[RISK._replace(fails=True)]))
    assert "--accept-risk" not in str(build_report(OK, risks=[RISK]))


def test_narrow_terminal_cuts_nothing_from_the_list():
    output = io.StringIO()

    build_report(build_result("error=NOT_LEADER_OR_FOLLOWER@Produce#1")).print_to(Console(file=output, width=50))

    assert "ok  write 1 gets a retriable error\n    error=NOT_LEADER_OR_FOLLOWER@Produce#1\n" in output.getvalue()


@pytest.mark.parametrize(
    ("name", "description"),
    [
        ("crash=after@OffsetCommit#2", "it is killed after the broker gets commit 2"),
        ("error=NOT_COORDINATOR@JoinGroup#1", "JoinGroup request 1 gets a retriable error"),
        ("error=MESSAGE_TOO_LARGE@Produce#3", "write 3 gets a non-retriable error"),
        ("crash-in-call@Dependency2#3", "it is killed while call 3 to dependency 2 is held"),
        ("delay=5@Fetch#1", "fetch 1 gets the fault delay=5"),
        ("rejected-batch topic={x}@Produce#1", "one batch of write 1 to {x} is rejected as invalid"),
        ("http-503 route=PUT:/a@Http#1", "HTTP request 1 to PUT:/a gets the status 503"),
    ],
)
def test_description_has_the_parameters_of_a_case(name, description):
    assert describe_case(build_case(name)) == description


@pytest.mark.parametrize("fault_class", FAULTS, ids=lambda fault_class: fault_class.name)
def test_each_fault_has_a_description(fault_class):
    assert fault_class.describe is not DeliveryFault.describe or fault_class.effect


@pytest.mark.parametrize("results", [[OK], [OK, NOT_MET], [LOST]], ids=["green", "yellow", "red"])
def test_last_line_has_the_colour_of_the_verdict(results):
    console = Console(file=io.StringIO(), color_system="standard", no_color=False)

    print_report(build_report(*results), console)

    first, *_, last = map(Text.from_ansi, console.file.getvalue().splitlines())
    assert first.spans[0].style == last.spans[0].style


def test_lost_records_are_in_the_order_of_their_inputs():
    inputs = ["plum", "apple", "pear", "quince"]
    baseline = build_baseline(build_run(sorted(inputs), inputs=inputs))

    result = report_run(build_case(CRASH), build_run(["quince"], inputs=inputs), baseline).result

    assert result.difference[0] == "3 lost: plum, apple, pear"
    assert [record.offset for record in result.delivery.lost_inputs] == [0, 1, 2]
