"""Runs a history on Kafka."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterable
from contextlib import closing
from dataclasses import dataclass, replace
from pathlib import Path

from tests.interop.differential.quorum_histories.cluster import running_quorum
from tests.interop.differential.quorum_histories.driver import Driver
from tests.interop.differential.quorum_histories.state import UNREACHABLE
from tests.interop.differential.quorum_histories.steps import LEADER, Condition, Step
from tests.interop.differential.quorum_histories.transcript import Transcript

KAFKA_FETCH_TIMEOUT_MS = 2000


@dataclass(frozen=True, slots=True)
class History:
    """A source of steps, which may choose each step by the driver's state after the previous one."""

    name: str
    choose_steps: Callable[[Driver], Iterable[Step]]
    has_auto_join: bool = False


def record(history: History, directory: Path) -> Transcript:
    """Run the history, and save its transcript in the directory."""
    start = time.monotonic()
    settings = {"fetch_timeout_ms": KAFKA_FETCH_TIMEOUT_MS, "has_auto_join": history.has_auto_join}
    with (
        running_quorum(real_nodes=True, **settings) as cluster,
        closing(Driver(cluster, **settings)) as driver,
    ):
        initial_state = driver.state
        outcomes = []
        crash = None
        for step in history.choose_steps(driver):
            node_id = driver.state.leader_id if step.node == LEADER else step.node
            assert node_id is not None, f"{history.name}: Kafka has no leader for {step.action}"
            outcome = driver.run(replace(step, node=node_id))
            if halted_ids := _list_halted_nodes(driver):
                crash = f"Kafka's nodes {halted_ids} halted at step {len(outcomes) + 1} ({outcome.step})"
                break
            outcomes.append(outcome)
            if driver.state.has_leader_without_vote:
                break
    seconds = round(time.monotonic() - start, 3)
    transcript = Transcript(history.name, initial_state, outcomes, seconds, history.has_auto_join, crash)
    transcript.save(directory)
    return transcript


def _list_halted_nodes(driver: Driver) -> list[int]:
    if driver.state.is_settled:
        return []
    return [
        node_id
        for node_id, node in driver.state.nodes.items()
        if node.reachability == UNREACHABLE and driver.conditions[node_id] == Condition.RUNNING
    ]
