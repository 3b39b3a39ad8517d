"""Finds out whether a pending node runs, even if the cluster has no leader without it."""

from __future__ import annotations

from kafkaproto.client import ClientError
from kafkaproto.client.address_book import BROKER
from kafkaproto.client.errors import DeadlineError, NodeUnreachableError
from kafkaupgrade.checks.findings import OutageKind
from kafkaupgrade.facts.cluster import ClusterFacts
from kafkaupgrade.inspection.transient_errors import is_transient, is_worth_waiting
from kafkaupgrade.rollout.cluster.roll_call import was_refused
from kafkaupgrade.rollout.context import RunContext
from kafkaupgrade.rollout.errors import RESUME, StepError
from kafkaupgrade.rollout.state.records import PendingRestart, RestartStage


async def try_inspection(context: RunContext) -> ClusterFacts | None:
    """Return the facts, or ``None`` if no node responds, which may be due to the pending node.

    Raises ``StepError`` if no host is reached.
    """
    try:
        return await context.access.inspect_for_gate()
    except ClientError as error:
        if not is_transient(error):
            raise
        if _is_network_failure(error):
            raise _build_unknown_state_error(str(error)) from None
        return None


async def inspect_if_reachable(context: RunContext) -> ClusterFacts | None:
    """Return the facts, or ``None`` if a later attempt may yield them."""
    try:
        return await context.access.inspect_for_gate()
    except ClientError as error:
        if not is_worth_waiting(error):
            raise
        return None


def _is_network_failure(error: ClientError) -> bool:
    """Return whether not even the host was reached, which is no evidence that its node is down."""
    cause = error.last if isinstance(error, DeadlineError) else error
    return type(cause) is NodeUnreachableError and not was_refused(cause)


def is_down(context: RunContext, facts: ClusterFacts | None, pending: PendingRestart) -> bool:
    """Return whether COMMAND can only start the node, and so needs no gate. Raises ``StepError`` if in doubt."""
    node_id = pending.node_id
    member = None if facts is None else context.find_member(facts, node_id)
    if facts is not None and facts.quorum.has_leader is True:
        return member is None or (member.is_down and not member.is_starting_broker)
    if _responds(context, facts, node_id):
        return False
    if member is not None and member.is_down:
        return True
    # No gate can pass until a node is back without which there is no leader.
    approval = context.approval
    loses_quorum = OutageKind.QUORUM in approval.announced.get(node_id, ())
    other_ids = approval.voter_ids - approval.tolerances.awaiting_repair - {node_id}
    other_voters_run = all(_responds(context, facts, other_id) for other_id in other_ids)
    # A broker that is down or cut off shows no leader either, so some voter must have been asked.
    has_asked_voter = bool(other_ids) or _is_asked_directly(context, pending)
    if loses_quorum and other_voters_run and has_asked_voter and context.access.has_approved_bootstrap:
        return True
    if loses_quorum or facts is None:
        raise _build_unknown_state_error(
            f"No leader responds, so nothing shows whether node {node_id} or another is down."
        )
    return False


def _is_asked_directly(context: RunContext, pending: PendingRestart) -> bool:
    """Return whether a voter has the role of the bootstrap list, and so would respond without another node's help."""
    if context.inputs.bootstrap_controllers is not None:
        return True
    return BROKER in pending.roles.split(",") and pending.node_id not in context.approval.tolerances.unseen_nodes


def _build_unknown_state_error(reason: str) -> StepError:
    remedy = f"Check the network, and start each node that is down, with the changes of COMMAND. Then {RESUME}."
    return StepError("The state of the unfinished node is unknown.", [reason], remedy=remedy)


def is_unseen(context: RunContext, facts: ClusterFacts, node_id: int) -> bool:
    """Return whether neither a leader nor the node itself shows its state."""
    return facts.quorum.has_leader is not True and not _responds(context, facts, node_id)


def _responds(context: RunContext, facts: ClusterFacts | None, node_id: int) -> bool:
    member = None if facts is None else context.find_member(facts, node_id)
    return member is not None and any(role.address is not None for role in member.roles)


def has_seen_start_fail(context: RunContext, facts: ClusterFacts, node_id: int) -> bool:
    """Return whether the node's restart has failed, and nothing shows that it has been started again since."""
    pending = context.state.pending.get(node_id)
    if pending is None or pending.stage is not RestartStage.FAILED:
        return False
    # A failed COMMAND leaves no process on record.
    failed_process = pending.failed_process
    return failed_process is None or not failed_process.differs_from(context.identify_process(facts, node_id))


def is_serving(context: RunContext, facts: ClusterFacts | None, node_id: int) -> bool:
    """Return whether the node is listed, and none of its roles is known to be down."""
    member = None if facts is None else context.find_member(facts, node_id)
    return member is not None and not member.has_down_role
