"""Compares the replicas for a gate, so that the rollback script and a restart by hand obey what a run would.

The gate repeats a run's comparison of first offsets. A state file adds what the cluster cannot show: which losses were
accepted, which have spread since a run found them, and which broker has a retention that a run has rejected.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence

import trio

from kafkaproto.client import ClientError
from kafkaproto.common.wording import format_names
from kafkaproto.kraft.diagnosis.advice import Advice
from kafkaupgrade.checks.findings import Finding, Rule, RuleResult, Severity
from kafkaupgrade.facts.gate_terms import EXEMPT_TOPICS, NO_KEEP_RECORDS
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.rollout.cluster.access import ClusterAccess
from kafkaupgrade.rollout.cluster.partition_requests import PartitionKey, PartitionState, read_partitions
from kafkaupgrade.rollout.cluster.replica_logs import LEADER_HAS_MOVED
from kafkaupgrade.rollout.state.records import State
from kafkaupgrade.rollout.verification.concurrency import run_for_each
from kafkaupgrade.rollout.verification.config_comparison import record_settings
from kafkaupgrade.rollout.verification.first_offsets import MAX_CONCURRENT_BROKERS, Comparison, FirstOffsets, Trim
from kafkaupgrade.rollout.verification.known_losses import identify_replica, is_accepted, list_lost_starts
from kafkaupgrade.rollout.verification.offset_survey import survey_followers
from kafkaupgrade.rollout.verification.rejected_retentions import RejectedRetention, list_rejected_retentions

_RULE = "records_are_kept"
_REASON = "Once a broker that lacks old records leads, the other replicas delete those records too."
_SOURCE = "measured on 3.9.1 to 4.4.0"
_FIRST_OFFSETS = "the first offsets"
_OVERRIDE = f"If you do not need those records, add {NO_KEEP_RECORDS}"
_REPAIR = (
    "one possible cause is a retention that was raised after this broker had applied the shorter one. If you need "
    "those records, repair the replicas at once, since Kafka itself can elect that broker: see "
    "docs/reference/verification.md#repair-the-replica. Otherwise go on with this option"
)
_RESCUE = "copy those segments first, and then go on with this option"


def build_result(situation: Situation, findings: Sequence[Finding]) -> RuleResult:
    """Return these findings as the result of a rule, which reports show like any other."""
    return Rule(_RULE, _REASON, _SOURCE, lambda _: findings).apply(situation)


class RecordComparison:
    """One round of a gate. ``ok-to-stop`` judges the brokers that the stop could elect, and ``health`` judges all."""

    def __init__(
        self, access: ClusterAccess, situation: Situation, state: State, exempt_topics: frozenset[str]
    ) -> None:
        self._access = access
        self._situation = situation
        self._facts = situation.facts
        self._exempt_topics = exempt_topics
        self._judges_all = not situation.stopped_ids
        # A node that is down can only be started, which nothing may prevent.
        down_ids = {broker.node_id for broker in self._facts.brokers.values() if broker.running is False}
        self._stopped_ids = situation.stopped_ids.intersection(self._facts.brokers) - down_ids
        self._losses = state.losses
        self._retentions = list_rejected_retentions(state)

    async def list_findings(self) -> list[Finding]:
        """Return a finding for each loss, and for whatever could not be compared."""
        if not self._judges_all and not self._stopped_ids:
            return []
        findings = [_report_exemption(self._exempt_topics)] if self._exempt_topics else []
        try:
            all_states = await read_partitions(self._access, self._facts)
        except ClientError as error:
            lost_topics = {replica.topic for replica in self._losses.open} - self._exempt_topics
            knows_loss = bool(lost_topics or self._retentions)
            return [*findings, _report_gap(_FIRST_OFFSETS, Unknown(str(error)), (), knows_loss=knows_loss)]

        states = [state for state in all_states if state.topic not in self._exempt_topics]
        replicas_by_id = self._select_replicas(states)
        compared_by_id = replicas_by_id
        if self._judges_all:
            survey = await survey_followers(self._access, self._facts, states)
            findings += [_report_gap(_FIRST_OFFSETS, unknown, [node_id]) for node_id, unknown in survey.unread.items()]
            compared_by_id = {
                node_id: self._add_known_losses(node_id, survey.ahead.get(node_id, ()), replicas)
                for node_id, replicas in replicas_by_id.items()
            }
        limiter = trio.CapacityLimiter(MAX_CONCURRENT_BROKERS)

        async def judge(node_id: int) -> list[Finding]:
            async with limiter:
                of_offsets = await self._compare_offsets(node_id, compared_by_id[node_id], states)
                retention = self._retentions.get(node_id)
                is_at_stake = any(map(self._could_change_leader, replicas_by_id[node_id]))
                of_configs = await self._compare_retention(node_id, retention) if retention and is_at_stake else []
            return [*of_offsets, *of_configs]

        for of_broker in await run_for_each(judge, sorted(replicas_by_id)):
            findings += of_broker
        return findings

    def _could_change_leader(self, state: PartitionState) -> bool:
        return self._judges_all or state.leader in self._stopped_ids

    def _has_known_loss(self, node_id: int, state: PartitionState) -> bool:
        return bool(self._losses.open) and identify_replica(node_id, state) in self._losses.open

    def _select_replicas(self, states: Sequence[PartitionState]) -> dict[int, list[PartitionState]]:
        """Return the partitions of which each broker's replica must be judged."""
        replicas_by_id: dict[int, list[PartitionState]] = {}
        for state in states:
            loses_replica = not self._stopped_ids.isdisjoint(state.replicas)
            for node_id in set(state.replicas) - self._stopped_ids:
                is_at_stake = self._could_change_leader(state) or (
                    loses_replica and self._has_known_loss(node_id, state)
                )
                if is_at_stake and (self._judges_all or self._could_lead(node_id, state)):
                    replicas_by_id.setdefault(node_id, []).append(state)
        return replicas_by_id

    def _could_lead(self, node_id: int, state: PartitionState) -> bool:
        """Return whether a broker is in sync, or may be before the stop."""
        broker = self._facts.brokers.get(node_id)
        return node_id in state.isr or (broker is not None and broker.running is True)

    def _add_known_losses(
        self, node_id: int, ahead: Sequence[PartitionState], replicas: Sequence[PartitionState]
    ) -> list[PartitionState]:
        ahead_keys = {state.key for state in ahead}
        return [state for state in replicas if state.key in ahead_keys or self._has_known_loss(node_id, state)]

    async def _compare(self, node_id: int, states: Sequence[PartitionState]) -> tuple[Comparison, list[Trim]]:
        """Return the comparison of a broker's replicas, and its losses that are not accepted."""
        known = list_lost_starts(self._losses, node_id, states)
        comparison = await FirstOffsets(self._access, self._facts, node_id, known).compare(states)
        return comparison, [trim for trim in comparison.losses.values() if not is_accepted(self._losses, node_id, trim)]

    async def _compare_offsets(
        self, node_id: int, states: Sequence[PartitionState], all_states: Sequence[PartitionState]
    ) -> list[Finding]:
        comparison, trims = await self._compare(node_id, states)
        findings = []
        if unspread := {
            trim.state.key for trim in trims if not trim.is_adopted and self._could_change_leader(trim.state)
        }:
            # One restart must repair all losses of the broker, and not only those that this stop would spread.
            _, all_trims = await self._compare(node_id, [state for state in all_states if node_id in state.replicas])
            unspread |= {trim.state.key for trim in all_trims if not trim.is_adopted}
            text = f"{_describe_lack(node_id, unspread)} {self._describe_election(node_id)}"
            advice = Advice.of(_REPAIR, _format_exemption(unspread))
            findings.append(Finding(Severity.HAZARD, text, advice, node_ids=(node_id,), is_lasting=True))
        if spread := {trim.state.key for trim in trims if trim.is_adopted}:
            findings.append(_report_adopted_loss(node_id, spread))
        known_keys = {state.key for state in states if self._has_known_loss(node_id, state)}
        return [*findings, *_report_gaps(node_id, comparison, known_keys)]

    def _describe_election(self, node_id: int) -> str:
        if self._judges_all:
            return f"Once Kafka elects broker {node_id}, the other replicas delete those records too."
        return f"This stop could elect broker {node_id}, and the other replicas would then delete those records too."

    async def _compare_retention(self, node_id: int, retention: RejectedRetention) -> list[Finding]:
        member = self._situation.members.get(node_id)
        unknown = Unknown("the broker does not describe its configs")
        try:
            configs = None if member is None else await self._access.read_configs(member)
        except ClientError as error:
            configs, unknown = None, Unknown(str(error))
        if configs is None:
            return [_report_gap("the retention", unknown, [node_id], knows_loss=True)]

        harms = retention.list_harms(record_settings(configs, self._facts, node_id))
        if not harms:
            return []
        changes = " ".join(dict.fromkeys(harm.text for harm in harms))
        text = f"Broker {node_id} still has the configs that a run has rejected. {changes}"
        advice = Advice.of(f"restore its configs, and restart broker {node_id} first. {_OVERRIDE}")
        text = f"{text} {self._describe_election(node_id)}"
        return [Finding(Severity.HAZARD, text, advice, node_ids=(node_id,), is_lasting=True)]


def _describe_lack(node_id: int, keys: Collection[PartitionKey]) -> str:
    """Return a sentence with all these partitions, since the operator must act on each."""
    return f"Broker {node_id} lacks the oldest records of {format_names('partition', sorted(keys), limit=len(keys))}."


def _format_exemption(keys: Collection[PartitionKey]) -> str:
    """Return the option that exempts the topics of these partitions."""
    topics = ",".join(sorted({key.topic for key in keys}))
    # As a separate argument, a name that begins with a hyphen would be taken for an option.
    return f"{EXEMPT_TOPICS}={topics}"


def _report_exemption(topics: Collection[str]) -> Finding:
    subject = f"{_FIRST_OFFSETS} of {format_names('topic', sorted(topics), limit=len(topics))}"
    return _report_gap(subject, Unknown(f"they were not compared, because of {EXEMPT_TOPICS}"), ())


def _report_adopted_loss(node_id: int, keys: Collection[PartitionKey]) -> Finding:
    """Build the finding for the known losses that the leaders have too.

    A gate stores nothing, so it cannot know that a replica was repaired before its leader deleted the same records on
    purpose. It blocks in both cases, since the other replicas may have the last copies.
    """
    text = (
        f"{_describe_lack(node_id, keys)} The other replicas have adopted its first offset, and delete their "
        "earlier segments at their next start or retention check. Nothing is lost if the cause is DeleteRecords, "
        "or retention since a repair, which look the same."
    )
    advice = Advice.of(_RESCUE, _format_exemption(keys))
    return Finding(Severity.HAZARD, text, advice, node_ids=(node_id,), is_lasting=True)


def _report_gaps(node_id: int, comparison: Comparison, known_keys: Collection[PartitionKey]) -> Iterator[Finding]:
    """Yield a finding for each reason why replicas were not judged. ``known_keys`` have a loss in the state file."""
    for unknown, knows_loss in {(unknown, key in known_keys): None for key, unknown in comparison.unread.items()}:
        yield _report_gap(_FIRST_OFFSETS, unknown, [node_id], knows_loss=knows_loss)
    doubts: dict[tuple[Unknown, bool], list[PartitionKey]] = {}
    for key, unknown in comparison.doubts.items():
        doubts.setdefault((unknown, key in known_keys), []).append(key)
    for (unknown, knows_loss), keys in doubts.items():
        subject = f"whether broker {node_id} has lost the oldest records of {format_names('partition', sorted(keys))}"
        yield _report_gap(subject, unknown, [node_id], knows_loss=knows_loss)


def _report_gap(subject: str, unknown: Unknown, node_ids: Sequence[int], *, knows_loss: bool = False) -> Finding:
    """Build the finding for what could not be compared. As in a run, that stops nothing unless a loss is known."""
    if unknown == LEADER_HAS_MOVED:
        # The next round has the new leader.
        return Finding(Severity.NOT_CHECKED, subject, node_ids=tuple(node_ids), unknown=unknown)
    # An operator who must go back needs the override at once, and not after --wait.
    severity = Severity.NOT_CHECKED if knows_loss else Severity.ASSUMPTION
    return Finding(severity, subject, node_ids=tuple(node_ids), unknown=unknown, is_lasting=knows_loss)
