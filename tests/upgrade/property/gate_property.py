"""The property that ``apply`` stops at a node that fails, and completes if none does."""

from __future__ import annotations

import random
from collections import Counter
from functools import partial

import trio

from kafkaupgrade import Event, EventKind, Goal
from kafkaupgrade.rollout.state.state_file import read_state
from tests.upgrade.property.failures import Failure, FailureInjector
from tests.upgrade.property.gates import parse_gate
from tests.upgrade.property.generator import generate_healthy_cluster
from tests.upgrade.property.observer import iter_partitions
from tests.upgrade.property.reports import build_goal
from tests.upgrade.property.rollouts import Rollout, describe_ending, open_rollout
from tests.upgrade.property.simulation import SESSION_S, SimulatedCluster
from tests.upgrade.property.specs import ClusterSpec
from tests.upgrade.property.startup import simulate

_RESTART_ALL_CHANCE = 0.3
_SHORT_WAITS_S = (3, 6, SESSION_S + 3)
_SECOND_ATTEMPTS = ("resumed", "with --replan", "without the state file")


def generate_cluster_for(failure: Failure, max_nodes: float, rng: random.Random) -> ClusterSpec:
    """Draw a healthy cluster that needs restarts, and in which this failure can occur."""
    while True:
        spec = generate_healthy_cluster(rng)
        if len(spec.nodes) <= max_nodes and failure.can_occur_in(spec):
            return spec


async def verify_gates(failure: Failure, spec: ClusterSpec, rng: random.Random, counts: Counter[str]) -> None:
    """Apply a plan with one failure. If that stops, try again without any manual repair."""
    async with simulate(spec) as cluster, open_rollout(cluster, _draw_goal(failure, cluster, rng), rng) as rollout:
        injector = FailureInjector(failure, rollout.command, rollout.hosts, rng, rollout.nursery)
        rollout.listeners.append(injector.follow)
        rollout.listeners.append(partial(_verify_printed_gates, rollout))
        rollout.monitor.on_passed_gate = partial(_verify_no_election, injector)
        ending = await _attempt(rollout)
        occurred = Failure.NONE if injector.node_id is None else failure
        counts[f"{occurred}: {ending}"] += 1
        counts["goal: --restart-all"] += rollout.goal.restart_all
        if ending == EventKind.COMPLETED:
            return

        await trio.sleep(rng.uniform(0, 2 * SESSION_S))
        hosts = rollout.hosts
        if hosts.unstartable_ids | hosts.pinned_ids | hosts.skipped_ids | hosts.failed_directory_ids:
            # No restart repairs these failures, so a long wait would only cost rounds.
            rollout.set_options(wait_s=rng.choice(_SHORT_WAITS_S))
        manner = rng.choice(_SECOND_ATTEMPTS)
        if manner != "resumed":
            rollout.monitor.exempt_ids |= _find_forgotten_nodes(cluster)
        if manner == "with --replan":
            rollout.set_options(replan=True)
        elif manner == "without the state file":
            rollout.state_file.unlink(missing_ok=True)
            rollout.monitor.exempt_ids |= _find_unlisted_brokers(cluster)
        counts[f"second attempt, {manner}: {await _attempt(rollout)}"] += 1


def _draw_goal(failure: Failure, cluster: SimulatedCluster, rng: random.Random) -> Goal:
    if failure is not Failure.OLD_RELEASE and rng.random() < _RESTART_ALL_CHANCE:
        return Goal(restart_all=True)
    return build_goal(cluster)


async def _attempt(rollout: Rollout) -> str:
    """Go as far as possible, check that only a failure prevents the completion, and describe the ending."""
    ending = await rollout.advance()
    assert ending.kind is EventKind.COMPLETED or rollout.hosts.has_failure, "the run stopped without a failure"
    return describe_ending(ending)


def _verify_printed_gates(rollout: Rollout, event: Event) -> None:
    """The gate commands of a plan must be as strict as the gates of ``apply``, for this property to cover them."""
    if event.kind is not EventKind.RESTARTING or rollout.hosts.has_failure or not event.fields["restart"]["okToStop"]:
        return
    restart = event.fields["restart"]
    approval = read_state(rollout.state_file).approval
    before = parse_gate(restart["okToStop"])
    after = parse_gate(restart["health"])
    assert (before.node_id, before.require_healthy) == ([event.node_id], True)
    assert (after.node_id, after.release_version) == ([event.node_id], restart["release"])
    assert set(before.announced or ()) <= set(approval.announced.get(event.node_id, ()))
    for gate in (before, after):
        assert set(gate.expect_nodes) >= approval.expected_ids
        assert set(gate.awaiting_repair) <= approval.tolerances.awaiting_repair
        assert set(gate.accept_unseen) <= approval.tolerances.unseen_nodes


def _verify_no_election(injector: FailureInjector, ignored_ids: set[int]) -> None:
    """A gate that has seen an election must observe again, however recent the crash is."""
    assert injector.node_id in ignored_ids or not injector.successor_was_asked, "a gate passed across an election"


def _find_forgotten_nodes(cluster: SimulatedCluster) -> set[int]:
    """Return the stopped controllers that are neither voters nor brokers. A new plan sees only a stale registration."""
    stopped_ids = cluster.nodes.keys() - cluster.processes.keys()
    return stopped_ids - cluster.image.brokers.keys() - set(cluster.spec.voters)


def _find_unlisted_brokers(cluster: SimulatedCluster) -> set[int]:
    """Return the stopped brokers without replicas, if a new plan may have to ask a 3.9 broker, which omits them."""
    if not cluster.spec.hides_controllers or all(node.release != "3.9" for node in cluster.nodes.values()):
        return set()
    replica_ids = {node_id for _, partition in iter_partitions(cluster.image) for node_id in partition.replicas}
    return cluster.image.brokers.keys() - cluster.processes.keys() - replica_ids - set(cluster.spec.voters)
