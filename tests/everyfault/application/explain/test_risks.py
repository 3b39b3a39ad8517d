"""The risks of a trial, and how each report shows them."""

import json
from dataclasses import replace
from xml.etree import ElementTree

import pytest

from everyfault.application.explain.summary import Summary
from everyfault.application.model.input_log import InputLog
from everyfault.application.model.settings import DeliverySettings
from everyfault.application.model.sources import Outputs
from everyfault.application.model.transfers import WriteState
from everyfault.application.selection.case_selection import CaseSelection
from everyfault.application.verdict.outcome.judge import judge_run
from everyfault.cases.risks import RiskCode
from everyfault.modes import build_settings
from everyfault.process.placeholders import INPUT_TOPIC
from everyfault.report.junit import write_junit
from everyfault.report.page import write_page
from everyfault.report.redaction import Redactor
from kafkaproto.common.command_options import OptionError
from tests.everyfault.application.runs import (
    PRODUCER,
    build_attempt,
    build_baseline,
    build_case,
    build_entries,
    build_run,
    build_write,
)
from tests.everyfault.application.verdict.situation_runs import (
    FIRST_HALF,
    INPUTS,
    build_situation,
    build_usual,
    run_situation,
)
from tests.support.paths import ROOT

pytest_plugins = ["pytester"]

FILTER = build_run("ab", inputs=["a", "b", "<b>wonderland"])
HIDING_RISKS = {"unconfirmed-loss", "unchecked-dead-letter", "default-input", "printed-lines"}


def build_report(run, **settings):
    summary = Summary(build_baseline(run, **{"input": "orders.txt", **settings}))
    return summary.build_report([], CaseSelection([], []))._replace(error=None)


def write_topics(**topics):
    return build_run("", inputs="abc", topics=topics, outputs=Outputs(list(topics)))


@pytest.mark.parametrize(
    ("run", "codes"),
    [
        pytest.param(build_run("abc", inputs="abc"), [], id="relay"),
        pytest.param(build_run("xyz", inputs="abc"), [], id="untraceable relay"),
        pytest.param(write_topics(small="ab", large="c"), [], id="router"),
        pytest.param(build_run("ab", inputs="abc", topics={"errors": "c"}), [], id="invalid input in a dead letter"),
        pytest.param(FILTER, ["no-output"], id="filter"),
        pytest.param(build_run("xy", inputs="abc"), ["no-output"], id="untraceable filter"),
        pytest.param(write_topics(audit="abc", invoices="ab"), ["no-output"], id="one of two outputs"),
        pytest.param(build_run("ab", inputs="abc", topics={"audit": "abc"}), ["no-output"], id="only in an audit log"),
        pytest.param(
            build_run("abc", inputs="abc", prints=True), ["unreached-output", "printed-lines"], id="printed lines"
        ),
        pytest.param(build_run("abc", inputs="abc", latest_remedy="it waited"), ["latest"], id="latest"),
    ],
)
def test_run_without_faults_shows_its_risks(run, codes):
    assert [risk.code for risk in build_report(run).risks] == codes


@pytest.mark.parametrize(
    ("fail_on", "codes"),
    [(None, []), (["latest"], []), (["latest", "no-output"], ["no-output"]), (["all"], ["no-output"])],
)
def test_risk_that_hides_no_loss_fails_only_if_it_is_named(fail_on, codes):
    assert [risk.code for risk in build_report(FILTER, fail_on=fail_on).failing_risks] == codes


@pytest.mark.parametrize(
    ("outputs", "fails"),
    [
        pytest.param(Outputs(is_undecided=True), True, id="all of it goes to a dead letter topic"),
        pytest.param(Outputs(["errors", "invoices"]), True, id="a named topic is empty"),
        pytest.param(Outputs(["errors"]), False, id="the named topic has records"),
        pytest.param(Outputs(has_command=True, is_undecided=True), False, id="the command prints lines"),
    ],
)
def test_default_input_fails_unless_each_named_output_has_records(outputs, fails):
    run = build_run("", inputs="123", topics={"errors": "123"}, outputs=outputs, lines=build_entries("123"))

    risks = build_report(run, input=None).risks

    assert [(risk.fails, "--input" in risk.message) for risk in risks if risk.code == "default-input"] == (
        [(True, True)] if fails else []
    )


@pytest.mark.parametrize(
    ("settings", "codes"),
    [({}, ["printed-lines"]), ({"compare_pattern": "."}, []), ({"accept_risk": ["printed-lines"]}, [])],
)
def test_printed_lines_are_no_evidence_unless_a_pattern_selects_them(settings, codes):
    run = build_run([f"received {each}" for each in ("A7001", "A7002")], inputs=["A7001", "A7002"], prints=True)

    risks = build_report(run, service=True, **settings).failing_risks

    assert [risk.code for risk in risks] == codes
    assert all("--output-command" in risk.message and "--compare-pattern" in risk.message for risk in risks)


def list_verdicts(report):
    return [(risk.code, risk.fails) for risk in report.risks]


@pytest.mark.parametrize(
    ("fields", "accept_risk", "fails"),
    [
        pytest.param({"records": "abc", "fetched": FIRST_HALF}, None, True, id="skipped"),
        pytest.param({"records": "abc", "fetched": FIRST_HALF}, ["latest"], False, id="accepted"),
        pytest.param({"records": INPUTS}, None, False, id="it commits its start position"),
    ],
)
def test_latest_fails_the_trial_if_a_case_has_skipped_inputs(fields, accept_risk, fails):
    usual = build_usual(latest_remedy="it waited")

    report = run_situation("no-offset", build_situation("no-offset", **fields), usual=usual, accept_risk=accept_risk)

    assert (report.wrong, list_verdicts(report)) == ([], [("latest", fails)])


@pytest.mark.parametrize(
    ("fields", "service"),
    [({"input_log": InputLog(fed_topics=[INPUT_TOPIC])}, False), ({"has_setup": True}, True)],
    ids=["command", "input from --setup"],
)
def test_skip_of_the_first_run_fails_the_trial_if_no_case_can_clear_it(fields, service):
    run = build_run("abc", inputs="abc", latest_remedy="it waited", **fields)

    assert list_verdicts(build_report(run, service=service)) == [("latest", True)]


LOGGED = build_attempt("Produce", output="cannot send c")


@pytest.mark.parametrize(
    ("attempts", "settings", "fails"),
    [
        pytest.param([LOGGED], {}, True, id="it only logs"),
        pytest.param([LOGGED], {"accept_risk": ["failed-write"]}, False, id="accepted"),
        pytest.param([build_attempt("Produce", exit_code=1), PRODUCER], {}, False, id="it exits with an error"),
        pytest.param([LOGGED], {"service": True}, False, id="a service responds to its caller"),
    ],
)
def test_failed_write_fails_the_trial_if_a_command_exits_with_0(attempts, settings, fails):
    baseline = build_baseline(build_run("abc", PRODUCER), **settings)
    run = build_run("ab", *attempts, writes=[build_write("c", WriteState.UNACKNOWLEDGED)])
    case = build_case("rejected-write@Produce#1")
    risks = Summary(baseline).risks

    risks.add_run(case, judge_run(case, run, baseline))

    assert [(risk.code, risk.fails) for risk in risks.list_risks()] == [("failed-write", fails)]


SINK = build_run("abc", inputs="abc", prints=True, outputs=Outputs(has_command=True))


@pytest.mark.parametrize(
    ("run", "settings", "fails"),
    [
        pytest.param(SINK, {}, True, id="store"),
        pytest.param(SINK, {"accept_risk": ["unreached-output"]}, False, id="accepted"),
        pytest.param(build_run("abc", inputs="abc", prints=True), {"compare_pattern": "."}, False, id="printed lines"),
    ],
)
def test_store_that_no_fault_has_reached_fails_the_trial(run, settings, fails):
    assert list_verdicts(build_report(run, **settings)) == [("unreached-output", fails)]


def test_report_on_an_untested_store_does_not_accuse_the_application():
    text = str(build_report(SINK))

    assert text.startswith("The application was not tested in full, so the trial fails with 1 risk: unreached-output.")
    assert "--output-command were not tested" in text
    assert "--accept-risk unreached-output" in text


@pytest.mark.parametrize("value", [["lost"], [""], [1], True])
def test_invalid_code_is_rejected(value):
    with pytest.raises(OptionError, match=r"--fail-on.*: expected"):
        DeliverySettings(fail_on=value).check()


def test_each_report_has_the_risks(tmp_path):
    report = build_report(replace(FILTER, latest_remedy="it waited"), fail_on=["no-output"], accept_risk=["latest"])
    write_junit(report, tmp_path / "junit.xml", "relay")
    write_page(report, tmp_path / "page.html", "relay")

    assert str(report).endswith(": none wrong, 2 risks (1 failing)\n")
    risks = json.loads(json.dumps(report.as_json()))["risks"]
    assert [(risk["code"], risk["fails"]) for risk in risks] == [("no-output", True), ("latest", False)]
    suite = ElementTree.parse(tmp_path / "junit.xml").getroot()
    assert (suite.get("tests"), suite.get("failures"), suite.find("testcase/failure").get("type")) == (
        "1",
        "1",
        "no-output",
    )
    assert "risk latest: " in suite.find("system-out").text
    assert "&lt;b&gt;wonderland" in (tmp_path / "page.html").read_text("utf-8")


def test_risk_is_printed_once_and_is_no_warning():
    report = build_report(build_run("abc", inputs="abc", latest_remedy="it waited"))
    (risk,) = report.risks
    assert (str(report).count(risk.message), report.warnings) == (1, [])


def test_password_in_a_named_input_is_hidden():
    report = Redactor({}, ["--password=wonderland"]).report(build_report(FILTER))
    assert "wonderland" not in json.dumps(report.as_json())


@pytest.mark.extended
@pytest.mark.parametrize(("fail_on", "outcomes"), [(None, {"passed": 1, "warnings": 1}), ("all", {"failed": 1})])
def test_fixture_shows_a_risk_and_fails_only_on_request(fail_on, outcomes, pytester):
    pytester.makepyfile(f"""
        from everyfault.cases.risks import Risk, RiskCode
        from everyfault.report.results import Report

        async def run_trial(_client, _options, settings, *_):
            risk = Risk(RiskCode.NO_OUTPUT, "17 has none", fails=settings.fails_on(RiskCode.NO_OUTPUT))
            return Report([], [], 1.0, risks=[risk])

        def test_relay(every_fault, recwarn, monkeypatch):
            monkeypatch.setattr("everyfault.entry_points.run_trial", run_trial)
            every_fault(["true", "{{bootstrap_server}}"], real_brokers=1, fail_on={fail_on!r})
            assert not recwarn
    """)

    result = pytester.runpytest_subprocess("-W", "error")

    result.assert_outcomes(**outcomes)
    assert "risk no-output" in result.stdout.str()


@pytest.mark.parametrize("code", RiskCode)
def test_reference_explains_each_risk(code):
    assert f"| `{code}` |" in (ROOT / "docs/reference/delivery.md").read_text("utf-8")


def test_risk_names_the_only_topic_that_lacks_an_input():
    (risk,) = build_report(write_topics(alerts="a", invoices="abc")).risks
    assert risk.message.startswith("without any fault, in topic alerts, an output is missing for 2 inputs")


@pytest.mark.parametrize(
    ("fail_on", "accept_risk", "codes"),
    [
        (["latest,bad-record"], None, {"latest", "bad-record", *HIDING_RISKS}),
        (None, None, HIDING_RISKS),
        (None, ["default-input"], HIDING_RISKS - {"default-input"}),
        (["all"], ["latest, bad-record", "no-output"], set(RiskCode) - {"latest", "bad-record", "no-output"}),
        (["latest", "no-output"], ["latest"], {"no-output", *HIDING_RISKS}),
    ],
)
def test_accepted_risk_does_not_fail_the_trial(fail_on, accept_risk, codes):
    settings = build_settings({"fail_on": fail_on, "accept_risk": accept_risk}, {"real_brokers": 1})

    assert set(filter(settings.fails_on, RiskCode)) == codes


@pytest.mark.parametrize(
    ("values", "message"),
    [
        ({"fail_on": ["latest,late"]}, "--fail-on late: expected one of"),
        ({"fail_on": ["all"], "accept_risk": ["all"]}, "--accept-risk all: expected one of"),
    ],
)
def test_invalid_risk_is_rejected(values, message):
    with pytest.raises(OptionError, match=message):
        build_settings(values, {"real_brokers": 1})
