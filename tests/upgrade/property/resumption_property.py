"""The property that ``apply`` can be killed at any point, and that the same command then completes the rollout."""

from __future__ import annotations

import random
import re
from collections import Counter
from dataclasses import replace
from enum import StrEnum

import trio

from kafkaproto.client.fetch_activity import DETECTION_S
from kafkaupgrade import Event, EventKind, Goal
from kafkaupgrade.rollout.state.state_file import read_state
from tests.upgrade.property.generator import generate_healthy_cluster
from tests.upgrade.property.kills import Killer
from tests.upgrade.property.reports import build_goal
from tests.upgrade.property.rollouts import Rollout, open_rollout
from tests.upgrade.property.simulation import SESSION_S, run_virtually
from tests.upgrade.property.specs import ClusterSpec
from tests.upgrade.property.startup import simulate

_NODE_COUNTS = (2, 3)
"""The cost of covering all points grows with the cube of the size."""
_PAUSES_S = (0, 0, 2, 2 * SESSION_S)
_DEATH_CHANCE = 0.25
_SECOND_KILL_CHANCE = 0.3
_POINTS_PER_RESTART = 15


class Scenario(StrEnum):
    """The rollouts that differ in what a resumed run can see."""

    ONE_VOTER = "an upgrade with one voter"
    RESTART_ALL = "--restart-all"
    UPGRADE = "an upgrade"
    ONLY_BROKERS = "an upgrade that reaches only brokers"
    UNSEEN_RESTART_ALL = "--restart-all that reaches only brokers"

    @property
    def restarts_all(self) -> bool:
        return self in (Scenario.RESTART_ALL, Scenario.UNSEEN_RESTART_ALL)

    def fits(self, spec: ClusterSpec) -> bool:
        if spec.hides_controllers != (self in (Scenario.ONLY_BROKERS, Scenario.UNSEEN_RESTART_ALL)):
            return False
        if self is Scenario.UPGRADE:
            return len(spec.voters) >= 3
        return self is not Scenario.ONE_VOTER or len(spec.voters) == 1


def generate_cluster_for(scenario: Scenario, rng: random.Random) -> ClusterSpec:
    """Draw a small, healthy cluster with topics and at least two outdated nodes."""
    while True:
        spec = generate_healthy_cluster(rng)
        has_work = spec.topics and len(spec.list_outdated_ids()) > 1
        if has_work and len(spec.nodes) in _NODE_COUNTS and scenario.fits(spec):
            return spec


def verify_resumption(
    scenario: Scenario, sample_size: int | None, spec: ClusterSpec, rng: random.Random, counts: Counter[str]
) -> None:
    """Find the points of an undisturbed rollout. Then repeat it with a kill at each, or at each of a sample."""
    timing_seed = rng.random()
    points = run_virtually(_verify_rollout, scenario, spec, timing_seed, [], rng, counts)
    numbers = range(len(points))
    if sample_size is not None:
        # At these events, the state must not change before the operator has been told.
        critical_event = EventKind.COMPLETED if scenario.restarts_all else EventKind.HELD
        critical_numbers = [number for number in numbers if points[number] == f"the event {critical_event}"]
        numbers = [*critical_numbers, *rng.sample(numbers, sample_size)]
    for number in numbers:
        fatal_numbers = [number]
        if rng.random() < _SECOND_KILL_CHANCE:
            fatal_numbers.append(number + rng.randint(1, _POINTS_PER_RESTART))
        passed = run_virtually(_verify_rollout, scenario, spec, timing_seed, fatal_numbers, rng, counts)
        assert passed[: number + 1] == points[: number + 1], "the rollout differs before its kill"
        counts["rollouts with a kill"] += 1


def verify_kill_after_last_launch(scenario: Scenario, spec: ClusterSpec, rng: random.Random) -> None:
    """Repeat a rollout with a kill once its last COMMAND has launched the node."""
    timing_seed = rng.random()
    points = run_virtually(_verify_rollout, scenario, spec, timing_seed, [], rng, Counter())
    numbers = [number for number, point in enumerate(points) if point == "COMMAND, after the launch"]
    run_virtually(_verify_rollout, scenario, spec, timing_seed, [numbers[-1]], rng, Counter())


async def _verify_rollout(
    scenario: Scenario,
    spec: ClusterSpec,
    timing_seed: float,
    fatal_numbers: list[int],
    rng: random.Random,
    counts: Counter[str],
) -> list[str]:
    """Complete a rollout despite its kills, and return the points that it has passed."""
    async with simulate(spec) as cluster:
        goal = Goal(restart_all=True) if scenario.restarts_all else build_goal(cluster)
        allowed_launches = Counter(list(cluster.nodes) if scenario.restarts_all else spec.list_outdated_ids())
        async with open_rollout(cluster, goal, random.Random(timing_seed)) as rollout:
            # A script may always pass --finalize, and must still get the hold.
            rollout.set_options(finalize=True)
            killer = Killer(rollout, fatal_numbers)
            dead_ids = []
            while await _advance(killer, rollout, dead_ids, counts) is None and not _has_ended(rollout):
                counts[f"killed at {killer.points[-1]}"] += 1
                allowed_launches.update(_list_unverifiable_restarts(rollout))
                await trio.sleep(rng.choice(_PAUSES_S))
                was_last_kill = len(killer.points) > max(fatal_numbers)
                if was_last_kill and rollout.state_file.exists() and rng.random() < _DEATH_CHANCE:
                    counts["a node died before the resumption"] += 1
                    dead_id = await _verify_death_stops_run(rollout, rng)
                    dead_ids.append(dead_id)
                    # Its start may have been a rollback.
                    allowed_launches[dead_id] += scenario.restarts_all
                    allowed_launches.update(_list_unverifiable_restarts(rollout))

            assert rollout.events[-1].kind is EventKind.COMPLETED, "the rollout did not complete"
            rollout.verify_completion()
            excess = rollout.command.launch_counts - allowed_launches
            assert not excess, f"needless restarts, by node: {dict(excess)}"
            if not scenario.restarts_all:
                assert not replace(spec, nodes=tuple(cluster.nodes.values())).list_outdated_ids(), "a node was skipped"
    return killer.points


async def _advance(killer: Killer, rollout: Rollout, dead_ids: list[int], counts: Counter[str]) -> Event | None:
    """Advance the rollout, and start its unfinished node by hand if no run can tell that it is down."""
    ending = await killer.advance()
    if ending is not None and (accept := ending.fields.get("accept")):
        assert accept == [f"restarted={node_id}" for node_id in dead_ids], "a node was accused of a crash"
        counts["the operator accepted a crash"] += 1
        rollout.add_acceptances(accept)
        ending = await killer.advance()
    if ending is not None and dead_ids and _needs_second_restart(ending):
        counts["the operator approved a second restart"] += 1
        rollout.set_options(replan=True)
        ending = await killer.advance()
    if ending is None or "start each node that is down" not in (ending.fields.get("goOn") or ""):
        return ending
    spec = rollout.hosts.cluster.spec
    assert spec.through_broker or spec.drops_packets, "the controllers show which node is down"
    counts["the operator started a node that the run could not see"] += 1
    await rollout.hosts.wait_for_launch(ending.node_id)
    if ending.node_id not in rollout.hosts.cluster.processes:
        # A start that the run can see completes the node's rolling restart.
        rollout.command.launch_counts[ending.node_id] += rollout.goal.restart_all and not rollout.command.waits
        rollout.hosts.start_soon(ending.node_id)
        await rollout.hosts.wait_for_launch(ending.node_id)
    return await killer.advance()


def _needs_second_restart(ending: Event) -> bool:
    """Return whether a run has stopped because a combined node now restarts before a controller that may be old.

    The leader restarts last, so a death that changes the leader can change the order.
    """
    reasons = ending.fields.get("seen") if ending.kind is EventKind.FAILED else None
    return bool(reasons) and all(re.fullmatch("Not approved: .* features again[.]", reason) for reason in reasons)


def _has_ended(rollout: Rollout) -> bool:
    """Return whether the operator has no reason to run the command again."""
    return any(event.kind is EventKind.COMPLETED for event in rollout.events) and not rollout.state_file.exists()


def _list_unverifiable_restarts(rollout: Rollout) -> list[int]:
    """Return the node whose restart the last run left in doubt, since it could not see a new process."""
    if not rollout.events:
        return []
    event = rollout.events[-1]
    if event.kind is EventKind.FAILED:
        saw_no_process = rollout.goal.restart_all and any("can't reach" in reason for reason in event.fields["seen"])
        # The failure tells the operator how to roll this node back, and the next run could not see that.
        return event.fields["pendingNodeIds"] if rollout.command.waits or saw_no_process else []
    return [event.node_id] if event.kind is EventKind.RESTARTING and rollout.command.waits else []


async def _verify_death_stops_run(rollout: Rollout, rng: random.Random) -> int:
    """Check that a resumed run neither tolerates nor starts a node that has died. Then start it, and return its id."""
    hosts = rollout.hosts
    pending_ids = read_state(rollout.state_file).begun_ids
    node_id = rng.choice(sorted(hosts.cluster.nodes.keys() - pending_ids))
    rollout.log(f"node {node_id} dies")
    hosts.crashed_ids.add(node_id)
    await hosts.stop(node_id)
    await trio.sleep(2 * DETECTION_S + rng.choice(_PAUSES_S))

    ending = await rollout.advance()
    assert ending.kind is EventKind.FAILED, f"the death of node {node_id} was tolerated"
    assert node_id in hosts.crashed_ids, f"node {node_id} was started without an approval"
    hosts.start_soon(node_id)
    await hosts.wait_for_launch(node_id)
    return node_id
