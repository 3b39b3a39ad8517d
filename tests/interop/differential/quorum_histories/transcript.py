"""The record of a history on Kafka, from which the mock replays it without Java."""

from __future__ import annotations

import json
from dataclasses import asdict, dataclass
from pathlib import Path

from tests.interop.differential.quorum_histories.driver import Outcome
from tests.interop.differential.quorum_histories.state import Leadership, NodeState, State
from tests.interop.differential.quorum_histories.steps import Action, Fault, Step
from tests.support.paths import ROOT

DIRECTORY = ROOT / "build" / "quorum-histories"


@dataclass(frozen=True, slots=True)
class Transcript:
    """The results of a history on Kafka. ``seconds`` includes the start of the cluster."""

    name: str
    initial_state: State
    outcomes: list[Outcome]
    seconds: float
    has_auto_join: bool = False
    crash: str | None = None
    """Why the history ended early, if a real node halted by itself. That step has no outcome."""

    def save(self, directory: Path) -> None:
        directory.mkdir(parents=True, exist_ok=True)
        (directory / f"{self.name}.json").write_text(json.dumps(asdict(self), indent=1))


def load_transcript(path: Path) -> Transcript:
    data = json.loads(path.read_text())
    outcomes = [
        Outcome(
            step=_parse_step(outcome["step"]),
            responses={int(number): response for number, response in outcome["responses"].items()},
            state=outcome["state"] and _parse_state(outcome["state"]),
            seconds=outcome["seconds"],
            kinds={int(node_id): kinds for node_id, kinds in outcome["kinds"].items()},
        )
        for outcome in data["outcomes"]
    ]
    return Transcript(**data | {"initial_state": _parse_state(data["initial_state"]), "outcomes": outcomes})


def _parse_step(data: dict) -> Step:
    return Step(**data | {"action": Action(data["action"]), "fault": data["fault"] and Fault(data["fault"])})


def _parse_state(data: dict) -> State:
    nodes = {
        int(node_id): NodeState(**node | {"leadership": node["leadership"] and Leadership(**node["leadership"])})
        for node_id, node in data["nodes"].items()
    }
    return State(nodes, data["is_settled"])
