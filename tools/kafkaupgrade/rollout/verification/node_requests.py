"""Describes a planned restart for COMMAND, and finds what a run lacks to make or to verify it."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from kafkaupgrade.checks.rule_sets import may_exist
from kafkaupgrade.facts.members import Member
from kafkaupgrade.facts.processes import ProcessIdentity, identify_process
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.planning.steps import Restart
from kafkaupgrade.rollout.approval.hosts import choose_hosts
from kafkaupgrade.rollout.context import RunContext
from kafkaupgrade.rollout.errors import RolloutError, StepError
from kafkaupgrade.rollout.processes.command_template import KEEP, NodeRestart
from kafkaupgrade.text.phrases import format_all_nodes

COMMAND_WAITS = "--command-waits"


def format_roles(member: Member) -> str:
    """Return the node's roles as in ``process.roles``."""
    roles = {"broker": member.broker, "controller": member.controller}
    return ",".join(name for name, role in roles.items() if role is not None)


def build_request(context: RunContext, planned: Restart, roles: str) -> NodeRestart:
    """Return the request for a restart. Its host is the operator's, or else that which was approved."""
    host = context.options.hosts.get(planned.node_id, context.approval.hosts.get(planned.node_id))
    return NodeRestart(planned.node_id, host, roles, planned.recommended_version or KEEP, planned)


def build_last_request(context: RunContext, situation: Situation) -> NodeRestart:
    """Return the values for a check that follows no restart: those of the last restarted node, or else the first."""
    node_ids = [*reversed(context.state.restarted_ids), *situation.members]
    member = next(situation.members[node_id] for node_id in node_ids if node_id in situation.members)
    request = build_request(context, Restart(member.node_id, None), format_roles(member))
    if context.verifier is not None and context.verifier.uses_host and request.host is None:
        raise StepError("Your check cannot be run.", _iter_missing_hosts([request], situation))
    return request


def can_show_restart(process: ProcessIdentity, planned: Restart) -> bool:
    """Return whether Kafka will show that this process has been replaced."""
    changes_release = planned.release is not None and process.release not in (None, planned.release)
    return process.changes_at_each_start or changes_release


def describe_unseen_restarts(node_ids: Sequence[int]) -> str:
    """Return the reason for rejecting restarts that Kafka will not show."""
    return (
        f"A restart of {format_all_nodes(node_ids)} cannot be seen: that needs the metadata log, and for a controller "
        f"3.7-IV0. If COMMAND returns only after the new process has started, pass {COMMAND_WAITS}."
    )


def iter_missing_options(
    context: RunContext, requests: Sequence[NodeRestart], situation: Situation | None
) -> Iterator[str]:
    """Yield a sentence on each option that these restarts need. ``situation`` is ``None`` before the first plan."""
    if not requests:
        return
    if context.restarter is None:
        yield "The plan restarts nodes, so give the COMMAND for that after --."
    elif context.restarter.uses_host or (context.verifier is not None and context.verifier.uses_host):
        yield from _iter_missing_hosts(requests, situation)

    if situation is not None and not context.options.command_waits:
        stops = [request.planned for request in requests if request.planned.ok_to_stop is not None]
        unseen_ids = {
            planned.node_id
            for planned in stops
            if not can_show_restart(identify_process(situation.facts, situation.members[planned.node_id]), planned)
        }
        if unseen_ids:
            yield describe_unseen_restarts(sorted(unseen_ids))


def _iter_missing_hosts(requests: Sequence[NodeRestart], situation: Situation | None) -> Iterator[str]:
    hosts = {} if situation is None else choose_hosts(situation)
    ids_by_reason: dict[str, set[int]] = {}
    for request in requests:
        if request.host is None:
            host = hosts.get(request.node_id)
            reason = host.reason if isinstance(host, Unknown) else "is unknown"
            ids_by_reason.setdefault(reason, set()).add(request.node_id)
    for reason, node_ids in ids_by_reason.items():
        yield f"The host of {format_all_nodes(sorted(node_ids))} {reason}. Map each node with --host ID=HOST."


def validate_mapped_nodes(context: RunContext, situation: Situation) -> None:
    """Raise ``RolloutError`` if ``--host`` names an unknown node, since it was probably meant for another."""
    for node_id in context.options.hosts:
        if node_id not in context.goal.gone and not may_exist(situation.facts, node_id):
            raise RolloutError(f"--host {node_id}: the cluster has no such node")
