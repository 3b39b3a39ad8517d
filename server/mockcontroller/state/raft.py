"""A quorum within one process: the shared log, the epoch and the leader.

Members see a new leader or commit before any response is sent. Elections are simulated: the next voter, or a chosen
one, leads.

A leader without a majority still appends records, which only the live nodes replicate. This uncommitted *tail* decides
the next election, since a voter rejects a candidate with a shorter log than its own. The winner commits its part of the
tail, and the rest is truncated.

Remote nodes may fetch the log. A voter is one of three kinds:

* A *local* voter is a member: it runs in this process.
* A *remote* voter has sent a Raft request. It acknowledges only the records that it has fetched, and it may become the
  leader, although no local node fetches its log.
* A *simulated* voter never ran, and acknowledges everything at once.

Everything here belongs to one trio run and never waits, so no member sees another in the middle of a change.
"""

from __future__ import annotations

import uuid
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from pathlib import Path
from random import Random
from typing import TYPE_CHECKING, NamedTuple

import trio

from kafkaproto.common.uuids import random_uuid
from kafkaproto.kraft.metadata.log import InMemoryLog
from kafkaproto.messages.base import ZERO_UUID
from mockcontroller.state.broker_state import BrokerState

if TYPE_CHECKING:
    from kafkaproto.kraft.metadata.address_redaction import MoveAddress
    from kafkaproto.kraft.metadata.image import Image
    from kafkaproto.kraft.metadata.quorum import ReplicaKey, Voter
    from kafkaproto.kraft.metadata.registrations import Endpoint
    from mockcontroller.replication.replication import Replication
    from mockcontroller.replication.snapshots import InitialImage
    from mockcontroller.state.handover import Handover
    from mockcontroller.state.member import Member

NO_LEADER = -1

UNKNOWN_ADDRESS = ("127.0.0.1", 1)
"""The address reported for configured voters that neither run nor are registered."""


class NotLeaderError(Exception):
    """This node is not the active controller, or lost leadership before the records were committed."""


class LeaderAndEpoch(NamedTuple):
    """The epoch and leader that another node reports, with the leader's address if known."""

    epoch: int
    leader_id: int = NO_LEADER
    address: tuple[str, int] | None = None


class Lag(NamedTuple):
    """The log end offset of a lagging node, and when it was last caught up, in ms since the Unix epoch."""

    end_offset: int
    caught_up_ms: int


class Pause:
    """One pause of a node. A timer compares these objects to tell its own pause from a later one.

    ``broker_endpoints`` are those of the node's broker role, if it has one.
    """

    def __init__(self, broker_endpoints: tuple[Endpoint, ...] | None) -> None:
        self.broker_endpoints = broker_endpoints
        self.start_time = trio.current_time()


class Raft:
    """The consensus state that the local nodes of one quorum share, and the elections among them.

    ``high_watermark`` is the offset after the last committed record, and ``epoch`` the last epoch that began.
    ``image`` is the first member's initial image. ``snapshots`` is the snapshot directory, or the image from which a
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
        self.newest_image: Image | None = None
        """The committed image of the node that committed last. A starting node copies it, to replay only the rest."""
        self.epoch = epoch
        self.first_epoch = first_epoch
        """The first epoch of this log. A node with records of an earlier epoch has them from a log that was lost."""
        self.leader_id = NO_LEADER
        self.has_resigned = False
        """Whether the leader has resigned, while all nodes still name it. It then writes nothing."""
        self._handover: Handover | None = None
        self.high_watermark = high_watermark
        self.acknowledged_end = high_watermark
        """The end offset that the leader itself acknowledges. Nodes that fetch are sent no records beyond it."""
        self.addresses: dict[int, tuple[str, int]] = {}
        """The advertised address of each running node, and the registered address of the other nodes."""
        self.broker_state = BrokerState()
        """The state of the members' broker roles, which live and die with them."""
        self.dead: set[int] = set()
        """Nodes that neither lead nor acknowledge: those that ended or are paused, and absent voters that are down."""
        self.pauses: dict[int, Pause] = {}
        """The paused members, by id."""
        self.lagging: dict[int, Lag] = {}
        """Local followers that fetch, but make no progress. They neither lead nor acknowledge."""
        self.background_changes = True
        """Whether periodic elections run, and brokers that never sent a heartbeat are fenced."""
        self.has_initial_topics = False
        """Whether the topics of ``--topic`` were created, so that a later leader does not restore a deleted one."""
        self.resuming: dict[int, uuid.UUID] = {}
        """The nodes that ran in the original of a fork, with their incarnation ids, until they have started here."""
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
        """Called after each commit, each change of the leader, and the end of a handover."""
        self._voted_for = voted_for
        """The remote candidate that got the vote in this epoch."""
        self._members: dict[int, Member] = {}
        self._last_leader_id = NO_LEADER
        """The leader of this epoch, even if it has ended."""
        self._log_ends: dict[int, int] = {}
        """The log end offset of each node that has ended."""
        self._directories = dict(directories or {})
        self._lost_directories: set[uuid.UUID] = set()

    def fork(self, image: Image | None = None) -> Raft:
        """Return an independent quorum that begins with the records that are committed here.

        ``image`` is the committed image; the default is the initial one. Remote voters become simulated in the fork.
        An active or simulated leader goes on leading in its epoch.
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
        forked.broker_state = self.broker_state.fork(image.topics, self.dead)
        forked.dead |= self.dead
        forked.background_changes = self.background_changes
        forked.has_initial_topics = self.has_initial_topics
        forked.resuming = dict(self.resuming)
        forked._lost_directories = set(self._lost_directories)
        is_active = self.leader is not None and log.last_epoch == self.epoch
        if self.has_responsive_leader and (is_active or self.is_simulated(self.leader_id)):
            forked.leader_id = forked._last_leader_id = self.leader_id
        return forked

    def move_addresses(self, move: MoveAddress) -> None:
        """Replace the addresses of nodes throughout a fork that no node has joined yet."""
        from kafkaproto.kraft.metadata.relocation import relocate_batch
        from mockcontroller.replication.snapshots import InitialImage

        assert self.image is not None, "a fork has an image"
        self.image = self.image.moved(move)
        self.log.replace_batches(lambda batch: relocate_batch(batch, move))
        if isinstance(self._snapshots, InitialImage):
            self._snapshots = self._snapshots._replace(image=self._snapshots.image.moved(move))
        all_endpoints = self.broker_state.endpoints
        for broker_id, endpoints in all_endpoints.items():
            all_endpoints[broker_id] = tuple(endpoint.moved(move) for endpoint in endpoints)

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

    @property
    def has_responsive_leader(self) -> bool:
        """Whether there is a leader, local or not, from which a node can fetch."""
        return self.leader_id != NO_LEADER and self.leader_id not in self.pauses and not self.has_resigned

    @property
    def handover(self) -> Handover:
        """The means to begin a handover, or to finish one early."""
        if self._handover is None:
            # Imported only here, because most mocks keep their first leader.
            from mockcontroller.state.handover import Handover

            self._handover = Handover(self)
        return self._handover

    @property
    def is_handing_over(self) -> bool:
        """Whether a leader has stepped down, and the election of its successor is still to come."""
        return self._handover is not None and self._handover.is_running

    @property
    def committing_leader(self) -> Member | None:
        """The leader, if it is a local member whose writes need not wait for a node to return."""
        leader = self.leader
        if leader is None or not self.has_responsive_leader:
            return None
        return leader if self.is_intact or self.has_majority(leader.voter_ids) else None

    @property
    def is_intact(self) -> bool:
        """Whether every voter acknowledges each record at once, so that no majority must be counted."""
        return not (self.remote_voter_ids or self.dead or self.lagging or self._lost_directories)

    def would_elect(self, candidate_id: int, voter_ids: Sequence[int]) -> bool:
        """Return whether the candidate is one of these voters, and a majority of them would vote for it."""
        if candidate_id not in voter_ids or not self.acknowledges(candidate_id):
            return False
        candidate_end = self._find_log_end(candidate_id)
        granting_ids = (voter_id for voter_id in voter_ids if self._find_log_end(voter_id) <= candidate_end)
        return 2 * sum(map(self.acknowledges, granting_ids)) > len(voter_ids)

    def _find_log_end(self, node_id: int) -> int:
        """Return the end of a node's part of the tail. Only a member's part is known."""
        member = self._members.get(node_id)
        if member is None:
            return self.high_watermark
        return max(self.high_watermark, min(member.log_end_offset, self.acknowledged_end))

    def has_majority(self, voter_ids: Sequence[int]) -> bool:
        """Return whether more than half of these voters acknowledge a leader's writes."""
        return 2 * sum(map(self.acknowledges, voter_ids)) > len(voter_ids)

    def acknowledges(self, voter_id: int) -> bool:
        """Return whether the voter counts towards a majority, and so may lead."""
        return voter_id not in self.dead and voter_id not in self.lagging and not self.has_lost_directory(voter_id)

    def is_replicating(self, node_id: int) -> bool:
        """Return whether the node is a member that keeps up with the leader: it is not paused, and does not lag."""
        return node_id in self._members and node_id not in self.dead and node_id not in self.lagging

    def has_ended(self, node_id: int) -> bool:
        """Return whether the node was a member, and no remote node has taken its id since."""
        return node_id in self._log_ends and node_id in self.dead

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
        self._log_ends.pop(node_id, None)
        if node_id in self._directories:
            directory_id = self._directories.pop(node_id)
            self._lost_directories.add(directory_id)

    def start_lagging(self, node_id: int, now_ms: int) -> None:
        """Keep a follower at its present offset."""
        assert node_id in self._members.keys() - {self.leader_id}, "only a running follower can lag"
        self.lagging[node_id] = Lag(self.high_watermark, now_ms)
        if self.leader is not None:
            self.leader.review_majority()

    def stop_lagging(self, node_id: int) -> None:
        """Let a lagging follower catch up. If there is no leader, an election follows."""
        del self.lagging[node_id]
        member = self._members[node_id]
        member.advance(self.high_watermark)
        if self.leader_id == NO_LEADER:
            member.schedule_election()
        self._handle_return(member)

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
        node_id = member.node_id
        is_restart = node_id in self.dead
        self._members[node_id] = member
        self.dead.discard(node_id)
        self.remote_voter_ids.discard(node_id)
        if is_restart:
            member.forget_high_watermark()
        if self.is_handing_over:
            self.handover.start_timer(member)
        member.follow(self.leader_id, self.epoch)
        member.advance(self.high_watermark)
        if is_restart:
            member.replicate(max(self._log_ends.pop(node_id, 0), self.high_watermark))
            self._handle_return(member)
        if self.leader_id == NO_LEADER and node_id == self._last_leader_id:
            # The nodes that still name this one learn from it that it no longer leads.
            self._announce_leader()

    def leave(self, member: Member) -> None:
        """Remove a stopping node. If it is the leader, the quorum is left without one."""
        if self._members.get(member.node_id) is member:
            if self.leader is member:
                self.vacate()
            del self._members[member.node_id]
            if self.is_handing_over:
                self.handover.review()

    def kill(self, node_id: int) -> None:
        """Remove a node as if it had crashed. If it was the leader, an election follows after the fetch timeout."""
        self._remove(self._members[node_id], hands_over=self.has_resigned)

    def stop(self, node_id: int) -> None:
        """Remove a node that shuts down gracefully. If it was the leader, a handover begins."""
        member = self._members[node_id]
        # A leader announces its end only to the other voters.
        self._remove(member, hands_over=any(voter_id != node_id for voter_id in member.voter_ids))

    def _remove(self, member: Member, *, hands_over: bool) -> None:
        node_id = member.node_id
        self._mark_dead(member)
        if self.leader is member and hands_over:
            self.handover.begin(member, member.leaderless_s)
        elif self.leader is member:
            member.step_down()
            self.leader_id = NO_LEADER
            self.wake_fetchers()

        del self._members[node_id]
        self._log_ends[node_id] = member.log_end_offset
        self.lagging.pop(node_id, None)
        self.pauses.pop(node_id, None)
        self._handle_loss(member)

    def pause(self, node_id: int) -> None:
        """Suspend a member. If it is the leader, it is replaced after the fetch timeout."""
        member = self._members[node_id]
        self.pauses[node_id] = Pause(self.broker_state.endpoints.get(node_id))
        member.pause()
        self._mark_dead(member)
        self._handle_loss(member)

    def resume(self, node_id: int) -> None:
        """Continue a paused member. If no member leads, it stands for election.

        A leader has had no contact with its voters, so after a long pause it resigns even if none has replaced it.
        """
        member = self._members[node_id]
        pause = self.pauses.pop(node_id)
        if pause.broker_endpoints is not None:
            self.broker_state.endpoints[node_id] = pause.broker_endpoints
        self.dead.discard(node_id)
        member.resume()
        if self.leader is member and trio.current_time() - pause.start_time >= member.majority_timeout_s:
            self.handover.begin(member, member.leaderless_s, successor_id=node_id)
        if self.leader_id != NO_LEADER:
            self._announce_leader()
        if self.leader_id == NO_LEADER and not self.is_handing_over and self.would_elect(node_id, member.voter_ids):
            # An election takes a moment, so the node is no leader yet for the requests that have waited.
            self.handover.begin(member, member.leaderless_s, successor_id=node_id)
        elif self.leader is None:
            member.start_election()
        self._handle_return(member)

    def settle(self) -> None:
        """Skip the timeouts that follow the loss of nodes, as if those nodes had been down for a long time."""
        self.replication.followers.clear()
        member = self.leader or next(iter(self._members.values()), None)
        if member is not None and self.committing_leader is None:
            self.elect_next(member, former_leader_id=self.leader_id)
            self._announce_leader()

    def _mark_dead(self, member: Member) -> None:
        """Stop counting a member as a voter and as a broker. The leader remembers its last fetch."""
        leader = self.leader
        if leader is not None and leader is not member and member.node_id not in self.dead:
            self.replication.followers.record_fetch(
                member.node_id, member.directory_id, member.log_end_offset, self.acknowledged_end, leader.now_ms
            )
        self.dead.add(member.node_id)
        self.broker_state.endpoints.pop(member.node_id, None)

    def _handle_loss(self, lost: Member) -> None:
        """Start the timeouts by which the other nodes notice that this one is silent."""
        if self.is_handing_over:
            self.handover.review()
        elif self.leader_id == NO_LEADER or self.leader is lost:
            for member in self._iter_members_except(lost):
                member.schedule_election()
        elif self.leader is not None:
            self.leader.review_majority()
        elif not self.has_majority(lost.voter_ids):
            # The leader is not a local member, so the lost node supplies the voter set.
            self.elect_next(lost, former_leader_id=lost.node_id)
        self.on_change()

    def _handle_return(self, member: Member) -> None:
        """Count a member that fetches again towards the leader's majority."""
        if self.leader_id in self.pauses:
            member.schedule_election()
        elif self.leader is not None:
            self.replicate_tail()
            self.leader.review_majority()
            # The followers look for work that they left undone while the leader could not commit.
            self.record_commit(self.high_watermark)
        self.on_change()

    def replicate_tail(self) -> None:
        """Let the live followers fetch the records that the leader has acknowledged, but not committed."""
        if self.acknowledged_end > self.high_watermark:
            for member in self._iter_members_except(self.leader):
                if self.is_replicating(member.node_id):
                    member.replicate(self.acknowledged_end)

    def _truncate_tail(self, end_offset: int) -> None:
        """Drop the part of the tail that a new leader lacks, from the log of every node."""
        if end_offset >= self.acknowledged_end:
            return
        self.log.truncate(end_offset)
        self.acknowledged_end = end_offset
        self._log_ends = {node_id: min(log_end, end_offset) for node_id, log_end in self._log_ends.items()}
        for member in self._members.values():
            if member.log_end_offset > end_offset:
                member.replicate(end_offset)

    def _announce_leader(self) -> None:
        for member in list(self._members.values()):
            member.follow(self.leader_id, self.epoch)

    def begin_epoch(self, leader_id: int, epoch: int | None = None) -> None:
        """Begin an epoch, by default the next one, with this leader or with `NO_LEADER`."""
        if self.is_handing_over:
            self.handover.cancel()
        if self.leader is not None and self.leader_id != leader_id:
            self.leader.step_down()
        if leader_id != NO_LEADER:
            self._truncate_tail(self._find_log_end(leader_id))
        # A vote lasts for its whole epoch, also after that epoch's leader has become known.
        if epoch != self.epoch:
            self._voted_for = None
        self.epoch = self.epoch + 1 if epoch is None else epoch
        self.leader_id = self._last_leader_id = leader_id
        self.remote_leader_api_versions = None
        self.has_resigned = False

        self._announce_leader()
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

    def resign(self) -> None:
        """Make the leader stop writing and serving the quorum. All nodes name it until the next election."""
        assert self.leader is not None, "only a local leader can resign"
        self.has_resigned = True
        self.leader.step_down()
        self.wake_fetchers()

    def vacate(self) -> None:
        """Make the leader step down, leaving the quorum without a leader until the next epoch.

        As in Kafka, the former leader reports itself as the leader for a while.
        """
        if self.is_handing_over:
            self.handover.cancel()
        leader = self.leader
        if leader is not None:
            leader.step_down()
        self.leader_id = NO_LEADER
        self.has_resigned = False
        for member in self._iter_members_except(leader):
            member.follow(NO_LEADER, self.epoch)
        self.wake_fetchers()
        self.on_change()

    def elect_next(self, member: Member, former_leader_id: int) -> None:
        """Make the leader step down, and hold an election at once."""
        self.vacate()
        self.hold_election(member, former_leader_id)

    def hold_election(self, member: Member, former_leader_id: int, preferred_id: int | None = None) -> None:
        """Elect the next voter of a quorum without a leader, or ``preferred_id`` if that voter can win.

        The search goes through the voter set of ``member``, and starts after ``former_leader_id``.

        If no other voter runs locally, a voter that never started becomes the leader, as it could in a real quorum. A
        sole voter leads again. Without a majority there is no leader. Remote voters that form a majority hold their own
        election.
        """
        # The voters are read only after the leader has dropped its unacknowledged records, which may change them.
        voter_ids = member.voter_ids
        candidates = self._list_candidates(voter_ids, after_id=former_leader_id)
        if not candidates and not self.has_majority(voter_ids):
            return

        yields_to_remote_voters = candidates == [former_leader_id] and self.remote_voters_have_majority(voter_ids)
        if not candidates or yields_to_remote_voters:
            member.look_for_leader()
            return

        # Running voters come before simulated ones, and the former leader comes last.
        elected_id = min(candidates, key=lambda voter_id: (voter_id == former_leader_id, voter_id not in self._members))
        if preferred_id in candidates:
            elected_id = preferred_id
        if elected_id in self._members:
            self._members[elected_id].start_election()
        else:
            self.begin_epoch(elected_id)

    def _list_candidates(self, voter_ids: Sequence[int], after_id: int) -> list[int]:
        """Return the local and simulated voters that may lead, in round-robin order after ``after_id``."""
        start = voter_ids.index(after_id) + 1 if after_id in voter_ids else 0
        rotated_ids = (*voter_ids[start:], *voter_ids[:start])

        def may_lead(voter_id: int) -> bool:
            # A member runs with the voter set of its own log, which its part of the tail may have changed.
            member = self._members.get(voter_id)
            return self.would_elect(voter_id, voter_ids if member is None else member.voter_ids)

        return [voter_id for voter_id in rotated_ids if voter_id not in self.remote_voter_ids and may_lead(voter_id)]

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
