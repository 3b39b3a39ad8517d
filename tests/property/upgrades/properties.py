"""The properties that the planner must have on one generated cluster."""

from __future__ import annotations

import random
from collections import Counter
from dataclasses import replace
from functools import partial

from kafkaproto.protocol.releases import METADATA_VERSION, release_facts
from mockcontroller.planner import Assessment, Goal, check_cluster, check_stop, plan_upgrade, render_text
from tests.property.upgrades.execution import PlanExecution
from tests.property.upgrades.hiding import HIDDEN, hide_each_fact
from tests.property.upgrades.observer import Observation, find_only_copies, observe
from tests.property.upgrades.orders import count_necessary_losses
from tests.property.upgrades.reports import Json, build_goal, inspect, read_outages, to_json
from tests.property.upgrades.simulation import SimulatedCluster, simulate
from tests.property.upgrades.specs import ClusterSpec
from tests.property.upgrades.stops import Stop, assert_announced

_ENDS_AT_ONLY_COPY = "ends at an only copy"


async def verify_plan(spec: ClusterSpec, rng: random.Random, counts: Counter[str]) -> None:
    """Check that executing the plan has only the announced effects, and leaves nothing to do."""
    async with simulate(spec) as cluster:
        plan = await _make_plan(cluster)
        _verify_report(spec, to_json(plan), await observe(cluster))
        running_count = len(cluster.processes)
        if not await _execute(cluster, plan, rng, counts):
            return
        next_plan = await _make_plan(cluster)
        # A plan leaves out what depends on the configs of a node that it has yet to start.
        while to_json(next_plan)["plan"] and len(cluster.processes) > running_count:
            counts["plan: continued by another, after nodes were started"] += 1
            plan = next_plan
            running_count = len(cluster.processes)
            assert await _execute(cluster, plan, rng, counts), f"a later plan is stuck:\n{render_text(plan)}"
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
    if spec.is_healthy:
        assert report["complete"], f"the report on a healthy cluster is incomplete: {report['notChecked']}"
        assert not report["outages"], "a healthy cluster is said to have outages"
    if present.outages:
        assert report["outcome"] != "passed", f"the report passed despite {present.outages}"
    # After an election, the new leader cannot tell whether an unfenced broker has just been killed.
    knows_states = not any("the state" in entry.lower() for entry in report["notChecked"])
    if present.commits and knows_states:
        label = f"the present cluster (not checked: {report['notChecked']})"
        assert_announced(present.outages, read_outages(report["outages"], node_id=None), label)


async def _execute(cluster: SimulatedCluster, plan: Assessment, rng: random.Random, counts: Counter[str]) -> bool:
    """Execute a plan, check where it ends, and return whether the upgrade can continue."""
    execution = PlanExecution(cluster, rng, counts)
    spec = replace(cluster.spec, nodes=tuple(cluster.nodes.values()))
    had_leader = cluster.leader is not None
    try:
        final_step = await execution.run(to_json(plan)["plan"])
        necessary = count_necessary_losses(spec, execution.stopped_ids, execution.started_ids)
        losses = execution.majority_losses
        assert losses <= necessary, f"the majority was lost {losses} times; another order loses it {necessary} times"
        ending = _describe_ending(final_step, spec, had_leader=had_leader)
        if final_step is not None and ending == _ENDS_AT_ONLY_COPY:
            assert find_only_copies(cluster.image, spec.gone), f"the plan gives up needlessly: {final_step['about']}"
        counts[f"plan: {ending}"] += 1
    except AssertionError as error:
        error.add_note(render_text(plan))
        raise
    await cluster.end_lag()
    return final_step is None or final_step["done"]


def _describe_ending(final_step: Json | None, spec: ClusterSpec, *, had_leader: bool) -> str:
    """Return why a plan ended at this step, which is ``None`` if all steps ran."""
    if final_step is None:
        return "completed"
    if final_step["done"]:
        return "ends at an unverified command, for a new plan"
    if not had_leader:
        return "ends without a leader"
    if final_step["kind"] == "operator" and _lists_disagree(spec):
        return "ends at voter lists that disagree"
    # The only other valid reason is that a gone broker has the only copy of a partition.
    return _ENDS_AT_ONLY_COPY


def _lists_disagree(spec: ClusterSpec) -> bool:
    """Whether dropping the gone voters leaves different lists in a static quorum. Only the operator can choose."""
    lists = {frozenset(node.voter_list) - spec.gone for node in spec.nodes if node.node_id not in spec.gone}
    return not spec.is_dynamic and len(lists) > 1


async def _verify_result(cluster: SimulatedCluster) -> None:
    spec = cluster.spec
    image = cluster.image
    outages = (await observe(cluster)).outages
    assert not outages, f"the plan leaves {outages}"
    remaining_voters = set(spec.voters) - spec.gone
    assert remaining_voters <= set(cluster.list_candidates()), "a voter is still down, or does not vote"
    assert image.brokers.keys() <= cluster.processes.keys(), "a registered broker is still down"
    assert image.features[METADATA_VERSION] == release_facts(spec.target).latest_production_metadata_version.level
    if spec.dynamic_quorum:
        assert image.quorum.kraft_version == 1, "the quorum is still static"


async def verify_stop_check(spec: ClusterSpec, rng: random.Random, counts: Counter[str]) -> None:
    """``check_stop`` agrees with the stop of a node, in a cluster that no plan has repaired."""
    async with simulate(spec) as cluster:
        node_id = rng.choice(sorted(cluster.processes))
        facts = await inspect(cluster)
        stop = Stop(cluster, node_id)
        before = await observe(cluster)
        if not before.commits:
            assert check_stop(facts, node_id).outcome != "passed", "check_stop passed without a leader"
            return
        await stop.perform(before)
        outcome = await stop.verify_check_stop_prediction(facts)
        assert not spec.is_healthy or outcome != "incomplete", "check_stop is incomplete on a healthy cluster"
        counts[f"check_stop: {outcome}"] += 1


def _verify_still_blocked(report: Json, *, description: str) -> None:
    """Check a report that was blocked before a fact was hidden."""
    assert report["outcome"] != "passed", f"a blocked report now passes: {description}"
    # A report that does not name the hidden fact would pass in a cluster that has no other gap.
    is_named = any(HIDDEN.reason in entry for entry in report["notChecked"])
    assert report["blocked"] or is_named, f"a blocker is silently lost: {description}"


async def verify_hidden_facts(spec: ClusterSpec, rng: random.Random, counts: Counter[str]) -> None:
    """Check that hiding a fact raises no error, and that a blocked report stays blocked or names the hidden fact."""
    async with simulate(spec) as cluster:
        facts = await inspect(cluster)
        goal = build_goal(cluster)
        node_ids = sorted(cluster.processes)

    checks = {
        "check": partial(check_cluster, goal=goal),
        "check without a target": partial(check_cluster, goal=Goal()),
        "plan": partial(plan_upgrade, goal=goal),
    }
    blocked_ids = [node_id for node_id in node_ids if check_stop(facts, node_id).outcome == "blocked"]
    options = {"node_id": rng.choice(blocked_ids or node_ids), "accept_unavoidable": rng.random() < 0.3}
    checks[f"check_stop with {options}"] = partial(check_stop, **options)
    blocked = {name for name, assess in checks.items() if assess(facts).outcome == "blocked"}

    for path, fewer_facts in hide_each_fact(facts):
        counts["hidden facts"] += 1
        for name, assess in checks.items():
            try:
                assessment = assess(fewer_facts)
                report = to_json(assessment)
                text = render_text(assessment)
            except Exception as error:
                error.add_note(f"in {name} without {path}")
                raise
            if name in blocked:
                counts[f"a blocked report without a fact: {report['outcome']}"] += 1
                _verify_still_blocked(report, description=f"{name} without {path}:\n{text}")
