"""Says that no run can verify whether a restarted voter accepts the other voters. It stops no run.

The others connect to a follower only in an election, and Kafka has no request that starts one. So a file that rejects
its peers goes unnoticed until the leader stops, when most voters have that file.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import TypedDict

from kafkaproto.common.constants import SecurityProtocol
from kafkaproto.common.wording import format_names
from kafkaproto.config.precedence import CLIENT_AUTH
from kafkaupgrade.facts.cluster import ClusterFacts
from kafkaupgrade.facts.members import Member
from kafkaupgrade.facts.peer_connections import Channel, derive_effective_configs, read_connection, read_mapping
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.rollout.context import RunContext
from kafkaupgrade.rollout.events import Event, EventKind
from kafkaupgrade.rollout.state.records import State
from kafkaupgrade.rollout.verification.check import Check, RestartedNode, StoppingNode
from kafkaupgrade.text.document import Item, Section

_GUIDE = "docs/guides/upgrades/own-checks.md#connect-as-another-voter"
_REASON = "they authenticate to it only in an election"


class VoterRecord(TypedDict):
    """The listener at which a voter authenticates the others."""

    listener: str


def find_peer_listener(facts: ClusterFacts, member: Member) -> str | None:
    """Return the listener at which a voter authenticates other voters, or may do so."""
    if not member.is_voter or (not isinstance(facts.quorum.voters, Unknown) and len(facts.quorum.voters) == 1):
        return None
    for properties in (member.config.current, member.config.next):
        configs = derive_effective_configs(facts, member.node_id, properties)
        connection = read_connection(configs, Channel.CONTROLLER)
        if isinstance(configs, Unknown) or isinstance(connection, Unknown):
            continue
        if connection.protocol == SecurityProtocol.SSL.name:
            client_auth = read_mapping(configs, connection)[CLIENT_AUTH]
            if isinstance(client_auth, Unknown) or client_auth.lower() != "none":
                return connection.listener
        elif connection.protocol != SecurityProtocol.PLAINTEXT.name:
            return connection.listener
    if not isinstance(member.config.current, Unknown) or member.controller is None:
        return None
    # Without its configs, each secured listener may ask for credentials.
    endpoints = member.controller.endpoints
    return next((one.name for one in endpoints if one.security_protocol != SecurityProtocol.PLAINTEXT), None)


def warn_of_voter_authentication(context: RunContext, situation: Situation, node_ids: Sequence[int]) -> None:
    """Say before the first restart that these nodes could lock out each other unnoticed, if they could."""
    listeners = {node_id: find_peer_listener(situation.facts, situation.members[node_id]) for node_id in node_ids}
    names = list(dict.fromkeys(filter(None, listeners.values())))
    if not names:
        return
    message = (
        f"Warning: the voters authenticate to each other at {format_names('listener', names)}, and nothing shows "
        "whether a restarted voter accepts its peers."
    )
    advice = Item(
        "No voter connects to a follower, so a mistake costs the quorum once the leader stops. If the restart changes "
        "credentials or trust stores, let --verify connect to each restarted voter with the credentials that the "
        f"others send. See {_GUIDE}"
    )
    fields = {"unverifiedVoters": sorted(node_id for node_id, name in listeners.items() if name is not None)}
    context.publish(Event(EventKind.NOTICE, message, fields=fields, sections=[Section("To verify it", [advice])]))


def list_peer_listeners(state: State) -> list[str]:
    """Return the listeners at which the changed voters authenticate each other. Without a leader, no facts show it."""
    evidence = [*(one.evidence for one in state.pending.values()), *(one.evidence for one in state.accounts.values())]
    return sorted({records[VoterCheck.name]["listener"] for records in evidence if VoterCheck.name in records})


class VoterCheck(Check[VoterRecord]):
    """Lists one restarted voter as not verified, and keeps its listener for a run that finds no leader."""

    name = "voters"
    record_type = VoterRecord
    # Only a voter that authenticates its peers has a record.
    handles_missing_record = True

    def __init__(self, node: RestartedNode) -> None:
        super().__init__(node)
        self._listener: str | None = None

    @classmethod
    async def record(cls, node: StoppingNode) -> VoterRecord | None:
        """Note the listener, which needs no request."""
        listener = find_peer_listener(node.facts, node.member)
        return None if listener is None else VoterRecord(listener=listener)

    async def compare(self, facts: ClusterFacts) -> None:
        """Add the gap. The restart may have turned authentication on."""
        member = self._context.find_member(facts, self._node_id)
        self._listener = None if member is None else find_peer_listener(facts, member)
        if self._listener is not None:
            self._coverage.add_gap(f"whether listener {self._listener} accepts the other voters", _REASON)

    def record_verified(self, _facts: ClusterFacts) -> VoterRecord | None:
        """Keep the listener, since the leader restarts last, and perhaps in a later run."""
        return None if self._listener is None else VoterRecord(listener=self._listener)
