"""A quorum within one process: the shared log, the epoch and the leader.

Each leader has its own epoch and a majority. Its uncommitted records are dropped when it stops leading. Members see a
new leader or commit before any response is sent. Elections are simulated: the next voter, or a chosen one, leads.

Remote nodes may fetch the log. A voter among them is *real*: it acknowledges what it has fetched and may become the
leader, whose log no local node fetches. Voters that never ran are simulated, and acknowledge everything at once.

Everything here belongs to one trio run and never waits, so no member sees another in the middle of a change.
"""

from __future__ import annotations

import uuid
from collections.abc import Awaitable, Callable, Iterable, Iterator, Mapping, Sequence
from pathlib import Path
from random import Random
from typing import TYPE_CHECKING, NamedTuple, Protocol

from kafkaproto._compat import alias_attribute
from kafkaproto.messages.base import ZERO_UUID
from kafkaproto.uuids import random_uuid
from mockcontroller.metadata.log import InMemoryLog, PendingBatch
from mockcontroller.state.broker_state import BrokerState

if TYPE_CHECKING:
    from mockcontroller.exchange.requests import Reply, RequestContext
    from mockcontroller.metadata.image import Image
    from mockcontroller.metadata.quorum import Voter
    from mockcontroller.replication.replication import Replication
    from mockcontroller.replication.snapshots import InitialImage
    from mockcontroller.state.node import NodeState

NO_LEADER = -1

UNKNOWN_ADDRESS = ("127.0.0.1", 1)
"""The address reported for configured voters that neither run nor are registered."""


class NotLeaderError(Exception):
    """This node is not the active controller, or stopped being it before the records were committed."""


class Member(Protocol):
    """A running node, as the quorum sees it."""

    @property
    def node_id(self) -> int: ...

    @property
    def voter_ids(self) -> Sequence[int]:
        """The voters at its log end."""
        ...

    @property
    def voters(self) -> Sequence[Voter]:
        """The same, with their directory ids."""
        ...

    def look_for_leader(self) -> None:
        """A remote node leads or is a candidate. Discover the leader, and lead if there is none."""
        ...

    def lost_broker(self) -> None:
        """A combined node was killed, so its broker session starts to expire. Called for the leader only."""
        ...

    def step_down(self) -> None:
        """Stop leading: drop uncommitted records and notify their waiters. Called for the leader only."""
        ...

    def follow(self, leader_id: int, epoch: int) -> None:
        """Record the new leader. Called for the leader too."""
        ...

    def miss_leader(self) -> None:
        """The leader died. Start an election after the fetch timeout."""
        ...

    def heard_of(self, voter_id: int) -> None:
        """A real voter is alive. Advance the high watermark. Called for the leader only."""
        ...

    def advance(self, high_watermark: int) -> None:
        """Replay what is committed up to there. This is called only for followers."""
        ...

    def start_election(self) -> None:
        """Begin an epoch of its own, where a majority of its voters allows that."""
        ...

    async def write(self, decide: Callable[[NodeState], Sequence[PendingBatch]]) -> int:
        """Write what ``decide`` makes of the leader's state, and return after the commit.

        Returns the base offset of the first batch. Raises ``NotLeaderError`` if the node doesn't lead, or stops leading
        before the commit.
        """
        ...

    def answer(self, context: RequestContext) -> Reply | Awaitable[Reply]:
        """Handle a request without blocking: see `Controller.answer`."""
        ...


class LeaderAndEpoch(NamedTuple):
    """The epoch and leader that another node reports, with the leader's address if known."""

    epoch: int
    leader_id: int = NO_LEADER
    address: tuple[str, int] | None = None


class Lag(NamedTuple):
    """Where the log of a lagging node ends, and when it was last caught up, in ms since 1970."""

    end_offset: int
    caught_up_ms: int


class Raft:
    """The consensus state that the local nodes of one quorum share, and the elections among them.

    ``high_watermark`` is the offset after the last committed record, and ``epoch`` the last epoch that began.
    ``image`` is each member's initial image. ``snapshots`` is the snapshot directory, or the image from which a
    snapshot is written on demand.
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
        voted_for: tuple[int, uuid.UUID] | None = None,
    ) -> None:
        self.log = InMemoryLog() if log is None else log
        self.image = image
        self.epoch = epoch
        self.first_epoch = first_epoch
        """Nodes that have records of earlier epochs have them from a log of this cluster that is lost."""
        self.leader_id = NO_LEADER
        self.high_watermark = high_watermark
        self.acknowledged_end = high_watermark
        """Up to where the leader itself acknowledges its log. Nodes that fetch are sent no more than that."""
        self.addresses: dict[int, tuple[str, int]] = {}
        """Each node's advertised address; for nodes that do not run, the registered one."""
        self.broker_state = BrokerState()
        """The state of the members' broker roles, which live and die with them."""
        self.dead: set[int] = set()
        """Nodes that neither lead nor acknowledge: killed ones, and absent voters that count as down."""
        self.lagging: dict[int, Lag] = {}
        """Local followers that fetch, but make no progress. They neither lead nor acknowledge."""
        self.background_changes = True
        """Whether periodic elections run, and brokers that never sent a heartbeat are fenced."""
        self.last_fetch_ms: dict[int, int] = {}
        """For nodes that were killed under the current leader: the time of the last record they fetched."""
        self._snapshots = snapshots
        self._replication: Replication | None = None
        self.real: set[int] = set()
        """Voters that run elsewhere, and acknowledge only what they fetch."""
        self.persist_real_voters: Callable[[Iterable[int]], None] = lambda _: None
        """Called when the real voters change, so that they are known after a restart."""
        self.on_change: Callable[[], None] = lambda: None
        """Called when something was committed, or when another node leads, or none."""
        self._voted_for = voted_for
        """The candidate elsewhere that has the vote in this epoch."""
        self._members: dict[int, Member] = {}
        self._directories = dict(directories or {})
        self._lost_directories: set[uuid.UUID] = set()

    def fork(self, image: Image | None = None) -> Raft:
        """Return an independent quorum that begins with the records that are committed here.

        ``image`` is the committed image; the default is the initial one. Real voters become simulated in the fork.
        """
        image = image or self.image
        assert image is not None, "nothing has begun"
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
        """The nodes that run, by id."""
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
        """Close the files that such nodes were sent."""
        if self._replication is not None:
            self._replication.snapshots.close()

    def wake_fetchers(self) -> None:
        """Wake the waiting fetches."""
        if self._replication is not None:
            self._replication.growth.notify()

    @property
    def leader(self) -> Member | None:
        """The leader, if it is a local member."""
        return self._members.get(self.leader_id)

    def has_majority(self, voter_ids: Sequence[int]) -> bool:
        """Whether more than half of these voters acknowledge what a leader writes; nothing else decides that."""
        return 2 * sum(map(self.acknowledges, voter_ids)) > len(voter_ids)

    def acknowledges(self, voter_id: int) -> bool:
        """Whether that voter counts towards a majority, and so may lead."""
        return voter_id not in self.dead and voter_id not in self.lagging and not self.has_lost_directory(voter_id)

    def has_lost_directory(self, voter_id: int) -> bool:
        """Whether the voter set names that id with a replaced directory. The node is then only an observer."""
        if not self._lost_directories:
            return False
        current = (member for member in self._members.values() if member.node_id not in self.lagging)
        voters = (voter for member in current for voter in member.voters)
        return any(voter.voter_id == voter_id and self.is_lost(voter.directory_id) for voter in voters)

    def is_lost(self, directory_id: uuid.UUID) -> bool:
        """Whether that metadata directory was replaced."""
        return directory_id in self._lost_directories

    def replace_directory(self, node_id: int) -> None:
        """Give a stopped node an empty disk. It gets a new directory id when it starts."""
        assert node_id not in self._members, "stop the node first"
        if node_id in self._directories:
            self._lost_directories.add(self._directories.pop(node_id))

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
            member.miss_leader()

    def record_fetch(
        self, replica_id: int, directory_id: uuid.UUID, offset: int, voters: Iterable[Voter], now_ms: int
    ) -> None:
        """Record a remote node's fetch offset."""
        self.replication.followers.fetched(replica_id, directory_id, offset, self.log.end_offset, now_ms)
        self.record_voter_contact(replica_id, directory_id, voters)

    def record_voter_contact(self, replica_id: int, directory_id: uuid.UUID, voters: Iterable[Voter]) -> None:
        """A node elsewhere sent a request of the quorum. If it is one of the voters, it is a real one from now on."""
        # A node on another directory than the voter's is another one.
        keys = {
            (voter.voter_id, directory_id if voter.directory_id == ZERO_UUID else voter.directory_id)
            for voter in voters
        }
        if (replica_id, directory_id) not in keys or replica_id in self._members:
            return
        if replica_id not in self.real:
            self.real.add(replica_id)
            self.persist_real_voters(self.real)
        if self.leader is not None:
            self.leader.heard_of(replica_id)

    def becomes_voter(self, voter: Voter) -> None:
        """A node joins the voters. It is a real one if it fetches, whatever a former voter of its id was."""
        if self.replication.followers.find(voter.voter_id, voter.directory_id) is not None:
            # It is real at once: it may end before it fetches as a voter.
            self.record_voter_contact(voter.voter_id, voter.directory_id, [voter])
        elif voter.voter_id in self.real:
            self.real.remove(voter.voter_id)
            self.persist_real_voters(self.real)

    def acknowledged_by_majority(self, voters: Sequence[Voter]) -> int:
        """Up to where more than half of the voters have the log, if some of them are real."""

        def end_of(voter: Voter) -> int:
            if not self.acknowledges(voter.voter_id):
                return 0
            if voter.voter_id not in self.real:
                return self.acknowledged_end
            follower = self.replication.followers.find(voter.voter_id, voter.directory_id)
            return 0 if follower is None else min(follower.end_offset, self.acknowledged_end)

        ends = sorted(map(end_of, voters))
        return ends[(len(ends) - 1) // 2] if ends else self.acknowledged_end

    def remote_voters_have_majority(self, voter_ids: Sequence[int]) -> bool:
        """Whether the real voters are a majority.  If not, one of them that led could commit nothing."""
        return 2 * sum(voter_id in self.real for voter_id in voter_ids) > len(voter_ids)

    def join(self, member: Member) -> None:
        """Add a node that starts. It reads what is committed."""
        self._members[member.node_id] = member
        self.dead.discard(member.node_id)
        self.real.discard(member.node_id)
        member.follow(self.leader_id, self.epoch)
        member.advance(self.high_watermark)

    def leave(self, member: Member) -> None:
        """Remove a node that stops. If it was the leader, there is none now."""
        if self._members.get(member.node_id) is member:
            if self.leader is member:
                self.vacate()
            del self._members[member.node_id]

    def kill(self, node_id: int) -> None:
        """A node that runs is dead from now on.

        If it led, the others elect a leader after the fetch timeout. A leader without a majority resigns at once.
        """
        member = self._members.pop(node_id)
        self.dead.add(node_id)
        self.lagging.pop(node_id, None)
        self.last_fetch_ms[node_id] = self.log.last_timestamp
        if self.leader_id == node_id:
            member.step_down()
            self.leader_id = NO_LEADER
            self.wake_fetchers()
            self.on_change()
        leader = self.leader or member
        if self.leader_id == NO_LEADER:
            for other in self._members.values():
                other.miss_leader()
        elif not self.has_majority(leader.voter_ids):
            self.elect_next(leader, leader.node_id)
        if self.broker_state.endpoints.pop(node_id, None) is not None and self.leader is not None:
            self.leader.lost_broker()

    def begin_epoch(self, leader_id: int, epoch: int | None = None) -> None:
        """Begin an epoch with that leader, or with ``NO_LEADER``.

        This is the next epoch, unless another one is given.
        """
        if self.leader is not None and self.leader_id != leader_id:
            self.leader.step_down()
        self.epoch = self.epoch + 1 if epoch is None else epoch
        self.leader_id = leader_id
        self._voted_for = None
        self.last_fetch_ms.clear()
        for member in list(self._members.values()):
            member.follow(leader_id, self.epoch)
        if self._replication is not None:
            self._replication.begin_epoch()
        self.on_change()

    def adopt_leader(self, heard: LeaderAndEpoch) -> None:
        """Adopt the leader that a remote node reports, unless its epoch is stale or already has a known leader."""
        known = self.leader_id if self.leader_id != NO_LEADER else heard.leader_id
        if heard.epoch < self.epoch or (heard.epoch == self.epoch and known == self.leader_id):
            return
        if heard.address is not None:
            self.addresses[heard.leader_id] = heard.address
        self.begin_epoch(heard.leader_id, heard.epoch)
        for member in list(self._members.values()):
            member.look_for_leader()

    def vote(self, candidate: tuple[int, uuid.UUID]) -> bool:
        """Whether a remote candidate gets this epoch's vote, which goes to the first request.

        Raises ``OSError``, without granting the vote, if it cannot be persisted.
        """
        if self._voted_for is None:
            self.log.keep_vote(self.epoch, *candidate)
            self._voted_for = candidate
        voter_id, directory_id = self._voted_for
        # A static quorum keeps no directories with its votes.
        return voter_id == candidate[0] and directory_id in (ZERO_UUID, candidate[1])

    def vacate(self) -> None:
        """Make the leader step down, leaving none until the next epoch.

        As in Kafka, the former leader still reports itself as the leader.
        """
        leader = self.leader
        if leader is not None:
            leader.step_down()
        self.leader_id = NO_LEADER
        for member in self._others(leader):
            member.follow(NO_LEADER, self.epoch)
        self.wake_fetchers()
        self.on_change()

    def elect_next(self, asked: Member, former: int) -> None:
        """Make the leader step down, and elect the voter after ``former``.

        If no other voter runs here, one that never started is named, as a real quorum would. A sole voter leads again.
        Without a majority there is no leader. Real voters that form a majority hold their own election.
        """
        self.vacate()
        # Its uncommitted records are gone, which may include a voter change.
        voter_ids = asked.voter_ids
        if not self.has_majority(voter_ids):
            return
        at = voter_ids.index(former) + 1 if former in voter_ids else 0
        in_turn = (*voter_ids[at:], *voter_ids[:at])
        alive = [voter_id for voter_id in in_turn if self.acknowledges(voter_id) and voter_id not in self.real]
        if not alive or (former in alive and len(alive) == 1 and self.remote_voters_have_majority(voter_ids)):
            asked.look_for_leader()
            return
        elected = min(alive, key=lambda voter_id: (voter_id == former, voter_id not in self._members))
        if elected in self._members:
            self._members[elected].start_election()
        else:
            self.begin_epoch(elected)

    def record_commit(self, high_watermark: int) -> None:
        """Take note that the leader's records are committed up to there, and let the followers replay them."""
        self.high_watermark = max(self.high_watermark, high_watermark)
        for other in self._others(self.leader):
            if other.node_id not in self.lagging:
                other.advance(self.high_watermark)
        self.wake_fetchers()
        self.on_change()

    def directory_id(self, node_id: int, random: Random) -> uuid.UUID:
        """The id of the node's metadata directory. It stays the same when the node restarts."""
        if node_id not in self._directories:
            self._directories[node_id] = random_uuid(random)
        return self._directories[node_id]

    def _others(self, leader: Member | None) -> Iterator[Member]:
        return (member for member in list(self._members.values()) if member is not leader)

    # Released names.
    grew = wake_fetchers
    fetched = record_fetch
    met = record_voter_contact
    do_without_us = remote_voters_have_majority
    hear_of = adopt_leader
    committed = record_commit
    keep_real = alias_attribute("persist_real_voters")
    brokers = alias_attribute("broker_state.endpoints")
    racks = alias_attribute("broker_state.racks")
    group_offsets = alias_attribute("broker_state.group_offsets")
