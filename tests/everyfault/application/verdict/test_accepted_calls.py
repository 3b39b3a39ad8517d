"""The verdict on a service that ``--input-command`` calls."""

from itertools import product

import pytest

from everyfault.application.explain.baseline_checks import check_baseline
from everyfault.application.explain.run_reports import report_run
from everyfault.application.model.entries import Input
from everyfault.application.model.sources import ACCEPTED_CALLS, Outputs
from everyfault.application.model.transfers import WriteState
from everyfault.cases.errors import BaselineFailedError
from everyfault.process.client_result import ClientResult
from everyfault.process.placeholders import OUTPUT_TOPIC
from tests.everyfault.application.runs import (
    PRODUCER,
    build_baseline,
    build_case,
    build_entries,
    build_run,
    build_write,
)

CRASH = build_case("crash=before@Produce#1")


def build_called_run(printed, rows, events, **fields):
    return build_run(
        [f'{{"order": "{name}"}}' for name in events],
        PRODUCER,
        lines=build_entries([f"{name}|new" for name in rows]),
        outputs=Outputs([OUTPUT_TOPIC], has_command=True),
        caller=ClientResult(0),
        accepted_calls=[Input(ACCEPTED_CALLS, entry) for entry in build_entries(printed)],
        **fields,
    )


def build_called_baseline(printed="abc", rows="abc", events="abc"):
    return build_baseline(build_called_run(printed, rows, events), service=True, input_command="call")


@pytest.mark.parametrize("ids", ["abc", "123", ["order-1", "order-2", "order-3"]])
@pytest.mark.parametrize(("is_printed", "has_row", "has_event"), list(product([False, True], repeat=3)))
def test_accepted_call_needs_all_outputs_and_any_other_all_or_none(ids, is_printed, has_row, has_event):
    ledger = build_called_run(*(ids if is_present else ids[1:] for is_present in (is_printed, has_row, has_event)))

    result, _ = report_run(CRASH, ledger, build_called_baseline(ids, ids, ids))

    is_right = (has_row and has_event) or not (is_printed or has_row or has_event)
    assert result.outcome.value == ("same" if is_right else "lost")
    assert [record.key for record in result.delivery.lost_inputs] == ([] if is_right else [ids[0]])


def test_failed_call_does_not_excuse_an_accepted_one():
    result, _ = report_run(CRASH, build_called_run("bc", "c", "c"), build_called_baseline())

    assert result.delivery.fates == {"delivered": 1, "not-accepted": 1, "lost": 1}
    assert "lost input: 'b' (an accepted call)" in result.difference


def test_rest_of_a_line_may_vary():
    baseline = build_called_baseline(["a 10ms", "b 10ms", "c 10ms"])

    result, _ = report_run(CRASH, build_called_run(["a 20ms", "b 20ms"], "b", "b"), baseline)

    assert result.delivery.fates == {"delivered": 1, "not-accepted": 1, "lost": 1}


def test_rejected_write_is_not_left_to_a_caller_that_was_told_of_success():
    ledger = build_called_run("abc", "abc", "bc", writes=[build_write("a", WriteState.UNACKNOWLEDGED)])

    result, _ = report_run(build_case("rejected-write@Produce#1"), ledger, build_called_baseline())

    assert not result.right


@pytest.mark.parametrize(
    ("parts", "message"),
    [
        ({"printed": "abcx"}, "no output can be traced to x"),
        ({"printed": "abca"}, "several lines have the id of a"),
        ({"rows": "xyz"}, "no input can be traced to the output x"),
    ],
)
def test_calls_that_cannot_be_traced_give_no_verdict(parts, message):
    with pytest.raises(BaselineFailedError, match=message):
        check_baseline(build_called_baseline(**parts))


@pytest.mark.parametrize(("stored", "outcome"), [("bcxyz", "same"), ("bcyz", "lost"), ("cxyz", "lost")])
def test_service_may_have_records_and_calls_of_different_forms(stored, outcome):
    inputs = [f'{{"id": "{name}"}}' for name in "xyz"]
    baseline = build_baseline(build_called_run("abc", "abcxyz", "abcxyz", inputs=inputs), service=True)
    check_baseline(baseline)

    result, _ = report_run(CRASH, build_called_run("bc", stored, stored, inputs=inputs), baseline)

    assert result.outcome.value == outcome


@pytest.mark.parametrize(("accepted", "has_warning"), [("a", True), ("ab", False), ("c", False)])
def test_service_that_accepts_nothing_after_a_fault_gets_a_warning(accepted, has_warning):
    _, remarks = report_run(CRASH, build_called_run(accepted, accepted, accepted), build_called_baseline())

    assert any("that the service recovers" in remark.text for remark in remarks) == has_warning


def test_line_of_only_the_second_run_gives_no_verdict():
    baseline = build_baseline(*(build_called_run(printed, "abc", "abc") for printed in ("abc", "abcx")), service=True)

    with pytest.raises(BaselineFailedError, match="only the second run has printed x"):
        check_baseline(baseline)
