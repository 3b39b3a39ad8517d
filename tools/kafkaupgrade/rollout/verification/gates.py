"""The planner's gates on the terms of the approval. Each raises ``StepError`` unless it passes in time."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Sequence
from dataclasses import replace
from functools import partial
from typing import NamedTuple

from kafkaproto.client.errors import ClientError, ClusterIdError
from kafkaproto.kraft.diagnosis.advice import AFTER_STOP_GATE
from kafkaupgrade.assessment import Assessment
from kafkaupgrade.checks.bootstrap_lists import format_correction
from kafkaupgrade.checks.rules.leader_search import nodes_can_find_next_leader
from kafkaupgrade.checks.rules.nodes import nodes_are_running
from kafkaupgrade.checks.rules.replicas import no_recovery_is_interrupted
from kafkaupgrade.facts.cluster import ClusterFacts
from kafkaupgrade.facts.goal import Goal
from kafkaupgrade.facts.outcome import Outcome
from kafkaupgrade.facts.run_options import RECOVERING
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.gates import check_health, check_stop
from kafkaupgrade.inspection.waiting import describe_stable_time, list_failures, repeat_check
from kafkaupgrade.planning.batches import BatchRules
from kafkaupgrade.rollout.approval.approvals import has_approved_risk
from kafkaupgrade.rollout.context import RunContext, get_only_id
from kafkaupgrade.rollout.errors import RESUME, StepError
from kafkaupgrade.rollout.events import EventKind
from kafkaupgrade.rollout.state.records import PendingRestart
from kafkaupgrade.rollout.verification.node_states import has_seen_start_fail
from kafkaupgrade.rollout.verification.stranded_partitions import list_stranded_topics
from kafkaupgrade.text.phrases import capitalize, format_all_nodes

RoundCheck = Callable[[ClusterFacts], Awaitable[None]]
"""Receives the facts of each round, and raises ``StepError`` at a failure that a gate must not wait out."""


class _Gate(NamedTuple):
    """The name of a gate's command, and what a run says when the gate begins and when it fails."""

    name: str
    activity: str
    failure: str
    node_ids: Sequence[int] = ()
    remaining_s: float | None = None
    """What is left of ``--wait`` for a gate that is only repeated, and so is not announced."""


class StopPass(NamedTuple):
    """The round in which these nodes have passed ``ok-to-stop``."""

    facts: ClusterFacts
    node_ids: list[int]
    has_waited: bool


def describe_blocked_stop(node_ids: Sequence[int]) -> str:
    """Return the headline of a failure before these nodes' COMMAND."""
    return f"{capitalize(format_all_nodes(node_ids))} cannot be stopped."


def accepts_bootstrap_servers(context: RunContext) -> bool:
    """Return whether the operator vouches for the lists of controllers that seem not to lead to the next leader."""
    name = nodes_can_find_next_leader.name
    return name in context.acceptances.risks or has_approved_risk(context.approval, name)


async def pass_stop_gate(context: RunContext, node_ids: Sequence[int], *, remaining_s: float | None = None) -> StopPass:
    """Wait until the first node can be stopped, with those others that may restart with it, and the rest are healthy.

    Replicas may have moved since the plan, so each round selects the others from its own facts. ``remaining_s`` limits
    a repetition of the gate.
    """
    approval = context.approval
    first_id, *other_ids = node_ids

    def check(facts: ClusterFacts) -> Assessment:
        rules = BatchRules(Situation(facts, Goal(gone=approval.tolerances.gone)))
        batch = rules.select(first_id, other_ids, limit=len(node_ids))
        announced = [value for node_id in batch for value in approval.announced.get(node_id, ())]
        # For stranded partitions, the restart is the recovery.
        accept_recovering = all(
            context.acceptances.includes(RECOVERING, node_id) or list_stranded_topics(context, facts, node_id)
            for node_id in batch
        )
        return check_stop(
            facts,
            batch,
            accept_unavoidable=bool(announced),
            announced=announced,
            accept_recovering=accept_recovering,
            accept_bootstrap_servers=accepts_bootstrap_servers(context),
            has_failed_start=has_seen_start_fail(context, facts, first_id),
            require_healthy=True,
            expected_ids=approval.expected_ids,
            # A healthy node is not stopped while another of its unfinished batch is broken.
            tolerances=approval.tolerances if first_id in rules.healthy_ids else context.tolerances,
        )

    activity = "Checking that they can be stopped together." if other_ids else "Checking that it can be stopped."
    gate = _Gate("ok-to-stop", activity, describe_blocked_stop(node_ids), node_ids, remaining_s)
    reasons: list[str] = []
    situation = (await _pass(context, gate, check, on_wait=reasons.append)).situation
    passed_ids = [node_id for node_id in node_ids if node_id in situation.stopped_ids]
    return StopPass(situation.facts, passed_ids, has_waited=bool(reasons))


async def pass_start_gate(
    context: RunContext, *batch: PendingRestart, stable_for_s: float = 0, on_round: RoundCheck | None = None
) -> ClusterFacts:
    """Wait until each node is a new process with the planned release, which they share, in a healthy cluster."""
    node_ids = [pending.node_id for pending in batch]
    check = partial(
        check_health,
        release_version=batch[0].planned.release,
        node_ids=node_ids,
        expected_ids={*context.approval.expected_ids, *node_ids},
        tolerances=context.tolerances,
        old_processes={pending.node_id: pending.old_process for pending in batch if pending.old_process is not None},
        # A run makes those checks itself, since only it knows which defects were there before.
        accept_impaired=True,
    )
    subject = "it is" if len(batch) == 1 else "they are"
    message = _describe_stability(stable_for_s) if stable_for_s else f"Checking that {subject} back and in sync."
    gate = _Gate("health", message, f"The check after the restart of {format_all_nodes(node_ids)} failed.", node_ids)
    result = await _pass(context, gate, check, stable_for_s=stable_for_s, on_round=on_round)
    for node_id in node_ids:
        if not stable_for_s and node_id in context.approval.tolerances.unseen_nodes:
            _report_assumptions(context, result, node_id)
    return result.situation.facts


def _report_assumptions(context: RunContext, result: Assessment, node_id: int) -> None:
    subjects = {
        finding.text for finding in result.findings if finding.unknown is not None and node_id in finding.node_ids
    }
    if subjects:
        message = f"Not verified, since the node cannot be asked: {', '.join(sorted(subjects))}."
        context.emit(EventKind.NOTICE, message, node_id)


async def pass_health_gate(context: RunContext, *, stable_for_s: float = 0) -> ClusterFacts:
    """Wait until the cluster is healthy, apart from the nodes that a later step repairs."""
    check = partial(check_health, expected_ids=context.approval.expected_ids, tolerances=context.approval.tolerances)
    gate = _Gate("health", "Checking that the cluster is healthy.", "The cluster is not healthy.")
    return (await _pass(context, gate, check, stable_for_s=stable_for_s)).situation.facts


def check_irreversible_step(context: RunContext, release: str | None, facts: ClusterFacts) -> Assessment:
    """Judge one round of `pass_irreversible_gate`."""
    tolerances = replace(context.approval.tolerances, awaiting_repair=frozenset())
    expected_ids = context.approval.expected_ids
    return check_health(facts, release_version=release, expected_ids=expected_ids, tolerances=tolerances)


async def pass_irreversible_gate(context: RunContext, release: str | None) -> None:
    """Wait until the cluster has had no defect for the stated time, and all nodes run this release."""
    check = partial(check_irreversible_step, context, release)
    stable_for_s = context.options.stable_for_s
    gate = _Gate("health", _describe_stability(stable_for_s), "The check before the next step failed.")
    await _pass(context, gate, check, stable_for_s=stable_for_s)


def _describe_stability(seconds: float) -> str:
    return f"Checking that the cluster stays healthy for {seconds:g} s."


async def _pass(
    context: RunContext,
    gate: _Gate,
    check: Callable[[ClusterFacts], Assessment],
    *,
    stable_for_s: float = 0,
    on_round: RoundCheck | None = None,
    on_wait: Callable[[str], object] = lambda _: None,
) -> Assessment:
    node_id = get_only_id(gate.node_ids)
    if gate.remaining_s is None:
        context.emit_for(gate.node_ids, EventKind.GATE, gate.activity, gate=gate.name)
    # The gate's own event has said that it must keep passing.
    last_reason = describe_stable_time(stable_for_s)

    def report(reason: str) -> None:
        nonlocal last_reason
        on_wait(reason)
        if reason != last_reason:
            last_reason = reason
            context.emit_for(gate.node_ids, EventKind.WAITING, reason)

    async def inspect() -> ClusterFacts:
        facts = await context.access.inspect_for_gate()
        if on_round is not None:
            await on_round(facts)
        return facts

    try:
        wait_s = context.options.wait_s if gate.remaining_s is None else gate.remaining_s
        with context.clock.wait(gate.activity, node_id, limit_s=wait_s) as wait:
            result = await repeat_check(inspect, check, wait, wait_s=wait_s, stable_for_s=stable_for_s, on_wait=report)
    except ClusterIdError:
        raise
    except ClientError as error:
        raise StepError(gate.failure, [str(error)], node_id=node_id) from None
    if result.outcome is not Outcome.PASSED:
        raise _build_failure(context, gate, result)
    return result


def _build_failure(context: RunContext, gate: _Gate, result: Assessment) -> StepError:
    node_id = get_only_id(gate.node_ids)
    suspect_ids = dict.fromkeys(suspect_id for finding in result.blockers for suspect_id in finding.node_ids)
    failure = StepError(
        gate.failure,
        [*list_failures(result), *_list_search_advice(result)],
        node_id=next(iter(suspect_ids), None) if node_id is None else node_id,
        suspect_ids=suspect_ids,
    )
    if recoveries := [finding for finding in result.blockers if finding.is_from(no_recovery_is_interrupted)]:
        recovering_ids = {suspect_id for finding in recoveries for suspect_id in finding.node_ids}
        failure.remedy = f"Wait until the broker has recovered, and {RESUME}."
        failure.condition = "If it is stuck, and may begin its recovery again"
        failure.accept = [f"{RECOVERING}={stopped_id}" for stopped_id in gate.node_ids if stopped_id in recovering_ids]
    elif any(finding.is_from(nodes_can_find_next_leader) for finding in result.blockers):
        correction = format_correction(result.situation)
        failure.remedy = f"Set {correction} on those nodes, restart each {AFTER_STOP_GATE}, and {RESUME}."
        failure.condition = "If an entry of each list does reach another voter"
        failure.options = ["--replan"]
        failure.accept = [f"risk={nodes_can_find_next_leader.name}"]
    else:
        _choose_remedy(context, result, failure)
    return failure


def _list_search_advice(result: Assessment) -> list[str]:
    """Return the advice for each broker that may only be unable to find the leader, since no rollback repairs that."""
    findings = [finding for finding in result.blockers if finding.is_from(nodes_are_running)]
    return [f"{capitalize(finding.advice.text)}." for finding in findings if finding.advice is not None]


def _choose_remedy(context: RunContext, result: Assessment, failure: StepError) -> None:
    """Name ``--gone`` for a node that may have left for good, since no repair would then let the run go on."""
    approval = context.approval
    members = context.list_members(result.situation.facts)
    controllers = [member for member in members.values() if member.broker is None]
    dead_voter_ids = {member.node_id for member in controllers if member.is_voter and member.is_down}
    # Such a voter may come from the static list of a node that was down.
    unknown_ids = dead_voter_ids.difference(approval.voter_ids, approval.expected_ids, context.state.pending)
    blocking_ids = {node_id for finding in result.blockers for node_id in finding.node_ids}
    missing_ids = (blocking_ids & approval.expected_ids).difference(members, context.state.pending)
    starting_ids = sorted(node_id for node_id in blocking_ids & members.keys() if members[node_id].is_starting_broker)
    if lost_ids := sorted(unknown_ids or missing_ids):
        failure.offer_removal(lost_ids)
    if unknown_ids:
        failure.remedy = (
            f"The approved plan did not count {format_all_nodes(lost_ids)} among the voters. "
            f"Start each, and {RESUME} with --replan."
        )
        failure.remedy_flag = "--replan"
    elif starting_ids and not missing_ids:
        failure.remedy = (
            f"The broker of {format_all_nodes(starting_ids)} is still starting, and may be recovering its logs. "
            f"Read its log first, since a restart begins a recovery again. Once it serves or is repaired, {RESUME}."
        )
