"""The quorum state from the log's control records: leader, kraft.version and voters (KIP-853).

Raft acts on the latest VotersRecord in the log, whether it is committed or not.
"""

from __future__ import annotations

import uuid
from collections.abc import Collection, Iterator
from typing import ClassVar, NamedTuple

from kafkaproto.kraft.metadata.address_redaction import MoveAddress, leave_address_out
from kafkaproto.kraft.metadata.section import PlainSection
from kafkaproto.messages import KRaftVersionRecord, LeaderChangeMessage, VotersRecord
from kafkaproto.messages.base import ZERO_UUID
from kafkaproto.messages.voters_record import Endpoint, KRaftVersionFeature
from kafkaproto.messages.voters_record import Voter as RecordVoter


class ReplicaKey(NamedTuple):
    """The identity of a replica of the metadata log. A node whose directory is replaced becomes another replica."""

    replica_id: int
    directory_id: uuid.UUID


class Voter(NamedTuple):
    """A voter of the quorum.

    Each of the ``endpoints`` is ``(listener name, host, port)``. ``kraft_versions`` is the lowest and the highest
    supported kraft.version. In a static quorum the directory id is zero.
    """

    voter_id: int
    directory_id: uuid.UUID = ZERO_UUID
    endpoints: tuple[tuple[str, str, int], ...] = ()
    kraft_versions: tuple[int, int] = (0, 1)

    @classmethod
    def of(cls, voter: RecordVoter) -> Voter:
        """Create a voter from an entry of a VotersRecord."""
        feature = voter.kraft_version_feature
        return cls(
            voter_id=voter.voter_id,
            directory_id=voter.voter_directory_id,
            endpoints=tuple((endpoint.name, endpoint.host, endpoint.port) for endpoint in voter.endpoints),
            kraft_versions=(feature.min_supported_version, feature.max_supported_version),
        )

    def entry(self) -> RecordVoter:
        """Build this voter's entry of a VotersRecord."""
        lowest, highest = self.kraft_versions
        return RecordVoter(
            voter_id=self.voter_id,
            voter_directory_id=self.directory_id,
            endpoints=[Endpoint(name=name, host=host, port=port) for name, host, port in self.endpoints],
            kraft_version_feature=KRaftVersionFeature(min_supported_version=lowest, max_supported_version=highest),
        )


def count_majority(voter_ids: Collection[int]) -> int:
    """Return the number of votes that a leader needs. Voters that are down or gone count until they are removed."""
    return len(voter_ids) // 2 + 1


class QuorumState(PlainSection):
    """The leader, kraft.version and voters that the log's control records set.

    ``recorded_voters`` is empty before the first VotersRecord. Until then only the node's configuration has the voters.
    """

    def __init__(self) -> None:
        self.kraft_version = 0
        self.recorded_voters: tuple[Voter, ...] = ()
        self.leader_id = -1

    def change_leader(self, record: LeaderChangeMessage) -> None:
        """Set the leader from the record."""
        self.leader_id = record.leader_id

    def set_kraft_version(self, record: KRaftVersionRecord) -> None:
        """Set kraft.version from the record."""
        self.kraft_version = record.kraft_version

    def set_voters(self, record: VotersRecord) -> None:
        """Replace all voters with the voters of the record."""
        self.recorded_voters = tuple(Voter.of(voter) for voter in record.voters)

    def replace_voters(self, voter: Voter) -> None:
        """Replace all recorded voters with this single voter. Does nothing if no voters are recorded."""
        if self.recorded_voters:
            self.recorded_voters = (voter,)

    def leave_addresses_out(self) -> None:
        """Redact the voters' addresses: see ``address_redaction``."""
        self.move_addresses(leave_address_out)

    def move_addresses(self, move: MoveAddress) -> None:
        """Replace the address of each voter's endpoints."""
        moved_voters = []
        for voter in self.recorded_voters:
            endpoints = tuple((name, *move(host, port)) for name, host, port in voter.endpoints)
            moved_voters.append(voter._replace(endpoints=endpoints))
        self.recorded_voters = tuple(moved_voters)

    def records(self, metadata_version: int) -> Iterator[KRaftVersionRecord | VotersRecord]:
        """Yield the control records at the start of a snapshot. There are none at kraft.version 0."""
        if self.kraft_version > 0:
            yield KRaftVersionRecord(kraft_version=self.kraft_version)
            yield VotersRecord(voters=[voter.entry() for voter in self.recorded_voters])

    REPLAYS: ClassVar = {
        "LeaderChangeMessage": change_leader,
        "KRaftVersionRecord": set_kraft_version,
        "VotersRecord": set_voters,
    }
