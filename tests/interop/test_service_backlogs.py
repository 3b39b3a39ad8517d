"""A backlog of copies, on a real broker."""

import base64
import json

import pytest

from mockcontroller import every_fault
from tests.interop.delivery_commands import (
    RETRIED_WRITE,
    SERVICE_OPTIONS,
    build_command,
    find_warning,
    list_risks,
    list_verdicts,
    write_orders,
)

pytestmark = [pytest.mark.interop, pytest.mark.usefixtures("newest_kafka")]

CASE = "backlog@Input#21"
STALL_TIMEOUT_S = 20


def judge(mode, faults="backlog", **options):
    return every_fault(build_command("limiting_service.py", mode), faults=faults, **options, **SERVICE_OPTIONS)


def test_correct_relay_delivers_each_copy_once(tmp_path):
    report = judge("correct", input=write_orders(tmp_path), exactly_once=True)

    assert (list_verdicts(report), report.risks) == ({CASE: "ok"}, []), report
    assert report.results[0].delivery.fates == {"delivered": 1520}


def test_default_input_is_copied_in_batches_that_the_broker_accepts():
    report = judge("correct", "backlog records=3000", real_broker_property=["message.max.bytes=20000"])

    assert report.results[0].delivery.fates == {"delivered": 3020}, report


def test_binary_records_are_copied(tmp_path):
    values = [b"\0\0\0\0\x01\x0aA%d\xfa\x01" % number for number in range(7001, 7021)]
    lines = [json.dumps({"key": "alice", "value": {"base64": base64.b64encode(value).decode()}}) for value in values]
    (tmp_path / "orders.jsonl").write_text("\n".join(lines))

    report = judge("correct", input=tmp_path / "orders.jsonl", input_format="jsonl")

    assert report.results[0].delivery.fates == {"delivered": 1520}, report


@pytest.mark.parametrize("mode", ["leak", "silent-leak"])
def test_limit_that_is_never_lifted_hangs(tmp_path, mode):
    report = judge(mode, input=write_orders(tmp_path), timeout=STALL_TIMEOUT_S)

    assert [(result.outcome.value, result.right) for result in report.results] == [("hung", False)], report
    assert report.results[0].delivery.lost == 520


def test_queue_that_overflows_loses_records(tmp_path):
    report = judge("overflow", input=write_orders(tmp_path))

    assert list_verdicts(report) == {CASE: "lost 3/3"}, report


@pytest.mark.parametrize("mode", ["quota", "latest"])
def test_limit_that_also_drops_small_portions_is_a_risk(tmp_path, mode):
    report = judge(mode, f"{RETRIED_WRITE},backlog", input=write_orders(tmp_path))

    assert list_verdicts(report) == {RETRIED_WRITE: "ok", CASE: "not-met"}, report
    assert list_risks(report)["unconfirmed-loss"].cases == [CASE]
    assert CASE in find_warning(report, "small portions either")


@pytest.mark.parametrize("mode", ["batches", "hold"])
def test_incomplete_batch_is_no_stall(tmp_path, mode):
    report = judge(mode, "backlog records=153", input=write_orders(tmp_path), timeout=STALL_TIMEOUT_S)

    assert [(result.outcome.value, result.right) for result in report.results] == [("same", True)], report
