"""Which topics are judged if the user names none, and how several are judged."""

import pytest

from everyfault.application.explain.baseline_checks import check_baseline
from everyfault.application.explain.baseline_warnings import list_baseline_warnings
from everyfault.application.explain.run_reports import report_run
from everyfault.application.model.sources import Outputs
from everyfault.application.model.transfers import WriteState
from everyfault.cases.errors import BaselineFailedError
from tests.everyfault.application.runs import build_baseline, build_case, build_run, build_write

UNDECIDED = Outputs(is_undecided=True)
CASE = build_case("rejected-write@Produce#1")


def write_topics(topics, outputs=UNDECIDED, **fields):
    return build_run(["a log line"], prints=True, topics=topics, outputs=outputs, **fields)


def test_topics_on_which_both_runs_agree_are_judged():
    common = {"invoices": "ab", "audit": "x", "app-counts-changelog": "1"}

    baseline = build_baseline(write_topics(common | {"metrics": "1"}), write_topics(common | {"metrics": "2"}))

    assert baseline.outputs.sources == ["audit", "invoices"]
    assert any(warning.startswith("topic metrics is not judged") for warning in list_baseline_warnings(baseline))


def test_printed_lines_are_judged_if_no_topic_is_written():
    assert build_baseline(write_topics({})).outputs.is_printed


def test_topic_between_two_stages_does_not_stand_in_for_the_final_one():
    runs = [write_topics({"middle": "ab", "invoices": values}, fetched={"middle": []}) for values in ("12", "34")]

    with pytest.raises(BaselineFailedError, match="different output in invoices"):
        check_baseline(build_baseline(*runs))


def test_duplicate_in_one_topic_does_not_hide_a_loss_in_another():
    baseline = build_baseline(write_topics({"audit": "ab", "invoices": "ab"}))

    result, _ = report_run(CASE, write_topics({"audit": "abb", "invoices": "a"}, baseline.outputs), baseline)

    assert result.difference == ["1 lost: topic=invoices b", "1 duplicated: topic=audit b"]


@pytest.mark.parametrize(("errors", "shown"), [("xb", "ok"), ("xy", "lost 1/1"), ("xby", "unexpected 1/1")])
def test_judged_topic_may_get_dead_letters(errors, shown):
    baseline = build_baseline(write_topics({"errors": "x", "invoices": "ab"}))
    failed = build_write("b", WriteState.UNACKNOWLEDGED, topic="invoices")

    run = write_topics({"errors": errors, "invoices": "a"}, baseline.outputs, writes=[failed])

    assert report_run(CASE, run, baseline).result.shown == shown


@pytest.mark.parametrize("positions", [[], [(0, 0)]])
def test_stage_that_skips_its_topic_gets_a_warning(positions):
    baseline = build_baseline(write_topics({"middle": "a"}, fetched={"middle": positions}))

    assert any("skips records" in warning for warning in list_baseline_warnings(baseline)) == (not positions)


@pytest.mark.parametrize(("audit", "count"), [("ab", 1), ("xy", 2)])
def test_each_different_record_with_a_dead_letter_counts_as_diverted(audit, count):
    baseline = build_baseline(write_topics({"audit": audit, "invoices": "ab"}))
    failed = build_write("b", WriteState.UNACKNOWLEDGED, topic="invoices")
    run = write_topics({"audit": audit[0], "invoices": "a", "errors": "by"}, baseline.outputs, writes=[failed])
    assert report_run(CASE, run, baseline).result.delivery.diverted == count
