"""Makes every change of a rollout's state, by the table of ``transitions``, and decides when it is saved.

These rules let a run be killed at any moment:

1. A trigger that the table lacks is a bug, and raises `TransitionError`. For example, no row passes an irreversible
   step while a hold is owed.
2. An *intent* is saved before its effect. If that fails, the state stays as it was, and the effect must not follow.
   So the file may claim more than has happened, but never less.
3. An *outcome* is true whether or not it can be saved. A failed write is only noted, so that it neither hides a
   failure nor cuts a verification short. The next intent then fails, unless the disk has recovered.
4. A hold or a completion is saved only after the operator has been told. Otherwise a crash would make the same
   command pass the hold, or restart all nodes again.
5. Another goal resets only what was permitted and done for the earlier one. The owed hold and all that a rollback
   must undo remain, until the upgrade that they belong to is finalized.
6. Only the completion forgets a changed node, as ``accounts`` explains.

The records are immutable, and only this module may import ``state_file``. ``make lint`` checks both.
``kafkaupgrade.rollout`` defines the terms *rollout*, *permit*, *approval* and *hold*.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from collections.abc import Set as AbstractSet
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path
from typing import Any, NamedTuple, TypeVar, cast

from kafkaupgrade.facts.processes import ProcessIdentity
from kafkaupgrade.rollout.actions import SNAPSHOTS_PERMIT, Hold, name_start_permit
from kafkaupgrade.rollout.errors import RolloutError
from kafkaupgrade.rollout.state import accounts
from kafkaupgrade.rollout.state.losses import Losses
from kafkaupgrade.rollout.state.records import (
    Approval,
    ChangedNode,
    NodeAccount,
    PendingRestart,
    RestartStage,
    RolloutStage,
    SnapshotStage,
    State,
    StepAttempt,
    StepStage,
    merge_changes,
)
from kafkaupgrade.rollout.state.state_file import read_state, write_state
from kafkaupgrade.rollout.state.transitions import TRANSITIONS, Trigger

_Stage = TypeVar("_Stage", RolloutStage, RestartStage, StepStage, SnapshotStage)


class TransitionError(RuntimeError):
    """The table lacks a transition that a run has tried."""


class Proposal(NamedTuple):
    """What the approval of a new plan stores."""

    cluster_id: str
    approval: Approval
    snapshot_node_ids: frozenset[int]
    has_work: bool


class Journal:
    """The owner of a rollout's state. It saves nothing without a ``path``, as in a dry run.

    Each intent raises ``RolloutError`` if it cannot be saved.
    """

    def __init__(self, state: State, path: Path | None) -> None:
        self._state = state
        self._path = path
        self._write_error: RolloutError | None = None

    @classmethod
    def open(cls, path: Path, record_types: Mapping[str, type], *, is_dry_run: bool) -> Journal:
        """Read a state file, which may be missing. Raises ``RolloutError``."""
        return cls(read_state(path, record_types), None if is_dry_run else path)

    @property
    def state(self) -> State:
        """The present state."""
        return self._state

    def copy(self) -> Journal:
        """Return a journal that shows the result of transitions without saving them."""
        return Journal(self._state, None)

    def save_outcomes(self) -> None:
        """Retry the write of any outcome that is not saved. Raises ``RolloutError``."""
        if self._write_error is not None:
            self._save()

    # The rollout

    def preview_goal(self, goal_options: str, gone_ids: AbstractSet[int]) -> State:
        """Return the state from which a new plan for this goal proceeds."""
        draft = self.copy()
        draft._adopt_goal(goal_options, gone_ids)  # noqa: SLF001, since it is a Journal too
        return draft.state

    def approve(self, proposal: Proposal) -> None:
        """Intent: APPROVE. It may SET_ASIDE a gone node, WITHDRAW queued ones, and NEED_SNAPSHOTS."""
        # A run that has nothing to do must leave no file that binds the next run to its goal.
        with self._intent(is_saved=proposal.has_work):
            self._adopt_goal(proposal.approval.goal_options, proposal.approval.tolerances.gone)
            self._move_rollout(Trigger.APPROVE)
            self._change(cluster_id=proposal.cluster_id, approval=proposal.approval)
            if proposal.snapshot_node_ids and self._state.snapshot_stage is SnapshotStage.UNNEEDED:
                self._move_snapshots(Trigger.NEED_SNAPSHOTS)
            self._change(snapshot_node_ids=self._state.snapshot_node_ids | proposal.snapshot_node_ids)

    def _adopt_goal(self, goal_options: str, gone_ids: AbstractSet[int]) -> None:
        if not gone_ids.isdisjoint(self._state.pending):
            for pending in list(self._state.pending.values()):
                # The new plan starts a queued node if that is still needed. Any other has yet to be verified.
                if pending.node_id in gone_ids or pending.stage is RestartStage.QUEUED:
                    self._drop(pending)
        self._set_accounts(gone_ids & self._state.accounts.keys(), accounts.GONE)
        losses = self._state.losses
        # Nothing can elect a replica of a gone broker.
        open_losses = {replica: loss for replica, loss in losses.open.items() if replica.node_id not in gone_ids}
        self._change(losses=replace(losses, open=open_losses))
        approval = self._state.approval
        if approval is not None and approval.goal_options != goal_options:
            if self._state.changes:
                self._change(replaced_goals=self._state.replaced_goals | {approval.goal_options})
            self._leave_goal()

    def _leave_goal(self) -> None:
        state = self._state
        self._change(
            used_permits=frozenset(),
            # The next goal has a finalization of its own, while a migration ends only once.
            passed_holds=state.passed_holds - {Hold.FINALIZATION},
            restarted=(),
            other_changes=(*state.other_changes, *state.restarted),
        )

    def record_hold(self) -> None:
        """Intent: HOLD. The operator has been told, so a later run may pass it."""
        with self._intent():
            self._move_rollout(Trigger.HOLD)

    def complete(self) -> None:
        """Intent: COMPLETE. The operator has been told, so the rollout is forgotten."""
        with self._intent():
            self._move_rollout(Trigger.COMPLETE)
            state = self._state
            self._state = State(
                cluster_id=state.cluster_id,
                stage=state.stage,
                snapshot_stage=state.snapshot_stage,
                snapshot_node_ids=state.snapshot_node_ids,
            )

    def suspend(self) -> None:
        """Intent: SUSPEND. The operator has been told of a completion, but a replaced upgrade is not finalized."""
        with self._intent():
            self._move_rollout(Trigger.SUSPEND)
            self._leave_goal()
            self._change(approval=None)

    def record_manual_changes(self, *, repaired_ids: Collection[int], undone: Collection[ChangedNode]) -> None:
        """Outcome: SEE_MANUAL_CHANGE. The operator has repaired nodes, or has rolled back verified restarts."""
        with self._outcome():
            self._move_rollout(Trigger.SEE_MANUAL_CHANGE)
            for node_id in repaired_ids:
                self._end_tolerance(node_id)
            self._change(
                restarted=tuple(node for node in self._state.restarted if node not in undone),
                other_changes=tuple(node for node in self._state.other_changes if node not in undone),
            )
            # A node may have been verified on its old release since, for another goal.
            self._set_accounts(
                {node.node_id for node in undone}.difference(self._state.restarted_ids), accounts.ROLLED_BACK
            )

    def record_ungated_restarts(self, nodes: Collection[ChangedNode]) -> None:
        """Outcome: SEE_UNGATED_RESTART. COMMAND or a crash has restarted other nodes than the pending ones."""
        with self._outcome():
            self._move_rollout(Trigger.SEE_UNGATED_RESTART)
            self._change(other_changes=(*self._state.other_changes, *nodes))
            self._set_accounts([node.node_id for node in nodes], accounts.UNGATED)

    def record_account(self, node_id: int, account: NodeAccount) -> None:
        """Outcome, which changes no stage. A run has learnt more about a node that is not pending."""
        if account != self._state.accounts.get(node_id):
            with self._outcome():
                self._set_accounts([node_id], account)

    def record_evidence(self, node_id: int, name: str, record: Mapping[str, Any]) -> None:
        """Outcome, which changes no stage. A check replaces its record of a pending node, or else of a done one."""
        state = self._state
        with self._outcome():
            if (pending := state.pending.get(node_id)) is not None:
                pending = replace(pending, evidence={**pending.evidence, name: record})
                self._change(pending={**state.pending, node_id: pending})
            else:
                account = state.accounts[node_id]
                self._set_accounts([node_id], replace(account, evidence={**account.evidence, name: record}))

    def record_losses(self, losses: Losses) -> None:
        """Outcome, which changes no stage. A run has found a loss or its repair, or the operator has accepted one."""
        if losses != self._state.losses:
            with self._outcome():
                self._change(losses=losses)

    def _set_accounts(self, node_ids: Iterable[int], account: NodeAccount) -> None:
        self._change(accounts={**self._state.accounts, **dict.fromkeys(node_ids, account)})

    def _end_tolerance(self, node_id: int) -> None:
        """Stop excusing a node that was down at the approval. If it is down again, that is a failure."""
        approval = self._state.approval
        assert approval is not None
        tolerances = replace(approval.tolerances, awaiting_repair=approval.tolerances.awaiting_repair - {node_id})
        permits = approval.permits - {name_start_permit(node_id)}
        self._change(approval=replace(approval, permits=permits, tolerances=tolerances))

    def _pass_hold(self, hold: Hold) -> None:
        self._move_rollout(Trigger.PASS_HOLD)
        self._change(passed_holds=self._state.passed_holds | {hold})

    # The restart of one node

    def launch(
        self,
        restart: PendingRestart,
        *,
        hold: Hold | None = None,
        queue: Sequence[PendingRestart] = (),
        command_options: frozenset[str] = frozenset(),
    ) -> None:
        """Intent: LAUNCH, before COMMAND runs. It may PASS_HOLD, and QUEUE the nodes that start with this one."""
        with self._intent():
            if hold is not None:
                self._pass_hold(hold)
            self._move_rollout(Trigger.LAUNCH)
            self._change(command_options=command_options)
            self._move_restart(replace(restart, failed_process=None), Trigger.LAUNCH)
            for queued in queue:
                self._move_restart(queued, Trigger.QUEUE)

    def cancel_launch(self, node_id: int) -> None:
        """Outcome: CANCEL_LAUNCH. The node's first COMMAND has not been started after all."""
        with self._outcome():
            self._move_restart(self._state.pending[node_id], Trigger.CANCEL_LAUNCH)

    def withdraw(self, node_id: int) -> None:
        """Outcome: WITHDRAW. A queued node is left to the next plan, which decides whether it needs a gate."""
        with self._outcome():
            withdrawn = self._state.pending[node_id]
            self._move_restart(withdrawn, Trigger.WITHDRAW)
            if self._state.pending:
                # The pause of a step follows its last restart.
                *_, last = self._state.pending.values()
                last = replace(last, pause_s=last.pause_s + withdrawn.pause_s)
                self._change(pending={**self._state.pending, last.node_id: last})

    def record_return(self, node_id: int) -> None:
        """Outcome: RETURN. COMMAND has succeeded, or the node shows the effect of an earlier one."""
        with self._outcome():
            self._move_restart(self._state.pending[node_id], Trigger.RETURN)

    def record_failure(self, node_id: int, process: ProcessIdentity | None = None) -> None:
        """Outcome: FAIL. COMMAND has failed, or else the verification of this ``process``."""
        with self._outcome():
            self._move_restart(replace(self._state.pending[node_id], failed_process=process), Trigger.FAIL)

    def set_aside(self, node_id: int, lasting_gaps: Iterable[str]) -> None:
        """Outcome: SET_ASIDE. The plan now restarts this node later, and COMMAND may have changed it already."""
        with self._outcome():
            self._drop(self._state.pending[node_id])
            if (account := self._state.accounts.get(node_id)) is not None:
                self._set_accounts([node_id], account.add_lasting_gaps(*lasting_gaps))

    def _drop(self, pending: PendingRestart) -> None:
        if pending.stage is RestartStage.QUEUED:
            self._move_restart(pending, Trigger.WITHDRAW)
        else:
            self._move_restart(pending, Trigger.SET_ASIDE)
            self._change(other_changes=(*self._state.other_changes, pending.summarize()))

    def record_verification(self, node_id: int, account: NodeAccount) -> None:
        """Outcome: VERIFY. The node is done."""
        with self._outcome():
            pending = self._state.pending[node_id]
            self._move_restart(pending, Trigger.VERIFY)
            self._change(
                restarted=merge_changes(
                    [*self._state.restarted, replace(pending.summarize(), process=account.process)]
                ),
                used_permits=self._state.used_permits | pending.permits,
            )
            self._set_accounts([node_id], account)
            self._end_tolerance(node_id)

    # One attempt at a step

    def begin_step(self, headline: str, hold: Hold | None) -> None:
        """Intent: BEGIN_STEP, before the first request. It may PASS_HOLD."""
        with self._intent():
            if hold is not None:
                self._pass_hold(hold)
            attempt = StepAttempt(headline, self._follow(StepStage.UNSENT, Trigger.BEGIN_STEP))
            self._change(steps=(*self._state.steps, attempt))

    def finish_step(self, permits: AbstractSet[str]) -> None:
        """Outcome: FINISH_STEP. Kafka has accepted all requests."""
        with self._outcome():
            self._move_last_step(Trigger.FINISH_STEP)
            self._change(used_permits=self._state.used_permits | permits)

    def reject_step(self) -> None:
        """Outcome: REJECT_STEP. The attempt is known to have changed nothing."""
        with self._outcome():
            self._move_last_step(Trigger.REJECT_STEP)

    # The snapshots

    def request_snapshots(self) -> None:
        """Intent: REQUEST_SNAPSHOTS, before the operator is asked for the first time."""
        if self._state.snapshot_stage is not SnapshotStage.REQUESTED:
            with self._intent():
                self._move_snapshots(Trigger.REQUEST_SNAPSHOTS)

    def confirm_snapshots(self) -> None:
        """Outcome: CONFIRM_SNAPSHOTS. A confirmation in advance, as in a script's fixed options, confirms nothing."""
        if self._state.snapshot_stage is SnapshotStage.REQUESTED:
            with self._outcome():
                self._move_snapshots(Trigger.CONFIRM_SNAPSHOTS)
                self._change(snapshot_node_ids=frozenset(), used_permits=self._state.used_permits | {SNAPSHOTS_PERMIT})

    # The machines

    def _follow(self, stage: _Stage, trigger: Trigger) -> _Stage:
        if trigger not in TRANSITIONS[stage]:
            raise TransitionError(f"{trigger} is not possible in {stage}")
        return cast("_Stage", TRANSITIONS[stage][trigger])

    def _move_rollout(self, trigger: Trigger) -> None:
        self._change(stage=self._follow(self._state.stage, trigger))

    def _move_restart(self, restart: PendingRestart, trigger: Trigger) -> None:
        pending = dict(self._state.pending)
        stored = pending.get(restart.node_id)
        stage = self._follow(RestartStage.IDLE if stored is None else stored.stage, trigger)
        if stage is RestartStage.IDLE:
            del pending[restart.node_id]
        else:
            pending[restart.node_id] = replace(restart, stage=stage)
        self._change(pending=pending)

    def _move_last_step(self, trigger: Trigger) -> None:
        *attempts, last = self._state.steps
        stage = self._follow(last.stage, trigger)
        if stage is not StepStage.UNSENT:
            attempts.append(StepAttempt(last.headline, stage))
        self._change(steps=tuple(attempts))

    def _move_snapshots(self, trigger: Trigger) -> None:
        self._change(snapshot_stage=self._follow(self._state.snapshot_stage, trigger))

    def _change(self, **fields: Any) -> None:
        self._state = accounts.keep_accounts(self._state, replace(self._state, **fields))

    @contextmanager
    def _intent(self, *, is_saved: bool = True) -> Iterator[None]:
        """Save the block's changes in one write, or else undo them."""
        earlier_state = self._state
        try:
            yield
            if is_saved:
                self._save()
        except RolloutError:
            self._state = earlier_state
            raise

    @contextmanager
    def _outcome(self) -> Iterator[None]:
        """Save the block's changes in one write, or else note why that failed."""
        yield
        try:
            self._save()
        except RolloutError as error:
            self._write_error = error

    def _save(self) -> None:
        if self._path is not None:
            write_state(self._path, self._state)
        self._write_error = None
