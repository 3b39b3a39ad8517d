"""Kills ``apply`` before and after it saves each transition of its table, on modelled clusters.

Each story is an operator's sequence of runs. A killed run is repeated with the same options.
"""

import tempfile
from contextlib import suppress
from dataclasses import replace
from functools import cache
from pathlib import Path

import pytest

from kafkaproto.client.errors import GuardError
from kafkaupgrade import Goal
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.rollout.cluster import admin_steps
from kafkaupgrade.rollout.errors import LaunchError
from kafkaupgrade.rollout.processes.restarters import FunctionRestarter
from kafkaupgrade.rollout.state.journal import Journal
from kafkaupgrade.rollout.state.state_file import write_state
from kafkaupgrade.rollout.state.transitions import TRANSITIONS
from tests.support.upgrade.clusters import build_cluster, stop, with_topic_configs
from tests.support.upgrade.modelled_rollouts import ROLLOUTS, LoggedCluster, Rollout

pytestmark = pytest.mark.extended


ROWS = [(stage, trigger) for stage, triggers in TRANSITIONS.items() for trigger in triggers]
RESTART_ALL = Goal(restart_all=True)
HEALTHY = Rollout(build_cluster("4.1"))
TWO_DOWN = Rollout(stop(build_cluster("4.1", brokers=(4, 5, 6)), 4, 5))
LOST_BROKER = Rollout(build_cluster("4.1", brokers=(4, 5)), Goal(release_version="4.2", gone={4}))
BAD_TOPIC = {"a": {"segment.bytes": "100"}}


class Killed(BaseException):
    """Ends a run without the handlers of its errors."""


class Crashed(BaseException):
    """A kill that belongs to a story."""


class WatchedCluster(LoggedCluster):
    """Kills the run at the first write of ``fatal_row``, and judges each event."""

    def __init__(self, monkeypatch, state_file, rollout, fatal_row, is_after_write):
        super().__init__(monkeypatch, state_file, rollout)
        self.monkeypatch = monkeypatch
        self.saved_rows = set()
        self.was_killed = False
        self._unsaved_rows = []
        self._owes_hold = False
        self._old_releases = self._list_releases()
        follow = Journal._follow

        def note_row(journal, stage, trigger):
            if journal._path is not None:
                self._unsaved_rows.append((stage, trigger))
            return follow(journal, stage, trigger)

        def write(path, state):
            rows, self._unsaved_rows = self._unsaved_rows, []
            self.saved_rows.update(rows)
            is_fatal = fatal_row in rows and not self.was_killed
            if is_after_write or not is_fatal:
                write_state(path, state)
            if is_fatal:
                self.was_killed = True
                raise Killed

        monkeypatch.setattr(Journal, "_follow", note_row)
        monkeypatch.setattr("kafkaupgrade.rollout.state.journal.write_state", write)

    def apply(self, *arguments, **options):
        with suppress(Killed):
            return super().apply(*arguments, **options)
        return super().apply(*arguments, **options)

    def crash_at(self, kind, node_id, *goal):
        def crash(event):
            if (event.kind, event.node_id) == (kind, node_id):
                raise Crashed

        self.on_event = crash
        with suppress(Crashed):
            self.apply(*goal)
        self.on_event = lambda event: None

    def _list_releases(self):
        members = Situation(self.facts, Goal(gone=self._rollout.goal.gone & self._find_down_ids())).members
        return {node_id: member.release for node_id, member in members.items()}

    def _find_down_ids(self):
        return {node_id for node_id, member in Situation(self.facts, Goal()).members.items() if member.has_down_role}

    def _record_event(self, event):
        super()._record_event(event)
        if event.kind == "restarting":
            down_ids = self._find_down_ids() - self._rollout.goal.gone
            assert down_ids <= {event.node_id} or event.fields["restart"]["okToStop"] is None
            self._owes_hold = True
        elif event.kind == "step" and event.fields["step"]["health"] is not None:
            assert not self._owes_hold, "an irreversible step follows a restart without a hold"
        elif event.kind == "held":
            self._owes_hold = False
            upgraded_ids = {
                node_id for node_id, new in self._list_releases().items() if new != self._old_releases[node_id]
            }
            assert upgraded_ids <= {restart["nodeId"] for restart in event.fields["goBackRestarts"]}


def do_nothing_special(cluster):
    pass


def replace_goal_after_hold(cluster):
    cluster.apply()
    cluster.apply(RESTART_ALL, replan=True)


def abandon_goal_after_hold(cluster):
    cluster.apply()
    cluster.apply("4.1", replan=True)


def roll_back_after_hold(cluster):
    cluster.apply()
    cluster.change("start", 2, "4.1", {}, [])


def roll_back_after_crash(cluster):
    cluster.crash_at("restarted", 2)
    cluster.change("start", 2, "4.1", {}, [])


def crash_before_command(cluster):
    cluster.crash_at("restarting", 2)


def upgrade_failed_node_by_hand(cluster):
    cluster.failures[2] = "fails"
    cluster.apply()
    cluster.change("start", 2, "4.2", {}, [])


def restart_another_node_too(cluster):
    def restart(request):
        del cluster.restart
        cluster.restart(request)
        cluster.change("start", 3, "4.1", {}, [])

    cluster.restart = restart
    cluster.apply()


def fail_to_start_command(cluster):
    async def restart(_restarter, _node):
        raise LaunchError("COMMAND could not be started.")

    with cluster.monkeypatch.context() as patches:
        patches.setattr(FunctionRestarter, "restart", restart)
        cluster.apply()


def lose_host_before_command(cluster):
    cluster.crash_at("restarting", 4)
    cluster.change("stop", 4)
    cluster.apply(LOST_BROKER.goal, replan=True)


def lose_host_after_command(cluster):
    def crash(event):
        if event.kind == "gate" and 4 in cluster.restarted_ids:
            raise Crashed

    cluster.on_event = crash
    with suppress(Crashed):
        cluster.apply()
    cluster.on_event = lambda event: None
    cluster.change("stop", 4)
    cluster.apply(LOST_BROKER.goal, replan=True)


def reject_step(cluster):
    async def take_step(*_):
        raise GuardError("rejected")

    with cluster.monkeypatch.context() as patches:
        patches.setattr(admin_steps, "take_step", take_step)
        cluster.apply(accept=["edit=segment.bytes"])


STORIES = [
    (HEALTHY, replace_goal_after_hold),
    (HEALTHY, abandon_goal_after_hold),
    (HEALTHY, roll_back_after_hold),
    (HEALTHY, roll_back_after_crash),
    (HEALTHY, crash_before_command),
    (HEALTHY, upgrade_failed_node_by_hand),
    (HEALTHY, restart_another_node_too),
    (HEALTHY, fail_to_start_command),
    (replace(TWO_DOWN, failures={4: "fails"}), do_nothing_special),
    (LOST_BROKER, lose_host_before_command),
    (LOST_BROKER, lose_host_after_command),
    (Rollout(with_topic_configs(build_cluster("3.9", brokers=(1, 2, 3)), **BAD_TOPIC)), reject_step),
    *((rollout, do_nothing_special) for rollout in ROLLOUTS.values()),
]


def tell_story(number, fatal_row=None, *, is_after_write=False):
    """Take a story's own steps, and then complete its rollout. Returns its cluster."""
    rollout, begin = STORIES[number]
    with tempfile.TemporaryDirectory() as directory, pytest.MonkeyPatch.context() as monkeypatch:
        cluster = WatchedCluster(monkeypatch, Path(directory, "state.json"), rollout, fatal_row, is_after_write)
        begin(cluster)
        cluster.complete()
        assert list(Path(directory).iterdir()) == []
    if rollout.goal.level is not None:
        assert cluster.facts.levels["metadata.version"] == rollout.goal.level
    return cluster


@cache
def list_saved_rows(number):
    return tell_story(number).saved_rows


@pytest.mark.parametrize("is_after_write", [False, True], ids=["before", "after"])
@pytest.mark.parametrize("row", ROWS, ids=lambda row: f"{row[0]}-{row[1].name}")
def test_a_run_that_is_killed_at_a_transition_completes_and_forgets_nothing(row, is_after_write):
    number = next((number for number in range(len(STORIES)) if row in list_saved_rows(number)), None)
    assert number is not None, "no story reaches this transition"

    assert tell_story(number, row, is_after_write=is_after_write).was_killed
