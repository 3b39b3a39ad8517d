"""Starts that go wrong on real nodes: dynamic configs that do not fit the file, and a log recovery that takes long."""

from __future__ import annotations

import os
from contextlib import contextmanager
from functools import partial

from .apply_process import ApplyProcess
from .gates import check_blocked_by, list_restarts
from .node import BROKER, COMBINED, CONTROLLER
from .planner import add_connection, ask_to_stop, request_plan, request_report, run_gate
from .polling import TIMEOUT_S, eventually
from .upgrade import under_load

_RULE = "dynamic_configs_survive_start"
_LOSS = "dynamic configs"
_ALL_BROKERS = "--entity-type brokers --entity-default"
_RETENTION_MS = "123456789000"
_DEFAULT_RETENTION_MS = "604800000"
_IO_THREADS = "num.io.threads"
_SNAPSHOT_INTERVAL = "metadata.log.max.snapshot.interval.ms"


def _set_in_steps(cluster, steps, entity=_ALL_BROKERS):
    """Set dynamic configs one after the other, since Kafka accepts only small steps."""
    for setting in steps:
        cluster.shell.alter_configs(entity, setting)


def _store_retention(cluster):
    """Give the topic ``archive`` a retention that only a cluster-wide dynamic config provides."""
    cluster.shell.alter_configs(_ALL_BROKERS, f"log.retention.ms={_RETENTION_MS}")
    cluster.topics.create("archive")
    eventually(lambda: _read_retentions(cluster) == {_RETENTION_MS}, "the brokers apply the retention")


def _read_retentions(cluster):
    return set(cluster.topics.read_config("archive", "retention.ms").values())


def _plan_restart(cluster, *options):
    return request_report(cluster, "plan", "--restart-all", *options)


def _list_edits(report):
    return {restart["nodeId"]: restart["properties"] for restart in list_restarts(report)}


def _list_decisions(report):
    return report["warnings"] if report["readiness"] == "needs a decision" else []


def _get_status(report):
    (status,) = [rule["status"] for rule in report["rules"] if rule["name"] == _RULE]
    return status


def check_thread_count_jump(release, cluster):
    """The plan edits the file of a node whose threads were doubled twice. Otherwise, ``apply`` names the cause."""
    cluster.boot(release, {1: COMBINED})
    _store_retention(cluster)
    _set_in_steps(cluster, [f"{_IO_THREADS}=4"])
    assert _list_edits(_plan_restart(cluster)) == {1: {}}

    _set_in_steps(cluster, [f"{_IO_THREADS}=8"])
    for source in ([], ["--bootstrap-server", cluster.broker_addresses]):
        assert _list_edits(_plan_restart(cluster, *source)) == {1: {_IO_THREADS: "8"}}
    assert any(_LOSS in text for text in ask_to_stop(cluster, node_id=1)["warnings"])

    with under_load(cluster, final_roll=False) as executor:
        executor.complete("--restart-all")
        assert _read_retentions(cluster) == {_RETENTION_MS}
        assert _get_status(_plan_restart(cluster)) == "passed"

        def restart_with_old_file(restart):
            executor.restart(restart | {"properties": {_IO_THREADS: "2"}})

        ending = executor.apply("--restart-all", command=restart_with_old_file)
        assert ending["event"] == "failed", ending
        assert f"{_IO_THREADS}=8 is more than twice the 2" in ending["seen"][0], ending
        assert _read_retentions(cluster) == {_DEFAULT_RETENTION_MS}
        cluster.restart(1, changes={_IO_THREADS: "8"})
        assert _read_retentions(cluster) == {_RETENTION_MS}


def check_snapshot(cluster):
    """From 4.1 on, a broker that has a snapshot of the value only gets a warning. A controller needs the edit."""
    cluster.settings[_SNAPSHOT_INTERVAL] = "3000"
    cluster.boot("4.1", {1: CONTROLLER, 2: BROKER})
    _store_retention(cluster)
    _set_in_steps(cluster, [f"{_IO_THREADS}=4", f"{_IO_THREADS}=8"])

    edits = {1: {_IO_THREADS: "8"}, 2: {}}
    eventually(lambda: _list_edits(_plan_restart(cluster)) == edits, "the broker must have a snapshot")
    assert any("snapshot" in text and _LOSS in text for text in _plan_restart(cluster)["warnings"])
    with under_load(cluster, final_roll=False) as executor:
        executor.complete("--restart-all")
    assert cluster.nodes[2].settings[_IO_THREADS] == "2"
    assert _read_retentions(cluster) == {_RETENTION_MS}


def check_snapshot_of_older_release(cluster):
    """An upgraded broker also loads a snapshot that it wrote before 4.1, although a plain restart would not."""
    cluster.settings[_SNAPSHOT_INTERVAL] = "3000"
    cluster.boot("3.9", {1: COMBINED})
    # The log then has several leader epochs.
    cluster.restart(1)
    _store_retention(cluster)
    _set_in_steps(cluster, [f"{_IO_THREADS}=4", f"{_IO_THREADS}=8"])

    eventually(lambda: _list_edits(request_plan(cluster, "4.4")) == {1: {}}, "the broker must have a snapshot")
    assert _list_edits(_plan_restart(cluster)) == {1: {_IO_THREADS: "8"}}
    cluster.restart(1)
    assert _read_retentions(cluster) == {_DEFAULT_RETENTION_MS}
    cluster.restart(1, release="4.4")
    assert _read_retentions(cluster) == {_RETENTION_MS}


def check_already_dropped(cluster):
    """The edit also repairs a controller that has never accepted the brokers' threads, which is no loss."""
    cluster.boot("3.9", {1: CONTROLLER, 2: BROKER}, settings={2: {_IO_THREADS: "4"}})
    _set_in_steps(cluster, [f"{_IO_THREADS}=8"])
    _store_retention(cluster)

    assert _list_edits(_plan_restart(cluster)) == {1: {_IO_THREADS: "8"}, 2: {}}
    with under_load(cluster, final_roll=False) as executor:
        executor.complete("--restart-all")


def check_stale_snapshot(cluster):
    """A broker drops its configs after two steps away from the size in its snapshot, although that is its file's."""
    cluster.settings[_SNAPSHOT_INTERVAL] = "2000"
    cluster.boot("4.4", {1: COMBINED})
    node = cluster.nodes[1]
    _store_retention(cluster)
    _set_in_steps(cluster, ["num.replica.fetchers=2", "num.replica.fetchers=4"])
    eventually(lambda: _list_edits(_plan_restart(cluster)) == {1: {}}, "the broker must have a snapshot")
    cluster.restart(1, changes={_SNAPSHOT_INTERVAL: None})
    snapshot_offset = node.find_snapshot_offset()

    _set_in_steps(cluster, ["num.replica.fetchers=2", "num.replica.fetchers=1", "log.retention.ms=-1"])
    assert any("changed in several steps" in text for text in _list_decisions(_plan_restart(cluster)))
    cluster.restart(1, changes={_SNAPSHOT_INTERVAL: "2000"})
    assert _read_retentions(cluster) != {"-1"}

    node.wait_for_snapshot(snapshot_offset)
    eventually(lambda: "several steps" not in str(_plan_restart(cluster)["warnings"]), "the interval has passed")
    cluster.restart(1)
    assert _read_retentions(cluster) == {"-1"}
    assert _plan_restart(cluster)["ready"]


def check_unapplied_retention(cluster):
    """The plan asks before its edit lets a broker apply a short retention that it had dropped."""
    cluster.boot("3.9", {1: COMBINED})
    cluster.topics.create("archive")
    _set_in_steps(cluster, [f"{_IO_THREADS}=4", f"{_IO_THREADS}=8", "log.retention.ms=7200000"])
    # A broker describes this double in another form.
    _set_in_steps(cluster, ["log.cleaner.io.max.bytes.per.second=52428800"])
    eventually(lambda: _plan_restart(cluster)["ready"], "the broker applies them")

    cluster.restart(1)
    assert any("log.retention.ms=7200000" in text for text in _list_decisions(_plan_restart(cluster)))
    assert "risk=dynamic_configs_are_in_effect" in _apply(cluster)["accept"]
    cluster.restart(1, changes={_IO_THREADS: "8"})
    assert _read_retentions(cluster) == {"7200000"}
    assert _plan_restart(cluster)["ready"]


def check_other_pools(release, cluster):
    """Each kind of pool makes a broker drop its configs by itself, and the plan's edits together prevent that."""
    steps_by_name = {
        "num.replica.fetchers": (2, 3),
        "background.threads": (5, 4),
        "log.cleaner.threads": (2, 3),
        "listener.name.client.num.network.threads": (2, 3),
        "remote.log.reader.threads": (20, 21),
    }
    cluster.settings["log.cleaner.dedupe.buffer.size"] = "8388608"
    cluster.boot(release, {1: COMBINED})
    _store_retention(cluster)
    for position in (0, 1):
        _set_in_steps(cluster, [",".join(f"{name}={steps[position]}" for name, steps in steps_by_name.items())])
    fix = {name: str(steps[-1]) for name, steps in steps_by_name.items()}
    assert _list_edits(_plan_restart(cluster)) == {1: fix}

    for name, size in fix.items():
        cluster.restart(1, changes=fix | {name: None})
        assert _read_retentions(cluster) == {_DEFAULT_RETENTION_MS}, name
        assert _list_edits(_plan_restart(cluster)) == {1: {name: size}}
    cluster.restart(1, changes=fix)
    assert _read_retentions(cluster) == {_RETENTION_MS}


def check_follower_pool(cluster):
    """From 4.2 on, any dynamic remote config fails in a file that sizes the follower pool by its former name."""
    cluster.settings["remote.log.manager.thread.pool.size"] = "10"
    cluster.boot("4.1", {1: COMBINED})
    _store_retention(cluster)
    _set_in_steps(cluster, ["remote.fetch.max.wait.ms=600"])
    fix = {"remote.log.manager.follower.thread.pool.size": "10"}
    assert _list_edits(_plan_restart(cluster)) == {1: {}}
    assert _list_edits(request_plan(cluster, "4.4")) == {1: fix}

    cluster.restart(1, release="4.4")
    assert _read_retentions(cluster) == {_DEFAULT_RETENTION_MS}
    cluster.restart(1, changes=fix)
    assert _read_retentions(cluster) == {_RETENTION_MS}


def check_listener_override(cluster):
    """A listener's dynamic config fails together with any limit of all listeners. Only the operator can repair that."""
    override = "listener.name.client.ssl.client.auth"
    cluster.boot("3.9", {1: COMBINED})
    _store_retention(cluster)
    own = "--entity-type brokers --entity-name 1"
    _set_in_steps(cluster, [f"max.connections=1000,log.retention.ms={_RETENTION_MS}", f"{override}=requested"], own)
    cluster.shell.run_at_brokers("kafka-configs", f"--alter {_ALL_BROKERS} --delete-config log.retention.ms")
    report = _plan_restart(cluster)
    assert _get_status(report) == "failed"
    assert not list_restarts(report)

    cluster.restart(1)
    assert _read_retentions(cluster) == {_DEFAULT_RETENTION_MS}
    cluster.restart(1, changes={override: "requested"})
    assert _read_retentions(cluster) == {_RETENTION_MS}
    assert _get_status(_plan_restart(cluster)) == "passed"


@contextmanager
def _stall_recovery(cluster, node):
    """Start a killed broker whose log recovery waits for a file. The file is back for any later start."""
    node.kill()
    cluster.probe.wait_until_down(node.node_id)
    checkpoint = node.data_folder / "orders-0" / "leader-epoch-checkpoint"
    original = checkpoint.rename(node.folder / checkpoint.name)
    os.mkfifo(checkpoint)
    cluster.launch(node)
    # Opening the pipe returns once the broker has opened it too. The broker then waits for its content.
    with checkpoint.open("wb", buffering=0) as pipe:
        content = original.read_bytes()
        original.replace(checkpoint)
        yield partial(_finish_recovery, pipe, content)


def _finish_recovery(pipe, content):
    pipe.write(content)
    pipe.close()


def check_recovering_broker(roles, cluster):
    """Neither a gate nor ``apply`` stops a broker during its log recovery, unless the operator accepts that."""
    cluster.boot("3.9", roles)
    cluster.topics.create("orders")
    node = cluster.nodes[2]
    with _stall_recovery(cluster, node) as finish_recovery:
        report = _plan_restart(cluster)
        assert any("may be recovering" in text for text in report["warnings"]), report["warnings"]
        restart = list_restarts(report)[0]
        check_blocked_by(run_gate(cluster, restart["okToStop"], wait_s=0), node.node_id)
        check_blocked_by(ask_to_stop(cluster, "--bootstrap-server", cluster.broker_addresses, node_id=2), node.node_id)
        assert run_gate(cluster, f"{restart['okToStop']} --accept-recovering", TIMEOUT_S)["outcome"] == "passed"
        assert "recovering=2" in _apply(cluster)["accept"]
        finish_recovery()
        node.wait_until_ready()
    cluster.probe.wait_until_in_sync()
    assert ask_to_stop(cluster, "--wait", str(TIMEOUT_S), node_id=2)["outcome"] == "passed"

    with _stall_recovery(cluster, node):
        accepted = [f"--accept={value}" for value in _apply(cluster)["accept"]]
        assert _apply(cluster, *accepted)["event"] == "completed"
    assert cluster.topics.find_lost_records() == {}


def _apply(cluster, *options):
    """Run ``apply --restart-all`` with exactly these options, and return its last event."""

    def restart(request):
        node = cluster.nodes[request["nodeId"]]
        # A broker does not shut down before its recovery has ended.
        if b"Kafka Server started" in node.log_file.read_bytes():
            node.stop()
        else:
            node.kill()
        cluster.launch(node)

    arguments = ["--restart-all", "--wait", str(TIMEOUT_S), "--stable-for", "0", *options]
    with ApplyProcess(cluster, add_connection(cluster, arguments)) as process:
        *_, ending = process.iter_events(restart)
    return ending


START_CHECKS = {
    "start-thread-jump-3.7": partial(check_thread_count_jump, "3.7"),
    "start-thread-jump-4.1": partial(check_thread_count_jump, "4.1"),
    "start-snapshot": check_snapshot,
    "start-older-snapshot": check_snapshot_of_older_release,
    "start-already-dropped": check_already_dropped,
    "start-stale-snapshot": check_stale_snapshot,
    "start-unapplied-retention": check_unapplied_retention,
    "start-other-pools-4.0": partial(check_other_pools, "4.0"),
    "start-other-pools-4.4": partial(check_other_pools, "4.4"),
    "start-follower-pool": check_follower_pool,
    "start-listener-override": check_listener_override,
    "start-recovering-broker": partial(check_recovering_broker, {1: COMBINED, 2: BROKER}),
    "start-recovering-combined": partial(check_recovering_broker, {1: COMBINED, 2: COMBINED, 3: COMBINED}),
}
