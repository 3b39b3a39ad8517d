"""A verification holds only while its process runs, within a run and between two."""

import uuid

import pytest
import trio

from kafkaproto.messages import BrokerRegistrationChangeRecord
from kafkaupgrade import Goal, Interruption
from kafkaupgrade.planning.steps import Restart
from kafkaupgrade.rollout.command_line import CommandLine
from kafkaupgrade.rollout.entry_points import Console
from kafkaupgrade.rollout.verification.config_settings import Origin, Setting
from mockcontroller.state.broker_state import LogDirectory
from tests.support.upgrade.clusters import build_cluster, change_controller, stop
from tests.upgrade.rollout.serving_cluster import FIRST, HIDDEN_LOG, QUICK, block_listener, serve, virtually

UPGRADE = {"goal": Goal(release_version="4.4"), **QUICK}
ACCEPT = [f"restarted={FIRST}"]


async def crash(cluster, node_id=FIRST, *, downtime_s=0):
    await cluster.simulated.stop(node_id)
    await trio.sleep(downtime_s)
    await cluster.start(node_id)


async def restart_in_order(cluster, node_id=FIRST):
    """Write the record of a controlled shutdown, which a mock node lacks."""
    epoch = cluster.simulated.image.brokers[node_id].epoch
    record = BrokerRegistrationChangeRecord(broker_id=node_id, broker_epoch=epoch, in_controlled_shutdown=1)
    await cluster.simulated.write(record)
    await crash(cluster, node_id)


def call_at(cluster, kind, node_id, function, *arguments):
    cluster.on_event = lambda event: (event.kind, event.node_id) == (kind, node_id) and function(*arguments)


def list_notices(cluster):
    return " ".join(event.message for event in cluster.list_events("notice"))


@pytest.mark.extended
@pytest.mark.parametrize("access", [{}, HIDDEN_LOG])
@virtually
async def test_crash_after_done_stops_each_run_until_it_is_accepted(tmp_path, access):
    async with serve(tmp_path, **access) as cluster:
        async with trio.open_nursery() as nursery:
            call_at(cluster, "restarted", FIRST, nursery.start_soon, lambda: crash(cluster, downtime_s=5))
            ending = await cluster.apply(accept=["incomplete"], **UPGRADE)

        assert (ending.message, ending.fields["accept"]) == ("Node 2 has stopped since its restart.", ACCEPT)
        assert "On node 2, its process: it has stopped since its restart." in ending.fields["notVerified"]
        for options in ({}, {"replan": True}, {"dry_run": True}, {"accept": ["restarted=3"]}):
            assert (await cluster.apply(**UPGRADE, **options)).fields["accept"] == ACCEPT
        assert cluster.restarted_ids == [FIRST]
        ending = await cluster.apply(accept=ACCEPT, **UPGRADE)

    assert (ending.kind, cluster.restarted_ids) == ("held", [2, 3, 1])
    assert any("which was accepted" in gap for gap in ending.fields["notVerified"])


@virtually
async def test_headline_names_the_done_node_that_dies_during_the_next_restart_without_the_wait(tmp_path):
    async with serve(tmp_path) as cluster, trio.open_nursery() as nursery:
        call_at(cluster, "restarting", 3, nursery.start_soon, cluster.simulated.stop, FIRST)

        with trio.fail_after(100):
            ending = await cluster.apply(wait_s=600, **UPGRADE)

    assert (ending.message, ending.node_id) == ("Node 2 has stopped since its restart.", FIRST)
    assert ending.fields["pendingNodeIds"] == [3]


@pytest.mark.extended
@pytest.mark.parametrize("options", [{"max_nodes": 1}, {"finalize": True}], ids=["pause", "hold"])
@virtually
async def test_crash_in_a_pause_or_hold_is_named_with_a_lost_directory_before_any_change(tmp_path, options):
    async with serve(tmp_path) as cluster:
        await cluster.apply(**UPGRADE, **options)
        cluster.simulated.raft.broker_state.directories[FIRST] = LogDirectory(uuid.UUID(int=1000))
        await crash(cluster)
        cluster.events.clear()

        ending = await cluster.apply(**UPGRADE, **options)

        assert [event.kind for event in cluster.events] == ["resumed", "notice", "failed"]
        assert ending.message == "Node 2 has crashed since its verification."
        assert ending.fields["accept"] == [*ACCEPT, "new-directory=2"]
        assert (await cluster.apply(accept=ACCEPT, **UPGRADE, **options)).fields["accept"] == ["new-directory=2"]
        assert (await cluster.apply(accept=ending.fields["accept"], **UPGRADE, **options)).exit_code == 0


@virtually
async def test_controlled_restart_is_only_named_once_its_listeners_and_release_have_passed(tmp_path):
    async with serve(tmp_path) as cluster:
        held = await cluster.apply(**UPGRADE)
        await restart_in_order(cluster)
        blocked_ids = {FIRST}
        block_listener(cluster, blocked_ids.__contains__)

        assert (await cluster.apply(finalize=True, **UPGRADE)).fields["accept"] == ["listener=PLAINTEXT"]
        blocked_ids.clear()
        ending = await cluster.apply(finalize=True, **UPGRADE)

    assert (ending.kind, ending.fields["notVerified"]) == ("completed", held.fields["notVerified"])
    assert "Node 2 has restarted since its verification. The metadata log shows a controlled" in list_notices(cluster)
    assert "Verified: configs; directory ids; free space; first offsets; release; listeners" in list_notices(cluster)


@pytest.mark.extended
@virtually
async def test_broker_that_leads_nothing_is_awaited_and_listed_as_not_verified(tmp_path):
    async with serve(tmp_path) as cluster, trio.open_nursery() as nursery:
        await cluster.apply(max_nodes=1, **UPGRADE)
        assert FIRST not in cluster.list_leaders()
        nursery.start_soon(lambda: crash(cluster, downtime_s=20))
        await trio.sleep(18)

        ending = await cluster.apply(max_nodes=1, **UPGRADE)

    assert ending.kind == "paused"
    assert any(gap.startswith("On node 2, whether it has crashed") for gap in ending.fields["notVerified"])


@pytest.mark.extended
@virtually
async def test_new_plan_does_not_start_a_crashed_leader_without_the_acceptance_or_its_directory(tmp_path):
    async with serve(tmp_path) as cluster:
        await cluster.apply(max_nodes=2, **UPGRADE)
        assert FIRST in cluster.list_leaders()
        await cluster.simulated.stop(FIRST)
        await cluster.simulated.settle()
        cluster.simulated.raft.broker_state.directories[FIRST] = LogDirectory(uuid.UUID(int=1000))

        assert (await cluster.apply(replan=True, **UPGRADE)).fields["accept"] == ACCEPT
        ending = await cluster.apply(replan=True, accept=[*ACCEPT, "incomplete"], **UPGRADE)
        assert ending.fields["accept"] == ["new-directory=2"]


@pytest.mark.extended
@virtually
async def test_node_that_misses_its_fetches_is_awaited_while_its_port_is_open(tmp_path):
    async with serve(tmp_path) as cluster:
        call_at(cluster, "restarted", FIRST, cluster.simulated.isolate, FIRST)

        ending = await cluster.apply(wait_s=15, **UPGRADE)

    assert cluster.list_events("waiting")
    assert ending.message == "Node 2 has stopped responding since its restart."


@pytest.mark.extended
@pytest.mark.parametrize("goal", ["4.2", Goal(restart_all=True)])
@pytest.mark.parametrize("node_id", [2, 1], ids=["first", "last"])
def test_acceptance_in_advance_does_not_cover_a_new_process_within_the_run(cluster, goal, node_id):
    cluster.show_processes()
    call_at(cluster, "restarted", node_id, cluster.start, Restart(2, None))

    ending = cluster.apply(goal, accept=ACCEPT)

    assert ending.message == "Node 2 has a new process since its verification."
    assert cluster.restarted_ids[-1] == node_id


def test_new_process_during_the_last_gate_prevents_the_finalization(cluster):
    cluster.show_processes()
    cluster.apply()
    call_at(cluster, "gate", None, cluster.start, Restart(2, None))

    assert (cluster.apply(finalize=True).fields["accept"], cluster.steps) == (ACCEPT, [])


@pytest.mark.parametrize(("recovery", "kinds"), [("waiting", ["held", "held"]), ("failed", ["failed", "held"])])
def test_node_that_was_only_slow_needs_no_acceptance(cluster, recovery, kinds):
    healthy = []

    def on_event(event):
        if (event.kind, event.node_id) == ("restarted", 2):
            healthy.append(cluster.facts)
            cluster.facts = stop(cluster.facts, 2)
        elif event.kind == recovery and healthy:
            cluster.facts = healthy.pop()

    cluster.show_processes()
    cluster.on_event = on_event

    endings = [cluster.apply(), cluster.apply()]

    assert [ending.kind for ending in endings] == kinds
    assert "its process" not in " ".join(endings[-1].fields["notVerified"])


@pytest.mark.parametrize(
    ("hidden_at", "shown_at", "gaps"),
    [
        (("restarted", 2), None, ["that needs the metadata log, and for a controller 3.7-IV0."]),
        (("restarted", 2), ("restarted", 3), []),
        (("restarting", 2), ("restarted", 3), ["its registration was seen only after its verification."]),
    ],
    ids=["until the end", "for a while", "at the verification"],
)
def test_node_is_listed_if_a_hidden_registration_may_hide_a_restart(cluster, hidden_at, shown_at, gaps):
    incarnation_ids = []

    def on_event(event):
        if (event.kind, event.node_id) == hidden_at:
            incarnation_ids.append(cluster.facts.controllers[2].incarnation_id)
            cluster.facts = change_controller(cluster.facts, 2, incarnation_id=None)
        elif (event.kind, event.node_id) == shown_at:
            shown_id = incarnation_ids[0] if hidden_at[0] == "restarted" else uuid.uuid4()
            cluster.facts = change_controller(cluster.facts, 2, incarnation_id=shown_id)

    cluster.show_processes()
    cluster.on_event = on_event

    ending = cluster.apply()

    prefix = "On node 2, whether it has restarted since: "
    assert ending.kind == "held"
    assert [gap.removeprefix(prefix) for gap in ending.fields["notVerified"] if gap.startswith(prefix)] == gaps


def test_restart_of_a_controller_is_named_before_the_question_and_listed(cluster):
    cluster.show_processes()
    cluster.apply()
    cluster.start(Restart(2, None))

    ending = cluster.apply(finalize=True, confirm=lambda _: "Node 2 has restarted" in list_notices(cluster))

    assert ending.kind == "completed"
    assert any(gap.startswith("On node 2, whether it has crashed") for gap in ending.fields["notVerified"])


def test_later_release_after_a_hold_stops_the_run_even_if_another_goal_came_between(cluster):
    cluster.show_processes()
    cluster.apply()
    cluster.apply(Goal(restart_all=True), replan=True)
    cluster.start(Restart(2, "4.4"))

    assert cluster.apply().fields["accept"] == ["risk=later-release"]


def test_next_command_lacks_the_approvals_that_are_used_up(cluster):
    cluster.show_processes()
    call_at(cluster, "restarted", 2, cluster.start, Restart(2, None))
    cluster.apply()
    cluster.connection["_console"] = Console(
        CommandLine(["apply", "--accept", *ACCEPT, "--accept=data-loss=2", "--replan"], ["restart"])
    )

    assert "apply --finalize" in cluster.apply(accept=ACCEPT, replan=True).fields["goOn"].splitlines()


def test_node_that_returns_by_itself_before_a_new_plan_starts_it_is_checked_again(cluster):
    cluster.show_processes()
    cluster.apply()
    cluster.facts = stop(cluster.facts, 2)
    call_at(cluster, "plan", None, cluster.start, Restart(2, "4.4"))

    assert cluster.apply(replan=True, finalize=True).fields["accept"] == ["risk=later-release"]


@pytest.mark.extended
def test_resumed_run_names_a_done_node_that_stays_down_and_remembers_that_after_its_start(cluster):
    cluster.show_processes()
    cluster.apply(max_nodes=1)
    cluster.facts = stop(cluster.facts, 2)

    failed = cluster.apply()
    held = cluster.apply(replan=True)

    assert failed.message.startswith("Node 2 has stopped responding since its restart.")
    assert failed.fields["goOn"].endswith("--gone 2 --replan")
    assert "On node 2, its process" in " ".join(failed.fields["notVerified"])
    assert (held.kind, cluster.restarted_ids) == ("held", [2, 2, 3, 1])
    assert "On node 2, whether it has crashed" in " ".join(held.fields["notVerified"])


def test_crash_does_not_hide_the_damage_on_the_broker_that_is_restarting(cluster):
    def restart(request):
        cluster.start(Restart(2, None))
        cluster.facts = stop(cluster.facts, 3)

    def start_without_retention():
        cluster.start(Restart(3, "4.2"))
        cluster.settings[3] = {"log.retention.ms": Setting(Origin.DEFAULT, "")}

    cluster.facts = build_cluster("4.1", brokers=(1, 2, 3))
    cluster.show_processes()
    cluster.settings[3] = {"log.retention.ms": Setting(Origin.STATIC, "-1")}
    cluster.apply(max_nodes=1)
    cluster.restart = restart
    call_at(cluster, "waiting", None, start_without_retention)
    cluster.connection["_console"] = Console(CommandLine(["apply"]))

    for ending in (cluster.apply(), cluster.apply()):
        assert ending.message == "Node 2 has a new process since its verification. Also failed: node 3."
        assert [line for line in ending.fields["goOn"].splitlines() if line.startswith("apply")] == [
            "apply --accept restarted=2",
            "apply --accept restarted=2 --accept change=log.retention.ms",
        ]


@pytest.mark.extended
@pytest.mark.parametrize(("interrupts", "accept"), [(True, ACCEPT), (False, [*ACCEPT, "restarted=3"])])
def test_failure_has_each_crash_whatever_happens_while_the_last_broker_is_awaited(cluster, interrupts, accept):
    def restart(request):
        cluster.start(Restart(2, None))
        cluster.facts = stop(cluster.facts, request.node_id)

    interruption = Interruption()
    cluster.facts = build_cluster("4.1", brokers=(1, 2, 3))
    cluster.show_processes()
    cluster.apply(max_nodes=2)
    cluster.restart = restart
    call_at(cluster, "waiting", None, interruption.request if interrupts else lambda: cluster.start(Restart(3, None)))

    assert cluster.apply(interruption=interruption).fields["accept"] == accept
