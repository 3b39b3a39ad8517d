"""Where the link of an output is certain, the ids of the inputs decide the verdict."""

import json
from dataclasses import replace

import pytest

from everyfault.application.explain.baseline_checks import check_baseline
from everyfault.application.explain.run_reports import report_run
from everyfault.application.model.attempts import ServiceStop, StopReason
from everyfault.application.model.input_log import InputLog
from everyfault.application.model.sources import Outputs
from everyfault.application.model.transfers import WriteState
from everyfault.cases.errors import BaselineFailedError
from everyfault.process.placeholders import INPUT_TOPIC, OUTPUT_TOPIC
from everyfault.report.redaction import Redactor
from tests.everyfault.application.runs import (
    RELAY,
    build_attempt,
    build_baseline,
    build_case,
    build_entries,
    build_log,
    build_run,
    build_write,
)
from tests.everyfault.application.scripted_trial import run_trial

CASE = build_case("rejected-write@Produce#1")
IDS = [f"A{number}" for number in range(7001, 7007)]
BALANCES = [f"balance {total}" for total in range(50, 301, 50)]
FORMS = {
    "array": json.dumps,
    "Loki": lambda ids: json.dumps({"streams": [{"values": [["1", f"order {each} was paid"] for each in ids]}]}),
    "OTLP": lambda ids: json.dumps({"resourceLogs": [{"logRecords": [{"body": {"text": each}} for each in ids]}]}),
    "HEC": lambda ids: "".join(json.dumps({"event": {"order": each}}) for each in ids),
    "JSONEachRow": lambda ids: "\n".join(["INSERT INTO t", *(json.dumps({"order": each}) for each in ids)]),
    "CSV": lambda ids: "\n".join(["order,state", *(f"{each},paid" for each in ids)]),
    "text": " ".join,
}


def build_orders_run(outputs, ids=IDS, **fields):
    return build_run(outputs, inputs=[json.dumps({"order": each, "amount": 50}) for each in ids], **fields)


def judge(outputs, usual, settings=None, **fields):
    baseline = build_baseline(build_orders_run(usual), input="orders.txt", **settings or {})
    return report_run(CASE, build_orders_run(outputs, **fields), baseline).result


def list_lost_ids(result):
    return [IDS[record.offset] for record in result.delivery.lost_inputs]


@pytest.mark.parametrize("pack", FORMS.values(), ids=FORMS)
@pytest.mark.parametrize(
    ("groups", "outcome", "lost_ids"),
    [
        pytest.param([IDS], "same", [], id="merged"),
        pytest.param([[each] for each in IDS], "same", [], id="split"),
        pytest.param([IDS[:3], IDS], "duplicated", [], id="sent again with the next"),
        pytest.param([IDS[:2], IDS[3:]], "lost", IDS[2:3], id="one item is missing"),
        pytest.param([IDS[3:], IDS[3:]], "lost", IDS[:3], id="another batch is repeated"),
    ],
)
def test_grouping_of_the_ids_does_not_matter(pack, groups, outcome, lost_ids):
    result = judge(list(map(pack, groups)), [pack(IDS[:3]), pack(IDS[3:])])

    assert (result.outcome.value, list_lost_ids(result)) == (outcome, lost_ids)
    assert result.delivery.unexpected == 0


@pytest.mark.parametrize("is_packed", [False, True])
def test_repeated_record_of_an_input_does_not_stand_in_for_its_other_record(is_packed):
    usual = [f"{side} {each}" for each in IDS for side in ("debit", "credit")]
    actual = [usual[0], usual[0], *usual[2:]]
    if is_packed:
        usual, actual = [json.dumps(usual[:6]), json.dumps(usual[6:])], [json.dumps(actual)]

    assert list_lost_ids(judge(actual, usual)) == IDS[:1]


@pytest.mark.parametrize(("second_side", "shown"), [("credit", "ok"), ("debit", "lost 1/1")])
def test_elements_tell_the_records_of_an_input_apart_in_another_envelope(second_side, shown):
    def pack(items):
        return json.dumps({"count": len(items), "items": items})

    usual = [f"{side} {each}" for each in IDS for side in ("debit", "credit")]

    result = judge([pack(usual[:1]), pack([f"{second_side} {IDS[0]}", *usual[2:]])], [pack(usual[:6]), pack(usual[6:])])

    assert (result.shown, result.delivery.rules) == (shown, {})


@pytest.mark.parametrize(("split", "rules"), [(2, {}), (1, {"other-form": 1})])
def test_records_of_an_input_in_two_regrouped_texts_may_be_a_repetition(split, rules):
    rows = [f"({each}, {line})" for each in IDS for line in (1, 2)]

    result = judge([",".join(rows[:split]), ",".join(rows[split:])], [",".join(rows[:6]), ",".join(rows[6:])])

    assert (result.shown, result.delivery.rules) == ("ok", rules)


@pytest.mark.parametrize(("ids", "lost_ids"), [(IDS, []), (IDS[:5], IDS[5:])])
def test_single_rows_may_be_merged_into_one_statement(ids, lost_ids):
    merged = "VALUES " + ",".join(f"('{each}')" for each in ids)

    assert list_lost_ids(judge([merged], [f"VALUES ('{each}')" for each in IDS])) == lost_ids


@pytest.mark.parametrize(
    "pack",
    [
        pytest.param(lambda rows, _: ", ".join(f"('{each}', '{side}')" for each, side in rows), id="one line"),
        pytest.param(lambda rows, is_last: json.dumps({"last": is_last, "items": rows}), id="words in the envelope"),
    ],
)
def test_records_of_an_input_may_span_other_batches_than_without_faults(pack):
    rows = [(each, side) for each in IDS for side in ("debit", "credit")]

    def build_batches(size):
        return [pack(rows[start : start + size], start + size >= len(rows)) for start in range(0, len(rows), size)]

    assert judge(build_batches(4), build_batches(3)).right


def test_record_that_lacks_only_the_part_with_its_id_has_arrived():
    def build_output(keys):
        entries = zip(build_entries("uvwxyz"), keys, strict=True)
        return build_log("")._replace(entries=[entry._replace(key=key and key.encode()) for entry, key in entries])

    assert judge(build_output([None, *IDS[1:]]), build_output(IDS), {"compare": "value"}).shown == "ok"


def test_random_key_is_no_unusual_word():
    key = b"0b9c6f1e-beef-4d55-8a17-3c2f5e7d9a01"
    output = build_log("")._replace(entries=build_entries([" ".join(IDS)], key=key))

    assert judge(output, [" ".join(IDS[:3]), " ".join(IDS[3:])], {"compare": "value"}).delivery.rules == {}


def test_changed_record_is_unexpected_and_the_report_has_both_texts():
    usual = [f"{each} paid" for each in IDS]

    result = judge(["A7001 failed", *usual[1:]], usual)

    assert (result.shown, result.delivery.lost, result.delivery.fates) == ("unexpected 1/1", 0, {"delivered": 6})
    assert any("A7001 failed" in line and "A7001 paid" in line for line in result.difference)
    assert "--compare id" not in result.delivery.cause


@pytest.mark.parametrize(("last", "is_blamed"), [(["A7005 paid", "A7006 paid"], True), (["A7005 void"], False)])
def test_last_batch_is_blamed_only_if_a_run_delivers_an_input_that_is_usually_dropped(last, is_blamed):
    usual = [f"{each} paid" for each in IDS[:5]]

    result = judge([*usual[:4], *last], usual)

    assert (result.shown, "loses its last batch" in result.delivery.cause) == ("unexpected 1/1", is_blamed)


def test_loss_is_not_blamed_on_the_last_batch_if_the_further_id_is_allowed():
    result = judge(IDS[1:], IDS[:5], {"compare": "id"})

    assert (result.shown, "loses its last batch" in result.delivery.cause) == ("lost 1/1", False)


def test_report_shows_a_change_at_the_end_of_a_long_record_and_no_password():
    def build_record(name, state):
        return json.dumps({"order": name, "note": "x" * 200, "token": f"s3cret-{state}", "state": state})

    usual = [build_record(each, "paid") for each in IDS]

    result = judge([build_record(IDS[0], "void"), *usual[1:]], usual)

    text = "\n".join(map(Redactor({}).text, result.difference))
    assert ('"state": "void"' in text, '"state": "paid"' in text, "s3cret" in text) == (True, True, False)


def test_regrouped_record_with_other_words_is_a_risk_that_names_its_inputs():
    usual = build_orders_run([" ".join(IDS[:3]), " ".join(IDS[3:])])
    run = build_orders_run([f"cannot send {IDS[0]}", " ".join(IDS[1:])])

    report, _ = run_trial("rejected-write@Produce#1", run, baseline=[usual] * 2, input="orders.txt")

    (risk,) = report.risks
    assert (risk.code, [record.offset for record in risk.inputs]) == ("unconfirmed-loss", [0])
    assert "other-form" in risk.message


def test_order_is_still_judged_after_a_regrouping():
    def build_output(*groups):
        return build_log("")._replace(entries=build_entries(list(map(json.dumps, groups)), key=b"k"))

    usual = build_output(IDS[:3], IDS[3:])

    assert judge(build_output(IDS[:2], IDS[2:]), usual, {"ordered": True}).shown == "ok"
    assert judge(build_output(IDS[2:], IDS[:2]), usual, {"ordered": True}).shown == "reordered 1/1"


def test_topic_is_judged_although_the_runs_without_faults_group_it_differently():
    runs = [
        build_orders_run("", topics={"invoices": [json.dumps(IDS[:size]), json.dumps(IDS[size:])]}) for size in (2, 3)
    ]
    baseline = build_baseline(*(replace(run, outputs=Outputs(is_undecided=True)) for run in runs))

    check_baseline(baseline)

    assert baseline.outputs.topics == ["invoices"]


@pytest.mark.parametrize(("groups", "shown"), [([[each] for each in IDS], "ok"), ([IDS[1:]], "lost 1/1")])
def test_abandoned_batch_of_an_unjudged_topic_may_be_sent_again_in_parts(groups, shown):
    failed = build_write([json.dumps(IDS[:3])], WriteState.UNACKNOWLEDGED, topic="audit")
    usual = build_orders_run(IDS, topics={"audit": [json.dumps(IDS[:3]), json.dumps(IDS[3:])]})
    run = build_orders_run(IDS, topics={"audit": list(map(json.dumps, groups))}, writes=[failed])

    assert report_run(CASE, run, build_baseline(usual)).result.shown == shown


class TestRecordsWithoutId:
    def test_changed_footer_is_unexpected_and_no_loss(self):
        result = judge([*IDS, IDS[0], "(7 rows)"], [*IDS, "(6 rows)"])

        assert (result.shown, result.delivery.lost) == ("unexpected 1/1", 0)
        assert any("(7 rows)" in line and "(6 rows)" in line for line in result.difference)
        assert "--compare id" in result.delivery.cause

    @pytest.mark.parametrize("footers", [["(2 rows)", "(4 rows)"], ["(6 rows)", "(0 rows)"]], ids=["split", "idle"])
    def test_footer_of_each_process_suggests_to_compare_only_ids(self, footers):
        result = judge([*IDS, *footers], [*IDS, "(6 rows)"])

        assert (result.shown, "--compare id" in result.delivery.cause) == ("unexpected 1/1", True)

    @pytest.mark.parametrize(
        ("lines", "usual_lines"),
        [
            pytest.param(["marker"], [], id="added"),
            pytest.param(["marker", "(7 rows)"], ["(6 rows)"], id="added beside a footer"),
            pytest.param([], ["balance 300"], id="vanished"),
            pytest.param(["balance 250"], ["balance 200", "balance 300"], id="vanished beside a change"),
            pytest.param([*BALANCES, "balance 350"], BALANCES, id="input counted twice"),
        ],
    )
    def test_added_or_vanished_record_does_not_suggest_to_compare_only_ids(self, lines, usual_lines):
        result = judge([*IDS, *lines], [*IDS, *usual_lines])

        assert (result.shown, "--compare id" in result.delivery.cause) == ("unexpected 1/1", False)

    @pytest.mark.parametrize(
        ("reason", "sign"),
        [(StopReason.COMMITTED, "only after a restart"), (StopReason.QUIET, "stalled"), (None, "ended early")],
        ids=["service", "service without commits", "job"],
    )
    @pytest.mark.parametrize(
        ("before", "added", "has_work_left"),
        [
            pytest.param([*IDS, "(5 rows)"], ["(0 rows)"], False, id="further footer"),
            pytest.param([*IDS[1:], "(6 rows)"], ["(0 rows)"], False, id="still lost"),
            pytest.param([*IDS[1:], "(5 rows)"], [IDS[0], "(1 rows)"], True, id="missing record"),
            pytest.param([*IDS, "(5 rows)"], ["(6 rows)"], True, id="completed total"),
        ],
    )
    def test_rerun_shows_work_left_only_if_it_restores_a_record(self, reason, sign, before, added, has_work_left):
        attempts = [RELAY._replace(stop=ServiceStop(reason)) if reason else RELAY]
        usual = replace(build_orders_run([*IDS, "(6 rows)"]), attempts=attempts)
        earlier = replace(build_orders_run(before), attempts=attempts)
        run = replace(build_orders_run([*before, *added]), attempts=attempts * 2, before_rerun=earlier)

        result, remarks = report_run(CASE, run, build_baseline(usual, input="orders.txt", service=bool(reason)))

        signs = [remark.text for remark in remarks] + ["stalled"] * result.delivery.stalled
        assert any(sign in text for text in signs) == has_work_left
        assert not result.right

    def test_stall_stays_a_hang_if_the_rerun_delivers_with_other_serial_numbers(self):
        def build(*processes, **fields):
            lines = [f"{each} is number {number}" for ids in processes for number, each in enumerate(ids)]
            attempts = [RELAY._replace(stop=ServiceStop(StopReason.QUIET))] * len(processes)
            return replace(build_orders_run(lines), attempts=attempts, **fields)

        run = build(IDS[:3], IDS[3:], before_rerun=build(IDS[:3]))

        result, _ = report_run(CASE, run, build_baseline(build(IDS), input="orders.txt", service=True))

        assert result.shown == "hung 1/1"

    def test_loss_beside_a_footer_is_not_blamed_on_the_footer(self):
        result = judge([*IDS[1:], "(5 rows)"], [*IDS, "(6 rows)"])

        assert (result.shown, result.delivery.lost, list_lost_ids(result)) == ("lost 1/1", 1, IDS[:1])
        assert "--compare" not in result.delivery.cause

    @pytest.mark.parametrize("input_log", [InputLog(), InputLog(bad_keys={b"bad"}), InputLog(has_markers=True)])
    @pytest.mark.parametrize("lines", [["balance 250"], ["balance -50"], []])
    def test_changed_or_vanished_balance_is_wrong_in_every_situation(self, lines, input_log):
        assert judge([*IDS, *lines], [*IDS, "balance 300"], input_log=input_log).shown == "unexpected 1/1"

    def test_missing_line_is_lost_if_it_may_be_that_of_an_input(self):
        assert judge(IDS[:5], [*IDS[:5], "rejected"]).shown == "lost 1/1"

    def test_missing_line_is_lost_if_each_input_may_have_one(self):
        mails = [f"mail to {name}" for name in "uvwxyz"]

        assert judge([*IDS, *mails[1:]], [*IDS, *mails]).shown == "lost 1/1"

    def test_failure_under_an_endless_fault_does_not_hide_a_changed_balance(self):
        failed = build_attempt("Produce", exit_code=1)
        run = build_orders_run([*IDS, "balance 250"], before_rerun=build_run("", failed))
        baseline = build_baseline(build_orders_run([*IDS, "balance 300"]))

        result, _ = report_run(build_case("drop=before times=always@Produce#1"), run, baseline)

        assert result.shown == "unexpected 1/1"


class TestGeneratedInputs:
    COPIES = tuple(f"A{number}" for number in range(8001, 8007))
    LOG = InputLog(originals={(INPUT_TOPIC, 0, offset + 6): (INPUT_TOPIC, 0, offset) for offset in range(6)})

    def list_records(self, ids):
        """The service filters the last order, and its copy."""
        return [f"{side} {each}" for each in ids[:5] for side in ("debit", "credit")]

    def judge(self, copied_records):
        usual = self.list_records(IDS)
        return judge([*usual, *copied_records], usual, ids=[*IDS, *self.COPIES], input_log=self.LOG)

    def test_copy_with_the_records_of_its_original_is_delivered(self):
        result = self.judge(self.list_records(self.COPIES))

        assert (result.shown, result.delivery.fates) == ("ok", {"delivered": 10, "no-output": 2})

    @pytest.mark.parametrize("first_records", [[], ["debit A8001"], ["debit A8001"] * 2])
    def test_copy_needs_as_many_distinct_records_as_its_original(self, first_records):
        result = self.judge([*first_records, *self.list_records(self.COPIES)[2:]])

        assert (result.shown, [record.offset for record in result.delivery.lost_inputs]) == ("lost 1/1", [6])


class TestCompareId:
    def build_rows(self, ids, start):
        return [*(f"{serial} {each} at 09:{serial}" for serial, each in enumerate(ids, start)), f"({len(ids)} rows)"]

    @pytest.mark.parametrize(
        ("ids", "shown"), [(IDS, "ok"), ([*IDS, IDS[0]], "duplicated"), ([*IDS[1:], IDS[1]], "lost 1/1")]
    )
    def test_only_the_ids_are_required(self, ids, shown):
        assert judge(self.build_rows(ids, 30), self.build_rows(IDS, 10), {"compare": "id"}).shown == shown

    def test_id_is_required_as_often_as_without_faults(self):
        assert judge([*IDS, *IDS[1:]], IDS * 2, {"compare": "id"}).shown == "lost 1/1"

    def test_error_about_other_ids_does_not_suggest_the_option(self):
        runs = [build_orders_run(self.build_rows(IDS, 10)), build_orders_run(self.build_rows(IDS[1:], 30))]

        with pytest.raises(BaselineFailedError) as error:
            check_baseline(build_baseline(*runs))

        assert "--compare id" not in str(error.value)

    def test_changed_total_of_several_inputs_does_not_suggest_the_option(self):
        usual = [f"{each} completes 300" for each in IDS[1::2]]

        result = judge(["A7002 completes 250", *usual[1:]], usual)

        assert (result.shown, "--compare id" in result.delivery.cause) == ("unexpected 1/1", False)

    def test_output_without_a_certain_link_is_rejected(self):
        counts = build_run([str(count) for count in range(1, 7)], inputs="123456")

        with pytest.raises(BaselineFailedError, match=f"--compare id: .*{OUTPUT_TOPIC}"):
            check_baseline(build_baseline(counts, compare="id"))

    def test_lines_need_no_key(self):
        check_baseline(build_baseline(build_run(IDS, RELAY, inputs=IDS, prints=True), compare="id"))
