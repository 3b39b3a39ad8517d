"""A quorum within one process: the shared log, the epoch and the leader.

Each leader has its own epoch and a majority. Its uncommitted records are dropped when it stops leading. Members see a
new leader or commit before any response is sent. Elections are simulated: the next voter, or a chosen one, leads.

Remote nodes may fetch the log. A voter is one of three kinds:

* A *local* voter is a member: it runs in this process.
* A *remote* voter has sent a Raft request. It acknowledges only the records that it has fetched, and it may become the
  leader, although no local node fetches its log.
* A *simulated* voter never ran, and acknowledges everything at once.

Everything here belongs to one trio run and never waits, so no member sees another in the middle of a change.
"""

from __future__ import annotations

import uuid
from collections.abc import Awaitable, Callable, Iterable, Iterator, Mapping, Sequence
from pathlib import Path
from random import Random
from typing import TYPE_CHECKING, NamedTuple, Protocol

from kafkaproto.kraft.metadata.log import InMemoryLog, PendingBatch
from kafkaproto.messages.base import ZERO_UUID
from kafkaproto.uuids import random_uuid
from mockcontroller.state.broker_state import BrokerState

if TYPE_CHECKING:
    from kafkaproto.kraft.metadata.image import Image
    from kafkaproto.kraft.metadata.quorum import ReplicaKey, Voter
    from mockcontroller.exchange.requests import Reply, RequestContext
    from mockcontroller.replication.replication import Replication
    from mockcontroller.replication.snapshots import InitialImage
    from mockcontroller.state.node import NodeState

NO_LEADER = -1

UNKNOWN_ADDRESS = ("127.0.0.1", 1)
"""The address reported for configured voters that neither run nor are registered."""


class NotLeaderError(Exception):
    """This node is not the active controller, or lost leadership before the records were committed."""


class Member(Protocol):
    """A running node, as the quorum sees it."""

    @property
    def node_id(self) -> int:
        """The node's id."""
        ...

    @property
    def voter_ids(self) -> Sequence[int]:
        """The ids of the voters at the node's log end offset."""
        ...

    @property
    def voters(self) -> Sequence[Voter]:
        """The voters at the node's log end offset, with their directory ids."""
        ...

    @property
    def api_versions(self) -> Mapping[int, tuple[int, int]]:
        """The version range of each API that the node's controller listeners serve."""
        ...

    def look_for_leader(self) -> None:
        """Discover the leader after a remote node has led or stood for election, and lead if there is none."""
        ...

    def reschedule_broker_fencing(self) -> None:
        """Let the broker session of a killed combined node start to expire. Called for the leader only."""
        ...

    def step_down(self) -> None:
        """Stop leading: drop uncommitted records and notify their waiters. Called for the leader only."""
        ...

    def follow(self, leader_id: int, epoch: int) -> None:
        """Record the new leader. Called for the leader too."""
        ...

    def schedule_election(self) -> None:
        """Start an election after the fetch timeout, because there is no leader."""
        ...

    def handle_voter_contact(self, voter_id: int) -> None:
        """Restart a remote voter's CheckQuorum timeout, and advance the high watermark. Called for the leader only."""
        ...

    def advance(self, high_watermark: int) -> None:
        """Replay the committed records up to the high watermark. Called for followers only."""
        ...

    def start_election(self) -> None:
        """Begin a new epoch as its leader, if a majority of the node's voters allows that."""
        ...

    async def write(self, decide: Callable[[NodeState], Sequence[PendingBatch]]) -> int:
        """Write the batches that ``decide`` builds from the leader's state, and wait for their commit.

        Returns the base offset of the first batch. Raises ``NotLeaderError`` if the node doesn't lead, or stops leading
        before the commit.
        """
        ...

    def answer(self, context: RequestContext) -> Reply | Awaitable[Reply]:
        """Handle a request without blocking, as `Controller.answer` does."""
        ...


class LeaderAndEpoch(NamedTuple):
    """The epoch and leader that another node reports, with the leader's address if known."""

    epoch: int
    leader_id: int = NO_LEADER
    address: tuple[str, int] | None = None


class Lag(NamedTuple):
    """The log end offset of a lagging node, and when it was last caught up, in ms since the Unix epoch."""

    end_offset: int
    caught_up_ms: int


class Raft:
    """The consensus state that the local nodes of one quorum share, and the elections among them.

    ``high_watermark`` is the offset after the last committed record, and ``epoch`` the last epoch that began.
    ``image`` is each member's initial image. ``snapshots`` is the snapshot directory, or the image from which a
    snapshot is written on demand. ``directories`` has the id of each node's metadata directory, by node id.
    """

    def __init__(
        self,
        log: InMemoryLog | None = None,
        *,
        epoch: int = 0,
        high_watermark: int = 0,
        image: Image | None = None,
        directories: Mapping[int, uuid.UUID] | None = None,
        snapshots: Path | InitialImage | None = None,
        first_epoch: int = 1,
        voted_for: ReplicaKey | None = None,
    ) -> None:
        self.log = InMemoryLog() if log is None else log
        self.image = image
        self.epoch = epoch
        self.first_epoch = first_epoch
        """The first epoch of this log. A node with records of an earlier epoch has them from a log that was lost."""
        self.leader_id = NO_LEADER
        self.high_watermark = high_watermark
        self.acknowledged_end = high_watermark
        """The end offset that the leader itself acknowledges. Nodes that fetch are sent no records beyond it."""
        self.addresses: dict[int, tuple[str, int]] = {}
        """The advertised address of each running node, and the registered address of the other nodes."""
        self.broker_state = BrokerState()
        """The state of the members' broker roles, which live and die with them."""
        self.dead: set[int] = set()
        """Nodes that neither lead nor acknowledge: killed ones, and absent voters that count as down."""
        self.lagging: dict[int, Lag] = {}
        """Local followers that fetch, but make no progress. They neither lead nor acknowledge."""
        self.background_changes = True
        """Whether periodic elections run, and brokers that never sent a heartbeat are fenced."""
        self.last_fetch_ms: dict[int, int] = {}
        """The timestamp of the last fetched record, for each node that was killed under the current leader."""
        self._snapshots = snapshots
        self._replication: Replication | None = None
        self.commit_faults: set[object] = set()
        """The faults that wait to hold or fail a commit. Each concerns one write, so writes then commit one by one."""
        self.remote_voter_ids: set[int] = set()
        """The ids of the remote voters, which acknowledge only the records that they fetch."""
        self.remote_leader_api_versions: Mapping[int, tuple[int, int]] | None = None
        """The version ranges that this epoch's remote leader advertises, or ``None`` until it has responded."""
        self.persist_remote_voters: Callable[[Iterable[int]], None] = lambda _: None
        """Called when the remote voters change, so that they are known after a restart."""
        self.on_change: Callable[[], None] = lambda: None
        """Called after each commit and each change of the leader."""
        self._voted_for = voted_for
        """The remote candidate that got the vote in this epoch."""
        self._members: dict[int, Member] = {}
        self._directories = dict(directories or {})
        self._lost_directories: set[uuid.UUID] = set()

    def fork(self, image: Image | None = None) -> Raft:
        """Return an independent quorum that begins with the records that are committed here.

        ``image`` is the committed image; the default is the initial one. Remote voters become simulated in the fork.
        """
        image = image or self.image
        assert image is not None, "a quorum without an image cannot be forked"
        log = self.log.fork(image.end_offset)
        snapshots = self._snapshots
        if log.start_offset > self.log.start_offset:
            from mockcontroller.replication.snapshots import InitialImage

            snapshots = InitialImage(image, log.start_epoch, self.log.last_timestamp)

        forked = Raft(
            log,
            epoch=self.epoch,
            high_watermark=image.end_offset,
            image=image,
            directories=self._directories,
            snapshots=snapshots,
            first_epoch=self.first_epoch,
            voted_for=self._voted_for,
        )
        forked.broker_state = self.broker_state.fork(image.topics)
        forked.dead |= self.dead
        forked.background_changes = self.background_changes
        return forked

    @property
    def members(self) -> Mapping[int, Member]:
        """The running local nodes, by id."""
        return self._members

    @property
    def replication(self) -> Replication:
        """The state for remote nodes that fetch the log."""
        if self._replication is None:
            # Imported only here, because no other node fetches from most mocks.
            from mockcontroller.replication.replication import Replication

            self._replication = Replication(self._snapshots)
        return self._replication

    def close(self) -> None:
        """Close the snapshot files that were opened for remote nodes."""
        if self._replication is not None:
            self._replication.snapshots.close()

    def wake_fetchers(self) -> None:
        """Wake the fetch requests that wait for new records."""
        if self._replication is not None:
            self._replication.growth.notify()

    @property
    def leader(self) -> Member | None:
        """The leader, if it is a local member."""
        return self._members.get(self.leader_id)

    @property
    def leader_api_versions(self) -> Mapping[int, tuple[int, int]] | None:
        """The version range of each API that the leader serves, or ``None`` if there is no leader to tell."""
        if self.leader_id == NO_LEADER:
            return None
        return self.remote_leader_api_versions if self.leader is None else self.leader.api_versions

    def has_majority(self, voter_ids: Sequence[int]) -> bool:
        """Return whether more than half of these voters acknowledge a leader's writes."""
        return 2 * sum(map(self.acknowledges, voter_ids)) > len(voter_ids)

    def acknowledges(self, voter_id: int) -> bool:
        """Return whether the voter counts towards a majority, and so may lead."""
        return voter_id not in self.dead and voter_id not in self.lagging and not self.has_lost_directory(voter_id)

    def is_simulated(self, voter_id: int) -> bool:
        """Return whether the voter acknowledges records although no node runs for it."""
        return voter_id not in self._members and voter_id not in self.remote_voter_ids and self.acknowledges(voter_id)

    def has_lost_directory(self, voter_id: int) -> bool:
        """Return whether the voter set has this id with a replaced directory, which makes the node an observer."""
        if not self._lost_directories:
            return False
        for member in self._members.values():
            # A lagging member's voter set may be outdated.
            if member.node_id in self.lagging:
                continue
            for voter in member.voters:
                if voter.voter_id == voter_id and self.is_lost(voter.directory_id):
                    return True
        return False

    def is_lost(self, directory_id: uuid.UUID) -> bool:
        """Return whether this metadata directory was replaced."""
        return directory_id in self._lost_directories

    def replace_directory(self, node_id: int) -> None:
        """Give a stopped node an empty disk. It gets a new directory id when it starts."""
        assert node_id not in self._members, "stop the node first"
        if node_id in self._directories:
            directory_id = self._directories.pop(node_id)
            self._lost_directories.add(directory_id)

    def start_lagging(self, node_id: int, now_ms: int) -> None:
        """Keep a follower at its present offset. A leader that loses its majority resigns at once."""
        assert node_id in self._members.keys() - {self.leader_id}, "only a running follower can lag"
        self.lagging[node_id] = Lag(self.high_watermark, now_ms)
        if self.leader is not None and not self.has_majority(self.leader.voter_ids):
            self.elect_next(self.leader, self.leader_id)

    def stop_lagging(self, node_id: int) -> None:
        """Let a lagging follower catch up. If there is no leader, an election follows."""
        del self.lagging[node_id]
        member = self._members[node_id]
        member.advance(self.high_watermark)
        if self.leader_id == NO_LEADER:
            member.schedule_election()

    def record_fetch(
        self, replica_id: int, directory_id: uuid.UUID, offset: int, voters: Iterable[Voter], now_ms: int
    ) -> None:
        """Record a remote node's fetch offset."""
        self.replication.followers.record_fetch(
            replica_id, directory_id, end_offset=offset, leader_end=self.log.end_offset, now_ms=now_ms
        )
        self.record_voter_contact(replica_id, directory_id, voters)

    def record_voter_contact(self, replica_id: int, directory_id: uuid.UUID, voters: Iterable[Voter]) -> None:
        """Record a Raft request from a remote node. A voter counts as remote and alive from now on."""
        # A node with the voter's id but another directory is a different replica. Static voters have no directory id.
        is_voter = any(
            voter.voter_id == replica_id and voter.directory_id in (ZERO_UUID, directory_id) for voter in voters
        )
        if not is_voter or replica_id in self._members:
            return

        if replica_id not in self.remote_voter_ids:
            self.remote_voter_ids.add(replica_id)
            self.persist_remote_voters(self.remote_voter_ids)
        was_dead = replica_id in self.dead
        self.dead.discard(replica_id)
        if self.leader is not None:
            self.leader.handle_voter_contact(replica_id)
        elif was_dead:
            # The voter may complete a majority.
            for member in self._members.values():
                member.look_for_leader()

    def record_new_voter(self, voter: Voter) -> None:
        """Record a new voter. It is remote if it has fetched, regardless of any former voter with the same id."""
        if self.replication.followers.find(voter.voter_id, voter.directory_id) is not None:
            # The voter is marked as remote at once, because it may stop before its first fetch as a voter.
            self.record_voter_contact(voter.voter_id, voter.directory_id, [voter])
        elif voter.voter_id in self.remote_voter_ids:
            self.remote_voter_ids.remove(voter.voter_id)
            self.persist_remote_voters(self.remote_voter_ids)

    def acknowledged_by_majority(self, voters: Sequence[Voter]) -> int:
        """Return the highest end offset that more than half of the voters have acknowledged."""
        if not voters:
            return self.acknowledged_end
        end_offsets = sorted(map(self._find_acknowledged_end, voters))
        # More than half of the voters have reached the lower median.
        return end_offsets[(len(end_offsets) - 1) // 2]

    def _find_acknowledged_end(self, voter: Voter) -> int:
        """Return the end offset that one voter has acknowledged."""
        if not self.acknowledges(voter.voter_id):
            return 0
        if voter.voter_id not in self.remote_voter_ids:
            return self.acknowledged_end
        follower = self.replication.followers.find(voter.voter_id, voter.directory_id)
        if follower is None:
            return 0
        return min(follower.end_offset, self.acknowledged_end)

    def remote_voters_have_majority(self, voter_ids: Sequence[int]) -> bool:
        """Return whether the remote voters form a majority. Otherwise a remote leader could not commit anything."""
        return 2 * sum(voter_id in self.remote_voter_ids for voter_id in voter_ids) > len(voter_ids)

    def join(self, member: Member) -> None:
        """Add a starting node, and let it replay the committed records."""
        self._members[member.node_id] = member
        self.dead.discard(member.node_id)
        self.remote_voter_ids.discard(member.node_id)
        member.follow(self.leader_id, self.epoch)
        member.advance(self.high_watermark)

    def leave(self, member: Member) -> None:
        """Remove a stopping node. If it is the leader, the quorum is left without one."""
        if self._members.get(member.node_id) is member:
            if self.leader is member:
                self.vacate()
            del self._members[member.node_id]

    def kill(self, node_id: int) -> None:
        """Remove a running node as if it had crashed.

        If it was the leader, the other nodes elect a leader after the fetch timeout. A leader that loses its majority
        resigns at once.
        """
        killed = self._members.pop(node_id)
        self.dead.add(node_id)
        self.lagging.pop(node_id, None)
        self.last_fetch_ms[node_id] = self.log.last_timestamp
        if self.leader_id == node_id:
            killed.step_down()
            self.leader_id = NO_LEADER
            self.wake_fetchers()
            self.on_change()

        if self.leader_id == NO_LEADER:
            for member in self._members.values():
                member.schedule_election()
        else:
            # If the leader is not a local member, the killed node supplies the voter set.
            leader_or_killed = self.leader or killed
            if not self.has_majority(leader_or_killed.voter_ids):
                self.elect_next(leader_or_killed, former_leader_id=leader_or_killed.node_id)

        broker_endpoints = self.broker_state.endpoints.pop(node_id, None)
        if broker_endpoints is not None and self.leader is not None:
            self.leader.reschedule_broker_fencing()

    def begin_epoch(self, leader_id: int, epoch: int | None = None) -> None:
        """Begin an epoch, by default the next one, with this leader or with `NO_LEADER`."""
        if self.leader is not None and self.leader_id != leader_id:
            self.leader.step_down()
        # A vote lasts for its whole epoch, also after that epoch's leader has become known.
        if epoch != self.epoch:
            self._voted_for = None
        self.epoch = self.epoch + 1 if epoch is None else epoch
        self.leader_id = leader_id
        self.remote_leader_api_versions = None
        self.last_fetch_ms.clear()

        for member in list(self._members.values()):
            member.follow(leader_id, self.epoch)
        if self._replication is not None:
            self._replication.begin_epoch()
        self.on_change()

    def adopt_leader(self, reported: LeaderAndEpoch) -> None:
        """Adopt the leader that a remote node reports, unless its epoch is stale or has a known leader."""
        if reported.epoch < self.epoch:
            return
        reveals_leader = self.leader_id == NO_LEADER and reported.leader_id != NO_LEADER
        if reported.epoch == self.epoch and not reveals_leader:
            return

        if reported.address is not None:
            self.addresses[reported.leader_id] = reported.address
        self.begin_epoch(reported.leader_id, reported.epoch)
        for member in list(self._members.values()):
            member.look_for_leader()

    def vote(self, candidate: ReplicaKey) -> bool:
        """Return whether a remote candidate gets this epoch's vote, which goes to the first candidate that asks.

        Raises ``OSError``, without granting the vote, if the vote cannot be persisted.
        """
        candidate_id, candidate_directory_id = candidate
        if self._voted_for is None:
            self.log.keep_vote(self.epoch, candidate_id, candidate_directory_id)
            self._voted_for = candidate

        voted_id, voted_directory_id = self._voted_for
        # A static quorum stores no directory id with its votes.
        return voted_id == candidate_id and voted_directory_id in (ZERO_UUID, candidate_directory_id)

    def vacate(self) -> None:
        """Make the leader step down, leaving the quorum without a leader until the next epoch.

        As in Kafka, the former leader still reports itself as the leader.
        """
        leader = self.leader
        if leader is not None:
            leader.step_down()
        self.leader_id = NO_LEADER
        for member in self._iter_members_except(leader):
            member.follow(NO_LEADER, self.epoch)
        self.wake_fetchers()
        self.on_change()

    def elect_next(self, member: Member, former_leader_id: int) -> None:
        """Make the leader step down, and elect the next voter.

        The search goes through the voter set of ``member``, and starts after ``former_leader_id``.

        If no other voter runs locally, a voter that never started becomes the leader, as it could in a real quorum. A
        sole voter leads again. Without a majority there is no leader. Remote voters that form a majority hold their own
        election.
        """
        self.vacate()
        # The voters are read only after the leader has dropped its uncommitted records, which may change the voters.
        voter_ids = member.voter_ids
        if not self.has_majority(voter_ids):
            return

        candidates = self._list_candidates(voter_ids, after_id=former_leader_id)
        yields_to_remote_voters = candidates == [former_leader_id] and self.remote_voters_have_majority(voter_ids)
        if not candidates or yields_to_remote_voters:
            member.look_for_leader()
            return

        # Running voters come before simulated ones, and the former leader comes last.
        elected_id = min(candidates, key=lambda voter_id: (voter_id == former_leader_id, voter_id not in self._members))
        if elected_id in self._members:
            self._members[elected_id].start_election()
        else:
            self.begin_epoch(elected_id)

    def _list_candidates(self, voter_ids: Sequence[int], after_id: int) -> list[int]:
        """Return the local and simulated voters that may lead, in round-robin order after ``after_id``."""
        start = voter_ids.index(after_id) + 1 if after_id in voter_ids else 0
        rotated_ids = (*voter_ids[start:], *voter_ids[:start])
        return [
            voter_id
            for voter_id in rotated_ids
            if self.acknowledges(voter_id) and voter_id not in self.remote_voter_ids
        ]

    def record_commit(self, high_watermark: int) -> None:
        """Advance the high watermark, and let the followers replay the newly committed records."""
        self.high_watermark = max(self.high_watermark, high_watermark)
        for follower in self._iter_members_except(self.leader):
            if follower.node_id not in self.lagging:
                follower.advance(self.high_watermark)
        self.wake_fetchers()
        self.on_change()

    def directory_id(self, node_id: int, random: Random) -> uuid.UUID:
        """Return the id of the node's metadata directory, which is drawn at the first call and survives restarts."""
        if node_id not in self._directories:
            self._directories[node_id] = random_uuid(random)
        return self._directories[node_id]

    def _iter_members_except(self, excluded: Member | None) -> Iterator[Member]:
        return (member for member in list(self._members.values()) if member is not excluded)
