"""The stages of a rollout's state, and the triggers that lead from one to the next. ``journal`` fires them.

The state is four small machines, which `TRANSITIONS` defines. ``records`` describes their stages.

* The *rollout* has an approval, and owes a hold from any launch of COMMAND until the operator has seen that hold.
* Each node's *restart* goes from COMMAND to its verification. The next run finishes a pending one first.
* Each attempt at a *step* without restarts is one change through Kafka's admin API.
* The *snapshots* that a very old metadata.version needs are confirmed by the operator, since no API shows them.
"""

from __future__ import annotations

from collections.abc import Mapping
from enum import Enum, auto

from kafkaupgrade.rollout.state.records import RestartStage, RolloutStage, SnapshotStage, StepStage


class Trigger(Enum):
    """The events of the machines. Each method of ``Journal`` says which it fires, and whether that is an intent."""

    APPROVE = auto()
    PASS_HOLD = auto()
    HOLD = auto()
    COMPLETE = auto()
    SUSPEND = auto()
    SEE_MANUAL_CHANGE = auto()
    SEE_UNGATED_RESTART = auto()

    QUEUE = auto()
    WITHDRAW = auto()
    LAUNCH = auto()
    CANCEL_LAUNCH = auto()
    RETURN = auto()
    FAIL = auto()
    SET_ASIDE = auto()
    VERIFY = auto()

    BEGIN_STEP = auto()
    FINISH_STEP = auto()
    REJECT_STEP = auto()

    NEED_SNAPSHOTS = auto()
    REQUEST_SNAPSHOTS = auto()
    CONFIRM_SNAPSHOTS = auto()


TRANSITIONS: Mapping[Enum, Mapping[Trigger, Enum]] = {
    # The rollout
    RolloutStage.UNAPPROVED: {
        Trigger.APPROVE: RolloutStage.APPROVED,
    },
    RolloutStage.APPROVED: {
        Trigger.APPROVE: RolloutStage.APPROVED,
        Trigger.SEE_MANUAL_CHANGE: RolloutStage.APPROVED,
        Trigger.LAUNCH: RolloutStage.OWES_HOLD,
        Trigger.HOLD: RolloutStage.APPROVED,
        Trigger.PASS_HOLD: RolloutStage.APPROVED,
        Trigger.COMPLETE: RolloutStage.UNAPPROVED,
        Trigger.SUSPEND: RolloutStage.SUSPENDED,
    },
    RolloutStage.OWES_HOLD: {
        Trigger.APPROVE: RolloutStage.OWES_HOLD,
        Trigger.SEE_MANUAL_CHANGE: RolloutStage.OWES_HOLD,
        Trigger.SEE_UNGATED_RESTART: RolloutStage.OWES_HOLD,
        Trigger.LAUNCH: RolloutStage.OWES_HOLD,
        Trigger.HOLD: RolloutStage.APPROVED,
        Trigger.COMPLETE: RolloutStage.UNAPPROVED,
        Trigger.SUSPEND: RolloutStage.SUSPENDED,
    },
    RolloutStage.SUSPENDED: {
        Trigger.APPROVE: RolloutStage.OWES_HOLD,
    },
    # The restart of one node
    RestartStage.IDLE: {
        Trigger.QUEUE: RestartStage.QUEUED,
        Trigger.LAUNCH: RestartStage.LAUNCHED,
    },
    RestartStage.QUEUED: {
        Trigger.LAUNCH: RestartStage.LAUNCHED,
        Trigger.WITHDRAW: RestartStage.IDLE,
    },
    RestartStage.LAUNCHED: {
        Trigger.LAUNCH: RestartStage.LAUNCHED,
        Trigger.CANCEL_LAUNCH: RestartStage.QUEUED,
        Trigger.RETURN: RestartStage.RETURNED,
        Trigger.FAIL: RestartStage.FAILED,
        Trigger.SET_ASIDE: RestartStage.IDLE,
    },
    RestartStage.RETURNED: {
        Trigger.VERIFY: RestartStage.IDLE,
        Trigger.FAIL: RestartStage.FAILED,
        Trigger.SET_ASIDE: RestartStage.IDLE,
    },
    RestartStage.FAILED: {
        Trigger.LAUNCH: RestartStage.LAUNCHED,
        Trigger.RETURN: RestartStage.RETURNED,
        Trigger.SET_ASIDE: RestartStage.IDLE,
    },
    # One attempt at a step
    StepStage.UNSENT: {
        Trigger.BEGIN_STEP: StepStage.BEGUN,
    },
    StepStage.BEGUN: {
        Trigger.FINISH_STEP: StepStage.TAKEN,
        Trigger.REJECT_STEP: StepStage.UNSENT,
    },
    StepStage.TAKEN: {},
    # The snapshots
    SnapshotStage.UNNEEDED: {
        Trigger.NEED_SNAPSHOTS: SnapshotStage.NEEDED,
    },
    SnapshotStage.NEEDED: {
        Trigger.REQUEST_SNAPSHOTS: SnapshotStage.REQUESTED,
    },
    SnapshotStage.REQUESTED: {
        Trigger.CONFIRM_SNAPSHOTS: SnapshotStage.UNNEEDED,
    },
}
"""The next stage, by the present stage and the trigger."""
