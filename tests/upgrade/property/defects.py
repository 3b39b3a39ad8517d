"""Observes what is wrong with each node of a simulated cluster, and since when, without using the planner's code."""

from __future__ import annotations

from collections.abc import Iterator
from typing import NamedTuple

import trio

from tests.upgrade.property.hosts import Hosts
from tests.upgrade.property.observer import iter_partitions

_SAMPLE_INTERVAL_S = 0.25


class Defect(NamedTuple):
    node_id: int
    description: str


class DefectHistory:
    """Samples the defects in the background. Those of an ordinary restart count like those of a failure."""

    def __init__(self, hosts: Hosts, nursery: trio.Nursery) -> None:
        self._hosts = hosts
        self._first_seen_s: dict[Defect, float] = {}
        nursery.start_soon(self._sample_repeatedly)

    def list_lasting(self, *, since_s: float) -> list[Defect]:
        """Return the present defects that began before this time, on trio's clock."""
        self._sample()
        return [defect for defect, first_seen_s in self._first_seen_s.items() if first_seen_s < since_s]

    async def _sample_repeatedly(self) -> None:
        while True:
            await trio.sleep(_SAMPLE_INTERVAL_S)
            self._sample()

    def _sample(self) -> None:
        now_s = trio.current_time()
        self._first_seen_s = {defect: self._first_seen_s.get(defect, now_s) for defect in self._iter_defects()}

    def _iter_defects(self) -> Iterator[Defect]:
        cluster = self._hosts.cluster
        for node_id in cluster.nodes.keys() - cluster.processes.keys():
            yield Defect(node_id, "is down")
        for node_id in cluster.isolated_ids:
            yield Defect(node_id, "is cut off from the quorum")
        for node_id in self._hosts.failed_directory_ids:
            yield Defect(node_id, "has a failed directory")
        for node_id, process in cluster.processes.items():
            if process.controller.state.committed.end_offset < cluster.raft.high_watermark:
                yield Defect(node_id, "lacks committed metadata")
        image = cluster.image
        for node_id, broker in image.brokers.items():
            if broker.fenced:
                yield Defect(node_id, "is fenced")
        connected_ids = cluster.processes.keys() - cluster.isolated_ids
        for topic, partition in iter_partitions(image):
            complete_ids = {*partition.isr, *(partition.eligible_leader_replicas or ())}
            if partition.leader < 0 and complete_ids and complete_ids.isdisjoint(connected_ids):
                # No replica can catch up until one of those nodes returns, and their absence is a defect already.
                continue
            for node_id in set(partition.replicas).difference(partition.isr):
                yield Defect(node_id, f"is out of sync in {topic}")
