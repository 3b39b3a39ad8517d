"""Words what a rollout has not verified. A reader gets its own gaps first, and one line on the limits of every run."""

from __future__ import annotations

from kafkaupgrade.rollout.state.accounts import list_doubts
from kafkaupgrade.rollout.state.records import State
from kafkaupgrade.rollout.verification.coverage import Limit, find_limit
from kafkaupgrade.rollout.verification.leadership import WITHHELD
from kafkaupgrade.rollout.verification.successor_check import list_brokers_with_losses
from kafkaupgrade.text.acl_caution import add_acl_caution
from kafkaupgrade.text.document import Item
from kafkaupgrade.text.wording import capitalize, format_all_nodes

LIMITS_PAGE = "docs/reference/verification.md#limits-of-every-run"
NO_RECORDS = (
    "no record was written or read by the run itself, so it misses failing writes, lost middle segments, and losses "
    "in tiered topics."
)
"""The limit that applies to every ending, whichever nodes it has."""


def list_gaps(state: State) -> list[str]:
    """Return one sentence on each thing that was not verified, with its nodes."""
    sentences = list(_classify_gaps(state))
    # Scripts read the nodes from the beginning of each sentence.
    if node_ids := sorted({*state.restarted_ids, *state.begun_ids}):
        sentences.append(f"On {format_all_nodes(node_ids)}, records: {NO_RECORDS}")
    return sentences


def summarize_gaps(state: State) -> list[Item]:
    """Return `list_gaps` for a reader."""
    limits_by_sentence = _classify_gaps(state)
    items = add_acl_caution([Item(sentence) for sentence, limit in limits_by_sentence.items() if limit is None])
    labels = dict.fromkeys(limit.label for limit in Limit if limit in limits_by_sentence.values())
    limits = f" As in every run: {', '.join(labels)}." if labels else ""
    return [*items, Item(f"{capitalize(NO_RECORDS)}{limits} See {LIMITS_PAGE}")]


def list_withheld_ids(state: State) -> list[int]:
    """Return the brokers that a run has not given back a partition, since they may lack its oldest records."""
    doubts = list_doubts(state)
    return [node_id for node_id, gaps in doubts.items() if any(gap.endswith(f": {WITHHELD}") for gap in gaps)]


def _classify_gaps(state: State) -> dict[str, Limit | None]:
    ids_by_gap: dict[str, list[int]] = {}
    for node_id, gaps in list_doubts(state).items():
        for gap in gaps:
            ids_by_gap.setdefault(gap, []).append(node_id)
    if node_ids := list_brokers_with_losses(state):
        ids_by_gap["the oldest records: a run has found a loss, and none has seen its repair"] = node_ids
    return {f"On {format_all_nodes(node_ids)}, {gap}.": find_limit(gap) for gap, node_ids in ids_by_gap.items()}
