"""The property that a run accounts for each node that it has changed, and stops none on a stale gate.

The rollouts have batches, lost hosts, crashes after "Done", hanging requests, ``--gone``, ``--replan`` and kills.
"""

from __future__ import annotations

import random
from collections import Counter
from dataclasses import replace
from enum import StrEnum

import trio

from kafkaproto.common.uuids import random_uuid
from kafkaproto.protocol.api_keys import ApiKey
from kafkaupgrade import Event, EventKind, Goal, NodeRestart
from mockcontroller.broker_role.registration import build_replica_move
from mockcontroller.decisions.partitions.events import iter_partitions
from mockcontroller.state.broker_state import LogDirectory
from tests.upgrade.property.account_judge import AccountJudge
from tests.upgrade.property.hosts import hold_request
from tests.upgrade.property.kills import Killer
from tests.upgrade.property.rollouts import Rollout, describe_ending, open_rollout
from tests.upgrade.property.simulation import SESSION_S
from tests.upgrade.property.specs import ClusterSpec, NodeSpec, TopicSpec
from tests.upgrade.property.startup import simulate

_OLD = "4.3"
_BROKER_IDS = (11, 12, 13, 14)
_FURTHER_MISHAP_CHANCE = 0.3
_POINTS_PER_NODE = 12
_MAX_ATTEMPTS = 16
_LONGER_THAN_A_HANG_S = 23


class Mishap(StrEnum):
    """What may go wrong once in a rollout."""

    LOST_HOST = "a host was lost in a batch"
    CRASH = "a node crashed after its Done"
    HANG = "a node died while a request hung"
    MOVE = "a batch came to share a partition"


def generate_small_cluster(rng: random.Random) -> ClusterSpec:
    """Draw combined voters, and brokers that share partitions only with the first voter."""
    voter_ids = tuple(range(1, rng.choice([1, 1, 1, 3]) + 1))
    roles = dict.fromkeys(voter_ids, "broker,controller") | dict.fromkeys(_BROKER_IDS, "broker")
    return ClusterSpec(
        nodes=tuple(NodeSpec(node_id, _OLD, role, voter_list=voter_ids) for node_id, role in roles.items()),
        voters=voter_ids,
        is_dynamic=False,
        metadata_version=_OLD,
        topics=(TopicSpec("orders", tuple((node_id, 1) for node_id in _BROKER_IDS), min_isr=1),),
    )


class _Disturbances:
    """Causes each of the mishaps once."""

    def __init__(self, rollout: Rollout, judge: AccountJudge, mishaps: set[Mishap], rng, counts) -> None:
        self.lost_ids: set[int] = set()
        self._rollout = rollout
        self._hosts = rollout.hosts
        self._cluster = rollout.hosts.cluster
        self._judge = judge
        self._mishaps = mishaps
        self._rng = rng
        self._counts = counts
        self._crashing_id = rng.choice(list(self._cluster.nodes))
        self._hanging_id = rng.choice(_BROKER_IDS)
        self._gate_ids: list[int] = []
        self._run_command = rollout.command.run
        rollout.command.run = self._run_or_fail
        self._respond = self._hosts.respond
        self._hosts.respond = self._respond_or_hang

    def follow(self, event: Event) -> None:
        nursery = self._rollout.nursery
        if event.kind is EventKind.GATE:
            is_before_stop = event.fields["gate"] == "ok-to-stop"
            self._gate_ids = event.fields.get("nodeIds", [event.node_id]) if is_before_stop else []
            if len(self._gate_ids) > 1 and self._happens(Mishap.MOVE):
                nursery.start_soon(self._add_replica, *self._gate_ids[:2])
        elif event.kind is EventKind.RESTARTED and event.node_id == self._crashing_id and self._happens(Mishap.CRASH):
            nursery.start_soon(self.crash, event.node_id, self._rng.choice([0, 5, SESSION_S]))

    def _happens(self, mishap: Mishap) -> bool:
        is_due = mishap in self._mishaps
        self._mishaps.discard(mishap)
        self._counts[mishap] += is_due
        return is_due

    async def crash(self, node_id: int, downtime_s: float) -> None:
        """Kill a node, which its supervisor starts again unless COMMAND is faster."""
        self._rollout.log(f"node {node_id} crashes")
        await self._hosts.stop(node_id)
        self._hosts.crashed_ids.add(node_id)
        self._judge.note_crash(node_id)
        await trio.sleep(downtime_s)
        if node_id in self._hosts.crashed_ids:
            self._hosts.start_soon(node_id)

    def _respond_or_hang(self, controller, context):
        is_evidence = context.request.header.request_api_key == ApiKey.LIST_GROUPS
        if is_evidence and controller.node_id == self._hanging_id in self._gate_ids and self._happens(Mishap.HANG):
            victim_id = self._rng.choice(sorted(self._cluster.processes.keys() - set(self._gate_ids)))
            self._rollout.nursery.start_soon(self.crash, victim_id, _LONGER_THAN_A_HANG_S)
            return hold_request()
        return self._respond(controller, context)

    async def _run_or_fail(self, node: NodeRestart) -> None:
        node_id = node.node_id
        self._judge.note_call(node_id)
        self._hosts.crashed_ids.discard(node_id)
        if self._gate_ids[1:] and node_id == self._gate_ids[0] and self._happens(Mishap.LOST_HOST):
            self.lost_ids.add(node_id)
        if node_id in self.lost_ids:
            await self._hosts.stop(node_id)
            raise OSError("no route to the host")
        if self.lost_ids.intersection(self._gate_ids):
            # The failure of this node keeps it pending beside the lost one.
            await self._hosts.stop(node_id)
            self._cluster.raft.broker_state.directories[node_id] = LogDirectory(random_uuid(self._rng))
            self._judge.emptied_ids.add(node_id)
        await self._run_command(node)

    async def _add_replica(self, holder_id: int, added_id: int) -> None:
        await self._reassign(holder_id, lambda replicas: [*replicas, added_id])

    async def evacuate(self, lost_id: int) -> None:
        """Move the replicas of a lost broker to the first, which never is in a batch."""
        await self._reassign(lost_id, lambda replicas: sorted({*replicas, _BROKER_IDS[0]} - {lost_id}))

    async def _reassign(self, holder_id: int, change) -> None:
        node = self._cluster.leader.state
        for state in list(iter_partitions(node, lambda partition: holder_id in partition.replicas)):
            replicas = change(state.partition.replicas)
            await self._cluster.write(build_replica_move(node, state, replicas, alive=self._cluster.processes))


async def verify_accounts(mishap: Mishap, spec: ClusterSpec, rng: random.Random, counts: Counter[str]) -> None:
    """Complete an upgrade that has this mishap, and maybe others."""
    mishaps = {other for other in Mishap if other is mishap or rng.random() < _FURTHER_MISHAP_CHANCE}
    goal = Goal(release_version=spec.target, batch_size=2)
    async with simulate(spec) as cluster, open_rollout(cluster, goal, rng) as rollout:
        judge = AccountJudge(cluster)
        disturbances = _Disturbances(rollout, judge, mishaps, rng, counts)
        rollout.listeners.remove(rollout.monitor.follow)
        rollout.listeners += [lambda event: judge.follow(event.as_json()), disturbances.follow]
        killer = Killer(rollout, rng.sample(range(_POINTS_PER_NODE * len(spec.nodes)), rng.randint(0, 2)))
        rollout.set_options(stable_for_s=0, max_nodes=rng.choice([None, None, 4]))

        for _ in range(_MAX_ATTEMPTS):
            ending = await killer.advance()
            assert judge.violations == []
            counts[f"a run ended: {'killed' if ending is None else describe_ending(ending)}"] += 1
            if any(event.kind is EventKind.COMPLETED for event in rollout.events):
                return
            await _prepare_next_run(rollout, ending, judge, disturbances, rng, counts)
        raise AssertionError("the rollout does not complete")


async def _prepare_next_run(rollout: Rollout, ending: Event | None, judge, disturbances, rng, counts) -> None:
    """Repeat the command as a job would, or do what the ending and the manual say."""
    kind = None if ending is None else ending.kind
    judge.accepted = {value for value in judge.accepted if not value.startswith("restarted=") or kind != "paused"}
    if kind is EventKind.PAUSED and judge.done_ids and rng.random() < 0.5:
        counts["a node crashed in a pause"] += 1
        await disturbances.crash(rng.choice(sorted(judge.done_ids)), rng.choice([0, SESSION_S]))
    if kind is not None:
        await trio.sleep(2 * SESSION_S)

    if kind is EventKind.FAILED and (lost_ids := disturbances.lost_ids - judge.gone_ids):
        counts["--gone"] += 1
        await disturbances.evacuate(*lost_ids)
        judge.gone_ids |= lost_ids
        rollout.goal = replace(rollout.goal, gone=frozenset(lost_ids))
    elif kind is EventKind.FAILED and rng.random() < 0.7:
        judge.accepted.update(ending.fields.get("accept", ()))
    replans = bool(judge.gone_ids) or (kind is not None and rng.random() < 0.3)
    counts["--replan"] += replans
    rollout.set_options(accept=["quorum", *judge.accepted], replan=replans)
