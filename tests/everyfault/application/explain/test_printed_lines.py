"""A wrong case shows what the application has printed around the fault."""

import pytest

from everyfault.application.explain.remarks import describe_failure
from everyfault.application.explain.run_reports import report_run
from everyfault.process.client_result import ClientResult
from everyfault.process.fault_output import FaultOutput
from tests.everyfault.application.runs import build_attempt, build_baseline, build_case, build_run

USUAL = "10:00:01 ERROR no metrics port 9404\n10:00:02 INFO stored A1\n10:00:03 INFO pool shut down"
JAVA = ["10:07:00 WARN batch skipped", "org.postgresql.util.PSQLException: I/O error", "\tat Billing.store(B.java:7)"]
PYTHON = ["Traceback (most recent call last):", "    raise KafkaException(error)", "cimpl.KafkaException: denied"]
NODE = """/app/relay.js:7
    throw error;
    ^

TypeError: Cannot read properties of null (reading 'toString')
    at eachMessage (/app/relay.js:7:31) {
  retriable: false
}
"""


def build_printing_attempt(before, after, *requests, **options):
    attempt = build_attempt(*requests, **options)
    return attempt._replace(result=attempt.result._replace(fault_output=FaultOutput(before, after)))


def judge(*attempts):
    baseline = build_baseline(build_run("ab", build_attempt("Produce", output=USUAL)))
    return report_run(build_case("drop=before@Produce#1"), build_run("a", *attempts), baseline).result


@pytest.mark.parametrize(
    ("after", "shown"),
    [
        pytest.param(["10:06:00 INFO stored A2"] * 50 + JAVA, JAVA[1:], id="Java"),
        pytest.param(PYTHON, PYTHON[2:], id="Python"),
        pytest.param(["ERROR skipped", *PYTHON, "got A3"], ["ERROR skipped", PYTHON[2]], id="logged exception"),
        pytest.param(["10:06:59 ERROR no metrics port 9405", "failed to store A2"], ["failed to store A2"], id="usual"),
        pytest.param(["%3|1.5|FAIL|rdkafka#1| error: down", "ERROR lost A2"], ["ERROR lost A2"], id="librdkafka"),
        pytest.param(["10:06:00 INFO stored A3", "skipping A2"], ["got A2", "skipping A2"], id="no error"),
    ],
)
def test_first_new_error_is_shown_and_not_the_output_of_the_last_restart(after, shown):
    restart = build_attempt("Produce", output="10:09:00 INFO pool shut down")

    assert judge(build_printing_attempt(["got A2"], after, "Produce", exit_code=1), restart).printed_lines == shown


def test_error_of_a_restart_is_shown_if_the_killed_process_has_printed_none():
    killed = build_printing_attempt(["got A2"], [], "Produce", has_crashed=True)

    result = judge(killed, build_attempt("Produce", output="starting\nERROR duplicate key"))

    assert result.printed_lines == ["ERROR duplicate key"]


LOCKED = "store: database is locked"


@pytest.mark.parametrize(
    ("first", "restart"),
    [
        pytest.param(build_printing_attempt([], ["retry 1", "retry 2", "retry 3", LOCKED], "Produce"), None, id="late"),
        pytest.param(build_printing_attempt([], [], "Produce", has_crashed=True), LOCKED, id="after a restart"),
        pytest.param(build_printing_attempt([], [], "Produce", output=LOCKED), None, id="before the fault"),
    ],
)
def test_unusual_line_is_shown_although_it_does_not_look_like_an_error(first, restart):
    restarts = [] if restart is None else [build_attempt("Produce", output=f"{USUAL}\n{restart}")]

    assert judge(first, *restarts).printed_lines[-1:] == [LOCKED]


def test_error_of_a_process_that_ended_before_the_fault_is_not_shown():
    earlier = build_attempt("Fetch", exit_code=1, output="ERROR too early")

    assert judge(earlier, build_printing_attempt(["got A2"], [], "Produce")).printed_lines == ["got A2"]


def test_failed_case_also_shows_the_last_output():
    result = judge(build_attempt("Produce", exit_code=1, output="ERROR 1"), build_attempt(exit_code=1, output="locked"))

    assert result.output_lines == ["its output around the fault:", "  ERROR 1", "its last output:", "  locked"]


def test_failed_cases_share_a_cause_only_if_their_errors_are_of_one_kind():
    outputs = ["FileExistsError: /tmp/abc/lock", "FileExistsError: /tmp/xyz/lock", "JSONDecodeError: line 1"]

    first, second, third = (judge(build_attempt("Produce", exit_code=1, output=text)).cause_key for text in outputs)

    assert first == second != third


@pytest.mark.parametrize("ending", ["", "\nNode.js v22.11.0\n"])
def test_exit_of_nodejs_is_quoted_by_its_error(ending):
    assert describe_failure(ClientResult(1, NODE + ending)) == (
        "it exited with 1, and printed: TypeError: Cannot read properties of null (reading 'toString')"
    )
