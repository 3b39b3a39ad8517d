"""The nodes of the cluster under test, and the steps of which a history consists."""

from __future__ import annotations

from dataclasses import dataclass, replace
from enum import StrEnum

CONTROLLER_IDS = (1, 2, 3)
"""The first voters."""
BROKER_ID = 10
ADDED_CONTROLLER_ID = 4
ADDED_BROKER_ID = 11
BROKER_IDS = (BROKER_ID, ADDED_BROKER_ID)
STALE_IDS = (91, 92)
"""The ids of controllers that never run, which a history may register."""
LEADER = 0
"""Stands for the leader of the last settled state. A transcript has the node's id instead."""


def on_deleted_disk(node_id: int) -> int:
    """Return the id that stands for a node's replica on a disk that was deleted, which the quorum may still list."""
    return -node_id


class Action(StrEnum):
    """What a step does. The value of a request is the name of its API."""

    KILL = "kill"
    STOP = "stop"
    PAUSE = "pause"
    RESUME = "resume"
    START = "start"
    ADD = "add"
    DELETE = "delete"
    INJECT = "inject"
    ADD_VOTER = "AddRaftVoter"
    REMOVE_VOTER = "RemoveRaftVoter"
    REGISTER = "ControllerRegistration"
    UNREGISTER = "UnregisterController"
    UPDATE_FEATURE = "UpdateFeatures"
    DESCRIBE_QUORUM = "DescribeQuorum"
    CREATE_TOPIC = "CreateTopics"
    REASSIGN = "AlterPartitionReassignments"


class Condition(StrEnum):
    """The condition of a node's process."""

    RUNNING = "running"
    PAUSED = "paused"
    DOWN = "down"


CONDITION_AFTER = {
    Action.KILL: Condition.DOWN,
    Action.STOP: Condition.DOWN,
    Action.PAUSE: Condition.PAUSED,
    Action.RESUME: Condition.RUNNING,
    Action.START: Condition.RUNNING,
    Action.ADD: Condition.RUNNING,
    Action.DELETE: Condition.DOWN,
}
"""The actions on a node. Each is also the name of a cluster's method."""


class Fault(StrEnum):
    """The faults that a history can inject, in the mock's syntax."""

    LOST_RESPONSE = "Envelope drop=after"
    NOT_CONTROLLER = "Envelope error=NOT_CONTROLLER"
    INVALID_ASSIGNMENT = "AlterPartitionReassignments error=INVALID_REPLICA_ASSIGNMENT"
    """Only the mock gets this fault, since Kafka's own rejection of the request shows where the error belongs."""


@dataclass(frozen=True, slots=True)
class Step:
    """An action on a node, or a request to it."""

    action: Action
    node: int
    subject: int | None = None
    """The node that the request is about."""
    replica: int | None = None
    """The replica whose directory id a change of the voters has, if it is not the subject. A stale id has no disk."""
    feature: str | None = None
    level: int | None = None
    is_downgrade: bool = False
    fault: Fault | None = None
    settles: bool = True
    """Whether the cluster gets time to settle. If not, the next step follows as soon as this one has its response."""

    def __str__(self) -> str:
        directory = None if self.replica is None else f"with the directory id of {self.replica}"
        arguments = [self.subject, directory, self.feature, self.level, self.fault]
        words = [self.action, *(str(argument) for argument in arguments if argument is not None)]
        target = str(self.node) if self.action in CONDITION_AFTER else f"at {self.node}"
        return " ".join([*words, target]) + ("" if self.settles else ", and at once")


def in_quick_succession(*steps: Step) -> list[Step]:
    """Return the steps so that the cluster settles only after the last one."""
    return [*(replace(step, settles=False) for step in steps[:-1]), steps[-1]]


def replace_disk(node_id: int) -> list[Step]:
    """Return the steps that bring a node that is down back with an empty disk, and so with a new directory id."""
    return in_quick_succession(Step(Action.DELETE, node_id), Step(Action.ADD, node_id))
