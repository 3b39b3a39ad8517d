"""Verifies that a broker's new ``broker.rack`` leaves each of its partitions in as many racks as before the rollout.

Comparing with the last restart alone would stop a renaming: a rack with two replicas of a partition counts twice while
only one of its brokers has the new name. So each broker's account keeps the rack with which it began. A broker without
such a record is taken to have begun with its present rack.

All counts are those of the present replicas, so a reassignment changes none. As in Kafka's placement of replicas, the
brokers without a rack count as one rack.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import NamedTuple, TypedDict

from kafkaproto.client import ClientError
from kafkaproto.common.wording import format_names
from kafkaupgrade.facts.cluster import ClusterFacts
from kafkaupgrade.rollout.cluster.partition_requests import PartitionState, read_partitions
from kafkaupgrade.rollout.errors import RESUME, StepError
from kafkaupgrade.rollout.state.records import State
from kafkaupgrade.rollout.verification.check import Check, StoppingNode
from kafkaupgrade.rollout.verification.config_check import ConfigCheck
from kafkaupgrade.rollout.verification.retries import retry_check

_RACK = "broker.rack"


class RackRecord(TypedDict):
    """A broker's rack, and the one that it had before the rollout. Each is empty if it is not set."""

    rack: str
    first_rack: str


class _History(NamedTuple):
    """A broker's rack before the rollout, before any restart that is not verified, and now."""

    first: str
    previous: str
    present: str


def _read_histories(state: State, facts: ClusterFacts) -> dict[int, _History]:
    """Return the history of each broker whose rack these facts show."""
    current_ids = {*state.pending, *(node.node_id for node in state.restarted)}
    histories = {}
    for node_id, broker in facts.brokers.items():
        if broker.is_inferred:
            continue
        present = broker.rack or ""
        entry = state.pending.get(node_id) or state.accounts.get(node_id)
        record: RackRecord | None = None if entry is None else entry.evidence.get(RackCheck.name)
        previous = present if record is None else record["rack"]
        # An account outlasts its goal, whose result is where the next goal begins.
        first = record["first_rack"] if record is not None and node_id in current_ids else previous
        histories[node_id] = _History(first, previous, present)
    return histories


def _has_fewer_racks(replicas: Iterable[_History]) -> bool:
    first, previous, present = (len(set(racks)) for racks in zip(*replicas, strict=True))
    # A loss that precedes this restart was accepted, and must not stop each later node.
    return present < first and present < previous


class RackCheck(Check[RackRecord]):
    """The check of one restart of a broker."""

    name = "racks"
    record_type = RackRecord
    is_for_brokers = True
    handles_missing_record = True

    @classmethod
    async def record(cls, node: StoppingNode) -> RackRecord | None:
        """Return the broker's rack."""
        history = _read_histories(node.context.state, node.facts).get(node.node_id)
        if history is None:
            return None
        return RackRecord(rack=history.present, first_rack=history.first)

    def record_verified(self, facts: ClusterFacts) -> RackRecord | None:
        """Keep the first rack for the checks of later nodes."""
        history = _read_histories(self._context.state, facts).get(self._node_id)
        if history is None:
            return self.before
        return RackRecord(rack=history.present, first_rack=history.first)

    async def compare(self, facts: ClusterFacts) -> None:
        """Stop if the broker has joined the rack of another replica, unless that was expected."""
        histories = _read_histories(self._context.state, facts)
        own = histories.get(self._node_id)
        if own is None or self.before is None:
            if self._may_have_joined_rack(histories):
                self._coverage.add_gap(
                    self.name, "its rack was not known both before and after the restart", is_lasting=True
                )
        elif own.present != own.previous and (reason := await self._judge_new_rack(facts, histories)):
            self._coverage.add_gap(self.name, reason, is_lasting=True)
        elif own.present:
            self._coverage.add(self.name)

    def _is_change_expected(self) -> bool:
        # A restart between two runs has no expected configs.
        return _RACK in self._node.expected_configs or _RACK in self._context.acceptances.changed_configs

    def _may_have_joined_rack(self, histories: Mapping[int, _History]) -> bool:
        """Return whether it matters that the broker's earlier or present rack is unknown."""
        old_setting = (self._node.evidence.get(ConfigCheck.name, {}).get("settings") or {}).get(_RACK)
        new_setting = (self._node.settings or {}).get(_RACK)
        is_compared = old_setting is not None and new_setting is not None
        if old_setting is not None and new_setting is not None and old_setting["value"] == new_setting.value:
            return False
        own = histories.get(self._node_id)
        if own is None:
            # Without any sign of racks, the gap of its configs says all that is known.
            return is_compared or bool(self.before and self.before["rack"])
        racks = [history.present for history in histories.values()]
        return any(racks) and racks.count(own.present) > 1

    async def _judge_new_rack(self, facts: ClusterFacts, histories: Mapping[int, _History]) -> str | None:
        """Raise ``StepError`` if a partition has lost a rack unexpectedly. Returns why the racks are a gap, if so."""
        own = histories[self._node_id]
        joined_ids = {
            node_id for node_id, other in histories.items() if other.present == own.present and node_id != self._node_id
        }
        states: list[PartitionState] = []

        async def read() -> list[str]:
            try:
                all_states = await read_partitions(self._context.access, facts)
            except ClientError as error:
                return [str(error)]
            states.extend(state for state in all_states if self._node_id in state.replicas)
            return []

        reasons = await retry_check(self._context, read, "Reading its partitions.", self._node_id, self._node.on_round)
        narrowed = [
            state
            for state in states
            if joined_ids.intersection(state.replicas)
            and _has_fewer_racks(histories[node_id] for node_id in state.replicas if node_id in histories)
        ]
        if narrowed and self._is_change_expected():
            return "its restart left a partition in fewer, which was announced or accepted"
        if narrowed:
            raise self._build_failure(histories, narrowed)
        if unknown_ids := {node_id for state in states for node_id in state.replicas} - histories.keys():
            return f"the rack is unknown for {format_names('broker', sorted(unknown_ids))}"
        if self._context.approval.tolerances.unseen_topics:
            reasons.append("some topics may be hidden from this principal")
        return reasons[0] if reasons and joined_ids else None

    def _build_failure(self, histories: Mapping[int, _History], narrowed: list[PartitionState]) -> StepError:
        """Blame each broker that has moved into a merged rack. A renaming may have hidden an earlier one's move."""
        replica_ids = {node_id for state in narrowed for node_id in state.replicas}
        replicas = {node_id: histories[node_id] for node_id in sorted(replica_ids & histories.keys())}
        moves = {}
        for node_id, own in replicas.items():
            neighbour_ids = [other_id for other_id in replicas if replicas[other_id].present == own.present]
            merged_ids = [other_id for other_id in neighbour_ids if replicas[other_id].first != own.first]
            if merged_ids and own.present != own.first:
                moves[node_id] = (
                    f"The {_RACK} of node {node_id} has changed from {own.first!r} to {own.present!r}, "
                    f"which is that of {format_names('broker', merged_ids)}."
                )
        blamed_id = self._node_id if self._node_id in moves else min(moves)
        partitions = format_names("partition", sorted(state.key for state in narrowed))
        correction = "Correct COMMAND and" if self._node.pending is not None else "Correct"
        return StepError(
            f"Node {blamed_id} has joined the rack of other replicas.",
            [*moves.values(), f"In fewer racks than before the first restart: {partitions}."],
            node_id=blamed_id,
            remedy=f"{correction} the {_RACK} of {format_names('node', moves)}. "
            f"Restart each corrected node, one at a time, and {RESUME}.",
            condition="If the change is intended",
            accept=[f"change={_RACK}"],
            advises_stop=True,
        )
