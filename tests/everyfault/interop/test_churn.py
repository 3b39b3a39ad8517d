"""Faults while copies of the input keep arriving, on two real brokers."""

import pytest

from mockcontroller import every_fault
from tests.everyfault.interop.delivery_commands import SERVICE_OPTIONS, build_command, list_verdicts, write_orders

pytestmark = pytest.mark.usefixtures("newest_kafka")

LEADER_CHURN = "leader-churn@Input#21"
GROUP_CHURN = "group-churn@Input#21"
STALL_TIMEOUT_S = 20


@pytest.fixture
def judge(tmp_path):
    def judge(mode, faults="leader-churn,group-churn", **options):
        options = {**SERVICE_OPTIONS, "real_brokers": 2, "instances": 2, "input": write_orders(tmp_path), **options}
        return every_fault(build_command("churning_service.py", "{instance}", mode), faults=faults, **options)

    return judge


def list_wrong_cases(report):
    return {result.name: result.outcome.value for result in report.results if not result.right}


@pytest.mark.parametrize(
    ("mode", "options"),
    [
        ("correct", {}),
        ("transactional", {"exactly_once": True}),
        ("exit", {"restarts": 0}),
        ("batches", {"timeout": STALL_TIMEOUT_S}),
        ("slow", {}),
    ],
)
def test_correct_service_catches_up_after_each_step(judge, mode, options):
    report = judge(mode, **options)

    assert {result.name: (result.right, result.is_counted) for result in report.results} == {
        LEADER_CHURN: (True, True),
        GROUP_CHURN: (True, True),
    }, report
    assert all(100 < result.delivery.fates["delivered"] <= 1520 for result in report.results), report


def test_only_leader_churn_finds_a_consumer_that_stops_after_several_leader_changes(judge):
    report = judge("stale-epoch", "move@Fetch#1,backlog,leader-churn", timeout=STALL_TIMEOUT_S)

    assert list_wrong_cases(report) == {LEADER_CHURN: "hung"}, report
    assert "the service stopped after the moves of the leaders" in report.results[-1].difference


def test_record_that_is_skipped_at_a_leader_change_is_lost(judge):
    (result,) = judge("epoch-gap", "leader-churn").results

    assert (result.outcome.value, result.right) == ("lost", False)
    assert "the service first lost records after the moves of the leaders" in result.difference


def test_only_group_churn_finds_a_member_that_stops_after_several_rebalances(judge):
    report = judge("leak", "rebalance@Produce#1,handover,takeover,group-churn", timeout=STALL_TIMEOUT_S)

    assert list_wrong_cases(report) == {GROUP_CHURN: "hung"}, report
    step = "departure 2 of the second instance, during which the leaders moved"
    assert f"the service stopped after {step}" in report.results[-1].difference


def test_group_churn_finds_a_loss_also_with_few_keys_in_a_long_input(judge, tmp_path):
    orders = tmp_path / "keyed.txt"
    orders.write_text("".join(f"customer-{number % 3}:A{number}\n" for number in range(7001, 7301)))

    (result,) = judge("discard", "group-churn", input=orders, key_separator=":").results

    assert (result.outcome.value, result.right) == ("lost", False)
    assert any(line.startswith("the service first lost records after") for line in result.difference)


def test_only_the_small_bursts_of_a_backlog_find_a_consumer_that_stops_after_the_large_one(judge):
    report = judge("one-backlog", "resume,backlog,leader-churn", timeout=STALL_TIMEOUT_S)

    assert list_wrong_cases(report) == {"backlog@Input#21": "hung"}, report


def test_group_churn_runs_without_its_moves_on_one_broker(judge):
    report = judge("correct", "group-churn", real_brokers=1)

    assert list_verdicts(report) == {GROUP_CHURN: "ok"}, report
    assert any("a leader change during a rebalance" in line for line in report.coverage.not_tried), report
