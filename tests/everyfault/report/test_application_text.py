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
from everyfault.cases.risks import Risk, RiskCode
from everyfault.report.text import print_report
from tests.everyfault.application.runs import UNTRIGGERED, build_baseline, build_case, build_run

from .application_reports import CRASH, INPUTS, MARKUP, RISK, build_hang, build_loss, build_report, build_result

OK = build_result("drop=before@Produce#1")
LOST = build_loss()
NOT_MET = build_result(faults=UNTRIGGERED)


@pytest.mark.parametrize(
    ("results", "fields", "verdict"),
    [
        ([OK, OK], {}, "passes 2 of 2 cases"),
        ([OK, NOT_MET], {}, "passes 1 of 2 cases"),
        ([OK], {"risks": [RISK]}, "passes with 1 risk: latest"),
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


@pytest.mark.parametrize(("code", "has_failed"), [(RiskCode.UNREACHED_OUTPUT, False), (RiskCode.LATEST, True)])
def test_trial_with_an_error_fails_for_a_loss_but_has_no_verdict_for_an_untested_store(code, has_failed):
    report = build_report(NOT_MET, error="no fault triggered", risks=[Risk(code, "", fails=True)])

    assert (report.has_failed, str(report).startswith("There is no verdict")) == (has_failed, not has_failed)


@pytest.mark.parametrize("outcome", [Outcome.LOST, Outcome.FAILED, Outcome.HUNG])
def test_pass_with_a_risk_is_called_neither_a_loss_nor_a_failure(outcome):
    text = str(build_report(OK, LOST._replace(wrong=0, outcome=outcome), risks=[RISK._replace(cases=[CRASH])]))

    assert text.startswith(
        "The application passes with 1 risk: latest.\nNo case is wrong, but a risk appears in 1 of 2 cases."
    )
    assert "risk  it is killed" in text
    assert re.findall(r"\b(lost|loses|fail|hung|hangs)", text) == []


def test_pass_points_to_its_warnings():
    assert str(build_report(OK, warnings=["slow"])).splitlines()[1].startswith("See 1 warning and")


def test_wrong_cases_come_last_and_only_the_verdict_and_the_totals_follow():
    text = str(build_report(OK, LOST, risks=[RISK], warnings=["slow"]))

    parts = (OK.name, "warning: slow", "risk latest:", "not tried:", f"1 lost: {MARKUP}", "to reproduce", "usual cause")
    assert sorted(parts, key=text.index) == list(parts)
    assert text.splitlines()[-2:] == [
        "The application loses records in 1 of 2 cases.",
        "2 cases with 3 output records in 1.0 s: 1 wrong, 1 risk",
    ]
    assert "broker-crash" not in text


def test_short_report_states_its_verdict_once():
    assert str(build_report(OK)).count("The application passes") == 1


def test_risk_that_fails_a_long_trial_is_in_the_last_screen():
    failing = Risk(RiskCode.UNCONFIRMED_LOSS, "records are missing", fails=True)

    *_, risk, _, verdict, _ = str(build_report(*[OK] * 30, risks=[failing, RISK], warnings=["slow"])).splitlines()

    assert risk.startswith("risk unconfirmed-loss (fails the trial)")
    assert verdict == "The application does not pass, since it has 1 risk: unconfirmed-loss."


def test_each_further_case_of_a_cause_gets_one_line():
    rare = build_loss(name="drop=before@Produce#1")._replace(wrong=1, tries=3)

    text = str(build_report(LOST, build_loss(name="sigterm@Produce#1"), rare))

    assert [text.count(part) for part in ("usual cause: ", "offsets are committed", "requests around")] == [1, 1, 1]
    assert (
        "  2 further cases with the same cause:\n"
        f"    sigterm@Produce#1: 1 lost: {MARKUP}\n"
        f"    drop=before@Produce#1: 1 lost: {MARKUP} (in 1 of 3 tries)\n"
    ) in text


def test_report_with_two_causes_explains_each_and_ends_with_both():
    lines = str(build_report(LOST, build_hang(), build_loss(name="sigterm@Produce#1"))).splitlines()

    assert sum(line.startswith("  advice: ") for line in lines) == 2
    verdict, loss, hang, _ = lines[-4:]
    assert verdict == "The application loses records in 2 of 3 cases, and hangs in 1."
    assert loss.startswith(f"  {CRASH} and 1 more: offsets are committed before the output is acknowledged")
    assert hang.startswith("  drop=after@Produce#1: it ignores an error")


def test_list_says_what_each_case_did():
    pair = OK._replace(case=(*OK.case, *LOST.case))
    text = " ".join(str(build_report(build_result(records=INPUTS * 2), NOT_MET, pair)).split())

    assert f"duplicated (allowed) it is killed before the broker gets write 1 {CRASH}" in text
    assert "not-met not tested: it is killed" in text
    assert f"{OK.name}+{CRASH}" in text


def test_report_does_not_claim_a_fault_that_has_not_triggered():
    assert "the fault did not take full effect" in str(build_report(OK, build_loss(faults=UNTRIGGERED)))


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
        ("crash-in-call@Dependency2#3", "call 3 to dependency 2 and all later calls hang, and then it is killed"),
        ("slow-call@Http#3", "HTTP request 3 hangs while later calls succeed, and then it is killed"),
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
