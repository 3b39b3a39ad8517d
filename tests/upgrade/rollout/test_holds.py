"""A run ends before each irreversible or manual step."""

from dataclasses import replace

import pytest
import trio

from kafkaproto.kraft.metadata.features import MIGRATION
from kafkaupgrade import Goal
from kafkaupgrade.planning.transitions import change_log
from tests.support.upgrade.clusters import build_cluster, stop

MIGRATION_EDITS = "edit=zookeeper.connect,zookeeper.metadata.migration.enable"
SNAPSHOT_EDIT = "edit=metadata.log.max.record.bytes.between.snapshots"


@pytest.mark.extended
def test_finalize_holds_after_a_restart_and_passes_in_the_next_run(cluster):
    held = cluster.apply(finalize=True)

    assert (held.kind, held.exit_code, held.fields["hold"]) == ("held", 0, "finalization")
    assert cluster.steps == []
    assert "--finalize" in held.fields["goOn"]
    assert [(entry["nodeId"], entry["release"]) for entry in held.fields["goBackRestarts"]] == [
        (1, "4.1"),
        (3, "4.1"),
        (2, "4.1"),
    ]
    assert cluster.apply().kind == "held"
    assert cluster.apply(finalize=True, command=[]).kind == "completed"
    assert cluster.restarted_ids == [2, 3, 1]
    assert not cluster.state_file.exists()


def test_the_finalization_follows_the_stated_time_of_health(cluster):
    cluster.apply()
    times = {}
    cluster.on_event = lambda event: times.setdefault(event.kind, trio.current_time())

    cluster.apply(finalize=True, stable_for_s=20)

    assert times["step"] - times["gate"] >= 20


def test_a_node_that_died_during_the_hold_prevents_the_finalization(cluster):
    cluster.apply()
    cluster.facts = stop(cluster.facts, 3)

    result = cluster.apply(finalize=True)

    assert (result.kind, result.node_id, cluster.steps) == ("failed", 3, [])
    assert [entry["nodeId"] for entry in result.fields["goBackRestarts"]] == [3, 1, 2]


def test_no_way_back_is_offered_after_the_finalization(cluster):
    cluster.apply()

    def crash_after_step(event):
        if cluster.steps:
            cluster.facts = stop(cluster.facts, 3)

    cluster.on_event = crash_after_step
    result = cluster.apply(finalize=True)

    assert result.kind == "failed"
    assert "is finalized" in result.fields["goBack"]
    assert result.fields["goBackRestarts"] == []


@pytest.mark.extended
def test_brokers_that_started_under_an_old_controller_restart_once_more_before_the_hold(cluster):
    cluster.facts = build_cluster("3.7", brokers=(1, 2, 3), dynamic=False)
    cluster.show_processes()

    assert cluster.apply().kind == "held"
    assert cluster.restarted_ids == [2, 3, 1, 2, 3]


def begin_migration(cluster):
    cluster.facts = change_log(build_cluster("3.9", dynamic=False), migration_state=MIGRATION)
    cluster.show_processes()
    assert cluster.apply(accept=[MIGRATION_EDITS]).fields["hold"] == "migration"
    assert cluster.requests == []


@pytest.mark.extended
def test_finalize_passes_all_restarts_of_a_migration_but_not_the_next_hold(cluster):
    def restart(request):
        cluster.start(request.planned)
        if request.node_id == 1:
            cluster.facts = change_log(cluster.facts, migration_state=0)

    begin_migration(cluster)
    cluster.restart = restart

    assert cluster.apply(finalize=True).fields["hold"] == "finalization"
    assert [request.release for request in cluster.requests] == 3 * ["keep"] + 3 * ["4.2.2"]


def test_nothing_is_installed_if_the_migration_has_not_ended(cluster):
    begin_migration(cluster)

    assert cluster.apply(finalize=True).kind == "failed"
    assert [request.release for request in cluster.requests] == 3 * ["keep"]


def test_snapshots_are_awaited_until_confirmed_although_no_plan_shows_them_any_more(cluster):
    facts = replace(build_cluster("3.9", dynamic=False), levels={"metadata.version": 4})
    cluster.facts = change_log(facts, has_legacy_level=True)
    assert cluster.apply(accept=[SNAPSHOT_EDIT]).fields["hold"] == "minimum-level"

    manual = cluster.apply(finalize=True, confirm_snapshots=True)
    assert (manual.kind, manual.exit_code, manual.fields["waitForSnapshot"]) == ("manual", 4, [1, 2, 3])

    cluster.facts = change_log(cluster.facts, has_legacy_level=False, begins_with_snapshot=True)
    assert cluster.apply().kind == "manual"
    assert cluster.apply(replan=True, accept=["incomplete"]).kind == "manual"
    assert cluster.requests == []
    assert cluster.apply(confirm_snapshots=True).fields["hold"] == "finalization"


def test_a_failed_disk_is_a_manual_step_that_stores_no_approval(cluster):
    facts = build_cluster(brokers=(4,))
    cluster.facts = facts.with_brokers(replace(facts.brokers[4], failed_directories=("/data/2",)))

    result = cluster.apply()

    assert result.kind == "manual"
    assert "/data/2" in result.fields["goOn"]
    assert not cluster.state_file.exists()


def test_the_pause_of_a_step_follows_its_last_restart(cluster):
    cluster.facts = build_cluster(dynamic=False)
    times = {}
    cluster.on_event = lambda event: times.update({event.kind: trio.current_time()})

    cluster.apply(Goal(release_version="4.2", dynamic_quorum=True))

    assert times["restarting"] < 10 <= times["held"] - times["restarting"]


def test_the_pause_of_a_step_is_kept_if_its_last_node_returns_by_itself(cluster):
    def restart(request):
        for node_id in (4, 5):
            cluster.start(replace(request.planned, node_id=node_id))

    cluster.facts = stop(build_cluster("4.2", voters=(1, 2, 3, 4, 5), dynamic=False), 4, 5)
    cluster.restart = restart

    cluster.apply(Goal(release_version="4.2", dynamic_quorum=True))

    assert cluster.restarted_ids == [4]
    assert [event.message for event in cluster.list_events("waiting")] == ["The plan pauses for 10 s."]
