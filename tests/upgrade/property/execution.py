"""Executes a plan on a simulated cluster as an operator would, and asserts after each action that nothing broke.

docs/reference/plans.md describes the JSON fields of a step.
"""

from __future__ import annotations

import random
import re
import shlex
from collections import Counter
from collections.abc import Collection

from kafkaproto import messages
from kafkaproto.client import AdminClient
from kafkaproto.client.quorum_info import RaftEndpoint
from kafkaproto.common.constants import UpgradeType
from kafkaproto.common.uuids import uuid_from_text
from kafkaproto.messages.alter_partition_reassignments_request import ReassignablePartition, ReassignableTopic
from kafkaproto.messages.update_features_request import FeatureUpdateKey
from kafkaproto.protocol.error_fields import errors_of
from tests.support.mocks.controller_harness import Peer
from tests.upgrade.property.gates import parse_gate, run_gate
from tests.upgrade.property.membership import list_visible_voters, read_membership, verify_removals
from tests.upgrade.property.observer import (
    QUORUM_OUTAGE,
    Observation,
    iter_partitions,
    list_unsupported_levels,
    observe,
)
from tests.upgrade.property.reports import Json, group_restarts, inspect
from tests.upgrade.property.simulation import SimulatedCluster, build_controller_listener
from tests.upgrade.property.specs import Condition
from tests.upgrade.property.stops import Stop
from tests.upgrade.property.tools import run_command
from tests.upgrade.property.twins import choose_worst_targets, describe_healthy_twin

_VALIDATE_ONLY_VERSION = 1
"""The first version of UpdateFeatures that has ``validate_only``."""


class _OutdatedPlanError(Exception):
    """A gate is blocked, after a started node has revealed a voter list that the plan could not read."""


class VoterListConflictError(AssertionError):
    """A gate is blocked because the voters' own lists disagree. A plan does not foresee that for each later leader."""


class PlanExecution:
    """Executes the steps of one plan, and adds the kinds of steps and outages that occur to ``counts``."""

    def __init__(self, cluster: SimulatedCluster, rng: random.Random, counts: Counter[str]) -> None:
        self._cluster = cluster
        self._rng = rng
        self._counts = counts
        self._new_replicas: dict[tuple[str, int], int] = {}
        """The first broker that a reassignment added to each partition, by topic and index."""
        self.started_ids: list[int] = []
        """The nodes that were down."""
        self.stopped_ids: list[int] = []
        self.majority_losses = 0
        self._visible_voters = list_visible_voters(cluster)

    async def run(self, steps: list[Json]) -> Json | None:
        """Execute the steps. Return the one at which the plan says that it cannot continue, if any."""
        actions = {
            "command": self._run_command,
            "restart": self._restart_nodes,
            "repair-voter": self.repair_voter,
            "reassign": self.reassign,
        }
        for number, step in enumerate(steps, 1):
            # In a plan, "done" means that the step can succeed after the earlier ones.
            if not step["done"]:
                return step
            if step["kind"] == "command" and self._needs_new_plan(step):
                return step
            try:
                assert step["wayBack"] or step["health"], "an irreversible step has no gate"
                if step["health"] is not None:
                    await self._pass_gate(step, f"{step['health']} --stable-for 0")
                before = await observe(self._cluster)
                members = read_membership(self._cluster)
                await actions[step["kind"]](step)
                await self._verify_health(before)
                verify_removals(self._cluster, before=members)
            except _OutdatedPlanError:
                return step
            except AssertionError as error:
                error.add_note(f"in step {number}: {step['command'] or step['about']}")
                raise
        return None

    def _needs_new_plan(self, step: Json) -> bool:
        is_unverified = step["safe"] is None
        return is_unverified and self._has_revealed_voter()

    def _has_revealed_voter(self) -> bool:
        """Whether a started voter lists a stopped one that no other voter listed."""
        cluster = self._cluster
        return bool(list_visible_voters(cluster) - self._visible_voters - cluster.processes.keys())

    def _has_revealed_short_list(self, gate_output: str) -> bool:
        """Whether the gate reports the incomplete voter list of a node that was down."""
        cluster = self._cluster
        voters = list_visible_voters(cluster) - cluster.spec.gone
        short_ids = [node_id for node_id in self.started_ids if voters - set(cluster.nodes[node_id].voter_list)]
        return _names_voter_list(gate_output, short_ids)

    async def _verify_health(self, before: Observation) -> None:
        """Check that a step left no new outage, no unsupported level, and no unrequested dynamic quorum."""
        outages = (await observe(self._cluster)).find_new_outages(before)
        assert not outages, f"lasting outages: {outages}"
        assert not list_unsupported_levels(self._cluster), list_unsupported_levels(self._cluster)
        spec = self._cluster.spec
        is_converted = self._cluster.image.quorum.kraft_version > 0 and not spec.is_dynamic
        assert spec.dynamic_quorum or not is_converted, "the static quorum was converted unasked"

    async def _run_command(self, step: Json) -> None:
        """Validate the step's updates under every possible leader, then run its command under a random one."""
        cluster = self._cluster
        command = step["command"]
        self._counts[f"step: {_name_command(command)}"] += 1
        candidates = cluster.list_candidates()
        assert candidates, "there is no leader"
        if step["updates"]:
            for node_id in candidates:
                await cluster.elect(node_id)
                await self._validate_updates(step["updates"])
        await cluster.elect(self._rng.choice(candidates))
        if step["dryRun"] is not None:
            code, output = await run_command(step["dryRun"])
            assert code == 0, f"the dry run failed under leader {cluster.raft.leader_id}: {output}"
        code, output = await run_command(command)
        assert code == 0, f"the command failed under leader {cluster.raft.leader_id}: {output}"

    async def _validate_updates(self, updates: list[Json]) -> None:
        keys = [
            FeatureUpdateKey(
                feature=update["feature"], max_version_level=update["level"], upgrade_type=UpgradeType.UPGRADE
            )
            for update in updates
        ]
        request = messages.UpdateFeaturesRequest(feature_updates=keys, validate_only=True)
        leader = self._cluster.leader
        response = await Peer(leader).send(messages.UpdateFeaturesResponse, request, version=_VALIDATE_ONLY_VERSION)
        assert not errors_of(response), f"leader {leader.node_id} rejects the update: {response}"
        self._counts["check: finalization under a leader"] += 1

    async def _restart_nodes(self, step: Json) -> None:
        self._counts["step: restart"] += 1
        for restarts in group_restarts(step):
            for restart in restarts:
                await self._restart_node(step, restart)
            for restart in restarts:
                await self._pass_gate(step, restart["health"])

    async def _restart_node(self, step: Json, restart: Json) -> None:
        cluster = self._cluster
        node_id = restart["nodeId"]
        assert node_id not in cluster.spec.gone, f"node {node_id} is gone, but is to be started"
        is_reported_down = restart["okToStop"] is None
        if is_reported_down:
            assert node_id not in cluster.processes, f"node {node_id} runs, but is taken for down"
            self._counts["node: started"] += 1
            self.started_ids.append(node_id)
        else:
            # A broker that is not fenced yet may only be paused.
            may_run = node_id in cluster.processes or cluster.nodes[node_id].condition is Condition.JUST_KILLED
            assert may_run, f"node {node_id} is down, but is taken for running"
            await self._stop_node(step, restart)
        if restart["properties"]:
            self._counts["node: given another voter list"] += 1
        cluster.install(node_id, restart["release"], restart["dropVoters"], restart["properties"])
        await cluster.start(node_id)
        assert not list_unsupported_levels(cluster), list_unsupported_levels(cluster)

    async def _pass_gate(self, step: Json, command_line: str) -> None:
        """Run a gate, which must pass if its step is safe. One round suffices, because the cluster settles first."""
        cluster = self._cluster
        options = parse_gate(command_line)
        assert options.wait > 0, f"a gate does not wait: {command_line}"
        single_round = f"{command_line} --wait 0"
        await cluster.settle()
        result = await run_gate(single_round)
        if cluster.has_lag and not result.passed:
            # Lag lasts until the plan waits for it.
            self._counts["node: waited for"] += 1
            await cluster.end_lag()
            result = await run_gate(single_round)
        if not result.passed and (self._has_revealed_voter() or self._has_revealed_short_list(result.output)):
            raise _OutdatedPlanError
        if not result.passed and step["safe"] is None and _names_voter_list(result.output, cluster.spec.voters):
            raise VoterListConflictError(result.output)
        assert result.passed or step["safe"] is False, f"a gate would wait forever:\n{result.output}"
        verdict = "passed" if result.passed else "overridden in a step that is not safe"
        self._counts[f"gate: {options.command} {verdict}"] += 1

    async def _stop_node(self, step: Json, restart: Json) -> None:
        """Stop a node once that is permitted, and compare the outages with those announced."""
        cluster = self._cluster
        node_id = restart["nodeId"]
        await self._pass_gate(step, restart["okToStop"])
        if node_id not in cluster.processes:
            # The node was killed just before the plan was made, so it only needs to be started.
            self.started_ids.append(node_id)
            return

        before = await observe(cluster)
        facts = await inspect(cluster)
        # The plan may call an outage unavoidable only if a healthy copy of the cluster, its twin, has it too.
        twin = describe_healthy_twin(cluster, node_id, self.started_ids)
        twin = choose_worst_targets(twin, node_id, self._new_replicas)
        stop = Stop(cluster, node_id)
        await stop.perform(before)
        assert not (step["safe"] and any(stop.hazards.values())), f"a safe step stops {node_id} despite {stop.hazards}"
        await stop.verify_announcement(step["outages"], "the plan", twin)
        await stop.verify_check_stop_prediction(facts)
        self._record_stop(stop)

    def _record_stop(self, stop: Stop) -> None:
        self.stopped_ids.append(stop.node_id)
        self._counts["node: restarted"] += 1
        self._counts.update(f"announced outage: {kind}" for kind in {outage.kind for outage in stop.new_outages})
        if QUORUM_OUTAGE in stop.new_outages:
            self.majority_losses += 1

    async def repair_voter(self, step: Json) -> None:
        cluster = self._cluster
        repair = step["repair"]
        self._counts["step: repair a voter"] += 1
        node_id = repair["nodeId"]
        listener = build_controller_listener(cluster.nodes[node_id])
        assert cluster.leader is not None, "there is no leader"
        async with AdminClient(bootstrap_controllers=cluster.list_addresses("controller")) as admin:
            await admin.remove_raft_voter(node_id, uuid_from_text(repair["oldDirectoryId"]))
            assert (await observe(cluster)).commits, "the majority was lost during the repair"
            endpoints = [RaftEndpoint(listener.name, *listener.listen)]
            await admin.add_raft_voter(node_id, uuid_from_text(repair["newDirectoryId"]), endpoints)
        assert node_id in cluster.list_candidates(), f"node {node_id} still does not vote"

    def _draw_new_assignments(self, reassignment: Json) -> list[ReassignableTopic]:
        """Replace the leaving replicas by random target brokers, and remember the choices in ``_new_replicas``."""
        leaving = frozenset(reassignment["from"])
        topics = []
        for topic, partition in iter_partitions(self._cluster.image):
            if leaving.isdisjoint(partition.replicas):
                continue
            assert topic in reassignment["topics"], f"{topic} is not named"
            kept = [replica for replica in partition.replicas if replica not in leaving]
            free = [broker_id for broker_id in reassignment["to"] if broker_id not in kept]
            added = self._rng.sample(free, min(len(free), len(partition.replicas) - len(kept)))
            if added:
                self._new_replicas[topic, partition.partition_id] = added[0]
            moved = ReassignablePartition(partition_index=partition.partition_id, replicas=kept + added)
            topics.append(ReassignableTopic(name=topic, partitions=[moved]))
        return topics

    async def reassign(self, step: Json) -> None:
        """Move all replicas off the step's brokers, and wait for the reassignment to complete."""
        cluster = self._cluster
        reassignment = step["reassignment"]
        self._counts["step: reassign"] += 1
        leaving = frozenset(reassignment["from"])
        assert cluster.leader is not None, "there is no leader"
        topics = self._draw_new_assignments(reassignment)
        request = messages.AlterPartitionReassignmentsRequest(topics=topics)
        response = await Peer(cluster.leader).send(messages.AlterPartitionReassignmentsResponse, request)
        assert not errors_of(response), f"the reassignment is rejected: {response}"
        await cluster.settle()
        if not leaving.isdisjoint(read_membership(cluster).replicas):
            await cluster.end_lag()
        assert leaving.isdisjoint(read_membership(cluster).replicas), "the reassignment never completes"


def _name_command(command: str) -> str:
    """Return the tool and its subcommand, under which the step is counted."""
    tool, *arguments = shlex.split(command)
    verbs = {"upgrade", "unregister", "unregister-controller", "decommission-controller", "remove-controller"}
    return " ".join([tool, *(argument for argument in arguments if argument in verbs)])


def _names_voter_list(gate_output: str, node_ids: Collection[int]) -> bool:
    """Whether the gate reports an incomplete voter list of one of these nodes."""
    named = re.findall(r"of nodes? ([\d, ]+) lacks voter", " ".join(gate_output.split()))
    return any(int(node_id) in node_ids for names in named for node_id in names.split(","))
