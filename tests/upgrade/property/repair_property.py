"""The property that ``apply`` never fails on a damaged cluster whose plan it has approved, if nothing else breaks."""

from __future__ import annotations

import random
import re
from collections import Counter
from dataclasses import replace
from functools import partial

from kafkaupgrade import Event, EventKind
from kafkaupgrade.rollout.state.state_file import read_state
from mockcontroller.controller.controller import Controller
from tests.upgrade.property.convergence_property import deny_log
from tests.upgrade.property.execution import PlanExecution
from tests.upgrade.property.generator import generate_cluster
from tests.upgrade.property.membership import read_membership, verify_removals
from tests.upgrade.property.reports import build_goal, to_json
from tests.upgrade.property.rollouts import Rollout, asks_for_review, open_rollout
from tests.upgrade.property.specs import ClusterSpec, Condition
from tests.upgrade.property.startup import simulate

_ADMIN_CHANCE = 0.25
_MAX_MANUAL_STEPS = 6
_MAX_NODES = 6
"""Further nodes add little but time."""


def generate_damaged_cluster(rng: random.Random) -> ClusterSpec:
    while True:
        spec = generate_cluster(rng)
        if not spec.is_healthy and len(spec.nodes) <= _MAX_NODES:
            return spec


async def verify_repairs(spec: ClusterSpec, rng: random.Random, counts: Counter[str]) -> None:
    """Apply a plan, and take the manual steps that it asks for."""
    stopped_ids = spec.list_ids_in(Condition.DOWN, Condition.JUST_KILLED)
    # Only a broker shows the partitions to an admin.
    has_broker = any(node.is_broker and node.node_id not in stopped_ids for node in spec.nodes)
    is_admin = has_broker and rng.random() < _ADMIN_CHANCE
    async with simulate(replace(spec, through_broker=spec.through_broker or is_admin)) as cluster:
        if is_admin and spec.gone:
            # A lagging broker still lists a gone one as unfenced, so without the log --gone is rejected.
            await cluster.end_lag()
        members = read_membership(cluster)
        async with open_rollout(cluster, build_goal(cluster), rng) as rollout:
            if is_admin:
                rollout.hosts.respond = deny_log
            user = "an admin" if is_admin else "a super user"
            rollout.log(f"{user} applies the plan")
            lagging_ids = {*cluster.raft.lagging, *cluster.raft.broker_state.lagging}
            rollout.listeners.append(partial(_end_awaited_lag, rollout, lagging_ids))
            ending = await _advance_with_manual_steps(rollout, rng, counts)
            if (
                is_admin
                and ending.kind is EventKind.MANUAL
                and "as a user with CLUSTER_ACTION" in ending.fields["goOn"]
            ):
                counts["an admin: hands a decommissioning over to a super user"] += 1
                rollout.hosts.respond = Controller.answer
                rollout.set_options(replan=True)
                ending = await _advance_with_manual_steps(rollout, rng, counts)
            if dead_ids := _list_unforeseen_voters(ending):
                counts["a voter list that was not read names a dead voter"] += 1
                assert dead_ids.isdisjoint(cluster.processes), "a running node is said to be down"
                cluster.spec = replace(cluster.spec, gone=spec.gone | dead_ids)
                rollout.goal = build_goal(cluster)
                rollout.set_options(replan=True)
                ending = await _advance_with_manual_steps(rollout, rng, counts)
            if _needs_longer_voter_lists(spec, ending):
                counts["a new leader with another voter list needs a new plan"] += 1
                rollout.set_options(replan=True)
                ending = await _advance_with_manual_steps(rollout, rng, counts)
            if is_admin and _needs_further_restart(rollout, ending):
                counts["an admin: a started controller of an unread release needs a new plan"] += 1
                rollout.set_options(replan=True)
                ending = await _advance_with_manual_steps(rollout, rng, counts)
            if is_admin and _names_hidden_registration(rollout, ending):
                counts["an admin: Kafka's dry run names a stale registration"] += 1
                return
            if is_admin and _names_hidden_broker(rollout, ending):
                counts["an admin: stops at a dead broker that Kafka 3.9 did not list"] += 1
                return
            assert ending.kind is not EventKind.FAILED, "the run stopped without a failure"
            if ending.kind is EventKind.REFUSED:
                assert not rollout.state_file.exists(), "an approved plan was refused"
                plan = next(event.plan for event in reversed(rollout.events) if event.plan is not None)
                assert any(step["safe"] is False for step in to_json(plan)["plan"]), "a safe plan was refused"
            verify_removals(cluster, before=members)
            counts["step: review a plan that has grown"] += sum(map(asks_for_review, rollout.events))
            counts[f"{user}: {ending.kind}"] += 1


async def _advance_with_manual_steps(rollout: Rollout, rng: random.Random, counts: Counter[str]) -> Event:
    """Return the first ending that is not a manual step with complete instructions."""
    execution = PlanExecution(rollout.hosts.cluster, rng, counts)
    actions = {"repair-voter": execution.repair_voter, "reassign": execution.reassign}
    for _ in range(_MAX_MANUAL_STEPS):
        ending = await rollout.advance()
        if ending.kind is not EventKind.MANUAL:
            return ending
        step = ending.fields["step"]
        if step["kind"] not in actions:
            return ending
        await actions[step["kind"]](step)
        rollout.set_options(replan="--replan" in ending.fields["goOn"])
    raise AssertionError("the manual steps do not end")


def _list_unforeseen_voters(ending: Event) -> set[int]:
    """Return the nodes that a failure asks the operator to start or to declare gone."""
    match = re.match(r"The approved plan did not count (.*?) among the voters", ending.fields.get("goOn") or "")
    return set(map(int, re.findall(r"\d+", match[1]))) if match else set()


def _needs_longer_voter_lists(spec: ClusterSpec, ending: Event) -> bool:
    """Return whether the run stops at edits that no plan foresees, since each completes lists by the present leader."""
    lists = {frozenset(node.voter_list) for node in spec.nodes if node.node_id in spec.voters}
    reasons = [reason for reason in ending.fields.get("seen", ()) if reason.startswith("Not approved:")]
    return len(lists) > 1 and any("controller.quorum.voters" in reason for reason in reasons)


def _needs_further_restart(rollout: Rollout, ending: Event) -> bool:
    """Return whether the run stops at an unapproved restart, after it has started a node that it cannot read."""
    if not any(reason.startswith("Not approved: Restart") for reason in ending.fields["seen"]):
        return False
    approval = read_state(rollout.state_file).approval
    return not approval.down_ids.isdisjoint(approval.tolerances.unseen_nodes)


def _names_hidden_registration(rollout: Rollout, ending: Event) -> bool:
    """Return whether Kafka rejects a level for a stale or marked registration, which only the log shows."""
    cluster = rollout.hosts.cluster
    stale_ids = cluster.image.registrations.keys() - cluster.processes.keys()
    stale_ids.update(cluster.spec.list_ids_in(Condition.MARKED))
    reasons = " ".join(reason for reason in ending.fields["seen"] if reason.startswith("Kafka rejects the dry run"))
    return any(f"controller {node_id} " in reasons for node_id in stale_ids)


def _names_hidden_broker(rollout: Rollout, ending: Event) -> bool:
    """Return whether a gate has found a broker down that the first plan could not see."""
    cluster = rollout.hosts.cluster
    listed_ids = rollout.events[0].plan.situation.facts.brokers.keys()
    hidden_ids = cluster.image.brokers.keys() - listed_ids - cluster.processes.keys() - cluster.spec.gone
    reasons = [reason for reason in ending.fields["seen"] if reason.startswith("Down:")]
    return not hidden_ids.isdisjoint(map(int, re.findall(r"\d+", " ".join(reasons))))


def _end_awaited_lag(rollout: Rollout, lagging_ids: set[int], event: Event) -> None:
    """Let the cluster's initial lag last until a run waits."""
    raft = rollout.hosts.cluster.raft
    if event.kind is EventKind.WAITING:
        raft.broker_state.lagging -= lagging_ids
        for node_id in lagging_ids.intersection(raft.lagging):
            raft.stop_lagging(node_id)
        lagging_ids.clear()
