"""Draws random histories. A step depends on the seed and on Kafka's state, such as which node it has elected."""

from __future__ import annotations

import random
from collections.abc import Iterator
from functools import partial

from tests.interop.differential.quorum_histories.driver import Driver
from tests.interop.differential.quorum_histories.recording import History
from tests.interop.differential.quorum_histories.steps import (
    BROKER_ID,
    CONTROLLER_IDS,
    STALE_IDS,
    Action,
    Condition,
    Step,
    in_quick_succession,
)

MIN_STEPS = 15

_FAILURES = (Action.KILL, Action.KILL, Action.STOP, Action.PAUSE)
_METADATA_WRITES = (Action.REGISTER, Action.UNREGISTER, Action.UNREGISTER, Action.UPDATE_FEATURE)
_REQUESTS = (*_METADATA_WRITES, *(Action.ADD_VOTER, Action.REMOVE_VOTER) * 2, Action.DESCRIBE_QUORUM)
_FEATURES = ("group.version", "transaction.version")


def build_random_history(seed: int, index: int) -> History:
    name = f"random-{seed}-{index:02}"
    return History(name, partial(_draw_history, name))


def _draw_history(seed: str, driver: Driver) -> Iterator[Step]:
    rng = random.Random(seed)
    yield Step(Action.REGISTER, driver.state.leader_id, STALE_IDS[0])
    count = 1
    while count < MIN_STEPS:
        steps = _Draw(rng, driver).draw_steps()
        count += len(steps)
        yield from steps


class _Draw:
    """Draws what happens next in one settled state."""

    def __init__(self, rng: random.Random, driver: Driver) -> None:
        self._rng = rng
        self._driver = driver
        self._leader = driver.state.leader_id
        self._voters = driver.state.leadership.voters if self._leader else list(CONTROLLER_IDS)
        self._running, self._paused, self._down = (
            [node_id for node_id in CONTROLLER_IDS if driver.conditions[node_id] == condition]
            for condition in (Condition.RUNNING, Condition.PAUSED, Condition.DOWN)
        )

    def draw_steps(self) -> list[Step]:
        failed_count = len(self._paused + self._down)
        if self._driver.open_requests and failed_count:
            # A broker gives up after a minute, and two open requests would race with each other.
            return self._draw_recovery()
        weights = {
            self._draw_recovery: failed_count * (2 if self._leader else 4),
            self._draw_failure: len(self._running) * 0.8,
            self._draw_single_request: 6 if self._leader else 3,
            self._draw_request_at_paused_node: len(self._paused),
            self._draw_lost_majority: 0.8 if self._leader and len(self._voters) > 1 else 0,
            self._draw_lost_leader: 0.8 if self._leader else 0,
        }
        (draw,) = self._rng.choices(list(weights), list(weights.values()))
        return draw()

    def _draw_recovery(self) -> list[Step]:
        node_id = self._rng.choice(self._paused + self._down)
        if node_id in self._down:
            return [Step(Action.START, node_id)]
        return [Step(Action.RESUME if self._rng.random() < 0.85 else Action.KILL, node_id)]

    def _draw_failure(self) -> list[Step]:
        return [Step(self._rng.choice(_FAILURES), self._rng.choice(self._running))]

    def _draw_single_request(self) -> list[Step]:
        targets = [*self._running, BROKER_ID]
        if self._leader:
            targets += [self._leader] * 4 + [BROKER_ID] * 3
        return [self._draw_request(self._rng.choice(targets), _REQUESTS)]

    def _draw_request_at_paused_node(self) -> list[Step]:
        return [self._draw_request(self._rng.choice(self._paused), _METADATA_WRITES)]

    def _draw_lost_majority(self) -> list[Step]:
        """Let all followers fail, and send a request before the leader notices."""
        followers = [node_id for node_id in self._running if node_id in self._voters and node_id != self._leader]
        failures = [Step(self._rng.choice(_FAILURES), node_id) for node_id in followers]
        has_pause = any(step.action == Action.PAUSE for step in failures)
        target = self._rng.choice([self._leader, self._leader, BROKER_ID])
        return in_quick_succession(*failures, self._draw_request(target, _METADATA_WRITES if has_pause else _REQUESTS))

    def _draw_lost_leader(self) -> list[Step]:
        """Take the leader away, and send a write before the nodes have another."""
        leader = self._leader
        loss, target = self._rng.choice(
            [
                (Step(Action.KILL, leader), BROKER_ID),
                (Step(Action.STOP, leader), BROKER_ID),
                (Step(Action.REMOVE_VOTER, leader, leader), BROKER_ID),
                (Step(Action.REMOVE_VOTER, leader, leader), leader),
            ]
        )
        return in_quick_succession(loss, self._draw_request(target, _METADATA_WRITES))

    def _draw_request(self, target: int, actions: tuple[Action, ...]) -> Step:
        """Draw a request that is likely to be valid."""
        rng = self._rng
        action = rng.choice(actions)
        others = [node_id for node_id in CONTROLLER_IDS if node_id not in self._voters]
        match action:
            case Action.ADD_VOTER:
                return Step(action, target, rng.choice([*CONTROLLER_IDS, *others * 6]))
            case Action.REMOVE_VOTER:
                return Step(action, target, rng.choice([*CONTROLLER_IDS, *self._voters * 2]))
            case Action.REGISTER:
                return Step(action, target, rng.choice(STALE_IDS))
            case Action.UNREGISTER:
                return Step(action, target, rng.choice([*CONTROLLER_IDS, *STALE_IDS, STALE_IDS[0], *self._down]))
            case Action.UPDATE_FEATURE:
                feature, level = rng.choice(_FEATURES), rng.randrange(3)
                current_level = self._driver.state.nodes[BROKER_ID].features.get(feature, 0)
                return Step(action, target, feature=feature, level=level, is_downgrade=level < current_level)
        return Step(action, target)
