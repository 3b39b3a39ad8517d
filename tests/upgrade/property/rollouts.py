"""Runs ``apply`` on a simulated cluster as an operator would, who knows only what the runs report."""

from __future__ import annotations

import random
import re
import tempfile
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from dataclasses import replace
from pathlib import Path

import trio

from kafkaproto.client import ClientError
from kafkaupgrade import Event, EventKind, Goal, RunOptions, apply_plan_async
from tests.upgrade.property.hosts import Hosts
from tests.upgrade.property.observer import has_target_level
from tests.upgrade.property.reports import choose_connection
from tests.upgrade.property.restart_command import RestartCommand
from tests.upgrade.property.rollout_monitor import RolloutMonitor
from tests.upgrade.property.simulation import SimulatedCluster

_WAIT_S = 35
"""Outlasts the slowest restart. Each further second would cost a round of each gate that fails."""
_STABLE_FOR_S = 1
_MAX_RUNS = 8


class Rollout:
    """The runs for one goal. The monitor judges all their events."""

    def __init__(
        self, cluster: SimulatedCluster, goal: Goal, state_file: Path, rng: random.Random, nursery: trio.Nursery
    ) -> None:
        self.goal = goal
        self.state_file = state_file
        self.nursery = nursery
        self.hosts = Hosts(cluster, rng, nursery)
        self.command = RestartCommand(self.hosts, rng, nursery)
        self.monitor = RolloutMonitor(self.hosts, nursery)
        self.listeners: list[Callable[[Event], None]] = [self._record, self.monitor.follow]
        self.events: list[Event] = []
        self.transcript: list[str] = []
        self._connection = choose_connection(cluster)
        self._options = RunOptions(state_file=state_file, wait_s=_WAIT_S, stable_for_s=_STABLE_FOR_S)

    def set_options(self, **options: object) -> None:
        self._options = replace(self._options, **options)

    def add_acceptances(self, values: list[str]) -> None:
        self.set_options(accept=[*self._options.accept, *values])

    def log(self, text: str) -> None:
        self.transcript.append(f"{trio.current_time():7.2f} {text}")

    async def advance(self) -> Event:
        """Run ``apply`` until no further option lets it go on, and return the last event."""
        for _ in range(_MAX_RUNS):
            ending = await self.run_once()
            if ending.kind is EventKind.COMPLETED:
                self.verify_completion()
            if not self._add_requested_options(ending):
                return ending
        raise AssertionError("the runs do not end")

    def verify_completion(self) -> None:
        cluster = self.hosts.cluster
        assert not list(self.state_file.parent.iterdir()), "the state file or a lock remains"
        if self.goal.release_version is not None:
            assert has_target_level(cluster), "the rollout ends before the target"
        if self.goal.dynamic_quorum and cluster.image.quorum.kraft_version == 0:
            has_unasked_node = any(event.message.startswith("Not verified") for event in self.events)
            is_unverifiable = cluster.spec.hides_controllers or has_unasked_node
            assert is_unverifiable, "the quorum is still static, although its voters could be verified"
            assert "kraft.version" in self.events[-1].fields["omittedFeatures"]
        if self.goal.restart_all:
            assert cluster.processes.keys() <= self.command.launch_counts.keys(), "a node was not restarted"

    async def run_once(self) -> Event:
        earlier_count = len(self.events)
        try:
            return await apply_plan_async(
                self.goal, self.command.run, self._options, on_event=self._publish, **self._connection
            )
        except ClientError as error:
            self.log(repr(error))
            kinds = {event.kind for event in self.events[earlier_count:]}
            assert not kinds & {EventKind.RESTARTING, EventKind.STEP}, "a run made a change, and gave no way back"
            return Event(EventKind.FAILED, "The cluster is unreadable.")

    def _add_requested_options(self, ending: Event) -> bool:
        """Add the options that an ending asks for, and return whether there are any."""
        if ending.kind is EventKind.HELD:
            self.set_options(finalize=True, replan=False)
            return True
        if asks_for_review(ending):
            self.set_options(replan=True)
            return True
        if ending.kind is not EventKind.REFUSED:
            return False
        must_wait = any("--command-waits" in reason for reason in ending.fields["seen"])
        self.command.waits |= must_wait
        self.add_acceptances(ending.fields["accept"])
        self.set_options(command_waits=self.command.waits)
        return must_wait or bool(ending.fields["accept"])

    def _publish(self, event: Event) -> None:
        if event.fields.get("isReminder"):
            # It comes from another task, and says nothing new.
            return
        for listener in self.listeners:
            listener(event)

    def _record(self, event: Event) -> None:
        self.events.append(event)
        subject = event.kind if event.node_id is None else f"{event.kind} {event.node_id}"
        self.log(" ".join([f"{subject}: {event.message}", *event.fields.get("seen", ())]))


@asynccontextmanager
async def open_rollout(cluster: SimulatedCluster, goal: Goal, rng: random.Random) -> AsyncIterator[Rollout]:
    """Prepare a rollout. An error within the block gets its transcript."""
    with tempfile.TemporaryDirectory() as directory:
        async with trio.open_nursery() as nursery:
            rollout = Rollout(cluster, goal, Path(directory, "state.json"), rng, nursery)
            try:
                with rollout.monitor.record_inspections():
                    yield rollout
            except Exception as error:
                error.add_note("\n".join(rollout.transcript))
                raise
            nursery.cancel_scope.cancel()


def asks_for_review(event: Event) -> bool:
    """Return whether a run has ended because the plan has grown since nodes that were down have started."""
    return event.kind is EventKind.MANUAL and event.fields["step"]["about"].startswith("Review the new plan.")


def describe_ending(ending: Event) -> str:
    """Return the label under which a last event is counted."""
    return re.sub(r"\d+", "N", ending.message) if ending.kind is EventKind.FAILED else str(ending.kind)
