"""A backlog of copies, on a real broker."""

import base64
import json
import uuid

import pytest

from mockcontroller import every_fault
from tests.everyfault.interop.delivery_commands import (
    RETRIED_WRITE,
    SERVICE_OPTIONS,
    build_command,
    find_warning,
    list_risks,
    list_verdicts,
    write_orders,
)
from tests.everyfault.property.binary_formats import Avro

pytestmark = pytest.mark.usefixtures("newest_kafka")

CASE = "backlog@Input#21"
STALL_TIMEOUT_S = 20


def judge(mode, faults="backlog", **options):
    return every_fault(build_command("limiting_service.py", mode), faults=faults, **options, **SERVICE_OPTIONS)


def test_correct_relay_delivers_each_copy_once(tmp_path):
    report = judge("correct", input=write_orders(tmp_path), exactly_once=True)

    assert (list_verdicts(report), report.risks) == ({CASE: "ok"}, []), report
    assert report.results[0].delivery.fates == {"delivered": 1520}


@pytest.mark.timeout(1200)
def test_default_trial_sends_no_invented_order_to_a_mail_api(tmp_path):
    orders, mails = write_orders(tmp_path), tmp_path / "mails"

    report = every_fault(build_command("mailing_service.py", str(mails)), input=orders, **SERVICE_OPTIONS)

    assert (report.wrong, report.failing_risks) == ([], []), report
    assert set(mails.read_text().splitlines()) == set(orders.read_text().splitlines())
    assert "--invent-records" in report.coverage.omissions[-1]


def test_default_input_is_copied_in_batches_that_the_broker_accepts():
    report = judge("correct", "backlog records=3000", real_broker_property=["message.max.bytes=20000"])

    assert report.results[0].delivery.fates == {"delivered": 3020}, report


def test_binary_records_are_copied(tmp_path):
    values = [b"\0\0\0\0\x01\x0aA%d\xfa\x01" % number for number in range(7001, 7021)]
    lines = [json.dumps({"key": "alice", "value": {"base64": base64.b64encode(value).decode()}}) for value in values]
    (tmp_path / "orders.jsonl").write_text("\n".join(lines))

    report = judge("correct", input=tmp_path / "orders.jsonl", input_format="jsonl")

    assert report.results[0].delivery.fates == {"delivered": 1520}, report


@pytest.mark.parametrize(("mode", "verdict"), [("correct", "ok"), ("first-300", "lost 3/3")])
def test_avro_records_with_a_uuid_and_a_binary_key_are_traced(tmp_path, mode, verdict):
    orders = [
        {"id": str(uuid.uuid5(uuid.NAMESPACE_DNS, str(number))), "email": "alice.johnson@example.com", "amount": number}
        for number in range(1, 21)
    ]
    keys, values = Avro({"id": 0}, schema_id=1), Avro(orders[0], schema_id=2)
    records = [{"key": keys.encode({"id": order["amount"]}), "value": values.encode(order)} for order in orders]
    lines = [{name: {"base64": base64.b64encode(data).decode()} for name, data in each.items()} for each in records]
    (tmp_path / "orders.jsonl").write_text("\n".join(map(json.dumps, lines)))
    command = build_command("avro_service.py", mode)

    report = every_fault(
        command, faults="backlog", input=tmp_path / "orders.jsonl", input_format="jsonl", **SERVICE_OPTIONS
    )

    assert (list_verdicts(report), report.risks) == ({CASE: verdict}, []), report


@pytest.mark.parametrize("mode", ["leak", "silent-leak"])
def test_limit_that_is_never_lifted_hangs(tmp_path, mode):
    report = judge(mode, input=write_orders(tmp_path), timeout=STALL_TIMEOUT_S)

    assert [(result.outcome.value, result.right) for result in report.results] == [("hung", False)], report
    assert report.results[0].delivery.lost == 220


def test_queue_that_overflows_loses_records(tmp_path):
    report = judge("overflow", input=write_orders(tmp_path))

    assert list_verdicts(report) == {CASE: "lost 3/3"}, report


@pytest.mark.parametrize(("broker_count", "key_separator"), [(1, None), (2, None), (2, ":")])
def test_service_that_skips_the_end_of_a_large_poll_loses_records(tmp_path, broker_count, key_separator):
    orders = tmp_path / "orders.txt"
    orders.write_text("".join(f"customer-{number % 4}:A{number}\n" for number in range(7001, 7021)))
    options = {**SERVICE_OPTIONS, "real_brokers": broker_count, "input": orders, "key_separator": key_separator}

    report = every_fault(build_command("truncating_service.py"), faults="backlog", **options)

    assert list_verdicts(report) == {CASE: "lost 3/3"}, report


@pytest.mark.timeout(1200)
def test_service_that_discards_the_uncommitted_end_of_each_poll_loses_records(tmp_path):
    command = build_command("discarding_service.py")

    report = every_fault(command, faults="backlog", input=write_orders(tmp_path), timeout=8, **SERVICE_OPTIONS)

    assert list_verdicts(report) == {CASE: "lost 3/3"}, report


def test_backlog_of_several_batches_arrives_in_one_poll(tmp_path):
    # The copies of the fullest partition then need two batches, each with fewer than 1,000 copies.
    orders = [json.dumps({"order": f"A{number}", "note": "x" * 600}) for number in range(7001, 7021)]
    (tmp_path / "orders.txt").write_text("\n".join(orders))

    report = every_fault(
        build_command("truncating_service.py"), faults="backlog", input=tmp_path / "orders.txt", **SERVICE_OPTIONS
    )

    assert (list_verdicts(report), report.results[0].delivery.lost) == ({CASE: "lost 3/3"}, 200), report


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
