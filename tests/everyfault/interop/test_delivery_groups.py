"""``every-fault --real-brokers`` on the members of classic, consumer and share groups."""

import re

import pytest

from mockcontroller import every_fault
from tests.everyfault.interop.delivery_commands import (
    RELAY,
    TRANSACTIONAL_RELAY,
    build_command,
    find_warning,
    list_verdicts,
)
from tests.everyfault.long_forms.relay_defects import TRANSACTIONAL

pytestmark = pytest.mark.usefixtures("newest_kafka")

MEMBERS = {
    "classic": [],
    "consumer": ["group.protocol=consumer"],
    "static-classic": ["group.instance.id=static"],
    "static-consumer": ["group.protocol=consumer", "group.instance.id=static"],
}
each_member = pytest.mark.parametrize("settings", MEMBERS.values(), ids=MEMBERS)


def was_evicted(result):
    return any("UNKNOWN_MEMBER_ID" in (request["errors"] or ()) for request in result.requests)


@each_member
def test_at_least_once_relay_has_only_duplicates_after_a_rebalance(settings):
    relay = [*RELAY, *(f"--consumer={entry}" for entry in settings)]

    report = every_fault(relay, real_brokers=1, faults="rebalance")

    assert list(list_verdicts(report)) == [f"rebalance@Produce#{nth}" for nth in (1, 11, 20)]
    for result in report.results:
        # It may reach the end of its input before it rejoins, and then repeats nothing.
        assert result.shown in ("duplicated", "ok"), report
        assert was_evicted(result)


@each_member
def test_transactional_relay_delivers_exactly_once_after_a_rebalance(settings):
    report = every_fault(
        [*TRANSACTIONAL_RELAY, *settings], real_brokers=1, exactly_once=True, faults="rebalance@Produce#1"
    )

    (result,) = report.results
    assert result.shown == "ok", report
    assert was_evicted(result)
    assert report.warnings == []


def test_relay_that_exits_with_0_at_a_rebalance_runs_again_before_it_is_judged():
    report = every_fault([*RELAY, "--failed-commit=stop"], real_brokers=1, faults="rebalance@Produce#3")

    (result,) = report.results
    assert (result.shown, result.delivery.ended_early) == ("ok", True), report
    assert "it exited with 0, and printed: stopped by" in find_warning(report, "ended early")


def test_restart_after_a_move_of_the_coordinator_does_not_wait_for_the_old_member():
    # The timeout is below the session timeout.
    report = every_fault(
        TRANSACTIONAL.build_command(), real_brokers=2, faults="move@OffsetFetch#1", repeat=5, timeout=30
    )

    assert list_verdicts(report) == {"move@OffsetFetch#1": "ok"}, report


def test_share_consumer_gets_broker_errors_and_moves_at_both_apis():
    report = every_fault(
        build_command("share_consumer.py", "{input_topic}", "{group}", "20"),
        real_brokers=2,
        setup=build_command("set_configs.py", "group", "{group}", "share.auto.offset.reset=earliest"),
        faults="broker-errors,move",
    )

    assert not report.wrong, report
    at_faults = {result.name: line for result in report.results for line in result.delivery.timeline if "<-" in line}
    for api in ("ShareFetch", "ShareAcknowledge"):
        assert ": NOT_LEADER_OR_FOLLOWER" in at_faults[f"error=NOT_LEADER_OR_FOLLOWER@{api}#1"]
        # A former leader discards its share partition, and then does not know what is acknowledged.
        assert re.search("NOT_LEADER_OR_FOLLOWER|UNKNOWN_TOPIC_OR_PARTITION", at_faults[f"move@{api}#1"])
