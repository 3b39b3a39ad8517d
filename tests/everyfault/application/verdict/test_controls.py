"""The report on a situation, and the controls that a wrong one needs."""

from dataclasses import replace

import pytest

from everyfault.application.model.attempts import SecondInstanceLog
from tests.everyfault.application.runs import build_request
from tests.everyfault.application.verdict.situation_runs import (
    DONE,
    FAILED,
    FIRST_HALF,
    INPUTS,
    UNCOMMITTED,
    build_situation,
    build_stall,
    build_two_partitions,
    build_usual,
    run_situation,
)


def test_wrong_situation_counts_if_its_control_passes():
    lossy = build_situation("resume", "abcef")

    assert run_situation("resume", lossy, build_usual(), lossy, lossy).results[0].shown == "lost 3/3"


def test_wrong_situation_is_not_tried_if_its_parts_alone_change_the_output():
    changed = build_situation("resume", "abcXYZ")

    report = run_situation("resume", changed, changed)

    assert report.results[0].shown == "not-met"
    assert "new input after a restart (the order of arrival changes the output)" in report.coverage.not_tried


def test_loss_in_the_control_is_a_risk_that_names_the_inputs_of_both_runs():
    report = run_situation("gaps", build_situation("gaps", "abcf"), build_situation("resume", "abcd"))

    (risk,) = report.risks
    assert (report.results[0].shown, risk.code, risk.cases) == ("not-met", "unconfirmed-loss", ["gaps@Input#4"])
    assert sorted(record.offset for record in risk.inputs) == [3, 4, 5]


@pytest.mark.parametrize(("committed_count", "offsets"), [(3, []), (4, [3])])
def test_control_that_fails_is_a_risk_only_for_its_committed_inputs(committed_count, offsets):
    stopped = build_situation("resume", "abc", FAILED, committed_count=committed_count)

    report = run_situation("resume", stopped, stopped)

    assert [record.offset for risk in report.risks for record in risk.inputs] == offsets


def test_totals_that_differ_in_the_control_may_hide_a_loss():
    changed = build_situation("resume", "012356")

    report = run_situation("resume", changed, changed, usual=build_usual("012345"))

    assert (report.results[0].shown, [risk.code for risk in report.risks]) == ("not-met", ["unconfirmed-loss"])


def test_stall_is_judged_anew_once_the_control_has_shown_incomplete_batches():
    stalled = build_situation("resume", "abcd", build_stall(), committed_count=4)
    waiting = build_situation("resume", "abcd", UNCOMMITTED, waits_for_batches=True, committed_count=4)

    report = run_situation("resume", stalled, build_situation("resume", INPUTS, waits_for_batches=True), waiting)

    assert (report.results[0].shown, [risk.code for risk in report.risks]) == ("ok", ["no-output"])


def test_second_instance_that_cannot_run_accuses_nobody():
    usual = build_two_partitions()
    conflict = replace(usual, second_instance=SecondInstanceLog(failure="the port is in use"))

    report = run_situation("handover,takeover", conflict, usual, usual=usual, instances=2)

    assert [result.shown for result in report.results] == ["not-met"] * 2
    assert any("cannot run beside the first" in text and "the port is in use" in text for text in report.warnings)


def test_risk_of_latest_names_the_lost_records():
    skipped = build_situation("no-offset", "abc", fetched=FIRST_HALF)

    (risk,) = run_situation("no-offset", skipped, usual=build_usual(latest_remedy="any")).risks

    assert (risk.code, risk.cases) == ("latest", ["no-offset@Input#4"])
    assert [record.offset for record in risk.inputs] == [3, 4, 5]
    assert "it skipped 3 inputs, such as 'd'" in risk.message


def test_loss_at_the_join_itself_is_left_to_the_case():
    usual = build_two_partitions()
    lossy = build_situation("handover", "abcef")

    report = run_situation("handover", lossy, lossy, usual, lossy, lossy, usual=usual, instances=2)

    assert report.results[0].shown == "lost 3/3"


def test_instances_that_fence_each_other_are_not_accused():
    usual = build_two_partitions()
    fenced = build_situation("handover", "abc", DONE._replace(requests=[build_request("EndTxn", "PRODUCER_FENCED")]))

    report = run_situation("handover", fenced, usual, usual=usual, instances=2)

    assert report.results[0].shown == "not-met"
    assert any("put {instance} into its transactional.id" in text for text in report.warnings)


def test_loss_that_only_the_control_shows_is_reported():
    runs = [build_situation("handover", records) for records in ("abcef", INPUTS, INPUTS)]

    report = run_situation("handover", *runs, usual=build_two_partitions(), instances=2)

    (risk,) = report.risks
    assert (risk.code, risk.cases) == ("unconfirmed-loss", ["handover@Input#4"])
    assert [record.offset for record in risk.inputs] == [3]


@pytest.mark.parametrize(
    ("outputs", "shown", "codes"),
    [
        pytest.param([INPUTS, "abcef"], "not-met", ["unconfirmed-loss"], id="also with one instance"),
        pytest.param(["abcef", INPUTS, INPUTS, "abcef"], "lost 2/3", [], id="confirmed"),
    ],
)
def test_loss_of_the_control_is_a_risk_unless_the_case_confirms_it(outputs, shown, codes):
    runs = [build_situation("handover", records) for records in ("abcef", *outputs)]

    report = run_situation("handover", *runs, usual=build_two_partitions(), instances=2)

    assert (report.results[0].shown, [risk.code for risk in report.risks]) == (shown, codes)


def test_run_with_a_risk_still_reports_what_was_not_checked():
    stopped = build_situation("bad-record", "abc", FAILED, committed_count=3, unreadable={"audit": "invalid CRC"})

    report = run_situation("bad-record", stopped)

    assert [risk.code for risk in report.risks] == ["bad-record"]
    assert any("topic audit were not checked" in text for text in report.warnings)


def test_loss_is_not_discarded_when_the_control_shows_incomplete_batches():
    complete = build_situation("resume", INPUTS, waits_for_batches=True)

    report = run_situation("resume", build_situation("resume", "abcef"), *[complete] * 3)

    assert report.results[0].shown == "lost 1/3"


@pytest.mark.parametrize("attempt", [FAILED, build_stall()])
def test_control_that_does_not_finish_is_not_blamed_on_the_order_of_arrival(attempt):
    stopped = build_situation("resume", "abc", attempt, committed_count=3)

    report = run_situation("resume", build_situation("resume", "abcef"), stopped)

    assert any("exits or stalls when its input arrives in parts" in entry for entry in report.coverage.not_tried)


def test_second_instance_that_ignores_sigterm_gets_a_warning():
    usual = build_two_partitions()
    killed = build_situation("handover", INPUTS, second_instance=SecondInstanceLog(was_killed=True))

    report = run_situation("handover", usual, killed, usual=usual, instances=2)

    assert any("did not exit in time after SIGTERM" in text for text in report.warnings)


def test_other_wrong_outcome_does_not_confirm_the_loss_of_the_control():
    runs = [build_situation("handover", records) for records in ("abcef", "abcXdef", INPUTS, INPUTS, INPUTS)]

    report = run_situation("handover", *runs, usual=build_two_partitions(), instances=2)

    assert report.results[0].shown == "unexpected 1/3"
    assert [risk.code for risk in report.risks] == ["unconfirmed-loss"]
