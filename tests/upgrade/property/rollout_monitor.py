"""Compares each event of a rollout with the true state of the simulated cluster."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import AbstractContextManager
from unittest import mock

import trio

from kafkaproto.client.fetch_activity import DETECTION_S
from kafkaupgrade import Event, EventKind
from kafkaupgrade.inspection.live import ClusterInspector
from tests.upgrade.property.defects import DefectHistory
from tests.upgrade.property.hosts import Hosts
from tests.upgrade.property.observer import list_unsupported_levels
from tests.upgrade.property.reports import Json
from tests.upgrade.property.simulation import Process


class RolloutMonitor:
    """Asserts that a run passes neither a defect that it had the time to detect, nor an unreported hold."""

    def __init__(self, hosts: Hosts, nursery: trio.Nursery) -> None:
        self.exempt_ids = hosts.cluster.nodes.keys() - hosts.cluster.processes.keys()
        """The nodes that the gates need not judge, until the rollout has restarted them."""
        self.on_passed_gate: Callable[[set[int]], None] = lambda ignored_ids: None
        self._hosts = hosts
        self._cluster = hosts.cluster
        self._history = DefectHistory(hosts, nursery)
        self._last_inspection_s = 0.0
        self._begun: dict[int, tuple[Json, Process | None]] = {}
        """The request and the old process of each node's last restart."""
        self._owes_hold = False

    def record_inspections(self) -> AbstractContextManager:
        """Note when each inspection begins, since a run cannot know of later defects."""
        inspect = ClusterInspector.inspect

        async def record(*arguments, **options):
            self._last_inspection_s = trio.current_time()
            return await inspect(*arguments, **options)

        return mock.patch.object(ClusterInspector, "inspect", record)

    def follow(self, event: Event) -> None:
        assert not list_unsupported_levels(self._cluster), list_unsupported_levels(self._cluster)
        match event.kind:
            case EventKind.RESTARTING:
                self._verify_stop(event.fields["restart"])
            case EventKind.RESTARTED:
                self._verify_restart(event.node_id)
            case EventKind.STEP:
                self._verify_step(event.fields["step"])
            case EventKind.HELD | EventKind.COMPLETED:
                self._verify_gate(self.exempt_ids)
                self._owes_hold = False

    def _verify_stop(self, restart: Json) -> None:
        node_id = restart["nodeId"]
        assert node_id not in self._cluster.spec.gone, f"node {node_id} is gone, but is to be started"
        process = self._cluster.processes.get(node_id)
        self._begun[node_id] = (restart, process)
        self._owes_hold = True
        if process is not None:
            self._verify_gate({node_id, *self.exempt_ids})

    def _verify_restart(self, node_id: int) -> None:
        cluster = self._cluster
        self.exempt_ids.discard(node_id)
        self._verify_gate(self.exempt_ids)
        restart, old_process = self._begun[node_id]
        assert old_process is None or old_process.ended.is_set(), f"node {node_id} is still the old process"
        node = cluster.nodes[node_id]
        shows_release = node.is_broker or not cluster.spec.hides_controllers
        if shows_release and restart["release"] is not None:
            assert node.release == restart["release"], f"node {node_id} passed on {node.release}"

    def _verify_step(self, step: Json) -> None:
        assert step["safe"] is not False, "the step is not safe"
        if step["health"] is not None or not step["wayBack"]:
            assert not self._owes_hold, "an irreversible step follows a restart without a hold"
            self._verify_gate(self.exempt_ids)

    def _verify_gate(self, ignored_ids: set[int]) -> None:
        # Without a failure, any defect is the rollout's own doing, and so needs no time to be detected.
        since_s = self._last_inspection_s - DETECTION_S if self._hosts.has_failure else float("inf")
        missed = [defect for defect in self._history.list_lasting(since_s=since_s) if defect.node_id not in ignored_ids]
        assert not missed, f"the run went on despite {missed}"
        self.on_passed_gate(ignored_ids)
