"""The JSON of ``every-fault --real-brokers``. The application's runs are built, so that no broker is needed."""

import json
from typing import Any

from everyfault.application.explain.run_reports import report_run
from everyfault.cases.risks import NamedInput, Risk, RiskCode
from everyfault.process.placeholders import OUTPUT_TOPIC
from everyfault.report.coverage import Coverage
from everyfault.report.results import Report
from tests.compatibility.recordings import mask
from tests.everyfault.application.runs import build_attempt, build_baseline, build_case, build_entries, build_run

DELIVERY_PROSE = ("timeline", "cause", "examples", "warnings")


def record_delivery() -> dict[str, Any]:
    """Return the report of complete, lost, duplicated and unexpected records and of a failure, by guarantee."""
    attempt = build_attempt("Produce", "OffsetCommit")
    runs = [build_run(records, attempt) for records in ("ab", "a", "abb", "abc")]
    runs.append(build_run("a", build_attempt("Produce", exit_code=1)))
    reports = {}
    for guarantee, exactly_once in (("at least once", False), ("exactly once", True)):
        baseline = build_baseline(build_run("ab", attempt), exactly_once=exactly_once)
        results = [report_run(build_case("drop=before@Produce#1"), run, baseline).result for run in runs]
        reports[guarantee] = mask(Report([], results, seconds=1.0, record_count=2).as_json(), DELIVERY_PROSE)
    return reports


def record_ordering() -> dict[str, Any]:
    """Return the report of ``--ordered`` for records of one key in their order and in another, with its coverage."""
    attempt = build_attempt("Produce")
    in_order, reordered = (build_run(records, attempt) for records in ("abc", "acb"))
    for run in (in_order, reordered):
        entries = run.logs[OUTPUT_TOPIC].entries
        entries[:] = build_entries([entry.text for entry in entries], key=b"key")
    baseline = build_baseline(in_order, ordered=True)
    results = [report_run(build_case("drop=before@Produce#1"), run, baseline).result for run in (in_order, reordered)]
    coverage = Coverage(
        input=0, fetched=0, acknowledged=3, output=3, judged_topics=[OUTPUT_TOPIC], other_topics=[], not_tried=[]
    )
    report = Report([], results, seconds=1.0, record_count=3, coverage=coverage)
    return {"one key": mask(json.loads(json.dumps(report.as_json())), DELIVERY_PROSE)}


def record_risks() -> dict[str, Any]:
    """Return the report of a trial that has ended early, with a lost input and with each value of ``--fail-on``."""
    baseline = build_baseline(build_run("ab", inputs="ab"))
    result = report_run(build_case("drop=before@Produce#1"), build_run("a", inputs="ab"), baseline).result
    named_input = NamedInput("orders", 0, 1, "key", "OffsetCommit#1")
    risks = {code: Risk(code, "message", [result.name], [named_input], fails=True) for code in RiskCode}
    report = Report([], [result], seconds=1.0, record_count=2, not_run=["crash@Produce#1"], error="interrupted")
    results = {"lost input": mask(report.as_json(), DELIVERY_PROSE)}
    results |= {code: report._replace(risks=[risk]).as_json()["risks"] for code, risk in risks.items()}
    return json.loads(json.dumps(results))
