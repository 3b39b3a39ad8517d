"""Watches the verified nodes until a run ends, since a verification holds only while its process runs.

A node that misses its fetches may only be slow. So it counts as ended only if its port refuses connections too.
Otherwise the gates wait for it, and its registration then shows whether it is the same process.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from dataclasses import replace

from kafkaupgrade.facts.cluster import ClusterFacts
from kafkaupgrade.facts.members import Member
from kafkaupgrade.facts.processes import identify_process
from kafkaupgrade.rollout.approval.acceptances import DATA_LOSS, NEW_DIRECTORY, RESTARTED
from kafkaupgrade.rollout.cluster.access import list_contacts
from kafkaupgrade.rollout.context import RunContext
from kafkaupgrade.rollout.errors import StepError
from kafkaupgrade.rollout.state.accounts import UNSEEN_PROCESS
from kafkaupgrade.rollout.state.records import Contact, NodeAccount
from kafkaupgrade.text.document import Item
from kafkaupgrade.text.phrases import format_all_nodes

STOPPED = "has stopped since its restart"
SILENT = "has stopped responding since its restart"
REPLACED = "has a new process since its verification"
CRASHED = "has crashed since its verification"

_INVESTIGATION = Item(
    "Find the cause in the node's log, and start the node if it is down. "
    "If this rollout is the cause, the other nodes may fail too."
)
_ABSENCE = "its stability: it was down for a while, which cannot be told from a crash"


class IncidentError(StepError):
    """The processes of verified nodes have ended. ``incidents`` says what has become of each, by node id."""

    def __init__(self, incidents: Mapping[int, str]) -> None:
        node_ids = sorted(incidents)
        super().__init__(
            " ".join(f"Node {node_id} {incidents[node_id]}." for node_id in node_ids),
            [f"This rollout had restarted and verified node {node_id} before that." for node_id in node_ids],
            node_id=node_ids[0],
            preparation=_INVESTIGATION,
            # The same command must not go on, since a job may repeat it by itself.
            remedy="",
            condition=f"To go on although {format_all_nodes(node_ids)} may fail again",
            accept=[f"{RESTARTED}={node_id}" for node_id in node_ids],
            suspect_ids=node_ids,
        )


class VerifiedWatch:
    """The verified nodes of one run, which include those of earlier runs once they are reviewed."""

    def __init__(self, context: RunContext) -> None:
        self._context = context
        self._node_ids: set[int] = set()
        self._contacts: dict[int, Contact] = {}
        """Where each watched process has responded. An earlier process may have had another port."""
        self.down_ids: set[int] = set()
        """The watched nodes that were down when a leader last responded."""

    @property
    def accounts(self) -> dict[int, NodeAccount]:
        """The accounts of the watched nodes. A restart of the plan suspends the watch of its node."""
        verified = self._context.state.verified_accounts
        return {node_id: account for node_id, account in verified.items() if node_id in self._node_ids}

    def add(self, facts: ClusterFacts, node_id: int) -> None:
        """Watch the process in this node's account, which runs in these facts."""
        context = self._context
        # In a next command, these would also accept what happens to this process.
        context.spend_acceptances((RESTARTED, NEW_DIRECTORY, DATA_LOSS), node_id)
        self._node_ids.add(node_id)
        self._contacts.pop(node_id, None)
        if member := context.find_member(facts, node_id):
            self._note_contact(member)

    async def check(self, facts: ClusterFacts) -> None:
        """Raise `IncidentError` if a watched node has ended, or has a new process."""
        accounts = self.accounts
        if not accounts:
            return
        members = self._context.list_members(facts)
        has_leader = facts.quorum.has_leader is True
        down_ids = set()
        for node_id, account in accounts.items():
            assert account.process is not None
            member = members.get(node_id)
            if member is not None and has_leader and account.process.differs_from(identify_process(facts, member)):
                self.record(node_id, REPLACED)
            elif member is None or member.has_down_role:
                down_ids.add(node_id)
            else:
                self._note_contact(member)
                if has_leader:
                    self._note_visibility(facts, member)
        if has_leader:
            self._note_absences(facts, self.down_ids.intersection(accounts) - down_ids)
            self.down_ids = down_ids

        suspects = {node_id: contact for node_id, contact in self._contacts.items() if node_id in down_ids}
        for node_id in await self._context.access.find_closed_ports(suspects):
            self.record(node_id, STOPPED)
        if error := self.find_incidents():
            raise error

    def record(self, node_id: int, incident: str) -> None:
        """Store what has become of a watched node, so that the next run stops too."""
        account = self._context.state.accounts[node_id]
        if account.incident is None:
            self._context.journal.record_account(node_id, replace(account, incident=incident))

    def find_incidents(self, reported: Collection[str] = ()) -> IncidentError | None:
        """Return the failure for the incidents of this run, except those with the ``reported`` acceptances."""
        incidents = {
            node_id: account.incident
            for node_id, account in self.accounts.items()
            if account.incident and f"{RESTARTED}={node_id}" not in reported
        }
        return IncidentError(incidents) if incidents else None

    def _note_contact(self, member: Member) -> None:
        if contact := list_contacts([member])[member.node_id]:
            self._contacts[member.node_id] = contact

    def _note_visibility(self, facts: ClusterFacts, member: Member) -> None:
        """List a node for as long as its restart would not be seen, as when the log can no longer be read."""
        account = self._context.state.accounts[member.node_id]
        assert account.process is not None
        if account.process.is_comparable_with(identify_process(facts, member)):
            account = account.drop_gap(UNSEEN_PROCESS)
        elif account.shows_each_start:
            account = account.add_gaps(UNSEEN_PROCESS)
        self._context.journal.record_account(member.node_id, account)

    def _note_absences(self, facts: ClusterFacts, returned_ids: set[int]) -> None:
        """List each node that is back, unless its registration shows that it was only slow."""
        context = self._context
        for node_id in returned_ids:
            account = context.state.accounts[node_id]
            assert account.process is not None
            if not account.process.is_comparable_with(context.identify_process(facts, node_id)):
                context.journal.record_account(node_id, account.add_lasting_gaps(_ABSENCE))
