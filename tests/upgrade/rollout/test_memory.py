"""No change of options, interruption or full disk makes a rollout forget its hold, or what it may have changed."""

from dataclasses import replace
from pathlib import Path

import pytest
import trio

from kafkaproto.client.errors import AdminError, ClientError, GuardError
from kafkaproto.protocol.addresses import Address
from kafkaupgrade import Goal, Interruption, RolloutError
from kafkaupgrade.planning.steps import Restart
from kafkaupgrade.rollout.cluster import admin_steps
from kafkaupgrade.rollout.state import state_file
from kafkaupgrade.rollout.state.journal import Journal, TransitionError
from kafkaupgrade.rollout.state.records import RolloutStage, State
from kafkaupgrade.rollout.verification.config_settings import Origin, Setting
from tests.support.upgrade.clusters import build_cluster, stop, with_topic_configs

RESTART_ALL = Goal(restart_all=True)
DYNAMIC_QUORUM = Goal(release_version="4.2", dynamic_quorum=True)


def list_rollback(ending):
    return [(restart["nodeId"], restart["release"]) for restart in ending.fields["goBackRestarts"]]


def interrupt_before_hold(cluster):
    interruption = Interruption()
    cluster.on_event = lambda event: (event.kind, event.node_id) == ("restarted", 1) and interruption.request()
    assert cluster.apply(interruption=interruption).kind == "interrupted"
    cluster.on_event = lambda event: None


@pytest.mark.extended
@pytest.mark.parametrize("finalize", [False, True])
def test_another_goal_keeps_the_hold_and_the_nodes_to_roll_back(cluster, finalize):
    interrupt_before_hold(cluster)

    ending = cluster.apply(DYNAMIC_QUORUM, replan=True, finalize=finalize)

    assert (ending.kind, cluster.steps) == ("held", [])
    assert ending.sections[0].items[0].text == "Restarted for another goal, or not verified: nodes 2, 3, 1."
    assert list_rollback(ending) == [(1, "4.1"), (3, "4.1"), (2, "4.1")]


@pytest.mark.extended
@pytest.mark.parametrize(("detour", "restart_count"), [(RESTART_ALL, 6), ("4.1", 3)])
def test_a_goal_that_completes_in_between_keeps_them_too(cluster, detour, restart_count):
    cluster.show_processes()
    interrupt_before_hold(cluster)

    completion = cluster.apply(detour, replan=True)
    assert (completion.kind, len(list_rollback(completion))) == ("completed", 3)
    assert Path(f"{cluster.state_file}.rollback.sh").exists()
    ending = cluster.apply(finalize=True)

    assert (ending.kind, len(cluster.requests)) == ("held", restart_count)
    assert list_rollback(ending) == [(1, "4.1"), (3, "4.1"), (2, "4.1")]
    assert cluster.apply(finalize=True).kind == "completed"
    assert list(cluster.state_file.parent.iterdir()) == []


def test_a_replaced_goal_that_has_restarted_nothing_is_forgotten(cluster):
    cluster.facts = replace(build_cluster("4.2"), levels=cluster.facts.levels)
    cluster.show_processes()
    cluster.apply()

    with pytest.raises(RolloutError, match="pass another --state-file"):
        cluster.apply(RESTART_ALL)
    assert cluster.apply(RESTART_ALL, replan=True).kind == "completed"
    assert not cluster.state_file.exists()


@pytest.mark.extended
def test_a_rollback_ends_at_a_replaced_goal_that_was_finalized_by_hand(cluster):
    cluster.apply()
    cluster.facts = replace(cluster.facts, levels=build_cluster("4.2").levels)

    assert list_rollback(cluster.apply("4.4", replan=True)) == [(1, "4.2"), (3, "4.2"), (2, "4.2")]


def test_there_is_no_rollback_if_all_restarts_belong_to_a_goal_that_was_finalized_by_hand(cluster):
    cluster.apply()
    cluster.facts = replace(cluster.facts, levels=build_cluster("4.2").levels)
    cluster.on_event = lambda event: event.kind == "gate" and setattr(cluster, "facts", stop(cluster.facts, 3))

    assert cluster.apply("4.4", replan=True).fields["goBack"].startswith("Kafka 4.1 cannot run")


def test_a_node_that_was_never_started_is_neither_rolled_back_nor_awaited(cluster):
    cluster.facts = stop(build_cluster("4.1", brokers=(4, 5, 6)), 4, 5)
    cluster.restart = lambda request: 1 / 0

    ending = cluster.apply()

    assert (ending.fields["pendingNodeIds"], list_rollback(ending)) == ([4], [(4, "4.1")])
    del cluster.restart
    assert cluster.apply().kind == "held"
    assert cluster.restarted_ids[:3] == [4, 4, 5]
    assert cluster.list_events("waiting") == []


def test_a_command_that_cannot_be_started_has_changed_no_node(cluster, tmp_path):
    program = tmp_path / "restart"
    program.write_text("#!/no/such/interpreter\n")
    program.chmod(0o700)

    ending = cluster.apply(command=[program])

    assert ending.message == "COMMAND could not be started for node 2."
    assert (ending.fields["pendingNodeIds"], list_rollback(ending)) == ([], [])
    assert cluster.apply().kind == "held"


@pytest.fixture
def cluster_with_step(cluster):
    cluster.facts = with_topic_configs(build_cluster("3.9", brokers=(1, 2, 3)), a={"segment.bytes": "100"})
    return cluster


def test_a_step_that_is_interrupted_before_its_response_stays_on_record(cluster_with_step, monkeypatch):
    cluster = cluster_with_step
    interruption = Interruption()

    async def take_step(*arguments):
        await cluster._take_step(*arguments)
        interruption.request()
        await trio.sleep_forever()

    monkeypatch.setattr(admin_steps, "take_step", take_step)
    interrupted = cluster.apply(accept=["edit=segment.bytes"], interruption=interruption)

    for ending in (interrupted, cluster.apply()):
        assert "may be in effect:\nFix the configs of topic a." in ending.fields["goBack"]


@pytest.mark.parametrize(
    ("error", "is_listed"),
    [
        (ClientError("no response"), True),
        (GuardError("it is running"), False),
        (AdminError("IncrementalAlterConfigs", 29, "denied", Address("c1", 9093)), False),
    ],
)
def test_a_failed_step_stays_on_record_unless_it_was_rejected(cluster_with_step, monkeypatch, error, is_listed):
    async def take_step(*_):
        raise error

    monkeypatch.setattr(admin_steps, "take_step", take_step)

    assert ("Fix the configs" in cluster_with_step.apply(accept=["edit=segment.bytes"]).fields["goBack"]) == is_listed


@pytest.fixture
def fill_disk(monkeypatch):
    def write(*_):
        raise OSError(28, "No space left on device")

    def fill():
        monkeypatch.setattr(state_file, "write_atomically", write)
        monkeypatch.setattr("kafkaupgrade.rollout.endings.rollback_script.write_atomically", write)

    return fill


def test_a_full_disk_does_not_hide_the_failure_of_command(cluster, fill_disk):
    def restart(request):
        fill_disk()
        raise OSError("no route")

    cluster.restart = restart
    ending = cluster.apply()

    assert "no route" in ending.fields["seen"][0]
    assert "state.json cannot be written: No space" in ending.fields["seen"][-1]
    assert ending.fields["goBackScript"] in ending.fields["goBack"]


@pytest.mark.parametrize("loses_config", [False, True])
def test_a_full_disk_lets_the_verification_finish_and_stops_before_the_next_node(cluster, fill_disk, loses_config):
    def restart(request):
        fill_disk()
        cluster.start(Restart(2, "4.2"))
        if loses_config:
            cluster.settings[2] = {"log.retention.ms": Setting(Origin.DEFAULT, "")}

    cluster.settings[2] = {"log.retention.ms": Setting(Origin.STATIC, "-1")}
    cluster.restart = restart
    ending = cluster.apply()

    assert (ending.kind, cluster.restarted_ids) == ("failed", [2])
    assert ending.fields["accept"] == (["change=log.retention.ms"] if loses_config else [])
    assert sum("No space" in reason for reason in ending.fields["seen"]) == 1


def test_a_restart_that_cannot_be_recorded_does_not_begin(cluster, fill_disk):
    cluster.on_event = lambda event: event.kind == "gate" and fill_disk()

    ending = cluster.apply()

    assert (ending.kind, cluster.requests, list_rollback(ending)) == ("failed", [], [])


def test_no_transition_passes_a_hold_that_is_owed():
    journal = Journal(State(stage=RolloutStage.OWES_HOLD), Path("unused"))

    with pytest.raises(TransitionError):
        journal.begin_step("Finalize the features.", "finalization")
