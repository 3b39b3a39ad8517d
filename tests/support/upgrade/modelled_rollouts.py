"""Rollouts that together pass each stage of ``apply`` and give each of its events, on modelled clusters.

A cluster logs its changes as JSON. A test can thus rebuild the cluster that a released state file belongs to, without
any run of the current code.
"""

import uuid
from collections.abc import Callable, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, field, replace
from pathlib import Path

import pytest

from kafkaproto.kraft.controller_rules.features import Update
from kafkaproto.kraft.metadata.features import MIGRATION
from kafkaproto.schema.secrets import HIDDEN
from kafkaupgrade import Goal
from kafkaupgrade.facts.cluster import ClusterFacts
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.planning import transitions
from kafkaupgrade.planning.steps import Restart
from kafkaupgrade.rollout.verification.config_settings import Origin, Setting
from tests.support.upgrade.clusters import (
    Topic,
    build_cluster,
    change_controller,
    stop,
    with_topic_configs,
    with_topics,
)
from tests.support.upgrade.modelled_cluster import ModelledCluster

_MAX_RUNS = 8
_THREADS = "num.io.threads"
_PASSWORD = {"ssl.key.password": Setting(Origin.STATIC, HIDDEN)}


@dataclass(frozen=True)
class Rollout:
    """A cluster, its goal, and what goes wrong."""

    facts: ClusterFacts
    goal: Goal = field(default_factory=lambda: Goal(release_version="4.2"))
    failures: Mapping[int, str] = field(default_factory=dict)
    """What the first COMMAND of a node does instead of its work: ``fails``, ``does nothing`` or ``loses a config``."""
    late_topic_configs: Mapping[str, Mapping[str, str]] = field(default_factory=dict)
    """The configs that topics get after the first failure."""


def _build_cluster_with_legacy_level():
    facts = replace(build_cluster("3.9", dynamic=False), levels={"metadata.version": 4})
    return transitions.change_log(facts, has_legacy_level=True)


ROLLOUTS = {
    "upgrade": Rollout(build_cluster("4.1"), failures={3: "fails", 1: "loses a config"}),
    "rolling restart": Rollout(build_cluster("4.2"), Goal(restart_all=True), failures={3: "fails"}),
    "nodes that are down": Rollout(
        stop(build_cluster("4.2", voters=(1, 2, 3, 4, 5), dynamic=False), 4, 5),
        Goal(release_version="4.2", dynamic_quorum=True),
    ),
    "outage and gone broker": Rollout(
        with_topics(stop(build_cluster("4.1", voters=(1,), brokers=(4, 5)), 5), payments=Topic((4,), 1)),
        Goal(release_version="4.2", gone={5}),
    ),
    "postponed restart": Rollout(
        build_cluster("3.9", voters=(1,), brokers=(1,)),
        failures={1: "does nothing"},
        late_topic_configs={"orders": {"segment.bytes": "100"}},
    ),
    "migration": Rollout(transitions.change_log(build_cluster("3.9", dynamic=False), migration_state=MIGRATION)),
    "snapshots": Rollout(_build_cluster_with_legacy_level()),
}


class LoggedCluster(ModelledCluster):
    """The cluster of a `Rollout`, and its operator."""

    def __init__(self, monkeypatch, state_file, rollout):
        super().__init__(monkeypatch, state_file)
        self.facts = rollout.facts
        self.changes = []
        self.failures = dict(rollout.failures)
        self.on_change: Callable[[], None] = lambda: None
        self._rollout = rollout
        for node_id in {*self.facts.controllers, *self.facts.brokers}:
            self._renew_process(node_id)
            self.settings[node_id] = {_THREADS: Setting(Origin.STATIC, "16"), **_PASSWORD}

    def change(self, kind, *arguments):
        """Call the method ``_<kind>`` with JSON values, and log that."""
        self.changes.append([kind, *arguments])
        getattr(self, f"_{kind}")(*arguments)
        self.on_change()

    def restart(self, request):
        planned = request.planned
        failure = self.failures.pop(planned.node_id, None)
        if failure == "does nothing":
            return
        self.change("stop", planned.node_id)
        if failure == "fails":
            raise OSError("no space left")
        if failure == "loses a config":
            self.change("lose_config", planned.node_id)
        self.change("start", planned.node_id, planned.release, dict(planned.properties), list(planned.drop_voters))

    def complete(self):
        """Run ``apply`` with what each ending asks for until the rollout is complete, and return the endings."""
        endings = []
        options = {"accept": ()}
        for _ in range(_MAX_RUNS):
            ending = self.apply(self._rollout.goal, **options)
            endings.append(ending)
            if ending.kind == "completed":
                return endings
            options = self._follow(ending, accepted=options["accept"])
        raise AssertionError(f"the rollout does not complete: {endings}")

    def _follow(self, ending, accepted):
        """Do what an ending asks for, and return the options of the next run."""
        if ending.kind == "manual":
            self.change("write_snapshots")
        if ending.kind == "failed":
            for topic, values in self._rollout.late_topic_configs.items():
                self.change("configure_topic", topic, values)
        has_failed = ending.kind in ("failed", "refused")
        return {
            "accept": (*accepted, *ending.fields.get("accept", ())),
            "finalize": ending.kind == "held",
            "confirm_snapshots": ending.kind == "manual",
            "replan": has_failed and bool(self._rollout.late_topic_configs),
        }

    async def _take_step(self, _access, _situation, step, _notify):
        self.steps.append(step)
        if step.updates:
            self.change("finalize", {update.feature: update.level for update in step.updates})
        elif step.removal is not None:
            self.change("unregister_broker", step.removal.node_id)
        else:
            (topic,) = step.config_change.resources
            self.change("configure_topic", topic.name, dict(step.config_change.values))

    def _renew_process(self, node_id):
        """Give a node a new registration, which is the same whenever the changes are repeated."""
        number = 1000 * len(self.changes) + node_id
        if node_id in self.facts.controllers:
            self.facts = change_controller(self.facts, node_id, incarnation_id=uuid.UUID(int=number))

    def _stop(self, node_id):
        self.facts = stop(self.facts, node_id)

    def _start(self, node_id, release, properties, drop_voters):
        self.start(Restart(node_id, release, properties, tuple(drop_voters)))
        self._renew_process(node_id)
        # A migration ends once the leader, which restarts last, runs without its configs.
        if node_id == self.facts.quorum.leader_id and self.facts.log.migration_state == MIGRATION:
            self.facts = transitions.change_log(self.facts, migration_state=0)

    def _lose_config(self, node_id):
        self.settings[node_id] = {_THREADS: Setting(Origin.DEFAULT, "8"), **_PASSWORD}

    def _finalize(self, levels):
        updates = [Update(feature, level) for feature, level in levels.items()]
        self.facts = transitions.finalize(Situation(self.facts, Goal()), updates)

    def _unregister_broker(self, node_id):
        brokers = {other_id: broker for other_id, broker in self.facts.brokers.items() if other_id != node_id}
        self.facts = replace(self.facts, brokers=brokers)

    def _configure_topic(self, topic, values):
        values = {name: value for name, value in values.items() if value is not None}
        self.facts = with_topic_configs(self.facts, **{topic: values})

    def _write_snapshots(self):
        self.facts = transitions.change_log(self.facts, has_legacy_level=False, begins_with_snapshot=True)


@contextmanager
def open_cluster(name, directory):
    """Yield the `LoggedCluster` of a rollout, with a state file in this directory."""
    with pytest.MonkeyPatch.context() as monkeypatch:
        yield LoggedCluster(monkeypatch, Path(directory, "state.json"), ROLLOUTS[name])
