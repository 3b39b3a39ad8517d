"""The verdict on one run of a situation."""

import pytest

from everyfault.application.explain.run_reports import report_run
from everyfault.application.model.fault_log import FaultLog
from everyfault.application.verdict.outcome.judge import judge_run
from everyfault.application.verdict.outcome.reruns import needs_rerun
from everyfault.process.placeholders import INPUT_TOPIC
from tests.everyfault.application.runs import (
    build_attempt,
    build_baseline,
    build_case,
    build_entries,
    build_log,
    build_run,
)
from tests.everyfault.application.verdict.situation_runs import (
    DONE,
    FAILED,
    FIRST_HALF,
    INPUTS,
    UNCOMMITTED,
    build_situation,
    build_stall,
    build_usual,
)


def judge(name, *arguments, usual=None, **fields):
    """Return the outcome, and then "wrong" or the risk, if either applies."""
    baseline = build_baseline(usual or build_usual(), service=True, exactly_once=True)
    verdict = judge_run(build_case(f"{name}@Input#4"), build_situation(name, *arguments, **fields), baseline)
    return " ".join(filter(None, [verdict.outcome.shown, "wrong" if verdict.is_wrong else verdict.risk]))


@pytest.mark.parametrize(
    "name", ["resume", "expired-offset", "gaps", "bad-record", "no-offset", "handover", "takeover"]
)
@pytest.mark.parametrize("latest_remedy", [None, "offset 0 was committed"])
def test_fetched_record_without_output_is_lost(name, latest_remedy):
    assert judge(name, "abcef", usual=build_usual(latest_remedy=latest_remedy)) == "lost wrong"


@pytest.mark.parametrize(
    ("name", "latest_remedy", "verdict"),
    [
        ("expired-offset", None, "lost wrong"),
        ("expired-offset", "any", "lost latest"),
        ("no-offset", "any", "lost latest"),
        ("resume", "any", "lost wrong"),
    ],
)
def test_skip_to_the_end_is_a_risk_only_at_latest_without_a_valid_offset(name, latest_remedy, verdict):
    assert judge(name, "abc", fetched=FIRST_HALF, usual=build_usual(latest_remedy=latest_remedy)) == verdict


@pytest.mark.parametrize(
    ("attempt", "verdict"),
    [
        (FAILED, "failed expired-offset"),
        (build_stall("ERROR offset 3 is out of range"), "hung expired-offset"),
        (build_stall("resuming at 3"), "hung wrong"),
        (build_attempt("Fetch"), "hung wrong"),
    ],
)
def test_stop_at_an_expired_offset_must_be_loud(attempt, verdict):
    assert judge("expired-offset", "abc", attempt, committed_count=3, fetched=FIRST_HALF) == verdict


def test_record_that_expired_before_its_commit_is_not_lost():
    assert judge("expired-offset", "abdef", log={"expired": {(INPUT_TOPIC, 0, 2)}}) == "ok"


@pytest.mark.parametrize(
    ("attempt", "committed_count", "verdict"),
    [
        (FAILED, 3, "failed bad-record"),
        (build_stall(), 3, "hung bad-record"),
        (FAILED, 4, "lost wrong"),
        (build_stall(), 4, "lost wrong"),
    ],
)
def test_stop_at_a_bad_record_excuses_only_uncommitted_records(attempt, committed_count, verdict):
    assert (
        judge("bad-record", "abc", attempt, {"has_uncommitted_bad_record": True}, committed_count=committed_count)
        == verdict
    )


@pytest.mark.parametrize(
    ("records", "verdict"), [("abcXdef", "ok"), ("abcabcdef", "duplicated"), ("abcXef", "lost wrong")]
)
def test_only_a_loss_is_wrong_at_a_bad_record(records, verdict):
    assert judge("bad-record", records) == verdict


def test_batch_that_a_bad_record_sends_to_a_dead_letter_topic_is_not_lost():
    assert judge("bad-record", "abcf", topics={"errors": "Xde"}) == "ok"


@pytest.mark.parametrize(("values", "verdict"), [(INPUTS, "ok"), ("abcef", "lost wrong"), ("abccef", "lost wrong")])
def test_output_with_offsets_is_judged_by_its_ids(values, verdict):
    usual = build_usual([f"{value} at {offset}" for offset, value in enumerate(INPUTS)])

    assert judge("gaps", [f"{value} at {2 * index}" for index, value in enumerate(values)], usual=usual) == verdict


@pytest.mark.parametrize(("records", "verdict"), [("012456", "not-met"), ("01256", "lost wrong")])
def test_output_of_offsets_alone_counts_only_if_it_is_shorter(records, verdict):
    assert judge("gaps", records, usual=build_usual("012345")) == verdict


def test_marker_that_becomes_a_record_is_unexpected():
    assert judge("gaps", "abcXdef") == "unexpected wrong"


@pytest.mark.parametrize(("offsets", "verdict"), [([0, 1], "hung wrong"), ([0, 1, 3], "ok")])
def test_commits_must_pass_a_gap(offsets, verdict):
    assert judge("gaps", INPUTS, UNCOMMITTED, committed={INPUT_TOPIC: [(0, offset) for offset in offsets]}) == verdict


@pytest.mark.parametrize(("records", "is_uncommitted"), [("abc", True), (INPUTS, False)], ids=["stops", "only retries"])
def test_service_that_stalls_at_a_bad_record_gets_no_rerun(records, is_uncommitted):
    log = {"has_uncommitted_bad_record": is_uncommitted}
    run = build_situation("bad-record", records, build_stall(), log, committed_count=len(records))

    assert not needs_rerun(build_case("bad-record@Input#4"), run, build_baseline(build_usual(), service=True))


def test_second_instance_is_restarted_before_a_record_is_lost():
    attempt = DONE._replace(stop=DONE.stop._replace(has_awaited_retry=True))
    run = build_situation("takeover", "abc", attempt, faults=FaultLog(has_clean_restart=True))

    assert needs_rerun(build_case("takeover@Input#4"), run, build_baseline(build_usual(), service=True))


def test_skip_at_latest_does_not_excuse_a_record_from_before_the_expiry():
    assert judge("expired-offset", "ab", fetched=FIRST_HALF, usual=build_usual(latest_remedy="any")) == "lost wrong"


def test_logged_reset_does_not_excuse_a_later_stall():
    assert judge("expired-offset", "abc", build_stall("out of range, resetting"), committed_count=3) == "hung wrong"


def test_endless_retry_that_holds_up_no_other_record_is_no_risk():
    assert judge("bad-record", INPUTS, build_stall()) == "ok"


@pytest.mark.parametrize(
    ("first_value", "value", "rules"),
    [(b"paid", None, None), (b"paid", b"error", {"other-form": 1}), (None, None, {"other-form": 1})],
)
def test_record_whose_value_a_bad_record_has_destroyed_does_not_pass(first_value, value, rules):
    def build_output(values):
        entries = zip(build_entries(INPUTS), values, strict=True)
        return build_log("")._replace(
            entries=[each._replace(text=f"{each.text} {data}", key=each.value, value=data) for each, data in entries]
        )

    intact = [first_value, *[b"paid"] * 4]
    usual = build_usual(build_output([*intact, b"paid"]))

    run = build_situation("bad-record", build_output([*intact, value]))

    result = report_run(build_case("bad-record@Input#4"), run, build_baseline(usual, service=True)).result

    assert (result.shown, result.delivery.rules) == (("ok", rules) if rules else ("lost 1/1", {}))


def test_changed_number_from_the_input_is_not_taken_for_an_offset():
    orders = [f"{name} {amount}" for amount, name in enumerate(INPUTS, start=70)]
    usual = build_run(orders, DONE, inputs=orders)

    assert judge("bad-record", [*orders[:5], "f 0"], usual=usual, inputs=orders) == "not-met"


def test_records_without_a_value_may_have_offsets_in_their_keys():
    def build_output(step):
        entries = build_entries([f"{name}?offset={step * index}" for index, name in enumerate(INPUTS)])
        return build_log("")._replace(entries=[entry._replace(key=entry.value, value=b"") for entry in entries])

    assert judge("gaps", build_output(2), usual=build_usual(build_output(1))) == "ok"


@pytest.mark.parametrize(
    ("name", "fetched_count", "verdict"),
    [("no-offset", 3, "lost latest"), ("no-offset", 5, "lost wrong"), ("expired-offset", 3, "lost wrong")],
)
def test_skip_of_a_second_stage_is_a_risk_only_if_it_explains_each_loss(name, fetched_count, verdict):
    positions = [entry.position for entry in build_entries(INPUTS)]
    everything = {INPUT_TOPIC: positions, "priced": positions}
    fields = {"topics": {"priced": INPUTS}, "committed": everything}
    usual = build_usual(latest_remedy="any", fetched=everything, **fields)
    fetched = everything | {"priced": positions[:fetched_count]}

    assert judge(name, "abc", usual=usual, fetched=fetched, **fields) == verdict


def test_skip_of_a_second_stage_does_not_excuse_a_record_without_a_known_input():
    positions = [entry.position for entry in build_entries(INPUTS)]
    everything = {INPUT_TOPIC: positions, "priced": positions}
    fields = {"topics": {"priced": INPUTS}, "committed": everything}
    usual = build_usual([*INPUTS, "total"], latest_remedy="any", fetched=everything, **fields)
    fetched = everything | {"priced": positions[:3]}

    assert judge("no-offset", "abc", usual=usual, fetched=fetched, **fields) == "unexpected wrong"


@pytest.mark.parametrize(
    ("stored", "skipped_count"), [(INPUTS, 3), ("a" + INPUTS, 1)], ids=["others have arrived", "a copy was fetched"]
)
def test_skip_of_a_second_stage_does_not_excuse_a_loss_that_it_has_not_caused(stored, skipped_count):
    positions = [entry.position for entry in build_entries(stored)]
    everything = {INPUT_TOPIC: positions[: len(INPUTS)], "priced": positions}
    usual = build_usual(latest_remedy="any", fetched=everything, committed=everything, topics={"priced": INPUTS})
    fields = {"topics": {"priced": stored}, "fetched": everything | {"priced": positions[skipped_count:]}}

    assert judge("no-offset", "bcdef", usual=usual, committed=everything, **fields) == "lost wrong"


def test_skip_that_ends_between_two_records_of_an_input_is_a_risk():
    stored = sorted(INPUTS * 2)
    positions = [entry.position for entry in build_entries(stored)]
    everything = {INPUT_TOPIC: positions[: len(INPUTS)], "priced": positions}
    fields = {"topics": {"priced": stored}, "committed": everything}
    usual = build_usual(latest_remedy="any", fetched=everything, **fields)
    fetched = everything | {"priced": positions[5:]}

    assert judge("no-offset", "cdef", usual=usual, fetched=fetched, **fields) == "lost latest"
