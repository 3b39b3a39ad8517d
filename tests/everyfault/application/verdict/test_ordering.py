"""The order of records within a key."""

import pytest

from everyfault.application.explain.baseline_checks import check_baseline
from everyfault.application.explain.run_reports import report_run
from everyfault.cases.errors import BaselineFailedError
from tests.everyfault.application.runs import build_baseline, build_case, build_entries, build_log, build_run


def build_keyed_run(text):
    """A bar separates partitions. Digits have one key, letters another, and other characters none."""
    entries = [
        entry._replace(key=b"digit" if entry.text.isdigit() else b"letter" if entry.text.isalpha() else None)
        for partition, values in enumerate(text.split("|"))
        for entry in build_entries(values, partition=partition)
    ]
    return build_run(build_log("")._replace(entries=entries))


def judge(text, **settings):
    baseline = build_baseline(build_keyed_run("012ab+-"), **settings)
    check_baseline(baseline)
    return report_run(build_case("drop=before@Produce#1"), build_keyed_run(text), baseline).result


@pytest.mark.parametrize(
    ("text", "shown"),
    [
        ("a0b12-+", "ok"),
        ("01012ab+-", "duplicated"),
        ("01|012ab+-", "duplicated"),
        ("021ab+-", "reordered 1/1"),
        ("0212ab+-", "reordered 1/1"),
        ("01|2ab+-", "reordered 1/1"),
        ("20ab+-", "lost 1/1"),
    ],
)
def test_first_occurrences_of_a_key_must_keep_their_order(text, shown):
    assert judge(text, ordered=True).shown == shown


def test_order_is_judged_only_on_request():
    assert judge("021ba+-", ordered=True).difference == ["2 keys reordered: 2 is before 1"]
    assert judge("021ba+-").shown == "ok"


@pytest.mark.parametrize(
    ("first", "second", "message"),
    [
        ("0a+-", "0a+-", "no key repeats"),
        ("00", "00", "no key repeats"),
        ("012", "021", "two runs differ in order"),
        ("012", "01|2", "in several partitions"),
    ],
)
def test_baseline_without_an_order_is_rejected(first, second, message):
    with pytest.raises(BaselineFailedError, match=message):
        check_baseline(build_baseline(build_keyed_run(first), build_keyed_run(second), ordered=True))
