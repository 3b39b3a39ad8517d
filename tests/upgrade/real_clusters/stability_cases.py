"""Ends the processes of verified brokers, within a run and during its hold."""

from __future__ import annotations

import os
import signal

from tests.support.releases import NEWEST_RELEASE

from .levels import LEVEL_3_9_IV0
from .node import BROKER, CONTROLLER, MIN_ISR
from .upgrade import under_load

_UPGRADE = ("--release-version", NEWEST_RELEASE)
_FINALIZE = (*_UPGRADE, "--finalize")


def check_crash_after_done(cluster):
    """A broker that is killed after its "Done" and started again stops the run. One that is only paused does not."""
    _boot(cluster)
    with under_load(cluster, final_roll=False) as executor:

        def crash(event):
            if (event["event"], event["nodeId"]) == ("restarted", 2):
                cluster.nodes[2].kill()
                cluster.launch(cluster.nodes[2])

        for _ in range(2):
            ending = executor.apply(*_UPGRADE, on_event=crash)
            assert (ending["event"], ending["accept"]) == ("failed", ["restarted=2"]), ending
            assert ending["message"].startswith("Node 2 has"), ending
            assert executor.list_touched_ids() == [1, 2]

        paused = []

        def pause_until_fenced(event):
            if event["event"] == "restarted":
                paused.append(cluster.nodes[3].pid)
                os.kill(paused[0], signal.SIGSTOP)
            elif paused and event["message"] == "Down: node 3.":
                cluster.probe.wait_until_down(3)
                os.kill(paused.pop(), signal.SIGCONT)

        ending = executor.apply(*_UPGRADE, "--accept=restarted=2", on_event=pause_until_fenced)
        assert (ending["event"], paused) == ("held", []), ending


def check_crash_in_hold(cluster):
    """The crash of a leader needs an acceptance. That of a broker which leads nothing is listed as not verified."""
    _boot(cluster)
    with under_load(cluster, final_roll=False) as executor:
        leader, follower = _hold(cluster, executor)
        for node in (follower, leader):
            node.kill()
            cluster.probe.wait_until_down(node.node_id)
            cluster.start(node)
            cluster.probe.wait_until_in_sync()

        ending = executor.apply(*_FINALIZE)
        assert (ending["event"], ending["accept"]) == ("failed", [f"restarted={leader.node_id}"]), ending
        assert cluster.probe.read_level("metadata.version") == LEVEL_3_9_IV0

        ending = executor.apply(*_FINALIZE, "--accept", *ending["accept"])
        assert ending["event"] == "completed", ending
        assert f"On node {follower.node_id}, whether it has crashed" in " ".join(ending["notVerified"]), ending


def check_restart_in_hold(cluster):
    """A controlled restart is only named, also if snapshots cover its records."""
    cluster.settings["metadata.log.max.snapshot.interval.ms"] = "2000"
    _boot(cluster)
    with under_load(cluster, final_roll=False) as executor:
        leader, _ = _hold(cluster, executor)
        held = executor.events[-1]
        cluster.restart(leader.node_id)

        ending = executor.apply(*_FINALIZE)
        assert (ending["event"], ending["notVerified"]) == ("completed", held["notVerified"]), ending
        notices = [event["message"] for event in executor.list_events("notice") if event["nodeId"] == leader.node_id]
        assert any("shows a controlled shutdown" in notice for notice in notices), notices


def _boot(cluster):
    cluster.settings["auto.leader.rebalance.enable"] = "false"
    cluster.boot("3.9", {1: CONTROLLER, 2: BROKER, 3: BROKER})
    cluster.topics.create("orders", {MIN_ISR: "1"})


def _hold(cluster, executor):
    """Upgrade up to the hold, and return the broker that leads the only partition, and the other."""
    ending = executor.apply(*_UPGRADE)
    assert ending["event"] == "held", ending
    leader_id = cluster.probe.read_partitions()["orders"].leader
    return sorted(cluster.list_running(BROKER), key=lambda node: node.node_id != leader_id)


STABILITY_CHECKS = {
    "apply-crash-after-done": check_crash_after_done,
    "apply-crash-in-hold": check_crash_in_hold,
    "apply-restart-in-hold": check_restart_in_hold,
}
