"""Replaces controllers by new hosts as docs/guides/upgrades/voters.md says, and measures what a stale list does."""

from __future__ import annotations

import re
import shlex
from functools import partial

from javaproperties import dumps

from kafkaproto.common.uuids import uuid_to_text
from tests.support.releases import NEWEST_RELEASE

from .node import BOOTSTRAP_SERVERS, BROKER, CONTROLLER, MIN_ISR, VOTERS
from .planner import ERROR, ask_to_stop, request_report, run_planner
from .polling import TIMEOUT_S, eventually, poll
from .upgrade import under_load

_WAIT = ("--wait", str(TIMEOUT_S))
_OLD_IDS = (1, 2, 3)
_NEW_IDS = (4, 5, 6)
_BROKER_IDS = (7, 8)
_WATCH_S = 20
"""Five times the fetch timeout, after which a node looks for another leader."""
_TIME = r"(?m)^(\S+ \S+)"


def _boot(cluster):
    """Start the old controllers and the brokers. Returns the old ones with the leader last, and the new ones."""
    cluster.settings["broker.session.timeout.ms"] = "18000"
    cluster.define(
        NEWEST_RELEASE, dict.fromkeys(_OLD_IDS, CONTROLLER) | dict.fromkeys(_BROKER_IDS, BROKER), dynamic=True
    )
    # Each node's hosts file must have the new names from its start.
    for node_id in _NEW_IDS:
        cluster.add(node_id, NEWEST_RELEASE, CONTROLLER)
    new_nodes = [cluster.nodes.pop(node_id) for node_id in _NEW_IDS]
    cluster.start_all()
    cluster.topics.create("orders", {MIN_ISR: "1"})
    leader_id = cluster.probe.find_leader_id()
    return [cluster.nodes[node_id] for node_id in sorted(_OLD_IDS, key=lambda old_id: old_id == leader_id)], new_nodes


def _run_quorum_tool(cluster, arguments):
    result = cluster.shell.run_at_controllers("kafka-metadata-quorum", arguments)
    assert result.returncode == 0, result.stdout + result.stderr


def _add_voter(cluster, node):
    cluster.nodes[node.node_id] = node
    controllers = [other for other in cluster.nodes.values() if other.roles == CONTROLLER]
    node.change(properties={BOOTSTRAP_SERVERS: ",".join(other.endpoint for other in controllers)})
    cluster.start(node)
    cluster.probe.wait_until_caught_up()
    _run_quorum_tool(cluster, f"--command-config {shlex.quote(str(node.properties_file))} add-controller")


def _ask_about_departure(cluster, node):
    result = run_planner(cluster, "kafka-upgrade plan", "--gone", str(node.node_id))
    assert result.returncode == ERROR, result.stdout
    return " ".join(result.stderr.split())


def _stop_after_gate(cluster, steps, node):
    report = ask_to_stop(cluster, *_WAIT, "--require-healthy", node_id=node.node_id)
    assert report["outcome"] == "passed", report
    steps.stop(node, outages=())


def _remove(cluster, steps, node):
    voters = cluster.probe.read_metadata().quorum.voters
    (directory_id,) = [uuid_to_text(voter.directory_id) for voter in voters if voter.replica_id == node.node_id]
    _stop_after_gate(cluster, steps, node)
    cluster.destroy(node.node_id)
    ids = f"--controller-id {node.node_id} --controller-directory-id={directory_id}"
    _run_quorum_tool(cluster, f"remove-controller {ids} --unregister")


def _read_logs(nodes):
    """Return the log of each process that these nodes have had."""
    return [path.read_text() for node in nodes for path in node.folder.glob("node*.log")]


def _list_unrequested_fencings(cluster, controllers):
    """Return the time and the broker epoch of each session that has ended before its process began to shut down."""
    stop_times = {}
    for log in _read_logs(cluster.list_running(BROKER)):
        if stop := re.search(_TIME + r".* Beginning controlled shutdown", log):
            stop_times[re.search(r"registered broker \d+ with broker epoch (\d+)", log)[1]] = stop[1]
    assert stop_times, "no log shows a restart"
    fencings = re.findall(_TIME + r".* Fencing broker \d+ at epoch (\d+)", "".join(_read_logs(controllers)))
    return [(time, epoch) for time, epoch in fencings if epoch not in stop_times or time < stop_times[epoch]]


def check_replacement(cluster):
    """All three controllers are replaced and unregistered, and no broker is fenced except by its own restart."""
    old_nodes, new_nodes = _boot(cluster)
    correction_count = 0
    with under_load(cluster, final_roll=False) as executor:
        steps = executor.manual_steps
        for old, new in zip(old_nodes, new_nodes, strict=True):
            _add_voter(cluster, new)
            advice = _ask_about_departure(cluster, old)
            if BOOTSTRAP_SERVERS in advice:
                correction_count += 1
                servers = advice.partition(f"{BOOTSTRAP_SERVERS}=")[2].split()[0]
                for broker in cluster.list_running(BROKER):
                    _stop_after_gate(cluster, steps, broker)
                    broker.change(properties={BOOTSTRAP_SERVERS: servers})
                    cluster.start(broker)
                assert BOOTSTRAP_SERVERS not in _ask_about_departure(cluster, old)
            _remove(cluster, steps, old)
        assert request_report(cluster, "check")["readiness"] == "ready"
        executor.restart_each_node()

    assert correction_count >= 1
    assert set(cluster.probe.read_metadata().loaded.image.registrations) == set(_NEW_IDS)
    assert _list_unrequested_fencings(cluster, [*old_nodes, *new_nodes]) == []


def check_replacement_with_old_list(cluster):
    """The last old controller cannot be stopped, until ``apply`` has restarted the brokers with corrected files."""
    old_nodes, new_nodes = _boot(cluster)
    *followers, leader = old_nodes
    with under_load(cluster, final_roll=False) as executor:
        for node in new_nodes:
            _add_voter(cluster, node)
        for node in followers:
            _remove(cluster, executor.manual_steps, node)
        assert cluster.probe.find_leader_id() == leader.node_id

        broker_source = ("--bootstrap-server", cluster.broker_addresses)
        for source in ((), broker_source):
            report = ask_to_stop(cluster, "--require-healthy", *source, node_id=leader.node_id)
            (blocker,) = report["blockers"]
            assert blocker.startswith(f"Nodes 7, 8: {BOOTSTRAP_SERVERS} names only controller {leader.node_id}")
            assert all(node.endpoint in blocker for node in new_nodes), blocker
        assert request_report(cluster, "check")["readiness"] == "needs a decision"
        assert request_report(cluster, "plan", "--restart-all")["readiness"] == "not ready"
        assert request_report(cluster, "health")["outcome"] == "passed"

        files = []
        for broker in cluster.list_running(BROKER):
            broker.change(properties={BOOTSTRAP_SERVERS: ",".join(node.endpoint for node in new_nodes)})
            broker.properties_file.write_text(dumps(broker.settings))
            files += ["--server-properties", str(broker.properties_file)]
        executor.complete("--restart-all", *files)
        assert executor.list_touched_ids()[:2] == list(_BROKER_IDS)
        assert not any("risk=" in value for event in executor.events for value in event.get("accept") or ())
    assert _list_unrequested_fencings(cluster, [*old_nodes, *new_nodes]) == []


def check_leader_search(cluster, *, release):
    """The gate blocks for exactly the nodes that do not find the next leader, and ``check`` then names the config."""
    cluster.boot(release, dict.fromkeys(_OLD_IDS, CONTROLLER), dynamic=True)
    leader = cluster.nodes[cluster.probe.find_leader_id()]
    all_voters = ",".join(node.voter for node in cluster.nodes.values())
    observer = cluster.add(4, release, CONTROLLER)
    lost_observer = cluster.add(5, release, CONTROLLER, {BOOTSTRAP_SERVERS: leader.endpoint})
    cluster.start(observer, lost_observer)
    # An IP address stands for a service name, since no registration has it either.
    service = cluster.nodes[min(set(_OLD_IDS) - {leader.node_id})].bootstrap
    settings_by_id = {
        11: {BOOTSTRAP_SERVERS: leader.endpoint, VOTERS: all_voters},
        12: {BOOTSTRAP_SERVERS: None, VOTERS: leader.voter},
        13: {BOOTSTRAP_SERVERS: lost_observer.endpoint},
        14: {BOOTSTRAP_SERVERS: None, VOTERS: all_voters},
        15: {BOOTSTRAP_SERVERS: observer.endpoint},
        16: {BOOTSTRAP_SERVERS: service},
    }
    for node_id, settings in settings_by_id.items():
        broker = cluster.add(node_id, release, BROKER)
        broker.change(properties=settings)
        cluster.start(broker)
    assert request_report(cluster, "health", *_WAIT)["outcome"] == "passed"

    report = ask_to_stop(cluster, node_id=leader.node_id)
    lost_ids = {5, 11, 12, 13}
    assert {text.partition(":")[0] for text in report["blockers"]} == {"Nodes 5, 11", "Node 12", "Node 13"}, report
    assert [text.partition(":")[0] for text in report["warnings"]] == ["Node 16"], report

    def list_fetching():
        quorum = eventually(cluster.probe.find_quorum, "there is a leader")
        return set(filter(quorum.is_fetching, cluster.nodes))

    leader.stop()
    finding_ids = cluster.nodes.keys() - lost_ids - {leader.node_id}
    eventually(lambda: list_fetching() >= finding_ids, "the other nodes find the next leader")
    assert not poll(lambda: list_fetching() & lost_ids, _WATCH_S), "a node has found the leader"
    advice = " ".join(request_report(cluster, "check")["warnings"])
    assert f"brokers 11, 12, 13 is running, it may not find the leader: set {BOOTSTRAP_SERVERS}=" in advice


REPLACEMENT_CHECKS = {
    "replace-controllers": check_replacement,
    "replace-controllers-old-list": check_replacement_with_old_list,
    "replace-leader-search-3.9": partial(check_leader_search, release="3.9"),
    "replace-leader-search-4.4": partial(check_leader_search, release="4.4"),
}
