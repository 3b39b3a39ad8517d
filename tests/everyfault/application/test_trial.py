"""Each run of a trial counts. The runner is replaced by a list of ledgers."""

import os
import re
from contextlib import redirect_stderr
from dataclasses import replace

import pytest

from everyfault.application.model.attempts import ServiceStop, StopReason
from everyfault.application.model.fault_log import FaultLog
from everyfault.application.model.input_log import InputLog
from everyfault.application.model.settings import DeliverySettings
from everyfault.application.model.transfers import WriteState
from everyfault.application.run.run_context import Hold
from everyfault.command.progress import show_progress
from everyfault.process.placeholders import OUTPUT_TOPIC
from everyfault.report.redaction import Redactor

from .runs import UNTRIGGERED, build_attempt, build_run, build_write
from .scripted_trial import COMPLETE, run_trial

LOSSY = build_run("ab")
DROP = "drop=before@Produce#1"
CRASH = "crash=before@Produce#1"


def test_loss_in_a_run_without_faults_is_wrong():
    lossy = build_run("a", writes=[build_write("a"), build_write("b", nth=2)])

    report, _ = run_trial(None, baseline=(COMPLETE, lossy))

    assert "no-fault@Produce#2: its output lacks records without any fault (in 1 of 2 tries)" in str(report)
    assert (len(report.wrong), report.error) == (1, None)
    assert report.coverage.not_tried == ["any fault, since records are lost without one"]


def test_trial_in_which_no_fault_triggers_is_an_error():
    report, _ = run_trial(DROP, *[replace(COMPLETE, faults=UNTRIGGERED)] * 3)

    assert report.error == "no fault triggered, so nothing was tested"
    assert DROP in report.coverage.not_tried


@pytest.mark.parametrize(
    ("ledgers", "shown"),
    [
        ([replace(LOSSY, faults=UNTRIGGERED), COMPLETE, COMPLETE], "lost 1/3"),
        ([build_run("abcx"), LOSSY, COMPLETE], "lost 2/3"),
        ([LOSSY, TimeoutError()], "lost 1/1"),
    ],
)
def test_repetition_does_not_replace_a_worse_result(ledgers, shown):
    report, _ = run_trial(DROP, *ledgers)

    assert [result.shown for result in report.results] == [shown]


def test_log_gets_a_line_for_each_case_and_for_its_first_wrong_run(capsys):
    with show_progress(DeliverySettings(), Redactor({})) as monitor:
        run_trial(f"{DROP},{CRASH}", build_run("aabc"), LOSSY, COMPLETE, LOSSY, monitor=monitor)

    assert capsys.readouterr().err.splitlines() == [
        "running 2 cases",
        f"[1/2] {DROP}: duplicated (allowed)",
        f"wrong run of {CRASH}: its output lacks records; 1 lost: c",
        f"[2/2] {CRASH}: lost 2/3",
    ]


def test_log_gets_a_line_after_a_long_silence(monkeypatch):
    reader, writer = os.pipe()
    monkeypatch.setattr("everyfault.command.progress._MAX_SILENCE_S", 0.01)

    with (
        os.fdopen(reader) as log,
        os.fdopen(writer, "w") as stderr,
        redirect_stderr(stderr),
        show_progress(DeliverySettings(), Redactor({})) as monitor,
    ):
        monitor.show_stage("without faults")
        line = next(line for line in log if "starting" not in line)

    assert re.fullmatch(r"still running after \d+ s: without faults\n", line)


def test_wrong_run_is_named_before_its_repetition_as_text_and_without_passwords(capsys):
    with show_progress(DeliverySettings(), Redactor({}, ["--password=wonderland"])) as monitor:
        run_trial(DROP, build_run([*"abc", "[red]wonderland"]), TimeoutError(), monitor=monitor)

    (line,) = capsys.readouterr().err.splitlines()
    assert "1 unexpected: [red]" in line
    assert "wonderland" not in line


def test_fail_fast_accounts_for_the_cases_after_the_wrong_one():
    report, _ = run_trial(f"{DROP},{CRASH}", *[LOSSY] * 3, fail_fast=True)

    assert (report.not_run, report.error) == ([CRASH], None)
    assert CRASH in report.coverage.not_tried
    assert str(report).endswith(": 1 wrong, 1 not run, 1 risk\n")


def test_case_whose_repetitions_were_cut_short_has_not_passed():
    report, _ = run_trial(DROP, COMPLETE, TimeoutError(), repeat=2)

    assert (report.results, report.not_run) == ([], [DROP])


def test_loss_before_a_delayed_crash_is_not_discarded():
    report, holds = run_trial(CRASH, *[replace(LOSSY, faults=FaultLog(crash_count=1))] * 3)

    assert (report.results[0].shown, holds) == ("lost 3/3", [Hold.UNTIL_COMMIT] * 3)
    assert "an auto-commit interval of 6 s or more" in report.coverage.not_tried


def test_harmless_commit_is_followed_by_a_whole_hold_and_a_missed_crash_by_none():
    shortened = replace(COMPLETE, faults=FaultLog(has_shortened_hold=True))
    missed = replace(COMPLETE, faults=FaultLog(crash_count=1))

    report, holds = run_trial(CRASH, shortened, missed, build_run("aabc"))

    assert (report.results[0].shown, holds) == ("duplicated", [Hold.UNTIL_COMMIT, Hold.WHOLE_DELAY, Hold.NONE])


def test_report_has_the_topics_and_remarks_of_runs_that_it_does_not_describe():
    second = build_run("abc", topics={"audit": "x"}, before_rerun=LOSSY)

    report, _ = run_trial(DROP, COMPLETE, second, repeat=2)

    unjudged, early_end = report.warnings
    assert "topic audit" in unjudged
    assert early_end.startswith(f"{DROP}: the application ended early")
    assert report.coverage[:6] == (4, 4, 0, 3, [OUTPUT_TOPIC], ["audit"])


def test_report_says_if_the_last_request_varies():
    baseline = [build_run("abc", build_attempt(*["Produce"] * count)) for count in (1, 2)]

    report, _ = run_trial(None, *[COMPLETE] * 6, baseline=baseline)

    assert report.coverage.not_tried[:3] == ["move", "broker-crash", "Produce after #1, which only some runs send"]


def build_stopped_run(records, reason=StopReason.COMMITTED):
    attempt = build_attempt("Produce")._replace(stop=ServiceStop(reason))
    return build_run(records, attempt, input_log=InputLog(has_repetitions=True))


@pytest.mark.parametrize(
    ("continued", "reference", "shown", "is_checked"),
    [
        (build_stopped_run("abc"), build_stopped_run("abca"), "lost 3/3", True),
        (build_stopped_run("abc", StopReason.QUIET), build_stopped_run("abca", StopReason.QUIET), "lost 3/3", True),
        (build_stopped_run("aabcb"), build_stopped_run("abca"), "ok", True),
        (build_stopped_run("axbc"), build_stopped_run("abca"), "ok", False),
        (build_stopped_run("a"), build_stopped_run("a", StopReason.STALLED), "ok", False),
        (build_stopped_run("a", StopReason.STALLED), None, "ok", False),
    ],
)
def test_stalled_service_that_still_polls_is_also_tried_with_further_input(continued, reference, shown, is_checked):
    stalled = build_attempt(exit_code=None)._replace(stop=ServiceStop(StopReason.STALLED, may_go_on=True))
    restarted = replace(COMPLETE, before_rerun=build_run("a", stalled), faults=FaultLog(has_fatal_error=True))
    ledgers = [restarted, continued] * (1 if shown == "ok" else 3)
    if reference is not None:
        ledgers.insert(2, reference)

    report, _ = run_trial("rejected-write@Produce#1", *ledgers, service=True, exactly_once=True)

    assert report.results[0].shown == shown
    assert any("later commit was not checked" in text for text in report.warnings) != is_checked


@pytest.mark.parametrize(("repeated", "shown"), [("abc", "ok"), ("abcabc", "lost 3/3"), ("abcabx", "lost 3/3")])
def test_further_run_that_writes_everything_counts_only_if_the_application_resumes(repeated, shown):
    rescued = replace(COMPLETE, before_rerun=build_run(""))
    after_complete_run = build_run(repeated, before_rerun=COMPLETE)

    report, _ = run_trial(DROP, rescued, after_complete_run, rescued, rescued, repeat=3)

    assert report.results[0].shown == shown


def test_job_that_goes_on_with_its_next_page_does_not_start_over():
    producer = build_attempt("Produce")
    resumed = build_run("bcade", producer, producer, before_rerun=build_run("bc", producer))
    report, _ = run_trial(DROP, resumed, baseline=[build_run("abc", producer)] * 2)
    assert report.results[0].shown == "ok"


def judge_with_topic(case, usual_values, values, *, records="abc", **fields):
    """Return the cell and the risks of a relay that also writes to a topic that is not judged."""
    usual = build_run("abc", inputs="abc", topics={"side": usual_values})
    run = build_run(records, inputs="abc", topics={"side": values}, **fields)
    report, _ = run_trial(case, *[run] * 3, baseline=[usual] * 2, repeat=3, input="orders.txt")
    return report.results[0].shown, [risk.code for risk in report.risks]


def test_input_that_an_unjudged_topic_lacks_is_a_risk():
    assert judge_with_topic(DROP, "abc", "ab") == ("ok", ["no-output"])


@pytest.mark.parametrize(("values", "verdict"), [("xyz", ("lost", ["failed-write"])), ("abc", ("lost 3/3", []))])
def test_ignored_rejection_in_an_unjudged_topic_is_wrong_only_if_that_carries_the_input(values, verdict):
    failed = build_write(values[0], WriteState.UNACKNOWLEDGED, topic="side")
    assert judge_with_topic("rejected-batch topic=side@Produce#1", values, values[1:], writes=[failed]) == verdict


def test_retry_that_the_application_has_consumed_is_not_checked():
    fields = {"writes": [build_write("a", WriteState.UNACKNOWLEDGED)], "committed": {"side": [(0, 0)]}}
    assert judge_with_topic(DROP, "", "a", records="bc", **fields) == ("ok", ["unchecked-dead-letter"])


def test_report_says_if_a_new_start_could_not_be_ruled_out():
    failed = build_run("abc", build_attempt(exit_code=1), before_rerun=COMPLETE)
    report, _ = run_trial(DROP, replace(COMPLETE, before_rerun=build_run("")), failed)
    assert any("hides a loss, was not checked" in warning for warning in report.warnings)


def test_new_start_does_not_hide_a_loss_after_further_input():
    stalled = build_attempt(exit_code=None)._replace(stop=ServiceStop(StopReason.STALLED, may_go_on=True))
    restarted = replace(COMPLETE, before_rerun=build_run("a", stalled), faults=FaultLog(has_fatal_error=True))
    continued = replace(build_stopped_run("abaabca"), before_rerun=build_stopped_run("aba"))
    references = [build_run("abcabc", before_rerun=COMPLETE), build_stopped_run("abca")]
    runs = [restarted, continued]

    report, _ = run_trial("rejected-write@Produce#1", *runs, *references, *runs, *runs, service=True)

    assert report.results[0].shown == "lost 3/3"


def test_excused_loss_after_further_input_is_a_risk():
    stalled = build_attempt(exit_code=None)._replace(stop=ServiceStop(StopReason.STALLED, may_go_on=True))
    done = build_attempt("Fetch", "Produce")._replace(stop=ServiceStop(StopReason.COMMITTED))
    usual = build_run("abc", inputs="abc", topics={"side": "xyz"})
    restarted = replace(usual, before_rerun=build_run("a", stalled), faults=FaultLog(has_fatal_error=True))
    failed = build_write("x", WriteState.UNACKNOWLEDGED, topic="side")
    continued = build_run("abca", done, inputs="abca", topics={"side": "yzw"}, writes=[failed])
    reference = build_run("abca", done, inputs="abca", topics={"side": "xyzw"})
    case = "rejected-batch topic=side@Produce#1"

    report, _ = run_trial(case, restarted, continued, reference, baseline=[usual] * 2, service=True, input="orders.txt")

    assert not report.wrong
    assert [(risk.code, risk.cases) for risk in report.risks] == [("failed-write", [case])]


@pytest.mark.parametrize(("awaited_topics", "codes"), [((), []), ({"retries"}, ["unchecked-dead-letter"])])
def test_retry_topic_that_did_not_exist_at_the_start_is_no_dead_letter_topic(awaited_topics, codes):
    usual = build_run("abc", inputs="abc", missing_topics={"retries"}, awaited_topics=awaited_topics)
    run = build_run("bc", inputs="abc", topics={"retries": "a"}, writes=[build_write("a", WriteState.UNACKNOWLEDGED)])

    report, _ = run_trial(DROP, run, baseline=[usual] * 2, input="orders.txt")

    assert [risk.code for risk in report.failing_risks] == codes
    assert all("--topic retries" in risk.message for risk in report.failing_risks)
