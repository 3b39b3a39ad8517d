"""Nothing that can wait lies between a passing gate and the action that it permits."""

from unittest.mock import AsyncMock

import pytest
import trio

from kafkaproto.protocol.api_keys import ApiKey
from kafkaupgrade import Goal
from kafkaupgrade.planning.steps import Restart
from kafkaupgrade.rollout.cluster import admin_steps
from kafkaupgrade.rollout.verification import config_check
from kafkaupgrade.rollout.verification.config_settings import Origin, Setting
from tests.support.upgrade.clusters import stop
from tests.upgrade.rollout.serving_cluster import serve, virtually


@virtually
async def test_death_of_a_node_while_the_evidence_hangs_prevents_the_stop(tmp_path):
    async with serve(tmp_path) as cluster:
        simulated = cluster.simulated
        respond = simulated.handle_request

        async def hang(controller, context):
            if context.request.header.request_api_key == ApiKey.LIST_GROUPS and 3 in simulated.processes:
                await simulated.stop(3)
                await trio.sleep_forever()
            return await respond(controller, context)

        simulated.handle_request = hang
        ending = await cluster.apply()

    assert (ending.kind, cluster.restarted_ids, ending.fields["pendingNodeIds"]) == ("failed", [], [])
    assert "Down: node 3." in ending.fields["seen"]


def disturb_recordings(cluster, monkeypatch, disturb, count):
    """Call ``disturb`` after each of the first reads of a node's configs."""
    reads = []

    async def read_settings(_context, _facts, member):
        settings = cluster.settings.get(member.node_id, {})
        reads.append(member)
        if len(reads) <= count:
            disturb()
        return settings

    monkeypatch.setattr(config_check, "read_settings", read_settings)


@pytest.mark.parametrize(("count", "kind"), [(1, "held"), (100, "failed")])
def test_evidence_is_recorded_again_after_a_wait_and_all_within_one_wait(cluster, monkeypatch, count, kind):
    healthy = cluster.facts
    cluster.settings[2] = {"num.io.threads": Setting(Origin.STATIC, "16")}

    def recover(event):
        if event.kind == "waiting":
            cluster.facts = healthy
            cluster.settings[2] = {"num.io.threads": Setting(Origin.DEFAULT, "8")}

    cluster.on_event = recover
    disturb_recordings(cluster, monkeypatch, lambda: setattr(cluster, "facts", stop(healthy, 3)), count)

    assert cluster.apply(wait_s=3).kind == kind
    assert len(cluster.list_events("waiting")) <= 3


def test_restart_during_the_recording_does_not_pass_for_the_effect_of_command(cluster, monkeypatch):
    cluster.show_processes()
    cluster.restart = lambda request: None
    disturb_recordings(cluster, monkeypatch, lambda: cluster.start(Restart(2, None)), count=1)

    assert cluster.apply(Goal(restart_all=True)).fields["seen"] == ["No new process was seen: node 2."]


@pytest.mark.parametrize(("dead_ids", "restarted_ids"), [([], [2, 3, 1]), ([3], [])])
def test_gate_is_repeated_if_the_reader_of_the_events_has_stalled(cluster, dead_ids, restarted_ids):
    def stall(event):
        if event.kind == "restarting":
            trio.lowlevel.current_clock().jump(60)
            cluster.facts = stop(cluster.facts, *dead_ids)

    cluster.on_event = stall

    assert (cluster.apply().fields["pendingNodeIds"], cluster.restarted_ids) == ([], restarted_ids)


def test_death_of_a_node_during_the_dry_run_prevents_the_finalization(cluster, monkeypatch):
    def kill(*_):
        cluster.facts = stop(cluster.facts, 3)

    cluster.apply()
    monkeypatch.setattr(admin_steps, "validate_levels", AsyncMock(side_effect=kill))

    assert (cluster.apply(finalize=True).kind, cluster.steps) == ("failed", [])
