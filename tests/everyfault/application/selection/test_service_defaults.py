"""Which cases a service gets by default, and what the report says about the others."""

import re

import pytest

from everyfault.application.explain.run_reports import report_run
from everyfault.application.explain.summary import Summary
from everyfault.application.model.input_log import InputLog
from everyfault.application.selection.service_cases import select_service_cases
from everyfault.cases.pairs import sample_pairs
from everyfault.cases.points import format_case
from everyfault.modes import build_settings
from everyfault.process.placeholders import INPUT_TOPIC
from kafkaproto.common.command_options import OptionError
from mockcontroller.node.plan import Plan
from tests.everyfault.application.runs import (
    build_attempt,
    build_baseline,
    build_entries,
    build_log,
    build_run,
    build_write,
)
from tests.everyfault.long_forms.relay_defects import DEFECTS

PLAN = Plan.of({"real_brokers": 2, "proxy_brokers": True})
SITUATIONS = {f"{name}@Input#5" for name in ("resume", "expired-offset", "gaps", "bad-record", "no-offset")}


def build_service(*, topics=(), is_fed=True, latest_remedy="offset 0 was committed", **settings):
    """Return the baseline of a service that uses each API for which there are cases."""
    attempt = build_attempt("JoinGroup", "Fetch", *["Produce", "TxnOffsetCommit", "EndTxn", "OffsetCommit"] * 20)
    run = build_run(
        "abcdefgh",
        attempt,
        inputs="abcd",
        topics=dict.fromkeys(topics, "x"),
        writes=[build_write("a")],
        has_setup=not is_fed,
        input_log=InputLog(fed_topics=[INPUT_TOPIC] if is_fed else []),
        latest_remedy=latest_remedy,
    )
    run.logs[INPUT_TOPIC] = build_log("")._replace(
        entries=[*build_entries("abcd"), *build_entries("efgh", partition=1)]
    )
    return build_baseline(run, service=True, **settings)


def list_names(**options):
    return list(map(format_case, select_service_cases(build_service(**options), PLAN, 2).cases))


def measure_coverage(**options):
    baseline = build_service(**options)
    selection = select_service_cases(baseline, PLAN, 2)
    results = [report_run(case, baseline.first.ledger, baseline).result for case in selection.cases]
    return Summary(baseline).build_report(results, selection).coverage


def describe_untried(**options):
    return "; ".join(measure_coverage(**options).not_tried)


@pytest.mark.parametrize("topics", ["", "uvwxyz"])
def test_twenty_cases_include_each_situation_and_the_case_of_each_defect(topics):
    names = list_names(topics=topics)

    assert len(names) == 20
    assert {*(defect.case for defect in DEFECTS), "sigterm@Produce#1", *SITUATIONS} <= set(names)
    assert names[:2] == ["crash=before@Produce#1", "resume@Input#5"]


def test_backlog_displaces_no_case_that_finds_a_defect():
    ids = [f"A{number}" for number in range(7001, 7009)]
    attempt = build_attempt("JoinGroup", "Fetch", *["Produce", "TxnOffsetCommit", "EndTxn", "OffsetCommit"] * 20)
    log = InputLog(fed_topics=[INPUT_TOPIC])
    run = build_run(ids, attempt, inputs=ids, writes=[build_write(ids)], input_log=log, latest_remedy="committed")
    baseline = build_baseline(run, service=True, invent_records=True)

    names = list(map(format_case, select_service_cases(baseline, PLAN, 2).cases))

    assert len(names) == 20
    assert {*(defect.case for defect in DEFECTS), *SITUATIONS, "backlog@Input#9"} <= set(names)


def test_topic_that_the_limit_leaves_without_a_rejection_is_named():
    assert "rejected-batch topic=x@Produce#1" in describe_untried(topics="uvwxyz")


def test_cases_of_two_instances_come_on_top():
    further_names = ["handover@Input#5", "takeover@Input#5", "group-churn@Input#9"]

    assert list_names(instances=2, invent_records=True) == [*list_names(invent_records=True), *further_names]


def test_all_keeps_each_default_case():
    assert set(list_names(instances=2)) < set(list_names(instances=2, faults="all"))


def test_only_a_service_at_latest_gets_a_start_without_offsets():
    assert SITUATIONS.difference(list_names(latest_remedy=None)) == {"no-offset@Input#5"}


def test_input_of_a_setup_rules_out_the_situations():
    assert SITUATIONS.isdisjoint(list_names(is_fed=False))
    assert "(--setup writes the input)" in describe_untried(is_fed=False)
    with pytest.raises(OptionError, match="--faults gaps: cannot apply, since --setup writes the input"):
        list_names(is_fed=False, faults="gaps")


@pytest.mark.extended
@pytest.mark.parametrize(
    "name", ["resume", "expired-offset", "gaps", "bad-record", "no-offset", "crash", "sigterm", "drop=before"]
)
def test_trigger_is_listed_with_its_option_unless_it_was_provoked(name):
    option = re.compile(rf"--faults (\S+,)?{name}[,)]")

    assert option.search(describe_untried(faults="rebalance"))
    assert not option.search(describe_untried())


@pytest.mark.extended
@pytest.mark.parametrize(
    "text",
    [
        "--instances 2",
        "--dependency",
        "handler throw",
        "max.poll.interval",
        "a full queue",
        "too large",
        "--pairs",
        "pool",
    ],
)
def test_trigger_without_a_default_case_is_listed(text):
    assert text in describe_untried()


@pytest.mark.extended
@pytest.mark.parametrize("options", [{}, {"topics": "uvwxyz"}, {"is_fed": False}, {"faults": "rebalance"}])
def test_text_has_only_the_omissions_of_this_service_each_with_an_option(options):
    omissions = measure_coverage(**options).omissions

    assert omissions
    assert [line for line in omissions if "--" not in line] == []
    assert [word for word in ("--pairs", "too large", "outside Kafka", "--dependency") if word in str(omissions)] == []


def test_no_pair_has_a_situation():
    cases = select_service_cases(build_service(), PLAN, 2).cases

    assert "Input" not in {injection.point.api for pair in sample_pairs(cases, 1000, seed=1) for injection in pair}


@pytest.mark.parametrize(
    ("values", "message"),
    [
        ({"instances": 3}, "--instances: must be 1 or 2"),
        ({"instances": True}, "--instances: must be 1 or 2"),
        ({"instances": 2, "service": False}, "--instances requires --service"),
        ({"invent_records": True, "service": False}, "--invent-records requires --service"),
        ({"faults": "handover"}, "requires --instances 2"),
        ({"faults": "resume", "service": False}, "requires --service"),
        ({"faults": "resume@Produce"}, "applies only to Input"),
        ({"faults": "crash@Produce#1+gaps"}, "gaps: cannot be combined"),
    ],
)
def test_invalid_option_is_rejected(values, message):
    with pytest.raises(OptionError, match=message):
        build_settings({"service": True, **values}, {"real_brokers": 1})
