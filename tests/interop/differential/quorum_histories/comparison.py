"""Finds the differences between Kafka's and the mock's outcome of a step."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from enum import StrEnum

from tests.interop.differential.quorum_histories.state import State
from tests.interop.differential.quorum_histories.steps import BROKER_IDS, Action, Step
from tests.support.differential.responses import Response, is_closed, normalize

NO_RESPONSE = "no response"
CONTROLLER_ID = "controller id"
VOTERS = "voters"
REGISTRATIONS = "registrations"
FEATURES = "features"


class Position(StrEnum):
    """What a node is during a step. Watched nodes are compared by that, since any voter may win an election."""

    LEADER = "the leader from before the step"
    CONTROLLER = "another controller"
    STARTING_CONTROLLER = "a controller that starts"
    RESUMING_CONTROLLER = "a controller that resumes"
    BROKER = "a broker"
    STARTING_BROKER = "a broker that starts"


@dataclass(frozen=True, slots=True)
class ResponseDifference:
    """The responses to the request of a step differ. They are normalized, and may be `NO_RESPONSE`."""

    step_number: int
    kafka: Response
    mock: Response

    def __str__(self) -> str:
        return f"the response to step {self.step_number}: Kafka {self.kafka}, the mock {self.mock}"


@dataclass(frozen=True, slots=True)
class StateDifference:
    """An aspect of the settled state differs, at one node or for the whole quorum."""

    aspect: str
    node_id: int | None
    kafka: object
    mock: object

    def __str__(self) -> str:
        place = "" if self.node_id is None else f" at node {self.node_id}"
        return f"{self.aspect}{place}: Kafka {self.kafka}, the mock {self.mock}"


@dataclass(frozen=True, slots=True)
class MissingKind:
    """Between two settled states, a real node has given a kind of response that no mock node in its position has."""

    position: Position
    kind: str

    def __str__(self) -> str:
        return f"only on Kafka does {self.position} respond to {self.kind}"


Difference = ResponseDifference | StateDifference | MissingKind


def compare_responses(kafka: Mapping[int, Response], mock: Mapping[int, Response]) -> list[ResponseDifference]:
    """Compare the responses that arrived during one step."""
    pairs = {
        number: [_normalize(responses.get(number, NO_RESPONSE)) for responses in (kafka, mock)]
        for number in sorted({*kafka, *mock})
    }
    return [ResponseDifference(number, *pair) for number, pair in pairs.items() if pair[0] != pair[1]]


def _normalize(response: Response) -> Response:
    if response == NO_RESPONSE or is_closed(response):
        return response
    normalized = normalize(response, ports=(), epochs={})
    if "nodes" in normalized:  # DescribeQuorum, whose lists are in hash order
        normalized["nodes"] = sorted(node["nodeId"] for node in normalized["nodes"])
        for topic in normalized["topics"]:
            for partition in topic["partitions"]:
                partition["currentVoters"].sort(key=lambda replica: replica["replicaId"])
                partition["observers"].sort(key=lambda replica: (replica["replicaId"], str(replica)))
    return normalized


def locate_kinds(kinds: Mapping[int, Iterable[str]], step: Step, leader_id: int | None) -> set[tuple[Position, str]]:
    """Pair each kind of response with the position of its node. ``leader_id`` is the leader from before the step."""
    return {(_find_position(node_id, step, leader_id), kind) for node_id in kinds for kind in kinds[node_id]}


def _find_position(node_id: int, step: Step, leader_id: int | None) -> Position:
    action = step.action if step.node == node_id else None
    is_starting = action in (Action.START, Action.ADD)
    if node_id in BROKER_IDS:
        return Position.STARTING_BROKER if is_starting else Position.BROKER
    if is_starting:
        return Position.STARTING_CONTROLLER
    if action == Action.RESUME:
        return Position.RESUMING_CONTROLLER
    return Position.LEADER if node_id == leader_id else Position.CONTROLLER


def compare_states(kafka: State, mock: State) -> list[StateDifference]:
    """Compare two states, apart from their epochs. An aspect counts only where both clusters report it."""
    kafka_aspects, mock_aspects = _list_aspects(kafka), _list_aspects(mock)
    return [
        StateDifference(*key, value, mock_aspects[key])
        for key, value in kafka_aspects.items()
        if key in mock_aspects and mock_aspects[key] != value
    ]


def _list_aspects(state: State) -> dict[tuple[str, int | None], object]:
    aspects: dict[tuple[str, int | None], object] = {
        ("settled", None): state.is_settled,
        ("leader", None): state.leader_id,
    }
    if state.leadership is not None:
        aspects[VOTERS, None] = state.leadership.voters
        aspects["observers", None] = state.leadership.observers
    for node_id, node in state.nodes.items():
        aspects["reachability", node_id] = node.reachability
        if node.features is not None:
            aspects[FEATURES, node_id] = node.features
            aspects["error of DescribeCluster", node_id] = node.describe_cluster_error
        if node.describe_cluster_error == 0 and node_id in BROKER_IDS:
            aspects["brokers", node_id] = node.brokers
        elif node.describe_cluster_error == 0:
            aspects[CONTROLLER_ID, node_id] = node.controller_id
            aspects[REGISTRATIONS, node_id] = node.registrations
    return aspects
