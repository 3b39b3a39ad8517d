"""Verifies that a restarted broker serves the groups and transactions of the partitions that it leads.

The groups that it served before must be served too, even if other brokers still lead their partitions. Each move of a
partition loads its log again, so a restart exposes a log that a coordinator cannot load.
"""

from __future__ import annotations

from functools import partial
from typing import TypedDict

from kafkaproto.client import ClientError
from kafkaproto.client.concurrency import gather
from kafkaproto.common.constants import OFFSETS_TOPIC, TRANSACTIONS_TOPIC
from kafkaupgrade.checks.rules.service import describe_coordinator_defects
from kafkaupgrade.facts.cluster import ClusterFacts
from kafkaupgrade.facts.members import Member
from kafkaupgrade.facts.roles import Broker
from kafkaupgrade.facts.service import Coordinators
from kafkaupgrade.inspection.coordinators import read_coordinators
from kafkaupgrade.rollout.cluster.partition_requests import read_partitions
from kafkaupgrade.rollout.context import RunContext
from kafkaupgrade.rollout.errors import RESUME, StepError
from kafkaupgrade.rollout.verification.check import Check, RestartedNode, StoppingNode
from kafkaupgrade.rollout.verification.coverage import Limit
from kafkaupgrade.rollout.verification.retries import retry_check

COORDINATORS = "coordinators"
_FIRST_RELEASE_WITH_LOAD_ERRORS = "4.0"
"""The first release whose group coordinator returns an error after a failed load."""


class CoordinatorRecord(TypedDict):
    """The partitions of the offsets topic that a broker led."""

    served_offsets_partitions: list[int] | None
    """Those whose groups it served, unless it could not be asked."""
    failed_offsets_partitions: list[int]


async def _read(context: RunContext, broker: Broker) -> Coordinators:
    if broker.address is None:
        raise ClientError(f"broker {broker.node_id} cannot be asked from here")
    async with context.access.connect(broker.address) as (connection, deadline):
        return await read_coordinators(connection, broker.node_id, deadline)


class CoordinatorCheck(Check[CoordinatorRecord]):
    """The check of one restart of a broker. Without a record, each of its coordinators must serve."""

    name = COORDINATORS
    record_type = CoordinatorRecord
    is_for_brokers = True
    handles_missing_record = True

    def __init__(self, node: RestartedNode) -> None:
        super().__init__(node)
        self._record = self.before or CoordinatorRecord(served_offsets_partitions=[], failed_offsets_partitions=[])
        self._coordinators = Coordinators()
        self._successor_gaps: list[str] = []
        """Why the last attempt has not asked about all the groups that have moved."""

    @classmethod
    async def record(cls, node: StoppingNode) -> CoordinatorRecord | None:
        """Ask which groups the broker serves and fails to serve."""
        if node.broker is None:
            return None
        try:
            coordinators = await _read(node.context, node.broker)
        except ClientError:
            return CoordinatorRecord(served_offsets_partitions=None, failed_offsets_partitions=[])
        return CoordinatorRecord(
            served_offsets_partitions=sorted(coordinators.served_partitions),
            failed_offsets_partitions=sorted(coordinators.failed_partitions),
        )

    async def check_service(self, facts: ClusterFacts) -> None:
        """Wait until the coordinators have loaded their partitions."""
        context = self._context
        member = context.find_member(facts, self._node_id)
        if member is None or member.broker is None:
            return
        broker = member.broker
        if broker.address is None:
            self._coverage.add_gap(COORDINATORS, "the broker cannot be asked from here")
            return
        if COORDINATORS in context.acceptances.risks:
            self._coverage.add_gap(COORDINATORS, "that risk was accepted", is_lasting=True)
            return
        attempt = partial(self._list_defects, broker)
        if reasons := await retry_check(
            context, attempt, "Asking its coordinators.", self._node_id, self._node.on_round
        ):
            raise StepError(
                f"A coordinator does not serve after the restart of node {self._node_id}.",
                reasons,
                node_id=self._node_id,
                remedy=f"If it is still loading, {RESUME}. If its broker's log shows a failed load, install a release "
                "that can load the partition.",
                accept=[f"risk={COORDINATORS}"],
            )
        self._note_results(facts, member)

    async def _list_defects(self, broker: Broker) -> list[str]:
        try:
            self._coordinators = own = await _read(self._context, broker)
            new_failures = own.failed_partitions.difference(self._record["failed_offsets_partitions"])
            defects = describe_coordinator_defects(self._node_id, own.loading, new_failures)
            return defects or await self._list_defects_of_successors()
        except ClientError as error:
            return [f"The coordinators cannot be asked: {error}"]

    async def _list_defects_of_successors(self) -> list[str]:
        """Ask the brokers that have taken over partitions, about those partitions alone."""
        facts = self._context.last_facts
        self._successor_gaps = []
        served_partitions = self._record["served_offsets_partitions"]
        if served_partitions is None:
            self._successor_gaps.append("the broker could not be asked before the restart")
            return []
        moved_partitions = set(served_partitions) - self._coordinators.served_partitions
        if facts is None or not moved_partitions:
            return []
        states = await read_partitions(self._context.access, facts, [OFFSETS_TOPIC])
        leaders = {state.partition: state.leader for state in states if state.partition in moved_partitions}
        successor_ids = sorted(set(leaders.values()) - {self._node_id})
        successors = [facts.brokers.get(leader_id) for leader_id in successor_ids]

        async def ask(successor: Broker | None) -> Coordinators | None:
            return None if successor is None or successor.address is None else await _read(self._context, successor)

        defects = []
        for leader_id, coordinators in zip(successor_ids, await gather(ask, successors), strict=True):
            if coordinators is None:
                self._successor_gaps.append("their new coordinator cannot be asked from here")
                continue
            if coordinators.unseen is not None:
                self._successor_gaps.append(coordinators.unseen.reason)
            led_partitions = {index for index in leaders if leaders[index] == leader_id}
            is_loading = "group" in coordinators.loading and not led_partitions <= coordinators.served_partitions
            loading = ["group"] if is_loading else []
            defects += describe_coordinator_defects(leader_id, loading, led_partitions & coordinators.failed_partitions)
        return defects

    def _note_results(self, facts: ClusterFacts, member: Member) -> None:
        coverage = self._coverage
        own = self._coordinators
        if own.unseen is not None:
            coverage.add_gap("the group coordinator", own.unseen.reason)
        elif own.failed_partitions:
            coverage.add_gap("the group coordinator", "it did not serve some of its groups before the restart either")
        elif own.served_partitions:
            coverage.add(COORDINATORS)
            if member.predates(_FIRST_RELEASE_WITH_LOAD_ERRORS):
                coverage.add_gap("the loading of group state", Limit.GROUP_LOADING.reason)
        elif OFFSETS_TOPIC in facts.topic_names:
            coverage.add_gap("the group coordinator", f"the broker leads no partition of {OFFSETS_TOPIC}")
        for reason in self._successor_gaps:
            coverage.add_gap("the groups that other brokers have taken over", reason, is_lasting=True)
        if TRANSACTIONS_TOPIC in facts.topic_names:
            coverage.add_gap("the loading of transaction state", Limit.TRANSACTION_LOADING.reason)
