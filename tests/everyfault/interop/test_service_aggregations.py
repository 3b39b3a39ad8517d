"""``--compare last`` on a service that counts five orders for each of four keys."""

import pytest

from everyfault.cases.errors import BaselineFailedError
from mockcontroller import every_fault
from tests.everyfault.interop.delivery_commands import (
    RETRIED_WRITE,
    SERVICE_OPTIONS,
    build_command,
    find_warning,
    list_verdicts,
)

pytestmark = pytest.mark.usefixtures("newest_kafka")

STORING = build_command("storing_service.py", "{work_dir}/rows")
OPTIONS = {**SERVICE_OPTIONS, "keys": 4, "compare": "last"}


def test_higher_count_is_duplicated_and_a_repeated_earlier_count_is_ignored():
    faults = "drop=after@Produce#1,crash=before@OffsetCommit#1"

    report = every_fault([*STORING, "--counts=keyed"], faults=faults, **OPTIONS)

    assert report.record_count == 4
    assert list_verdicts(report) == {"drop=after@Produce#1": "ok", "crash=before@OffsetCommit#1": "duplicated"}, report
    assert find_warning(report, "processed twice").startswith("crash=before@OffsetCommit#1: ")
    assert "no earlier value" in find_warning(report, "taken for counts")


def test_lower_count_is_lost():
    report = every_fault([*STORING, "--counts=keyed", "--commit=first"], faults="crash=after@OffsetCommit#1", **OPTIONS)

    assert [(result.shown, result.delivery.lost) for result in report.results] == [("lost 3/3", 1)], report
    assert "instead of 5" in report.results[0].difference[0]


def test_null_keys_are_rejected():
    with pytest.raises(BaselineFailedError, match=r"--compare last: in counts, .* has a null key"):
        every_fault([*STORING, "--counts=unkeyed"], faults=RETRIED_WRITE, **OPTIONS)


def test_option_is_not_suggested_where_it_would_hide_the_defects_of_a_relay():
    relay = build_command("billing_service.py", "--commit=first")
    faults = "drop=after@Produce#1,crash=after@OffsetCommit#1"

    report = every_fault(relay, keys=4, exactly_once=True, faults=faults, **SERVICE_OPTIONS)

    assert sorted(list_verdicts(report).values()) == ["duplicated 3/3", "lost 3/3"], report
    assert "--compare last" not in str(report)
