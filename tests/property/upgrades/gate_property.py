"""The property that a plan stops at a node that fails, and completes if none does."""

from __future__ import annotations

import random
from collections import Counter

import trio

from mockcontroller.planner import Assessment, plan_upgrade, render_text
from tests.property.upgrades.defects import DefectHistory
from tests.property.upgrades.failures import Failure, FailureInjector
from tests.property.upgrades.gated_execution import GatedExecution, PlanStoppedError
from tests.property.upgrades.generator import generate_healthy_cluster
from tests.property.upgrades.hosts import Hosts
from tests.property.upgrades.observer import has_target_level
from tests.property.upgrades.reports import build_goal, inspect, to_json
from tests.property.upgrades.simulation import SESSION_S, SimulatedCluster
from tests.property.upgrades.specs import ClusterSpec
from tests.property.upgrades.startup import simulate

_COMPLETED = "completed"


def generate_cluster_for(failure: Failure, rng: random.Random) -> ClusterSpec:
    """Draw a healthy cluster that needs restarts, and in which this failure can occur."""
    while True:
        spec = generate_healthy_cluster(rng)
        if failure.can_occur_in(spec):
            return spec


async def verify_gates(failure: Failure, spec: ClusterSpec, rng: random.Random, counts: Counter[str]) -> None:
    """Execute a plan with one failure. If the plan stops, execute a new one without any manual repair."""
    async with simulate(spec) as cluster, trio.open_nursery() as nursery:
        hosts = Hosts(cluster, rng, nursery)
        history = DefectHistory(hosts, nursery)
        plan = await _make_plan(cluster)
        injector = FailureInjector(failure, to_json(plan)["plan"], hosts, rng, nursery)
        ending = await _execute(plan, GatedExecution(hosts, injector, history, rng), hosts)
        occurred = Failure.NONE if injector.node_id is None else failure
        counts[f"{occurred}: first plan {ending}"] += 1

        if ending != _COMPLETED:
            await trio.sleep(rng.uniform(0, 2 * SESSION_S))
            if _is_reachable(cluster):
                plan = await _make_plan(cluster)
                forgotten_ids = _find_forgotten_nodes(cluster)
                if forgotten_ids:
                    counts[f"{occurred}: second plan may ignore a stopped controller that is not a voter"] += 1
                execution = GatedExecution(hosts, injector, history, rng, exempt_ids=forgotten_ids)
                ending = await _execute(plan, execution, hosts)
            else:
                ending = "has no node to ask"
            counts[f"{occurred}: second plan {ending}"] += 1
        nursery.cancel_scope.cancel()


async def _make_plan(cluster: SimulatedCluster) -> Assessment:
    return plan_upgrade(await inspect(cluster), build_goal(cluster))


async def _execute(plan: Assessment, execution: GatedExecution, hosts: Hosts) -> str:
    """Execute a plan, check that only a failure stops it, and describe how it ended."""
    try:
        await execution.run(to_json(plan)["plan"])
        assert has_target_level(hosts.cluster), "the plan ends before the target"
    except (PlanStoppedError, AssertionError) as error:
        if isinstance(error, PlanStoppedError) and hosts.has_failure:
            return f"stops at {error.place}"
        error.add_note(render_text(plan))
        raise
    return _COMPLETED


def _is_reachable(cluster: SimulatedCluster) -> bool:
    running = [cluster.nodes[node_id] for node_id in cluster.processes]
    return any(node.is_broker or not cluster.spec.hides_controllers for node in running)


def _find_forgotten_nodes(cluster: SimulatedCluster) -> set[int]:
    """Return the stopped controllers that are neither voters nor brokers. A new plan sees only a stale registration."""
    stopped_ids = cluster.nodes.keys() - cluster.processes.keys()
    return stopped_ids - cluster.image.brokers.keys() - set(cluster.spec.voters)
