"""Tests ``--max-nodes``, ``--max-time`` and the estimate of the time left, on three controllers."""

from pathlib import Path

import pytest
import trio

from kafkaupgrade import Goal, RolloutError
from kafkaupgrade.rollout.entry_points import Console
from tests.support.upgrade.clusters import change_controller


def restart_slowly(cluster, seconds):
    async def restart(request):
        await trio.sleep(seconds)
        cluster.requests.append(request)
        cluster.restart(request)

    return restart


@pytest.mark.extended
def test_same_command_goes_on_after_each_pause_and_holds_before_it_finalizes(cluster):
    first = cluster.apply(max_nodes=1, finalize=True)

    assert (first.kind, first.exit_code, first.fields["limit"]) == ("paused", 0, "max-nodes")
    assert [first.fields[name] for name in ("doneNodeIds", "pendingNodeIds", "remainingNodeIds")] == [[2], [], [3, 1]]
    assert Path(f"{cluster.state_file}.rollback.sh").exists()
    assert [cluster.apply(max_nodes=1, finalize=True).kind for _ in range(2)] == ["paused", "held"]
    assert (cluster.restarted_ids, cluster.steps) == ([2, 3, 1], [])
    assert cluster.apply(max_nodes=1, finalize=True).kind == "completed"


def test_pause_is_no_hold_even_if_the_other_nodes_are_upgraded_by_hand(cluster):
    cluster.apply(max_nodes=1)
    for restart in cluster.list_events("plan")[0].plan.steps[0].restarts:
        cluster.start(restart)

    assert cluster.apply(finalize=True).kind == "held"


def test_limit_that_the_last_node_reaches_pauses_nothing(cluster):
    cluster.show_processes()

    assert cluster.apply(Goal(restart_all=True), max_nodes=3).kind == "completed"


@pytest.mark.parametrize(("max_time_s", "expected_ids"), [(0, [2]), (99, [2]), (150, [2, 3])])
def test_no_restart_but_the_first_begins_after_the_time(cluster, max_time_s, expected_ids):
    ending = cluster.apply(command=restart_slowly(cluster, 100), max_time_s=max_time_s)

    assert (ending.kind, ending.fields["limit"], ending.fields["doneNodeIds"]) == ("paused", "max-time", expected_ids)


def test_no_restart_begins_if_the_time_ends_at_its_gate(cluster):
    def delay_second_gate(event):
        if (event.fields.get("gate"), event.node_id) == ("ok-to-stop", 3):
            cluster.facts = change_controller(cluster.facts, 2, caught_up=False)
        elif event.fields.get("isReminder") or (event.fields.get("elapsedSeconds") or 0) > 15:
            cluster.facts = change_controller(cluster.facts, 2, caught_up=True)

    cluster.on_event = delay_second_gate

    ending = cluster.apply(max_time_s=10, wait_s=60)

    assert (ending.kind, cluster.restarted_ids) == ("paused", [2])


def test_node_that_a_resumed_run_finishes_counts(cluster):
    async def fail(request):
        raise OSError

    assert cluster.apply(command=fail).kind == "failed"

    assert cluster.apply(max_nodes=1).fields["doneNodeIds"] == [2]


@pytest.mark.parametrize("options", [{"max_nodes": 0}, {"max_nodes": 1.5}, {"max_time_s": -1}], ids=str)
def test_invalid_limit_is_rejected(cluster, options):
    with pytest.raises(RolloutError, match=f"{next(iter(options))}: expected"):
        cluster.apply(**options)


def test_terminal_shows_the_nodes_done_and_the_time_left(cluster):
    ticks = []
    cluster.connection["_console"] = Console(on_tick=ticks.append)

    cluster.apply(command=restart_slowly(cluster, 140))

    assert list(dict.fromkeys(status.progress for status in ticks if status.progress)) == [
        "0/3 done",
        *(f"1/3 done, ~{minutes}m to go" for minutes in (5, 4, 3)),
        *(f"2/3 done, ~{minutes}m to go" for minutes in (3, 2, 1)),
    ]
