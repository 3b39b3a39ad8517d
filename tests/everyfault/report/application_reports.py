"""Reports on a relay that commits each record before its write."""

from itertools import count

from everyfault.application.explain.run_reports import report_run
from everyfault.application.model.transfers import Commit, Fetch
from everyfault.cases.points import Point
from everyfault.cases.risks import Risk, RiskCode
from everyfault.process.placeholders import INPUT_TOPIC
from everyfault.report.coverage import Coverage
from everyfault.report.results import Report
from tests.everyfault.application.runs import build_attempt, build_baseline, build_case, build_request, build_run

MARKUP = "</pre><img src=x>[red]"
INPUTS = [MARKUP, "pear", "plum"]
RISK = Risk(RiskCode.LATEST, f"it skips {MARKUP}")
CRASH = "crash=before@Produce#1"


def add_times(attempts):
    """Let a request take a millisecond, and a restart a minute."""
    for index, attempt in enumerate(attempts):
        clock = count(1000.0 + 60 * index, 0.001)
        start_time = next(clock)
        for request in attempt.requests:
            request.completion.time = next(clock)
        yield attempt._replace(start_time=start_time, end_time=next(clock))


def build_result(name=CRASH, records=INPUTS, *, write_count=2, restart_count=1, signal_time=None, **fields):
    attempts = [
        build_attempt("Fetch", "Fetch", "OffsetCommit", build_request("Produce", None), has_crashed=True),
        *(build_attempt(exit_code=1) for _ in range(restart_count - 1)),
        build_attempt("Fetch", *["OffsetCommit", "Produce"] * write_count, output=MARKUP),
    ]
    attempts[0] = attempts[0]._replace(signal_time=signal_time)
    commits = [Commit(Point("OffsetCommit", nth), INPUT_TOPIC, 0, range(nth), attempt=0) for nth in (1, 2, 3)]
    fields["fetches"] = [Fetch(INPUT_TOPIC, 0, range(3), attempt=0, time=0.0)]
    deliveries = {Point("Fetch", 2), Point("Fetch", 3)}
    run = build_run(records, *add_times(attempts), inputs=INPUTS, commits=commits, deliveries=deliveries, **fields)
    usual = build_run(INPUTS, inputs=INPUTS, call_logs=run.call_logs)
    return report_run(build_case(name), run, build_baseline(usual)).result


def build_loss(**options):
    return build_result(records=INPUTS[1:], **options)


def build_hang():
    run = build_run(INPUTS[1:], build_attempt("Produce", exit_code=None))
    return report_run(build_case("drop=after@Produce#1"), run, build_baseline(build_run(INPUTS))).result


def build_report(*results, **fields):
    coverage = Coverage(3, 3, 3, 3, ["invoices"], other_topics=[], not_tried=["broker-crash"])
    return Report([], results, seconds=1.0, record_count=3, coverage=coverage, **fields)
