"""Sabotages one node of a real upgrade. ``apply`` must touch no further node, and its way back must work."""

from __future__ import annotations

from contextlib import contextmanager

from tests.support.releases import NEWEST_RELEASE

from .apply_process import STATE_FILE, ApplyProcess
from .data_loss import check_voided_retention
from .gates import check_blocked_by, list_restarts, names_node
from .levels import LEVEL_3_9_IV0
from .node import BROKER, COMBINED, CONTROLLER, MIN_ISR, VERSIONS
from .planner import add_connection, ask_to_stop, request_plan, request_report, run_gate
from .polling import TIMEOUT_S
from .upgrade import under_load

_OLD = "3.9"
_TARGET = NEWEST_RELEASE
_UPGRADE = ("--release-version", _TARGET, "--wait", "60")
"""The wait suffices for a node's start. A gate uses all of it on a node that does not recover."""
_SHORT_WAIT_S = 15
"""For a gate that awaits no start. It exceeds the ``--stable-for`` of a plan."""
_COMBINED_NODES = {1: COMBINED, 2: COMBINED, 3: COMBINED}
_RETENTION = "log.retention.hours"


def check_missing_plugin(cluster):
    """The run stops at a broker that lacks a class, although the topic could spare another replica."""
    cluster.boot(_OLD, {1: COMBINED, 2: BROKER, 3: BROKER})
    with _produce(cluster) as executor:
        _, sabotaged, last = list_restarts(request_plan(cluster, _TARGET))
        broker = cluster.nodes[sabotaged["nodeId"]]
        broker.change(properties={"metric.reporters": "org.example.MissingReporter"})
        ending = executor.apply(*_UPGRADE)
        _check_failure(executor, ending, done=[1], pending=[broker.node_id])
        assert "ClassNotFoundException" in broker.log()

        # A script that omits the health commands gets no further either.
        check_blocked_by(run_gate(cluster, last["okToStop"], wait_s=0), broker.node_id)
        plain_report = ask_to_stop(cluster, node_id=last["nodeId"])
        assert plain_report["outcome"] == "passed", plain_report
        assert names_node(plain_report["warnings"], broker.node_id), plain_report

        broker.change(properties={"metric.reporters": None})
        _go_back(cluster, executor, ending)
        assert run_gate(cluster, last["okToStop"], TIMEOUT_S)["outcome"] == "passed"


def check_exit_after_registration(cluster):
    """Nothing is finalized if the last broker registers and then exits, although Kafka would allow that."""
    cluster.boot(_OLD, {1: CONTROLLER, 2: BROKER})
    with _produce(cluster) as executor:
        plan = request_plan(cluster, _TARGET)
        broker = cluster.nodes[2]
        listeners = broker.settings["listeners"]
        # A broker binds its port only after it has registered.
        occupied = f"CLIENT://127.0.0.1:{cluster.network.reserve_port()}"
        broker.change(properties={"listeners": occupied, "advertised.listeners": listeners})
        ending = executor.apply(*_UPGRADE, "--finalize")
        _check_failure(executor, ending, done=[1], pending=[2])
        assert "Address already in use" in broker.log()
        assert cluster.shell.run(plan["plan"][-1]["dryRun"]).returncode == 0, "Kafka itself would not finalize"
        for report in (plan, request_plan(cluster, _TARGET)):
            (finalization,) = [step for step in report["plan"] if step["feature"] == "metadata.version"]
            check_blocked_by(run_gate(cluster, finalization["health"], _SHORT_WAIT_S), broker.node_id)

        broker.change(properties={"listeners": listeners})
        _go_back(cluster, executor, ending)
        # The cluster is healthy again, but the plan expects the new release.
        check_blocked_by(run_gate(cluster, list_restarts(plan)[-1]["health"], wait_s=0), broker.node_id)


def check_faulty_commands(cluster):
    """The run stops if COMMAND does nothing, keeps the old binaries, or drops a setting."""
    cluster.settings[_RETENTION] = "1000"
    cluster.boot(_OLD, _COMBINED_NODES)
    with _produce(cluster) as executor:

        def keep_binaries(restart):
            executor.restart(restart | {"release": None, "minimumVersion": None})

        def drop_setting(restart):
            executor.restart(restart | {"properties": {_RETENTION: None}})

        ending = executor.apply(*_UPGRADE, "--wait", str(_SHORT_WAIT_S), command=lambda _: None)
        _check_first_node_failed(executor, ending, seen="No new process")
        _go_back(cluster, executor, ending)

        ending = executor.apply(*_UPGRADE, command=keep_binaries)
        _check_first_node_failed(executor, ending, seen=_OLD)
        _go_back(cluster, executor, ending)

        ending = executor.apply(*_UPGRADE, command=drop_setting)
        _check_first_node_failed(executor, ending, seen="it was 1000, and is 168")
        assert ending["accept"] == [f"change={_RETENTION}"]
        cluster.nodes[ending["nodeId"]].change(properties={_RETENTION: "1000"})
        _go_back(cluster, executor, ending)


def check_crashes(cluster):
    """A crash within ``--stable-for`` fails its node, and a later one stops a resumed run before the next node."""
    cluster.boot(_OLD, _COMBINED_NODES)
    with _produce(cluster) as executor:

        def crash_while_watched(event):
            if event["event"] == "gate" and "stays healthy" in event["message"]:
                cluster.nodes[event["nodeId"]].kill()

        def kill_run_and_restart(restart):
            executor.process.kill()
            executor.restart(restart)

        def crash_when_done(event):
            if event["event"] == "restarted":
                cluster.nodes[event["nodeId"]].kill()

        ending = executor.apply(*_UPGRADE, "--stable-for", "10", on_event=crash_while_watched)
        _check_first_node_failed(executor, ending, seen="has stopped or restarted")
        assert not cluster.nodes[ending["nodeId"]].alive
        _go_back(cluster, executor, ending)

        node_id = executor.apply(*_UPGRADE, command=kill_run_and_restart)["nodeId"]
        ending = executor.apply(*_UPGRADE, on_event=crash_when_done)
        assert [event["pendingNodeIds"] for event in executor.list_events("resumed")] == [[node_id]]
        _check_failure(executor, ending, done=[node_id], pending=[])
        assert names_node(ending["seen"], node_id), ending
        _go_back(cluster, executor, ending)


def check_failed_disk(cluster):
    """The run stops at a node that comes back with one of its two log directories."""
    for node in cluster.define(_OLD, _COMBINED_NODES):
        directories = f"{node.folder}/disk-a,{node.folder}/disk-b"
        node.settings |= {"metadata.log.dir": str(node.data_folder), "log.dirs": directories}
    cluster.start_all()
    with _produce(cluster) as executor:
        disks = {node_id: next(node.folder.glob("disk-*/orders-0")).parent for node_id, node in cluster.nodes.items()}
        detached = cluster.directory / "detached"

        def restart_without_disk(restart):
            node = cluster.nodes[restart["nodeId"]]
            executor.manual_steps.stop(node, outages=[])
            disks[node.node_id].rename(detached)
            disks[node.node_id].touch()
            executor.restart(restart)

        ending = executor.apply(*_UPGRADE, command=restart_without_disk)
        disk = disks[ending["nodeId"]]
        _check_first_node_failed(executor, ending, seen=str(disk))
        assert cluster.nodes[ending["nodeId"]].alive
        disk.unlink()
        detached.rename(disk)
        _go_back(cluster, executor, ending)


def check_rollback_script(cluster):
    """The script of a held upgrade takes each node back to the old release, under a producer."""
    cluster.boot(_OLD, _COMBINED_NODES)

    def restart(planned):
        node = cluster.nodes[planned["nodeId"]]
        node.stop()
        node.change(planned["release"])
        cluster.launch(node)

    with _produce(cluster), ApplyProcess(cluster, add_connection(cluster, [*_UPGRADE, "--stable-for", "0"])) as run:
        *_, ending = run.iter_events(restart)
        assert ending["event"] == "held", ending
        assert run.roll_back(VERSIONS[_OLD], restart, restart_count=len(cluster.nodes)) == 0
    assert {node.release for node in cluster.nodes.values()} == {_OLD}
    assert not (cluster.directory / STATE_FILE).exists()


@contextmanager
def _produce(cluster):
    """Yield an executor while a producer writes to a topic that needs only one replica, and so blocks no stop."""
    cluster.topics.create("orders", {MIN_ISR: "1"})
    with under_load(cluster, final_roll=False) as executor:
        yield executor


def _check_failure(executor, ending, *, done, pending):
    """Check that the rollout has failed, and has run COMMAND once for each of these nodes, and for no other."""
    assert (ending["event"], ending["exitCode"]) == ("failed", 1), ending
    assert (ending["doneNodeIds"], ending["pendingNodeIds"]) == (done, pending), ending
    assert executor.list_touched_ids() == done + pending


def _check_first_node_failed(executor, ending, *, seen):
    _check_failure(executor, ending, done=[], pending=[ending["nodeId"]])
    assert any(seen in text for text in ending["seen"]), ending


def _go_back(cluster, executor, ending):
    """Follow the printed way back, after which the cluster must be healthy on the old release."""
    executor.manual_steps.go_back(ending)
    executor.events.clear()
    report = request_report(cluster, "health", "--wait", str(_SHORT_WAIT_S))
    assert report["outcome"] == "passed", report
    assert {node.release for node in cluster.nodes.values()} == {_OLD}
    assert cluster.probe.read_level("metadata.version") == LEVEL_3_9_IV0
    executor.observer.check_available("after the way back")


SABOTAGE_CHECKS = {
    "apply-missing-plugin": check_missing_plugin,
    "apply-exit-after-registration": check_exit_after_registration,
    "apply-faulty-commands": check_faulty_commands,
    "apply-crashes": check_crashes,
    "apply-failed-disk": check_failed_disk,
    "apply-rollback-script": check_rollback_script,
    "apply-voided-retention": check_voided_retention,
}
