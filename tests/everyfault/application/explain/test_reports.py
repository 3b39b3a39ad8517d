"""The reports of a run with real brokers."""

from xml.etree import ElementTree

import pytest

from everyfault.application.explain.run_reports import report_run
from everyfault.report.coverage import Coverage
from everyfault.report.junit import write_junit
from everyfault.report.page import write_page
from everyfault.report.redaction import Redactor
from everyfault.report.results import Report
from tests.everyfault.application.runs import build_attempt, build_baseline, build_case, build_request, build_run

RELAY = build_attempt("Produce", "OffsetCommit")
MARKUP = "<script>[red]"


def build_report(*case_names, error=None):
    baseline = build_baseline(build_run(["a", MARKUP], RELAY))
    results = [report_run(build_case(name), build_run("a", RELAY), baseline).result for name in case_names]
    commands = {result.name: f"repeat {result.name}" for result in results}
    return Report([], results, seconds=1.0, record_count=2, warnings=["a warning"], error=error, commands=commands)


def test_text_has_the_examples_the_requests_the_cause_and_the_options():
    text = str(build_report("drop=before@Produce#1"))

    for part in (f"1 lost: {MARKUP}", "<- drop=before", "usual cause: ", "--faults 'drop=before@", "a warning"):
        assert part in text


def test_errors_of_other_apis_do_not_displace_the_commit_before_a_fault():
    errors = [build_request("Metadata", "UNKNOWN_TOPIC_OR_PARTITION")] * 5
    run = build_run("a", build_attempt("OffsetCommit", *errors, "Produce"))

    result, _ = report_run(build_case("drop=before@Produce#1"), run, build_baseline(run))

    requests = [line.split()[0] for line in result.delivery.timeline[:-1]]
    assert requests == ["OffsetCommit#1", "…", "Metadata#4", "Metadata#5", "Produce#1"]


def test_output_of_a_wrong_case_has_a_label():
    report = build_report("drop=before@Produce#1")
    results = [result._replace(printed_lines=["first", "second"]) for result in report.results]

    assert f"  its output around the fault:\n    first\n    second\n  1 lost: {MARKUP}\n" in str(
        report._replace(results=results)
    )


def test_page_shows_records_as_text_and_only_the_outcomes_that_can_occur(tmp_path):
    report = build_report("drop=before@Produce#1")

    write_page(report, tmp_path / "page.html", "relay")

    page = (tmp_path / "page.html").read_text("utf-8")
    assert "<script>" not in page
    assert "1 lost: &lt;script&gt;" in page
    assert "Usual cause" in page
    assert "half-done" not in page


def test_run_that_proves_nothing_is_an_error_in_junit_and_json(tmp_path):
    report = build_report(error="the cluster failed")

    write_junit(report, tmp_path / "junit.xml", "relay")

    assert ElementTree.parse(tmp_path / "junit.xml").find("testcase/error").get("message") == "the cluster failed"
    assert report.as_json()["error"] == "the cluster failed"
    assert report.as_json()["judged"] == ["exit-code", "records"]


def test_junit_has_the_warnings(tmp_path):
    write_junit(build_report("drop=before@Produce#1"), tmp_path / "junit.xml", "relay")

    assert ElementTree.parse(tmp_path / "junit.xml").find("system-out").text == "a warning"


@pytest.mark.parametrize(
    "entry",
    [
        "ssl.key.password=open, sesame",
        "2:ssl.key.password = open, sesame",
        "delegation.token.secret.key=open, sesame",
        "plug:in.secret.access.key=open;sesame",
        'sasl.jaas.config=M password="open, sesame";',
    ],
)
def test_password_in_a_broker_property_is_hidden(entry):
    assert "sesame" not in Redactor({"real_broker_property": [entry]}).text(entry)


def test_password_in_the_error_of_a_run_is_hidden():
    report = build_report(error="broker 1 has exited: wonderland")

    assert "wonderland" not in Redactor({"sasl_user": "alice=wonderland"}).report(report).error


def test_password_in_a_warning_is_hidden():
    report = build_report()._replace(warnings=["its last output was: wonderland"])

    assert "wonderland" not in str(Redactor({"sasl_user": "alice=wonderland"}).report(report))


def test_each_report_says_what_it_covers(tmp_path):
    coverage = Coverage(20, 19, 4, 2, ["{output_topic}"], other_topics=[MARKUP], not_tried=["move", "rebalance"])
    report = build_report()._replace(coverage=coverage._replace(omissions=["move (--faults move)"]))

    write_page(report, tmp_path / "page.html", "relay")
    write_junit(report, tmp_path / "junit.xml", "relay")

    lines = [
        ("a run without faults had 20 input records, 19 fetched; 4 records acknowledged; 2 records in {output_topic}"),
        f"not judged: topic {MARKUP}",
        "not tried: move; rebalance",
    ]
    assert str(report).splitlines()[-5:-2] == [*lines[:2], "not tried: move (--faults move)"]
    assert ElementTree.parse(tmp_path / "junit.xml").find("system-out").text.splitlines()[1:] == lines
    assert "not judged: topic &lt;script&gt;" in (tmp_path / "page.html").read_text("utf-8")
    assert report.as_json()["coverage"]["other_topics"] == [MARKUP]
