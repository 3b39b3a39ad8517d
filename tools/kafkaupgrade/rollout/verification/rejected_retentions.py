"""Remembers the brokers at which a run has stopped because their new configs delete records sooner.

A comparison of first offsets would excuse such a broker, since its own retention explains what it lacks.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import NamedTuple

from kafkaupgrade.rollout.state.records import State
from kafkaupgrade.rollout.verification.config_comparison import list_values, recover_texts
from kafkaupgrade.rollout.verification.config_harms import Harm, HarmKind, find_harms
from kafkaupgrade.rollout.verification.config_settings import CONFIGS, ConfigRecord, Setting, decode_settings


class RejectedRetention(NamedTuple):
    """The configs of a node before its restart, and those whose change a run has rejected."""

    old_settings: Mapping[str, Setting]
    names: Sequence[str]

    def list_harms(self, settings: Mapping[str, Setting]) -> list[Harm]:
        """Return the rejected changes that remain in these configs."""
        old_values = list_values(recover_texts(self.old_settings, settings))
        return select_deletions(find_harms(old_values, list_values(settings)), self.names)


def select_deletions(harms: Iterable[Harm], names: Sequence[str]) -> list[Harm]:
    """Return the harms by which one of these configs deletes records sooner."""
    return [harm for harm in harms if harm.kind is HarmKind.DELETION and not set(harm.names).isdisjoint(names)]


def list_rejected_retentions(state: State) -> dict[int, RejectedRetention]:
    """Return the changes that no run has seen undone or accepted, by node id."""
    evidence_by_id = {node_id: account.evidence for node_id, account in state.accounts.items()}
    evidence_by_id |= {node_id: pending.evidence for node_id, pending in state.pending.items()}
    retentions = {}
    for node_id, evidence in evidence_by_id.items():
        record: ConfigRecord | None = evidence.get(CONFIGS)
        if record is not None and record["settings"] is not None and (names := record.get("rejected_retention")):
            retentions[node_id] = RejectedRetention(decode_settings(record["settings"]), names)
    return retentions
