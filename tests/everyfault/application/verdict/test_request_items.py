"""Where the link is certain, only the pieces of an HTTP batch that have an id are its items."""

import json
from dataclasses import replace

import pytest

from everyfault.application.explain.run_reports import report_run
from everyfault.application.model.fault_log import FaultLog
from everyfault.application.model.sources import Outputs
from tests.everyfault.application.runs import build_baseline, build_case, build_run, read_requests

CASE = build_case("http-503@Http#1")
ORDERS = [{"id": f"A{7000 + number}", "amount": 10 * number} for number in range(1, 11)]
USUAL = [ORDERS[:5], ORDERS[5:]]


def pack_bulk(orders):
    return "".join(f'{{"index": {{}}}}\n{json.dumps(order)}\n' for order in orders)


def pack_bulk_by_id(orders):
    lines = [({"index": {"_id": order["id"]}}, {"amount": order["amount"]}) for order in orders]
    return "".join(f"{json.dumps(action)}\n{json.dumps(document)}\n" for action, document in lines)


def pack_csv(orders):
    return "\n".join(["id,amount", *(f"{order['id']},{order['amount']}" for order in orders)])


def pack_envelope(orders):
    return json.dumps({"total": len(orders), "orders": orders})


each_form = pytest.mark.parametrize("pack", [pack_bulk, pack_bulk_by_id, pack_csv, pack_envelope, json.dumps])


def build_sink(bodies, orders=ORDERS, key="POST /orders", topics=None, **settings):
    http_output = read_requests([(key, body) for body in bodies], **settings)
    inputs = list(map(json.dumps, orders))
    return build_run("", inputs=inputs, topics=topics, outputs=Outputs(has_http=True), http_output=http_output)


def judge(pack, batches, topics=None, **settings):
    baseline = build_baseline(build_sink(map(pack, USUAL), **settings), input="orders", **settings)
    run = replace(build_sink(map(pack, batches), topics=topics, **settings), faults=FaultLog(has_failed_call=True))
    assert baseline.record_count == len(ORDERS)
    return report_run(CASE, run, baseline).result


@each_form
def test_batch_in_a_dead_letter_topic_leaves_nothing_behind(pack):
    result = judge(pack, USUAL[1:], topics={"errors": list(map(json.dumps, USUAL[0]))})

    assert (result.shown, result.delivery.rules) == ("ok", {"dead-letter": 5})


@pytest.mark.extended
@each_form
@pytest.mark.parametrize(
    ("batches", "shown", "counts"),
    [
        pytest.param([ORDERS], "ok", (0, 0, 0), id="merged"),
        pytest.param([[order] for order in ORDERS], "ok", (0, 0, 0), id="split"),
        pytest.param(USUAL[1:], "lost 1/1", (5, 0, 0), id="dropped"),
        pytest.param([USUAL[0], ORDERS], "duplicated", (0, 5, 0), id="sent again with the next"),
        pytest.param([[{**ORDERS[0], "amount": 0}, *ORDERS[1:]]], "unexpected 1/1", (0, 0, 1), id="wrong value"),
    ],
)
def test_outcome_and_counts_apply_to_items(pack, batches, shown, counts):
    result = judge(pack, batches)

    assert (result.shown, result.delivery[:3], result.delivery.rules) == (shown, counts, {})


@pytest.mark.extended
@each_form
@pytest.mark.parametrize(("batches", "shown"), [([ORDERS], "ok"), ([ORDERS[::-1]], "reordered 1/1")])
def test_order_applies_to_items(pack, batches, shown):
    assert judge(pack, batches, ordered=True).shown == shown


@pytest.mark.extended
@each_form
@pytest.mark.parametrize(("pattern", "shown"), [(r'A\d+|"amount"', "ok"), (r'(?:amount": |,)(\d+)', "unexpected 1/1")])
def test_pattern_applies_to_items(pack, pattern, shown):
    assert judge(pack, [[*ORDERS[:-1], {**ORDERS[-1], "amount": 0}]], compare_pattern=pattern).shown == shown


def test_other_action_line_in_the_same_batch_is_unexpected():
    baseline = build_baseline(build_sink(map(pack_bulk, USUAL)))
    run = build_sink([pack_bulk(USUAL[0]).replace("index", "delete", 1), pack_bulk(USUAL[1])])

    assert report_run(CASE, run, baseline).result.shown == "unexpected 1/1"


def test_bulk_request_may_have_an_action_without_a_document():
    deletion = json.dumps({"delete": {"_id": ORDERS[-1]["id"]}})
    baseline = build_baseline(build_sink([pack_bulk_by_id(USUAL[0]), pack_bulk_by_id(USUAL[1][:-1]) + deletion]))

    assert report_run(CASE, build_sink([pack_bulk_by_id(ORDERS[:-1]) + deletion]), baseline).result.shown == "ok"


def test_items_at_another_path_are_not_delivered():
    baseline = build_baseline(build_sink(map(pack_csv, USUAL)))
    run = build_sink([pack_csv(ORDERS)], key="POST /errors")

    assert report_run(CASE, run, baseline).result.shown == "unexpected 1/1"


def test_count_in_an_envelope_may_equal_a_small_id():
    orders = [{"id": number} for number in (3, 1, 2, 6, 5, 4)]
    baseline = build_baseline(build_sink(map(pack_envelope, [orders[:3], orders[3:]]), orders))

    assert report_run(CASE, build_sink([pack_envelope(orders)], orders), baseline).result.shown == "ok"


def test_count_in_an_envelope_may_include_a_repeated_item():
    baseline = build_baseline(build_sink(map(pack_envelope, USUAL)))
    run = build_sink(map(pack_envelope, [[*USUAL[0], USUAL[0][0]], USUAL[1]]))

    result = report_run(CASE, run, baseline).result

    assert (result.right, result.delivery.duplicated, result.delivery.unexpected) == (True, 1, 0)


def test_repeated_item_in_an_output_that_varies_keeps_its_usual_words():
    def build_timed_sink(time, batches):
        lines = [[json.dumps({**order, "time": time}) for order in batch] for batch in batches]
        return build_sink("\n".join(["invoices:", *batch]) for batch in lines)

    batches = [ORDERS[:1], ORDERS[1:]]
    baseline = build_baseline(build_timed_sink(111, batches), build_timed_sink(222, batches))

    result = report_run(CASE, build_timed_sink(333, [ORDERS[:1] * 2, ORDERS[1:]]), baseline).result

    assert (result.right, result.delivery.fates) == (True, {"delivered": len(ORDERS)})


@pytest.mark.extended
def test_bulk_requests_of_a_large_input_have_a_certain_link():
    orders = [{"id": f"A{number}"} for number in range(7001, 7601)]

    assert build_baseline(build_sink([pack_bulk(orders)], orders)).record_count == len(orders)


def test_each_piece_is_a_record_without_a_certain_link():
    baseline = build_baseline(build_sink(["name,amount\nalice,1\nbob,2"]))

    assert baseline.record_count == 3
