"""A cluster that consists of facts alone, for states that no mock node has, such as a ZooKeeper migration.

tests/upgrade/property runs the same loop on mock nodes, and tests/upgrade/real_clusters on real ones.
"""

import uuid
from dataclasses import replace
from unittest.mock import AsyncMock

import trio
import trio.testing

from kafkaupgrade import Goal, RunOptions, apply_plan_async
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.inspection.live import ClusterInspector
from kafkaupgrade.planning import transitions
from kafkaupgrade.rollout.cluster import admin_steps
from kafkaupgrade.rollout.verification import config_check
from tests.support.upgrade.clusters import build_cluster, change_controller


class ModelledCluster:
    """Stands in for the network. A test sets ``facts``, and may replace `restart`."""

    def __init__(self, monkeypatch, state_file):
        self.facts = build_cluster("4.1")
        self.state_file = state_file
        self.connection = {"bootstrap_controllers": "c1:9093"}
        # The hosts are invented, so the probes of their listeners must not reach the network.
        self.connection["connect"] = AsyncMock(side_effect=OSError("no such host"))
        self.requests = []
        self.steps = []
        self.events = []
        self.settings = {}
        """What each node describes, by node id."""
        self.error = None
        """What each inspection raises."""
        self.on_event = lambda event: None
        monkeypatch.setattr(ClusterInspector, "inspect", self._inspect)
        monkeypatch.setattr(config_check, "read_settings", self._read_settings)
        monkeypatch.setattr(admin_steps, "take_step", self._take_step)
        monkeypatch.setattr(admin_steps, "validate_levels", AsyncMock())

    @property
    def restarted_ids(self):
        return [request.node_id for request in self.requests]

    def show_processes(self):
        """Give each controller an incarnation id, so that a restart with the same release can be seen."""
        for node_id in self.facts.controllers:
            self.facts = change_controller(self.facts, node_id, incarnation_id=uuid.uuid4())

    def start(self, planned):
        """Start a node as the entry of a plan says."""
        controller = self.facts.controllers.get(planned.node_id)
        self.facts = transitions.start_node(Situation(self.facts, Goal()), planned)
        if controller is not None and controller.incarnation_id is not None:
            self.facts = change_controller(self.facts, planned.node_id, incarnation_id=uuid.uuid4())

    def restart(self, request):
        self.start(request.planned)

    def apply(self, goal="4.2", *, command=None, confirm=None, interruption=None, **options):
        """Run on a virtual clock, and return the last event. ``goal`` may be a version."""
        goal = Goal(release_version=goal) if isinstance(goal, str) else goal
        run_options = replace(RunOptions(state_file=self.state_file, wait_s=3, stable_for_s=0), **options)

        async def run():
            return await apply_plan_async(
                goal,
                self._record_restart if command is None else command,
                run_options,
                on_event=self._record_event,
                confirm=confirm,
                interruption=interruption,
                **self.connection,
            )

        return trio.run(run, clock=trio.testing.MockClock(autojump_threshold=0))

    def list_events(self, kind):
        return [event for event in self.events if event.kind == kind]

    def _record_event(self, event):
        self.events.append(event)
        self.on_event(event)

    async def _record_restart(self, request):
        self.requests.append(request)
        self.restart(request)

    async def _inspect(self):
        await trio.lowlevel.checkpoint()
        if self.error is not None:
            raise self.error
        return self.facts

    async def _read_settings(self, _context, _facts, member):
        return self.settings.get(member.node_id, {})

    async def _take_step(self, _access, situation, step, _notify):
        self.steps.append(step)
        if step.updates:
            self.facts = transitions.finalize(situation, step.updates)
        else:
            change = step.config_change
            self.facts = transitions.alter_configs(self.facts, dict.fromkeys(change.resources, change.values))
