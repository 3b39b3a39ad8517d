"""The property that a plan has only the effects that it announces, and completes the upgrade.

docs/reference/plans.md describes the JSON of a plan. ``counts`` tallies the situations that a run has covered.
"""

from __future__ import annotations

import random
from collections import Counter
from dataclasses import replace
from enum import StrEnum

from kafkaupgrade import Assessment, check_cluster, plan_upgrade, render_text
from tests.upgrade.property.execution import PlanExecution, VoterListConflictError
from tests.upgrade.property.membership import find_only_copies
from tests.upgrade.property.observer import Observation, has_target_level, observe
from tests.upgrade.property.orders import count_necessary_losses
from tests.upgrade.property.reports import Json, build_goal, inspect, read_outages, to_json
from tests.upgrade.property.simulation import SimulatedCluster
from tests.upgrade.property.specs import ClusterSpec
from tests.upgrade.property.startup import simulate
from tests.upgrade.property.stops import assert_announced

_UNKNOWN_NODE_STATE = "the state"
"""The words by which an entry of ``notChecked`` says that the planner cannot tell whether a node runs."""


class Ending(StrEnum):
    """The valid reasons for the execution of a plan to end."""

    COMPLETED = "completed"
    NEEDS_NEW_PLAN = "ends at an unverified step, for a new plan"
    NO_LEADER = "ends without a leader"
    VOTER_LISTS_DISAGREE = "ends at voter lists that disagree"
    ONLY_COPY_IS_GONE = "ends at an only copy"

    @property
    def is_stuck(self) -> bool:
        """Whether the upgrade cannot continue without the operator."""
        return self not in (Ending.COMPLETED, Ending.NEEDS_NEW_PLAN)


async def verify_plan(spec: ClusterSpec, rng: random.Random, counts: Counter[str]) -> None:
    """Check that executing the plan has only the announced effects, and leaves nothing to do."""
    async with simulate(spec) as cluster:
        plan = await _make_plan(cluster)
        _verify_report(spec, to_json(plan), await observe(cluster))
        running_count = len(cluster.processes)
        ending = await _execute(cluster, plan, rng, counts)
        if ending.is_stuck:
            return
        next_plan = await _make_plan(cluster)
        # A plan leaves out what depends on the configs of a node that it has yet to start.
        while to_json(next_plan)["plan"] and len(cluster.processes) > running_count:
            counts["plan: continued by another, after nodes were started"] += 1
            plan = next_plan
            running_count = len(cluster.processes)
            ending = await _execute(cluster, plan, rng, counts)
            assert not ending.is_stuck, f"a later plan is stuck:\n{render_text(plan)}"
            next_plan = await _make_plan(cluster)
        assert not to_json(next_plan)["plan"], f"steps remain:\n{render_text(next_plan)}\nafter\n{render_text(plan)}"
        assert next_plan.outcome == "passed", f"another plan does not pass:\n{render_text(next_plan)}"
        await _verify_result(cluster)


async def _make_plan(cluster: SimulatedCluster) -> Assessment:
    facts = await inspect(cluster)
    goal = build_goal(cluster)
    plan = plan_upgrade(facts, goal)
    assert check_cluster(facts, goal).outcome == plan.outcome, "check and plan disagree"
    return plan


def _verify_report(spec: ClusterSpec, report: Json, present: Observation) -> None:
    """Check what the report says about the cluster before any step."""
    if spec.is_healthy:
        assert report["complete"], f"the report on a healthy cluster is incomplete: {report['notChecked']}"
        assert not report["outages"], "a healthy cluster is said to have outages"
    if present.outages:
        assert report["outcome"] != "passed", f"the report passed despite {present.outages}"
    # After an election, the new leader cannot tell whether an unfenced broker has just been killed.
    knows_states = not any(_UNKNOWN_NODE_STATE in entry.lower() for entry in report["notChecked"])
    if present.commits and knows_states:
        label = f"the present cluster (not checked: {report['notChecked']})"
        assert_announced(present.outages, read_outages(report["outages"], node_id=None), label)


async def _execute(cluster: SimulatedCluster, plan: Assessment, rng: random.Random, counts: Counter[str]) -> Ending:
    """Execute a plan, and check that it neither loses the majority nor gives up without need."""
    execution = PlanExecution(cluster, rng, counts)
    spec = replace(cluster.spec, nodes=tuple(cluster.nodes.values()))
    had_leader = cluster.leader is not None
    try:
        final_step = await execution.run(to_json(plan)["plan"])
        necessary = count_necessary_losses(spec, execution.stopped_ids, execution.started_ids)
        losses = execution.majority_losses
        assert losses <= necessary, f"the majority was lost {losses} times; another order loses it {necessary} times"
        ending = _classify_ending(final_step, spec, had_leader=had_leader)
        if ending is Ending.ONLY_COPY_IS_GONE:
            assert find_only_copies(cluster.image, spec.gone), f"the plan gives up needlessly: {final_step['about']}"
        counts[f"plan: {ending}"] += 1
    except VoterListConflictError:
        assert _lists_disagree(spec), "a gate reports a conflict of equal voter lists"
        counts["plan: a gate stops at voter lists that disagree"] += 1
        return Ending.VOTER_LISTS_DISAGREE
    except AssertionError as error:
        error.add_note(render_text(plan))
        raise
    await cluster.end_lag()
    return ending


def _classify_ending(final_step: Json | None, spec: ClusterSpec, *, had_leader: bool) -> Ending:
    """Return why a plan ended at this step, which is ``None`` if all steps ran."""
    if final_step is None:
        return Ending.COMPLETED
    step_can_succeed = final_step["done"]
    if step_can_succeed:
        return Ending.NEEDS_NEW_PLAN
    if not had_leader:
        return Ending.NO_LEADER
    if final_step["kind"] == "operator" and _lists_disagree(spec):
        return Ending.VOTER_LISTS_DISAGREE
    # The only other valid reason is that a gone broker has the only copy of a partition.
    return Ending.ONLY_COPY_IS_GONE


def _lists_disagree(spec: ClusterSpec) -> bool:
    """Whether dropping the gone voters leaves different lists in a static quorum. Only the operator can choose."""
    lists = {frozenset(node.voter_list) - spec.gone for node in spec.nodes if node.node_id not in spec.gone}
    return not spec.is_dynamic and len(lists) > 1


async def _verify_result(cluster: SimulatedCluster) -> None:
    """Check that the cluster is healthy, and has reached the goal."""
    spec = cluster.spec
    image = cluster.image
    outages = (await observe(cluster)).outages
    assert not outages, f"the plan leaves {outages}"
    remaining_voters = set(spec.voters) - spec.gone
    assert remaining_voters <= set(cluster.list_candidates()), "a voter is still down, or does not vote"
    assert image.brokers.keys() <= cluster.processes.keys(), "a registered broker is still down"
    assert has_target_level(cluster)
    if spec.dynamic_quorum:
        assert image.quorum.kraft_version == 1, "the quorum is still static"
