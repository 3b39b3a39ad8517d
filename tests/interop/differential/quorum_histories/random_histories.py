"""Draws random histories. A step depends on the seed and on Kafka's state, such as which node it has elected."""

from __future__ import annotations

import random
from collections.abc import Iterator
from functools import partial
from itertools import product

from tests.interop.differential.quorum_histories.driver import Driver
from tests.interop.differential.quorum_histories.recording import History
from tests.interop.differential.quorum_histories.steps import (
    ADDED_BROKER_ID,
    ADDED_CONTROLLER_ID,
    BROKER_IDS,
    CONTROLLER_IDS,
    STALE_IDS,
    Action,
    Condition,
    Step,
    in_quick_succession,
    on_deleted_disk,
    replace_disk,
)

MIN_STEPS = 15

_AUTO_JOIN_PERIOD = 3
"""One in this many histories has auto-join."""
_WRONG_ID_SHARE = 0.3
_FAILURES = (Action.KILL, Action.KILL, Action.STOP, Action.PAUSE)
_METADATA_WRITES = (Action.REGISTER, Action.UNREGISTER, Action.UNREGISTER, Action.UPDATE_FEATURE)
_REQUESTS = (*_METADATA_WRITES, *(Action.ADD_VOTER, Action.REMOVE_VOTER) * 2, Action.DESCRIBE_QUORUM)
_FEATURES = ("group.version", "transaction.version")


def build_random_history(seed: int, index: int) -> History:
    name = f"random-{seed}-{index:02}"
    return History(name, partial(_draw_history, name), has_auto_join=index % _AUTO_JOIN_PERIOD == _AUTO_JOIN_PERIOD - 1)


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
        self._controllers = [node_id for node_id in driver.conditions if node_id not in BROKER_IDS]
        self._running, self._paused, self._down = (
            [node_id for node_id in self._controllers if driver.conditions[node_id] == condition]
            for condition in (Condition.RUNNING, Condition.PAUSED, Condition.DOWN)
        )
        brokers = [node_id for node_id in driver.conditions if node_id in BROKER_IDS]
        self._brokers = [node_id for node_id in brokers if driver.conditions[node_id] == Condition.RUNNING]
        self._failed_brokers = [node_id for node_id in brokers if node_id not in self._brokers]
        new_ids = (ADDED_CONTROLLER_ID, ADDED_CONTROLLER_ID, ADDED_BROKER_ID)
        self._new_ids = [node_id for node_id in new_ids if node_id not in driver.conditions]

    def draw_steps(self) -> list[Step]:
        failed_count = len(self._paused + self._down)
        if self._driver.open_requests and failed_count:
            # A broker gives up after a minute, and two open requests would race with each other.
            return self._draw_recovery()
        weights = {
            self._draw_recovery: failed_count * (2 if self._leader else 4),
            self._draw_failure: len(self._running) * 0.8,
            self._draw_single_request: 3 if self._running or self._brokers else 0,
            self._draw_request_at_paused_node: len(self._paused),
        }
        if self._leader:
            # A real broker neither starts nor stops gracefully without a leader.
            weights |= {
                self._draw_single_request: 6,
                self._draw_lost_majority: 0.8 if len(self._voters) > 1 else 0,
                self._draw_lost_leader: 0.8,
                self._draw_addition: len(self._new_ids) * 0.4,
                self._draw_broker_failure: len(self._brokers) * 0.4,
                self._draw_broker_recovery: len(self._failed_brokers) * 3,
            }
        (draw,) = self._rng.choices(list(weights), list(weights.values()))
        return draw()

    def _draw_recovery(self) -> list[Step]:
        node_id = self._rng.choice(self._paused + self._down)
        if node_id in self._down:
            # The mock's log survives the loss of any disk, so the leader must have it.
            may_lose_disk = self._leader and on_deleted_disk(node_id) not in self._driver.directory_ids
            return (
                replace_disk(node_id) if may_lose_disk and self._rng.random() < 0.3 else [Step(Action.START, node_id)]
            )
        return [Step(Action.RESUME if self._rng.random() < 0.85 else Action.KILL, node_id)]

    def _draw_failure(self) -> list[Step]:
        return [Step(self._rng.choice(_FAILURES), self._rng.choice(self._running))]

    def _draw_addition(self) -> list[Step]:
        return [Step(Action.ADD, self._rng.choice(self._new_ids))]

    def _draw_broker_failure(self) -> list[Step]:
        return [Step(self._rng.choice(_FAILURES), self._rng.choice(self._brokers))]

    def _draw_broker_recovery(self) -> list[Step]:
        node_id = self._rng.choice(self._failed_brokers)
        return [Step(Action.START if self._driver.conditions[node_id] == Condition.DOWN else Action.RESUME, node_id)]

    def _draw_single_request(self) -> list[Step]:
        targets = [*self._running, *self._brokers]
        if self._leader:
            targets += [self._leader] * 4 + self._brokers * 3
        return [self._draw_request(self._rng.choice(targets), _REQUESTS)]

    def _draw_request_at_paused_node(self) -> list[Step]:
        return [self._draw_request(self._rng.choice(self._paused), _METADATA_WRITES)]

    def _draw_lost_majority(self) -> list[Step]:
        """Let all followers fail, and send a request before the leader notices."""
        followers = [node_id for node_id in self._running if node_id in self._voters and node_id != self._leader]
        failures = [Step(self._rng.choice(_FAILURES), node_id) for node_id in followers]
        has_pause = any(step.action == Action.PAUSE for step in failures)
        target = self._rng.choice([self._leader, self._leader, *self._brokers])
        return in_quick_succession(*failures, self._draw_request(target, _METADATA_WRITES if has_pause else _REQUESTS))

    def _draw_lost_leader(self) -> list[Step]:
        """Take the leader away, and send a write before the nodes have another."""
        leader = self._leader
        removal = Step(Action.REMOVE_VOTER, leader, leader)
        losses = (Step(Action.KILL, leader), Step(Action.STOP, leader), removal)
        loss, target = self._rng.choice([*product(losses, self._brokers), (removal, leader)])
        return in_quick_succession(loss, self._draw_request(target, _METADATA_WRITES))

    def _draw_request(self, target: int, actions: tuple[Action, ...]) -> Step:
        """Draw a request that is likely to be valid."""
        rng = self._rng
        action = rng.choice(actions)
        others = [node_id for node_id in self._controllers if node_id not in self._voters]
        match action:
            case Action.ADD_VOTER:
                return self._draw_voter_change(action, target, rng.choice([*self._controllers, *others * 6]))
            case Action.REMOVE_VOTER:
                return self._draw_voter_change(action, target, rng.choice([*self._controllers, *self._voters * 2]))
            case Action.REGISTER:
                return Step(action, target, rng.choice(STALE_IDS))
            case Action.UNREGISTER:
                return Step(
                    action, target, rng.choice([*self._driver.conditions, *STALE_IDS, STALE_IDS[0], *self._down])
                )
            case Action.UPDATE_FEATURE:
                feature, level = rng.choice(_FEATURES), rng.randrange(3)
                current_level = max((node.features or {}).get(feature, 0) for node in self._driver.state.nodes.values())
                return Step(action, target, feature=feature, level=level, is_downgrade=level < current_level)
        return Step(action, target)

    def _draw_voter_change(self, action: Action, target: int, replica: int) -> Step:
        """Draw a change that is meant for a replica, but may have a wrong node id or directory id."""
        rng = self._rng
        node_id = abs(replica)
        if rng.random() >= _WRONG_ID_SHARE:
            return Step(action, target, node_id, replica=None if replica == node_id else replica)
        if rng.random() < 0.5:
            other_ids = [other_id for other_id in (*self._controllers, *STALE_IDS) if other_id != node_id]
            return Step(action, target, rng.choice(other_ids), replica=node_id)
        other_replicas = [other for other in (*self._driver.directory_ids, *STALE_IDS) if other != replica]
        return Step(action, target, node_id, replica=rng.choice(other_replicas))
