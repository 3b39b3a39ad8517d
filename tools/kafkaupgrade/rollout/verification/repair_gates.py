"""Formats the gates that an ending prints, so that none permits a stop which the run itself would reject."""

from __future__ import annotations

from collections.abc import Sequence

from kafkaproto.common.command_options import format_option
from kafkaproto.kraft.diagnosis import remedies
from kafkaupgrade.facts.gate_terms import STATE_FILE
from kafkaupgrade.planning.plan_gates import format_announcements
from kafkaupgrade.rollout.context import RunContext
from kafkaupgrade.rollout.verification.rejected_retentions import list_rejected_retentions


def list_record_options(context: RunContext) -> list[str]:
    """Return the options by which a gate learns of the stored losses of records, if there are any."""
    losses = context.state.losses
    knows_losses = bool(losses.open or losses.accepted or list_rejected_retentions(context.state))
    # A dry run writes no state file.
    if not knows_losses or not context.state_file.exists():
        return []
    return list(format_option(STATE_FILE, str(context.state_file)))


def format_repair_gate(context: RunContext, node_id: int, options: Sequence[str] = ()) -> str:
    """Return the ``ok-to-stop`` command that precedes the repair of a node by hand."""
    approval = context.state.approval
    announced = () if approval is None else approval.announced.get(node_id, ())
    arguments = ["--node-id", str(node_id), *options, *format_announcements(announced), *list_record_options(context)]
    return remedies.run_gate("ok-to-stop", arguments, context.access.describe_connection())
