"""Judges a rollout from outside: by the calls of COMMAND, the true state of the mock, and the JSON of the events."""

from __future__ import annotations

import re
from itertools import combinations

import trio

from tests.upgrade.property.observer import iter_partitions
from tests.upgrade.property.simulation import SimulatedCluster

_GATE_AGE_S = 5
"""How long before a COMMAND another node may have died. A gate takes a recent fetch for a sign of life."""
_NODES_OF_A_GAP = re.compile(r"On nodes? ((?:\d+, )+)")


class AccountJudge:
    """Collects ``violations``, since a run would take an exception in COMMAND for a failed restart."""

    def __init__(self, cluster: SimulatedCluster) -> None:
        self.violations: list[str] = []
        self.gone_ids: set[int] = set()
        self.emptied_ids: set[int] = set()
        """The nodes that have a new directory."""
        self.accepted: set[str] = set()
        """The values of ``--accept`` for the next run."""
        self.done_ids: set[int] = set()
        self._cluster = cluster
        self._called_ids: set[int] = set()
        self._deaths: dict[int, float] = {}
        self._batch: list[int] = []
        self._crashed_ids: set[int] = set()
        """The done nodes that have crashed in this run."""
        self._reported_ids: set[int] = set()
        """The done nodes whose crash has stopped a run, and is not accepted."""
        self._unnamed_ids: set[int] = set()
        """The done nodes whose crash no run has mentioned."""

    def note_crash(self, node_id: int) -> None:
        self._deaths[node_id] = trio.current_time()
        if node_id in self.done_ids:
            self._crashed_ids.add(node_id)
            self._unnamed_ids.add(node_id)

    def note_call(self, node_id: int) -> None:
        """Judge a call of COMMAND, before it has any effect."""
        processes = self._cluster.processes
        self._verify_no_crash(f"COMMAND for node {node_id}", is_repair=node_id not in processes)
        self._called_ids.add(node_id)
        self.done_ids.discard(node_id)
        self._deaths.pop(node_id, None)
        if node_id not in processes:
            return
        for dead_id in self._deaths.keys() - processes.keys() - self.gone_ids:
            age_s = trio.current_time() - self._deaths[dead_id]
            self._require(age_s <= _GATE_AGE_S, f"node {node_id} was stopped {age_s:.0f} s after node {dead_id} died")
        self._batch.append(node_id)
        for _, partition in iter_partitions(self._cluster.image):
            for pair in combinations(self._batch, 2):
                self._require(not set(pair) <= set(partition.replicas), f"nodes {pair} share a partition")

    def follow(self, event: dict) -> None:
        match event["event"]:
            case "gate":
                self._batch.clear()
            case "resumed":
                self._crashed_ids.clear()
                self._reported_ids -= self._select_accepted(self.accepted, "restarted")
            case "restarted":
                self.done_ids.add(event["nodeId"])
            case "notice":
                self._unnamed_ids.discard(event["nodeId"])
            case "step" | "held" | "completed":
                self._verify_no_crash(f"the event {event['event']}")
        if "exitCode" in event:
            self._verify_ending(event)

    def _verify_no_crash(self, action: str, *, is_repair: bool = False) -> None:
        # A resumed run may have to start its pending node before it can see the others.
        node_ids = self._crashed_ids | self._reported_ids | (set() if is_repair else self._unnamed_ids)
        self._require(not node_ids, f"{action} followed the crash of the done nodes {node_ids}")

    def _verify_ending(self, event: dict) -> None:
        reported_ids = self._select_accepted(event.get("accept", ()), "restarted")
        self._require(reported_ids <= self._deaths.keys(), f"of {reported_ids}, some never crashed")
        self._reported_ids |= reported_ids
        self._unnamed_ids -= reported_ids

        lists = [_NODES_OF_A_GAP.match(gap)[1] for gap in event["notVerified"]]
        listed_ids = {int(number) for text in lists for number in re.findall(r"\d+", text)}
        done_ids = set(event["doneNodeIds"])
        open_ids = self._called_ids.difference(done_ids, event["pendingNodeIds"], self.gone_ids)
        self._require(open_ids <= listed_ids, f"the ending omits the changed nodes {open_ids - listed_ids}")
        if event["event"] == "completed":
            self._require(not open_ids, f"nodes {open_ids} were never verified")
        unnoticed_ids = (done_ids & self.emptied_ids) - self._select_accepted(self.accepted, "new-directory")
        self._require(not unnoticed_ids, f"nodes {unnoticed_ids} are done although they have new directories")

    def _select_accepted(self, values, kind: str) -> set[int]:
        return {node_id for node_id in self._cluster.nodes if f"{kind}={node_id}" in values}

    def _require(self, holds: bool, violation: str) -> None:
        if not holds:
            self.violations.append(violation)
