"""Groups the restarts of one step into batches: brokers that restart at once.

The brokers of a batch share no partition. Each partition then loses at most one replica, as with single restarts, so a
batch causes no outage that those would not. Rack labels only choose among such brokers, since they prove nothing about
where the replicas are.

``kafkaupgrade`` defines the terms *situation* and *member*.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from functools import cached_property

from kafkaupgrade.checks.rules.replicas import find_lagging_brokers
from kafkaupgrade.facts.members import Member
from kafkaupgrade.facts.roles import DIRECTORIES_DENIED
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.planning.steps import Restart

_GROWTH = 2
"""A batch is at most this many times the largest so far, so that a defect of the release reaches few brokers."""
_MIN_BROKERS_FOR_A_BATCH = 3
"""The first goes alone."""


class BatchRules:
    """Decides which brokers of a situation may restart together."""

    def __init__(self, situation: Situation) -> None:
        self._situation = situation

    def select(self, first_id: int, candidate_ids: Iterable[int], limit: int) -> list[int]:
        """Return ``first_id`` with those candidates that may join it, in their order, up to ``limit`` nodes."""
        # Clients, and the run itself, need a broker to ask.
        limit = min(limit, self._running_broker_count - 1)
        batch = [first_id]
        if limit <= 1 or first_id not in self.eligible_ids:
            return batch
        neighbours = self._situation.partitions.neighbours
        for node_id in candidate_ids:
            if len(batch) < limit and node_id in self.eligible_ids and neighbours.get(node_id, set()).isdisjoint(batch):
                batch.append(node_id)
        return batch

    @cached_property
    def eligible_ids(self) -> frozenset[int]:
        """The brokers that need not go alone."""
        if self.unknown_placement is not None:
            return frozenset()
        # The gate of a batch excuses the defects of its own nodes, so a defective one would be stopped unnoticed.
        brokers = [self._situation.members[node_id] for node_id in self.healthy_ids]
        candidates = [member for member in brokers if _may_be_in_batch(self._situation, member)]
        return frozenset(member.node_id for member in candidates if not _may_have_hidden_topics(member))

    @cached_property
    def healthy_ids(self) -> frozenset[int]:
        """The brokers that are known to run, and to be in sync."""
        node_ids = frozenset(member.node_id for member in self._situation.broker_members if _is_healthy(member))
        return node_ids.difference(find_lagging_brokers(self._situation, with_adding=False))

    @cached_property
    def unknown_placement(self) -> str | None:
        """Why it is not known which brokers share a partition, if so."""
        facts = self._situation.facts
        if isinstance(facts.partitions, Unknown):
            return "the partitions could not be read"
        if any(gap.affects_stop_safety for gap in facts.gaps):
            return "some partitions could not be read"
        if facts.partitions.with_unplaced:
            return "an earlier step moves replicas to brokers of your choice"
        return None

    @cached_property
    def _running_broker_count(self) -> int:
        return sum(not member.has_down_role for member in self._situation.broker_members)


def _may_be_in_batch(situation: Situation, member: Member) -> bool:
    """Return whether the node is a broker that certainly does not count for the quorum's majority."""
    may_vote = member.controller is not None and isinstance(situation.facts.quorum.voters, Unknown)
    return member.broker is not None and not member.is_voter and not may_vote


def _is_healthy(member: Member) -> bool:
    broker = member.broker
    assert broker is not None
    # Single restarts do without the directories too, if the principal may not describe them.
    has_working_directories = broker.failed_directories in ((), DIRECTORIES_DENIED)
    has_defect = broker.fenced or broker.is_silent or broker.is_lagging or not has_working_directories
    return not has_defect and all(state is True for state in member.states)


def _may_have_hidden_topics(member: Member) -> bool:
    assert member.broker is not None
    return isinstance(member.broker.hidden_topics, Unknown) or bool(member.broker.hidden_topics)


def group_restarts(situation: Situation, restarts: Sequence[Restart]) -> list[list[Restart]]:
    """Return the batches in order. Each begins with the first restart that remains, and many have no other."""
    goal = situation.goal
    if goal.batch_size == 1 or situation.is_strimzi:
        return [[restart] for restart in restarts]

    rules = BatchRules(situation)
    largest_batches = goal.largest_batches
    remaining = {restart.node_id: restart for restart in restarts}
    batches = []
    while remaining:
        first, *others = remaining.values()
        limit = min(goal.batch_size, _GROWTH * largest_batches.get(first.release, 0))
        candidate_ids = [restart.node_id for restart in others if restart.release == first.release]
        node_ids = rules.select(first.node_id, _prefer_rack(situation, first.node_id, candidate_ids), limit)
        batches.append([remaining.pop(node_id) for node_id in node_ids])
        largest_batches = add_batch(largest_batches, situation, first, len(node_ids))
    return batches


def add_batch(
    largest_batches: Mapping[str | None, int], situation: Situation, restart: Restart, size: int
) -> Mapping[str | None, int]:
    """Return `Goal.largest_batches` after a batch of this size, which has this restart.

    Only a running broker that could have been in a batch counts. A voter may be configured differently, and nothing is
    compared on a node that was down.
    """
    member = situation.members[restart.node_id]
    if not _may_be_in_batch(situation, member) or member.has_down_role:
        return largest_batches
    return {**largest_batches, restart.release: max(size, largest_batches.get(restart.release, 0))}


def _prefer_rack(situation: Situation, first_id: int, candidate_ids: Sequence[int]) -> list[int]:
    """Sort the brokers of the first one's rack to the front. They are the likeliest to share no partition."""
    brokers = situation.facts.brokers
    racks = {node_id: brokers[node_id].rack for node_id in (first_id, *candidate_ids) if node_id in brokers}
    return sorted(candidate_ids, key=lambda node_id: racks.get(node_id) != racks.get(first_id))


def explain_single_restarts(situation: Situation, restarts: Sequence[Restart]) -> str:
    """Return why none of these restarts form a batch."""
    rules = BatchRules(situation)
    members = [situation.members[restart.node_id] for restart in restarts]
    brokers = [member for member in members if _may_be_in_batch(situation, member)]
    eligible_count = sum(member.node_id in rules.eligible_ids for member in brokers)
    if len(brokers) < _MIN_BROKERS_FOR_A_BATCH:
        return "Voters and the first broker go alone, which leaves too few brokers."
    if rules.unknown_placement is not None:
        return f"It is unknown which brokers share a partition, since {rules.unknown_placement}."
    if eligible_count >= _MIN_BROKERS_FOR_A_BATCH:
        return "The brokers share partitions with each other. Batches usually need as many racks as replicas."
    if any(map(_may_have_hidden_topics, brokers)):
        return "The brokers may share partitions of topics that this principal cannot see."
    return "A broker goes alone unless it is known to be running and in sync."
