"""Executes the steps of a plan literally. It waits only where the plan says so.

The executor stops, installs and launches a node. Only the plan's gates, its ``okToStop`` and ``health`` commands, find
out whether the node has recovered. The observer waits only before and after the plan, and while a node is stopped.

docs/upgrading.md describes the JSON fields of a step.
"""

from __future__ import annotations

import shlex
import time

from kafkaproto.messages import AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse
from kafkaproto.messages.alter_partition_reassignments_request import ReassignablePartition, ReassignableTopic
from kafkaproto.uuids import uuid_to_text
from mockcontroller.real_kafka.distribution import parse_version

from .node import VERSIONS, VOTERS
from .outages import list_topics
from .planner import ask_to_stop, can_succeed, request_report, run_gate
from .polling import TIMEOUT_S, eventually

_ONLY_PARTITION = 0
"""Each topic of these clusters has one partition."""


class GateError(AssertionError):
    """A gate of the plan did not pass, which ends the execution."""

    def __init__(self, command, report):
        super().__init__(f"{command} is {report['outcome']}: {report['blockers'] + report['notChecked']}")
        self.command = command
        self.report = report


class Executor:
    """Applies a plan to a cluster, and has the ``observer`` check each stop of a node."""

    def __init__(self, cluster, observer):
        self._cluster = cluster
        self.observer = observer
        self.gate_wait_s = TIMEOUT_S
        """How long each gate of a plan may wait."""
        self._reassigned_topics = set()

    def execute_plan(self, report):
        """Execute each step, and check that only the announced outages occur. Raises `GateError`."""
        actions = {
            "command": self._run_command,
            "restart": self._restart_nodes,
            "repair-voter": self._repair_voter,
            "reassign": self._reassign,
        }
        self.observer.check_present(report["outages"])
        for step in report["plan"]:
            assert can_succeed(step), step
            assert step["kind"] in actions, step
            self._cluster.log(f"step: {step['about']}")
            if step["health"] is not None:
                self._pass_gate(step["health"])
            actions[step["kind"]](step)
            time.sleep(step["pauseSeconds"])
        self.observer.check_available("after the last step", excused=list_topics(report["outages"]))

    def restart_each_node(self, release=None, properties=()):
        """Perform a rolling restart outside a plan, guarded by ``ok-to-stop`` and ``health``."""
        for node in self._cluster.nodes.values():
            options = ["--wait", str(TIMEOUT_S), "--require-healthy", "--accept-unavoidable"]
            report = ask_to_stop(self._cluster, *options, node_id=node.node_id)
            assert report["outcome"] == "passed", report
            self._stop(node, report["outages"])
            self.start_node(node, release, properties)

    def start_node(self, node, release=None, properties=()):
        """Launch a stopped node outside a plan, and let ``health`` wait for it."""
        node.change(release, properties)
        self._cluster.launch(node)
        report = request_report(self._cluster, "health", "--wait", str(TIMEOUT_S), "--expect-nodes", str(node.node_id))
        assert report["outcome"] == "passed", report
        self.observer.check_recovered(node)

    def _pass_gate(self, command):
        report = run_gate(self._cluster, command, self.gate_wait_s)
        if report["outcome"] != "passed":
            raise GateError(command, report)

    def _run_command(self, step):
        if step["dryRun"] is not None:
            eventually(lambda: self._cluster.shell.run(step["dryRun"]).returncode == 0, "the dry run succeeds")
        result = self._cluster.shell.run(step["command"])
        assert result.returncode == 0, result.stdout + result.stderr
        if step["feature"] == "metadata.version" and step["to"] > step["from"]:
            self._check_downgrade(step)

    def _check_downgrade(self, step):
        """Compare the step's claims about a downgrade with Kafka's dry run."""
        downgrade = self._cluster.shell.run_features(f"downgrade --feature metadata.version={step['from']} --dry-run")
        is_rejected = downgrade.returncode != 0
        metadata_version_effect, *_ = step["effects"]
        is_announced = "cannot be downgraded" in metadata_version_effect
        assert is_rejected == is_announced, downgrade.stdout
        if is_rejected:
            assert not step["wayBack"], "the step is called reversible"

    def _restart_nodes(self, step):
        """Start the nodes that are down together, then restart the running ones in turn."""
        assert step["restarts"], step
        # Only a running node has an ok-to-stop command.
        down = [restart for restart in step["restarts"] if restart["okToStop"] is None]
        running = [restart for restart in step["restarts"] if restart["okToStop"] is not None]
        self._start(down)
        for restart in running:
            node = self._cluster.nodes[restart["nodeId"]]
            outages = self._list_expected_outages(step, node.node_id)
            self._run_ok_to_stop(restart["okToStop"], outages, step)
            self._stop(node, outages)
            self._start([restart])

    def _list_expected_outages(self, step, node_id):
        """Return the outages that the step announces for a node, given where the reassigned replicas went.

        The operator chooses among the targets of a reassignment, so a plan announces the outage for each of them.
        """
        placed_elsewhere = {topic for topic in self._reassigned_topics if node_id not in self.observer.replicas[topic]}
        outages = []
        for outage in step["outages"]:
            topics = [topic for topic in outage["topics"] if topic not in placed_elsewhere]
            still_applies = outage["kind"] == "quorum" or bool(topics)
            if outage["nodeId"] == node_id and still_applies:
                outages.append(outage | {"topics": topics})
        return outages

    def _run_ok_to_stop(self, command, outages, step):
        if all(outage["unavoidable"] for outage in outages):
            self._pass_gate(command)
            return
        # With an avoidable outage, ok-to-stop never passes. The operator decides to stop the node regardless.
        assert step["safe"] is False, step
        assert run_gate(self._cluster, command, wait_s=0)["outcome"] == "blocked"

    def _stop(self, node, outages):
        self._cluster.log(f"stop node {node.node_id}")
        node.stop()
        self.observer.check_stopped(node.node_id, outages)

    def _start(self, restarts):
        nodes = [self._apply_changes(restart) for restart in restarts]
        snapshot_offsets = [node.find_snapshot_offset() for node in nodes]
        self._cluster.launch(*nodes)
        for restart, node, previous_offset in zip(restarts, nodes, snapshot_offsets, strict=True):
            self._pass_gate(restart["health"])
            self.observer.check_recovered(node)
            if restart["waitForSnapshot"]:
                node.wait_for_snapshot(previous_offset)

    def _apply_changes(self, restart):
        """Give a stopped node the release and properties that the plan asks for, and return the node."""
        node = self._cluster.nodes[restart["nodeId"]]
        assert not node.alive, f"node {node.node_id} runs, but the plan has no okToStop for it"
        node.change(restart["release"], restart["properties"])
        if restart["dropVoters"]:
            node.settings[VOTERS] = _drop_voters(node.settings[VOTERS], restart["dropVoters"])
        if restart["minimumVersion"]:
            assert parse_version(VERSIONS[node.release]) >= parse_version(restart["minimumVersion"])
        return node

    def _repair_voter(self, step):
        cluster = self._cluster
        repair = step["repair"]
        node = cluster.nodes[repair["nodeId"]]
        for instruction in step["instructions"]:
            result = cluster.shell.run(f"cd {shlex.quote(str(node.folder))} && {instruction}")
            assert result.returncode == 0, result.stdout + result.stderr
        voters = {
            voter.replica_id: uuid_to_text(voter.directory_id) for voter in cluster.probe.read_metadata().quorum.voters
        }
        assert voters[node.node_id] == repair["newDirectoryId"]

    def _reassign(self, step):
        cluster = self._cluster
        reassignment = step["reassignment"]
        self._reassigned_topics.update(reassignment["topics"])
        current_replicas = self.observer.replicas
        targets = {topic: _replace_replicas(current_replicas[topic], reassignment) for topic in reassignment["topics"]}
        topics = [
            ReassignableTopic(
                name=topic, partitions=[ReassignablePartition(partition_index=_ONLY_PARTITION, replicas=replicas)]
            )
            for topic, replicas in targets.items()
        ]
        request = AlterPartitionReassignmentsRequest(topics=topics)
        response = cluster.probe.send_to_leader(request, AlterPartitionReassignmentsResponse)
        assert not response.error_code, response
        assert not any(topic.partitions[_ONLY_PARTITION].error_code for topic in response.responses), response

        def is_complete():
            current = cluster.probe.read_partitions()
            return all(list(current[topic].replicas) == replicas for topic, replicas in targets.items())

        eventually(is_complete, f"the replicas are {targets}")
        self.observer.replicas |= targets


def _drop_voters(voter_list, dropped_ids):
    """Return a value of controller.quorum.voters without these ids."""
    kept = []
    for entry in voter_list.split(","):
        voter_id, _, _address = entry.partition("@")
        if int(voter_id) not in dropped_ids:
            kept.append(entry)
    return ",".join(kept)


def _replace_replicas(replicas, reassignment):
    """Replace each leaving replica by a target broker, as long as unused ones remain."""
    kept = [broker_id for broker_id in replicas if broker_id not in reassignment["from"]]
    spare = [broker_id for broker_id in reassignment["to"] if broker_id not in replicas]
    return kept + spare[: len(replicas) - len(kept)]
