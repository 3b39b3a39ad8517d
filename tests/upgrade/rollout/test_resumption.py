"""What the next run does with a restart that an earlier one has left unfinished."""

import json
from contextlib import suppress
from dataclasses import replace
from unittest.mock import AsyncMock

import pytest

from kafkaproto.client.errors import AuthenticationError
from kafkaproto.protocol.addresses import Address
from kafkaupgrade import Goal
from kafkaupgrade.inspection.live import ClusterInspector
from kafkaupgrade.planning.steps import Restart
from kafkaupgrade.rollout.cluster import admin_steps
from kafkaupgrade.rollout.errors import StepError
from tests.support.upgrade.clusters import build_cluster, stop, with_topic_configs

RESTART_ALL = Goal(restart_all=True)
REJECTION = AuthenticationError(Address("c1", 9093), "rejected the password")


class Crashed(BaseException):
    """Ends a run without the handlers of its errors."""


def fail_once(cluster, *goal, **options):
    cluster.restart = lambda request: 1 / 0
    assert cluster.apply(*goal, **options).kind == "failed"
    del cluster.restart


def test_a_queued_node_that_the_operator_has_started_gets_its_gate_in_the_order_of_the_plan(cluster):
    cluster.facts = stop(build_cluster("4.1", brokers=(4, 5, 6)), 4, 5)
    fail_once(cluster)
    cluster.start(Restart(5, None))

    assert cluster.apply().kind == "held"
    (request,) = [request for request in cluster.requests if request.node_id == 5]
    assert request.planned.ok_to_stop is not None


def test_a_failed_restart_that_no_run_can_see_is_repeated(cluster):
    fail_once(cluster, RESTART_ALL, command_waits=True)

    assert cluster.apply(RESTART_ALL, command_waits=True).kind == "completed"
    assert cluster.restarted_ids == [2, 2, 3, 1]


def test_a_failed_rolling_restart_is_repeated_although_another_node_would_now_go_first(cluster):
    cluster.show_processes()
    fail_once(cluster, RESTART_ALL)
    cluster.facts = replace(cluster.facts, quorum=replace(cluster.facts.quorum, leader_id=2))

    assert cluster.apply(RESTART_ALL).kind == "completed"
    assert cluster.restarted_ids == [2, 2, 1, 3]


def test_a_failed_restart_that_is_left_to_a_later_step_stays_in_the_rollback(cluster, monkeypatch):
    cluster.facts = build_cluster("3.9")
    fail_once(cluster)
    # The plan must now repair this config first.
    cluster.facts = with_topic_configs(cluster.facts, a={"segment.bytes": "100"})
    monkeypatch.setattr(admin_steps, "take_step", AsyncMock(side_effect=StepError("The step has failed.", [])))

    ending = cluster.apply(accept=["edit=segment.bytes"], replan=True)

    assert json.loads(cluster.state_file.read_text())["progress"]["pending"] == []
    assert [node["nodeId"] for node in ending.fields["goBackRestarts"]] == cluster.restarted_ids == [2]


def test_the_wait_for_an_earlier_command_asks_the_cluster_once_a_second(cluster, monkeypatch):
    def crash(request):
        raise Crashed

    async def inspect(_inspector):
        inspections.append(None)
        assert len(inspections) < 100
        return await cluster._inspect()

    inspections = []
    cluster.restart = crash
    with suppress(Crashed):
        cluster.apply()
    del cluster.restart
    monkeypatch.setattr(ClusterInspector, "inspect", inspect)

    assert cluster.apply(wait_s=10).kind == "held"


@pytest.mark.parametrize("is_pending", [False, True])
def test_rejected_credentials_are_neither_awaited_nor_taken_for_an_outage(cluster, is_pending):
    if is_pending:
        fail_once(cluster)
    else:
        cluster.apply()
    cluster.events.clear()
    cluster.error = REJECTION

    if is_pending:
        assert cluster.apply().fields["seen"] == [str(REJECTION)]
    else:
        with pytest.raises(AuthenticationError):
            cluster.apply()
    assert cluster.list_events("gate") == []


def test_a_node_that_the_operator_has_repaired_is_not_started_when_it_dies_again(cluster):
    def crash(event):
        if event.kind == "step":
            raise Crashed

    cluster.facts = with_topic_configs(stop(build_cluster("3.9", brokers=(4, 5)), 4), a={"segment.bytes": "100"})
    cluster.on_event = crash
    with suppress(Crashed):
        cluster.apply(accept=["edit=segment.bytes"])
    cluster.start(Restart(4, None))
    with suppress(Crashed):
        cluster.apply()
    cluster.on_event = lambda event: None
    cluster.facts = stop(cluster.facts, 4)

    assert (cluster.apply().kind, cluster.requests) == ("failed", [])
