"""Words what a rollout has not verified. A reader gets its real gaps apart from the limits of every run."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from kafkaupgrade.rollout.state.accounts import list_doubts
from kafkaupgrade.rollout.state.records import State
from kafkaupgrade.rollout.verification.coverage import Limit, find_limit
from kafkaupgrade.rollout.verification.data_check import ACCEPTED_END_LOSS
from kafkaupgrade.rollout.verification.first_offset_records import ACCEPTED_LOSS, FIRST_OFFSETS
from kafkaupgrade.rollout.verification.leadership import WITHHELD
from kafkaupgrade.text.acl_caution import add_acl_caution
from kafkaupgrade.text.document import Item
from kafkaupgrade.text.phrases import capitalize, format_all_nodes

LIMITS_PAGE = "docs/reference/verification.md#limits-of-every-run"
NO_RECORDS = (
    "no record was written or read by the run itself, so it misses failing writes, lost middle segments, and losses "
    "in tiered topics."
)
"""The limit that applies to every restarted node."""
_ACCEPTED_FIRST_LOSS = f"{FIRST_OFFSETS}: {ACCEPTED_LOSS}"
_OPEN_LOSS = "the oldest records: a run has found a loss, and none has seen its repair"


OffsetGaps = Mapping[int, Sequence[str]]
"""As in `RunContext.final_offset_gaps`."""


def list_gaps(state: State, offset_gaps: OffsetGaps | None = None) -> list[str]:
    """Return one sentence on each thing that was not verified, with its nodes."""
    sentences = [_format_gap(gap, node_ids) for gap, node_ids in _group_nodes_by_gap(state, offset_gaps).items()]
    if node_ids := _list_restarted_ids(state):
        sentences.append(f"On {format_all_nodes(node_ids)}, records: {NO_RECORDS}")
    return sentences


def summarize_gaps(state: State, offset_gaps: OffsetGaps | None = None) -> list[Item]:
    """Return `list_gaps` for a reader, without the limits and the accepted losses, which have their own sections."""
    named_ids = {replica.node_id for replica in state.losses.accepted}
    items = []
    for gap, node_ids in _group_nodes_by_gap(state, offset_gaps).items():
        is_accepted_loss = gap in (_ACCEPTED_FIRST_LOSS, ACCEPTED_END_LOSS)
        # A state file of version 4 does not name the partitions of an accepted loss.
        listed_ids = [node_id for node_id in node_ids if not (is_accepted_loss and node_id in named_ids)]
        if listed_ids and find_limit(gap) is None:
            items.append(Item(_format_gap(gap, listed_ids)))
    return add_acl_caution(items)


def summarize_limits(state: State) -> list[Item]:
    """Return one item on what no run can verify, if any node was restarted."""
    limits = set(map(find_limit, _group_nodes_by_gap(state)))
    labels = dict.fromkeys(limit.label for limit in Limit if limit in limits)
    if not labels and not _list_restarted_ids(state):
        return []
    others = f" Also not seen: {', '.join(labels)}." if labels else ""
    return [Item(f"{capitalize(NO_RECORDS)}{others} See {LIMITS_PAGE}")]


def list_withheld_ids(state: State) -> list[int]:
    """Return the brokers that a run has not given back a partition, since they may lack its oldest records."""
    doubts = list_doubts(state)
    return [node_id for node_id, gaps in doubts.items() if any(gap.endswith(f": {WITHHELD}") for gap in gaps)]


def list_compared_ids(state: State) -> list[int]:
    """Return the brokers whose first offsets a run could compare after their restarts."""
    doubts = list_doubts(state)
    return [node_id for node_id, gaps in doubts.items() if not any(gap.startswith(FIRST_OFFSETS) for gap in gaps)]


def _list_restarted_ids(state: State) -> list[int]:
    return sorted({*state.restarted_ids, *state.begun_ids})


def _format_gap(gap: str, node_ids: list[int]) -> str:
    # Scripts read the nodes from the beginning of each sentence.
    return f"On {format_all_nodes(node_ids)}, {gap}."


def _group_nodes_by_gap(state: State, offset_gaps: OffsetGaps | None = None) -> dict[str, list[int]]:
    gaps = [(gap, node_id) for node_id, of_node in list_doubts(state).items() for gap in of_node]
    # One entry on the first offsets of a broker is enough.
    listed_ids = {node_id for gap, node_id in gaps if gap.startswith(FIRST_OFFSETS)}
    for node_id, reasons in (offset_gaps or {}).items():
        if node_id not in listed_ids:
            gaps += [(f"{FIRST_OFFSETS}: {reason.rstrip('.')}", node_id) for reason in reasons]
    gaps += [(_ACCEPTED_FIRST_LOSS, replica.node_id) for replica, offset in state.losses.accepted.items() if offset]
    gaps += [(_OPEN_LOSS, replica.node_id) for replica in state.losses.open]
    ids_by_gap: dict[str, set[int]] = {}
    for gap, node_id in gaps:
        ids_by_gap.setdefault(gap, set()).add(node_id)
    return {gap: sorted(node_ids) for gap, node_ids in ids_by_gap.items()}
