"""``--compare last``. In a run such as "a=1 b=1 a=2", an empty key or value is null."""

import struct
from decimal import Decimal

import pytest

from everyfault.application.explain.baseline_checks import check_baseline
from everyfault.application.explain.baseline_warnings import list_baseline_warnings
from everyfault.application.explain.run_reports import report_run
from everyfault.application.model.output import OutputReader
from everyfault.application.model.settings import DeliverySettings
from everyfault.application.model.transfers import TopicLog, WriteState
from everyfault.cases.errors import BaselineFailedError
from everyfault.process.client_result import ClientResult
from kafkaproto.records import Record
from tests.everyfault.application.runs import (
    TOPIC_ID,
    build_baseline,
    build_case,
    build_entries,
    build_run,
    build_write,
)

CASE = build_case("crash=before@OffsetCommit#1")


def build_table(text, compare="last", **fields):
    reader = OutputReader(DeliverySettings(compare=compare), {})
    pairs = [pair.encode().split(b"=") for pair in text.split()]
    records = [Record(value or None, key=key or None, offset=offset) for offset, (key, value) in enumerate(pairs)]
    return build_run(TopicLog(TOPIC_ID, [reader.read_record(record, 0) for record in records], {}, ()), **fields)


@pytest.mark.parametrize(
    ("text", "has_refetched", "shown"),
    [
        ("b=x a=3 a=9", False, "ok"),
        ("a=9 b=x c=1 c=", False, "ok"),
        ("a=10 b=x", True, "duplicated"),
        ("a=10 b=x", False, "unexpected 1/1"),
        ("a=9 a=8 b=x", True, "lost 1/1"),
        ("a=10", True, "lost 1/1"),
        ("a=9 b=x a=", True, "lost 1/1"),
        ("a=9 b=y", True, "unexpected 1/1"),
        ("a=nan b=x", True, "unexpected 1/1"),
        ("a=9 b=x =1", True, "unexpected 1/1"),
    ],
)
def test_last_numbers_are_taken_for_counts(text, has_refetched, shown):
    baseline = build_baseline(build_table("a=1 b=x a=9"), compare="last")

    assert report_run(CASE, build_table(text, has_refetched=has_refetched), baseline).result.shown == shown


@pytest.mark.parametrize(
    ("value", "pattern", "number"),
    [
        (struct.pack(">q", 300), None, 300),
        (struct.pack(">i", -2), None, -2),
        (struct.pack(">d", 2.5), None, Decimal("2.5")),
        (b"12345678", None, 12345678),
        (b"Approved", None, None),
        (b'{"count": 7}', None, None),
        (b'{"count": 7}', r'"count": (\d+)', 7),
    ],
)
def test_number_is_read_from_text_or_from_the_bytes_of_a_serializer(value, pattern, number):
    reader = OutputReader(DeliverySettings(compare="last", compare_pattern=pattern), {})

    assert reader.read_record(Record(value, key=b"a"), 0).number == number


@pytest.mark.parametrize(
    ("first", "second", "compare", "message"),
    [
        ("a=1 a=2", "a=2", "record", "use --compare last"),
        ("a=1 a=2", "a=3", "record", "use --compare key"),
        ("=1 =2", "=2", "record", "use --compare key"),
        ("a=1 =2", "a=1 =2", "last", "has a null key"),
        ("a=1 a=", "a=1 a=", "last", "no value to judge"),
        ("a=2", "a=4", "last", "(?s)value='4' instead of 2.*{work_dir}"),
    ],
)
def test_rejection_suggests_the_comparison_that_would_work(first, second, compare, message):
    with pytest.raises(BaselineFailedError, match=message):
        check_baseline(build_baseline(build_table(first, compare), build_table(second, compare), compare=compare))


def test_wrong_case_suggests_it_if_the_baseline_agreed_by_chance():
    baseline = build_baseline(build_table("a=1 a=3", "record"))

    (remark,) = report_run(CASE, build_table("a=2 a=3", "record"), baseline).remarks

    assert "--compare last" in remark.detail


@pytest.mark.parametrize(("count", "shown"), [(5, "ok"), (6, "duplicated"), (4, "lost 1/1")])
def test_two_groups_give_a_line_its_key_and_value(count, shown):
    settings = {"compare": "last", "compare_pattern": "(.*),(.*)"}
    reader = OutputReader(DeliverySettings(**settings), {})
    usual, actual = (reader.read_lines(ClientResult(0, value=f"a,{number}")) for number in (5, count))
    baseline = build_baseline(build_run("", prints=True, lines=usual), **settings)
    check_baseline(baseline)

    assert (
        report_run(CASE, build_run("", prints=True, lines=actual, has_refetched=True), baseline).result.shown == shown
    )


@pytest.mark.parametrize(("later_key", "shown"), [(b"k", "ok"), (b"other", "lost 1/1")])
def test_abandoned_write_to_another_topic_is_lost_unless_its_key_gets_a_later_value(later_key, shown):
    baseline = build_baseline(build_table("a=1", topics={"side": "xy"}), compare="last")
    failed = build_write("", WriteState.UNACKNOWLEDGED, topic="side")._replace(entries=build_entries("x", key=b"k"))
    later = build_write("", topic="side")._replace(entries=build_entries("y", key=later_key))
    run = build_table("a=1", writes=[failed, later])
    run.logs["side"] = TopicLog(TOPIC_ID, later.entries, {}, ())

    assert report_run(CASE, run, baseline).result.shown == shown


@pytest.mark.parametrize(("inputs", "warns"), [("12", True), ("123", False)])
def test_input_that_aggregates_nothing_gets_a_warning(inputs, warns):
    baseline = build_baseline(build_table("a=1 b=1", inputs=inputs), compare="last")

    assert any("--keys" in warning for warning in list_baseline_warnings(baseline)) == warns
