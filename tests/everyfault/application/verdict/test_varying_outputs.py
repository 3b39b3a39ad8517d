"""An output that differs between the runs without faults is judged by its ids and its words."""

import json
from dataclasses import replace
from itertools import count

import pytest

from everyfault.application.model.attempts import ServiceStop, StopReason
from everyfault.application.model.entries import Entry
from everyfault.application.model.fault_log import FaultLog
from everyfault.application.model.input_log import InputLog
from everyfault.application.model.sources import Outputs
from everyfault.cases.errors import BaselineFailedError
from everyfault.process.placeholders import INPUT_TOPIC
from tests.everyfault.application.runs import build_attempt, build_log, build_run
from tests.everyfault.application.scripted_trial import run_trial
from tests.everyfault.application.verdict.situation_runs import DONE

IDS = [f"A{number}" for number in range(7001, 7007)]
CRASH = "crash=before@Produce#1"
_TIMES = count(1_800_000_000)


def invoice(name, status="invoiced", **fields):
    return json.dumps({"order": name, "status": status, **fields})


def list_invoices(ids=IDS, status="invoiced"):
    return [invoice(each, status, time=next(_TIMES)) for each in ids]


def build_billing(invoices, topics=None, bad_keys=()):
    return build_run(
        "",
        DONE,
        inputs=IDS,
        topics={"audit": IDS, "invoices": invoices},
        outputs=Outputs(topics or (), is_undecided=topics is None),
        input_log=InputLog([INPUT_TOPIC], bad_keys),
    )


def judge(invoices, build_usual=list_invoices, *, case=CRASH, topics=None, **settings):
    run = build_billing(invoices, topics or ["audit", "invoices"], {b"bad"} if case == "bad-record" else ())
    baseline = [build_billing(build_usual(), topics) for _ in range(2)]
    return run_trial(case, *[run] * 3, baseline=baseline, repeat=3, service=True, input="orders", **settings)[0]


def list_doubts(report):
    return {risk.code: [IDS[record.offset] for record in risk.inputs] for risk in report.failing_risks}


def test_loss_in_an_output_with_a_time_is_found_without_an_option():
    (result,) = judge(list_invoices(IDS[1:])).results

    assert (result.shown, [record.offset for record in result.delivery.lost_inputs]) == ("lost 3/3", [0])


@pytest.mark.parametrize(("ids", "shown"), [(IDS, "ok"), ([*IDS, IDS[0]], "duplicated")])
def test_report_says_that_the_other_text_was_not_compared(ids, shown):
    report = judge(list_invoices(ids))

    assert (report.results[0].shown, report.risks, report.coverage.judged_topics) == (shown, [], ["audit", "invoices"])
    assert any("differ in invoices" in text and "other text was not compared" in text for text in report.warnings)


def test_output_topic_restricts_what_is_judged():
    report = judge(list_invoices(IDS[1:]), topics=["audit"])

    assert (report.wrong, report.coverage.judged_topics) == ([], ["audit"])


@pytest.mark.parametrize(
    ("usual", "status"),
    [("invoiced", "failed"), ("ok", "ko"), ("paid", "unpaid"), ("valid", "validation_failed"), ("A_OK", "A")],
)
def test_record_that_lacks_a_usual_word_is_an_unconfirmed_loss(usual, status):
    invoices = [*list_invoices(IDS[:1], status), *list_invoices(IDS[1:], usual)]

    report = judge(invoices, lambda: list_invoices(status=usual))

    assert list_doubts(report) == {"unconfirmed-loss": IDS[:1]}
    assert f"in the word '{usual.removeprefix('A_')}'" in report.failing_risks[0].message
    assert "--compare-pattern" in report.failing_risks[0].message


def test_second_debit_does_not_stand_in_for_a_credit():
    def list_entries():
        return [*list_invoices(status="debit"), *list_invoices(status="credit")]

    report = judge([*list_entries()[:-1], *list_invoices(IDS[-1:], "debit")], list_entries)

    assert list_doubts(report) == {"unconfirmed-loss": IDS[-1:]}


def test_words_that_vary_or_that_a_retry_adds_raise_no_risk():
    names = iter(["north", "south"])

    def list_from_one_host():
        name = next(names)
        return [invoice(each, host=name) for each in IDS]

    invoices = [invoice(IDS[0], "failed"), *(invoice(each, host="east", note="again") for each in IDS)]

    assert judge(invoices, list_from_one_host).risks == []


def test_word_that_is_random_raises_no_risk_where_both_runs_agree_by_chance():
    colours = iter([["blue", "green"] * 3, ["blue"] * 3 + ["green"] * 3])

    def list_by_workers():
        return [invoice(each, worker=colour) for each, colour in zip(IDS, next(colours), strict=True)]

    assert judge([invoice(each, worker="green") for each in IDS], list_by_workers).risks == []


def test_unit_of_a_duration_is_no_word():
    def list_timed(duration="3.204ms"):
        return [invoice(each, took=duration, time=next(_TIMES)) for each in IDS]

    assert judge(list_timed("1.2s"), list_timed).risks == []


@pytest.mark.parametrize(("status", "doubts"), [("invoiced", {}), ("rejected", {"unconfirmed-loss": IDS})])
def test_only_the_strings_of_a_binary_record_have_words(status, doubts):
    def list_avro(status="invoiced", time="Qz"):
        return [f"\0\x0a{each}\x10{status}{time}\x01{next(_TIMES)}" for each in IDS]

    assert list_doubts(judge(list_avro(status, "7b"), list_avro)) == doubts


def test_json_behind_the_frame_of_a_schema_registry_has_words():
    def list_framed(status="invoiced"):
        return [f"\0\0\0\0\x01{text}" for text in list_invoices(status=status)]

    assert list_doubts(judge(list_framed("failed"), list_framed)) == {"unconfirmed-loss": IDS}


def test_retry_topic_with_a_time_is_not_judged():
    def build(retried, outputs):
        run = build_run("", DONE, inputs=IDS, topics={"invoices": IDS, "retries": list_invoices(retried)})
        return replace(run, outputs=outputs, fetched={**run.fetched, "retries": [(0, 0), (0, 1)]})

    baseline = [build(IDS[:2], Outputs(is_undecided=True)) for _ in range(2)]

    report, _ = run_trial(CRASH, build(IDS[2:4], Outputs(["invoices"])), baseline=baseline, input="orders")

    assert (report.wrong, report.failing_risks, report.coverage.judged_topics) == ([], [], ["invoices"])


@pytest.mark.parametrize("settings", [{}, {"compare": "id"}])
def test_dead_letter_topic_with_a_time_may_have_records_without_faults(settings):
    def build(invoiced, rejected, **fields):
        letters = [json.dumps({"input": each, "time": next(_TIMES)}) for each in rejected]
        topics = {"invoices": invoiced, "errors": letters}
        return build_run("", DONE, inputs=IDS, topics=topics, outputs=Outputs(list(topics)), **fields)

    run = build(IDS[2:], IDS[:2], faults=FaultLog(has_failed_call=True))

    report, _ = run_trial(CRASH, run, baseline=[build(IDS[1:], IDS[:1]) for _ in "12"], input="orders", **settings)

    assert (report.results[0].shown, report.results[0].delivery.rules) == ("ok", {"dead-letter": 1})


def test_tombstone_does_not_stand_in_for_a_value():
    def list_counts(tombstone_count=0):
        values = [*[None] * tombstone_count, *(b"%d" % next(_TIMES) for _ in IDS[tombstone_count:])]
        pairs = enumerate(zip(IDS, values, strict=True))
        entries = [Entry(f"{key} {value}", key.encode(), value, offset=offset) for offset, (key, value) in pairs]
        return build_run(build_log("")._replace(entries=entries), DONE, inputs=IDS)

    report, _ = run_trial(CRASH, *[list_counts(1)] * 3, baseline=[list_counts(), list_counts()])

    assert report.results[0].shown == "lost 3/3"


def test_compare_id_accepts_any_words():
    assert judge(list_invoices(status="failed"), compare="id").risks == []


def test_items_with_a_time_vary_although_the_runs_without_faults_share_no_batch():
    sizes = iter([2, 3, 2])

    def list_batches():
        invoices, size = list(map(json.loads, list_invoices())), next(sizes)
        return [json.dumps(invoices[:size]), json.dumps(invoices[size:])]

    usual = iter([list_batches(), list_batches()])

    assert judge(list_batches(), usual.__next__).results[0].shown == "ok"


@pytest.mark.parametrize(
    ("first_ids", "second_ids", "settings"),
    [(IDS, IDS, {"ordered": True}), (IDS, IDS[1:], {}), (IDS[1:], IDS, {}), (IDS, [*IDS, IDS[0]], {})],
)
def test_varying_output_is_an_error_with_an_order_or_with_other_ids(first_ids, second_ids, settings):
    usual = iter([list_invoices(first_ids), list_invoices(second_ids)])

    with pytest.raises(BaselineFailedError, match="without any fault"):
        judge(list_invoices(), usual.__next__, topics=["invoices"], **settings)


class TestBesideBadRecord:
    def judge(self, invoices, usual):
        return judge(invoices, lambda: usual, case="bad-record")

    @pytest.mark.parametrize(
        "record",
        [
            invoice(IDS[0], "failed"),
            invoice(IDS[0], "failed", error="the value undecodable is not JSON"),
            invoice(IDS[0], error="see the log"),
        ],
    )
    def test_valid_input_with_other_words_is_an_unconfirmed_loss(self, record):
        usual = list(map(invoice, IDS))

        assert list_doubts(self.judge([record, *usual[1:]], usual)) == {"unconfirmed-loss": IDS[:1]}

    def test_other_offsets_raise_no_risk(self):
        usual, shifted = ([invoice(each, offset=n) for n, each in enumerate(IDS, start)] for start in (0, 2))

        report = self.judge(shifted, usual)

        assert (report.results[0].shown, report.risks) == ("ok", [])

    @pytest.mark.parametrize(("status", "ids"), [("invoiced", []), ("failed", IDS[:3])])
    def test_batch_may_quote_the_bad_record_but_not_fail_its_other_items(self, status, ids):
        def pack(result, items):
            return json.dumps({"result": result, "items": list(map(json.loads, items))})

        usual = [pack("complete", map(invoice, group)) for group in (IDS[:3], IDS[3:])]
        batch = pack("partial", [*(invoice(each, status) for each in IDS[:3]), '{"error": "undecodable"}'])

        assert list_doubts(self.judge([batch, usual[1]], usual)).get("unconfirmed-loss", []) == ids


@pytest.mark.parametrize(("ids", "shown"), [(IDS, "ok"), (IDS[1:], "lost 3/3")])
def test_time_is_no_change_after_further_input(ids, shown):
    def build(ids, attempt=DONE, **fields):
        return replace(build_billing(list_invoices(ids), ["invoices"]), attempts=[attempt], **fields)

    stalled = build_attempt(exit_code=None)._replace(stop=ServiceStop(StopReason.STALLED, may_go_on=True))
    restarted = build(IDS, before_rerun=build([], stalled), faults=FaultLog(has_fatal_error=True))
    longer = {"input_log": InputLog([INPUT_TOPIC], has_repetitions=True)}
    runs = [restarted, build(ids, **longer)] * (1 if shown == "ok" else 3)
    runs[2:2] = [build(IDS, **longer), build(IDS, **longer)]

    report, _ = run_trial("rejected-write@Produce#1", *runs, baseline=[build(IDS), build(IDS)], service=True, input="x")

    assert (report.results[0].shown, report.risks) == (shown, [])
    assert not any("was not checked" in warning for warning in report.warnings)
