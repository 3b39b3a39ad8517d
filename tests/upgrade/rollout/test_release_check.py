"""A run does not wait for a new process to change its release."""

from dataclasses import replace

import pytest
import trio

from kafkaupgrade.planning.steps import Restart


@pytest.mark.parametrize(
    ("release", "shows_processes", "command_waits"), [("4.1", True, False), ("4.3", False, False), ("4.1", False, True)]
)
def test_new_process_with_an_older_release_fails_after_30_seconds(cluster, release, shows_processes, command_waits):
    times = {}
    if shows_processes:
        cluster.show_processes()
    cluster.restart = lambda request: cluster.start(replace(request.planned, release=release))
    cluster.on_event = lambda event: times.setdefault(event.kind, trio.current_time())

    ending = cluster.apply("4.4", wait_s=600, command_waits=command_waits)

    assert ending.message == "COMMAND has not installed the release on node 2."
    assert 30 <= times["failed"] - times["restarting"] <= 32
    del cluster.restart
    assert (cluster.apply("4.4").kind, cluster.restarted_ids) == ("held", [2, 2, 3, 1])


@pytest.mark.parametrize(("is_new", "delay_s"), [(False, 60), (True, 20)])
def test_old_process_or_a_brief_start_of_the_old_release_is_awaited(cluster, is_new, delay_s):
    cluster.show_processes()
    cluster.restart = lambda request: is_new and cluster.start(Restart(2, "4.1"))
    cluster.on_event = lambda event: event.fields.get("elapsedSeconds") == delay_s and cluster.start(Restart(2, "4.2"))

    assert cluster.apply(wait_s=600, max_nodes=1).kind == "paused"
