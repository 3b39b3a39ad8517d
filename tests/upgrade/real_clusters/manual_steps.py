"""Takes the steps that ``apply`` leaves to an operator, with the printed commands. It waits only where they say so.

Those are snapshots, voter repairs, reassignments, the way back, and each step of a plan that ``apply`` does not take.

docs/reference/plans.md describes the JSON fields of a step.
"""

from __future__ import annotations

import shlex
import time

from kafkaproto.common.uuids import uuid_to_text
from kafkaproto.messages import AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse
from kafkaproto.messages.alter_partition_reassignments_request import ReassignablePartition, ReassignableTopic

from .apply_process import STATE_FILE
from .node import SNAPSHOT_BYTES
from .planner import can_succeed, check_downgrade_claims, run_gate
from .polling import TIMEOUT_S, eventually

_ONLY_PARTITION = 0
"""Each topic of these clusters has one partition."""


class ManualSteps:
    """An operator's own work on a cluster. The ``observer`` checks each stop of a node."""

    def __init__(self, cluster, observer):
        self._cluster = cluster
        self._observer = observer
        self._reassigned_topics = set()

    def take(self, *steps):
        """Take these steps of a plan."""
        actions = {
            "command": self._run_command,
            "restart": self._restart_nodes,
            "repair-voter": self._repair_voter,
            "reassign": self._reassign,
        }
        for step in steps:
            assert can_succeed(step), step
            assert step["kind"] in actions, step
            self._cluster.log(f"step: {step['about']}")
            if step["health"] is not None:
                self._pass_gate(step["health"])
            actions[step["kind"]](step)
            time.sleep(step["pauseSeconds"])

    def force_snapshots(self, step):
        """Take the step that forces snapshots, and undo its edit for each node's next start."""
        earlier_values = {node: node.settings.get(SNAPSHOT_BYTES) for node in self._cluster.nodes.values()}
        self.take(step)
        for node, value in earlier_values.items():
            node.change(properties={SNAPSHOT_BYTES: value})

    def go_back(self, ending):
        """Follow the way back in the last event of a run."""
        for restart in ending["goBackRestarts"]:
            node = self._cluster.nodes[restart["nodeId"]]
            if node.alive:
                self.stop(node, self._pass_gate(restart["okToStop"])["outages"])
            self._start([restart])
        (self._cluster.directory / STATE_FILE).unlink()

    def stop(self, node, outages):
        """Stop a node, which must cause exactly these outages."""
        self._cluster.log(f"stop node {node.node_id}")
        node.stop()
        self._observer.check_stopped(node.node_id, outages)

    def _pass_gate(self, command):
        report = run_gate(self._cluster, command, TIMEOUT_S)
        assert report["outcome"] == "passed", f"{command}: {report['blockers'] + report['notChecked']}"
        return report

    def _run_command(self, step):
        if step["dryRun"] is not None:
            eventually(lambda: self._cluster.shell.run(step["dryRun"]).returncode == 0, "the dry run succeeds")
        result = self._cluster.shell.run(step["command"])
        assert result.returncode == 0, result.stdout + result.stderr
        check_downgrade_claims(self._cluster, step)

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
            self.stop(node, outages)
            self._start([restart])

    def _list_expected_outages(self, step, node_id):
        """Return the outages that the step announces for a node, given where the reassigned replicas went.

        The operator chooses among the targets of a reassignment, so a plan announces the outage for each of them.
        """
        placed_elsewhere = {topic for topic in self._reassigned_topics if node_id not in self._observer.replicas[topic]}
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

    def _start(self, restarts):
        nodes = [self._apply_changes(restart) for restart in restarts]
        snapshot_offsets = [node.find_snapshot_offset() for node in nodes]
        self._cluster.launch(*nodes)
        for restart, node, previous_offset in zip(restarts, nodes, snapshot_offsets, strict=True):
            self._pass_gate(restart["health"])
            self._observer.check_recovered(node)
            if restart["waitForSnapshot"]:
                node.wait_for_snapshot(previous_offset)

    def _apply_changes(self, restart):
        """Give a stopped node the release and properties that the plan asks for, and return the node."""
        node = self._cluster.nodes[restart["nodeId"]]
        assert not node.alive, f"node {node.node_id} runs, but the plan has no okToStop for it"
        node.change_as_planned(restart)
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
        current_replicas = self._observer.replicas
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
        self._observer.replicas |= targets


def _replace_replicas(replicas, reassignment):
    """Replace each leaving replica by a target broker, as long as unused ones remain."""
    kept = [broker_id for broker_id in replicas if broker_id not in reassignment["from"]]
    spare = [broker_id for broker_id in reassignment["to"] if broker_id not in replicas]
    return kept + spare[: len(replicas) - len(kept)]
