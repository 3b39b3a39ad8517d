"""One node's part in its quorum: elections, activation and resignation.

An election needs a majority of the voters. The elected node is *active* only once the first batch of its epoch is
committed. A leader whose commit failed leads again at once, in a new epoch. A leader that never manages to commit waits
before each election, with exponential backoff.

A leader that was removed from the voters resigns once the removal is committed, but its controller notices that only a
moment later. So tools that remove a controller and then unregister it still find it active (kafka-behaviour, §6).
``state/handover.py`` has the phases that follow.

The durations below apply at the default fetch timeout. A lower timeout shortens them in proportion.
"""

from __future__ import annotations

import logging
import uuid
from collections.abc import Awaitable, Callable, Iterator, Mapping, Sequence
from functools import partial
from typing import TYPE_CHECKING

import trio

from kafkaproto import messages
from kafkaproto.kraft.metadata.image import Image
from kafkaproto.kraft.metadata.log import PendingBatch
from kafkaproto.kraft.metadata.quorum import Voter
from kafkaproto.protocol.releases import is_since
from mockcontroller.controller.commits import CommitPipeline
from mockcontroller.controller.epoch_records import build_bootstrap_batches, build_epoch_batch, build_initial_voters
from mockcontroller.controller.event_queue import EventQueue
from mockcontroller.controller.promise import Promise
from mockcontroller.options.configs import InitialTopic
from mockcontroller.options.table import OPTIONS
from mockcontroller.state.node import NodeState
from mockcontroller.state.raft import NO_LEADER, NotLeaderError

if TYPE_CHECKING:
    from mockcontroller.controller.quorum_check import QuorumCheck
    from mockcontroller.controller.quorum_election import QuorumElection
    from mockcontroller.exchange.requests import Reply, RequestContext

ELECTION_BACKOFF_S = 0.05
ELECTION_BACKOFF_MAX_S = 1.0
"""The default of controller.quorum.election.backoff.max.ms."""

_MAX_BACKOFF_EXPONENT = 16
"""Limits the doubling of the backoff, so that the power cannot overflow."""

ELECTION_S = 0.2
"""How long an election takes after a leader died. Real nodes took 0.1 to 0.9 s (kafka-behaviour, §8)."""

RESIGNATION_DELAY_S = 0.5
"""How long the nodes still name a leader after the commit that removed it from the voters."""

LEADERLESS_S = 0.05
"""How long idle real nodes name no leader during a handover (kafka-behaviour, §6)."""

_PARTITIONS_PER_BATCH = 1000
"""The number of partitions at which a batch of ``--topic`` topics is closed, so that other events can run."""

logger = logging.getLogger("mockcontroller.controller")


class Leadership:
    """Takes part in the quorum's elections on behalf of one node, and activates the node when it wins.

    This class implements ``Member``, which documents the methods that the quorum calls. Only ``write`` waits; all
    other methods return at once.
    """

    def __init__(
        self,
        state: NodeState,
        queue: EventQueue,
        pipeline: CommitPipeline,
        answer: Callable[[RequestContext], Reply | Awaitable[Reply]],
    ) -> None:
        self.answer = answer
        self._state = state
        self._queue = queue
        self._pipeline = pipeline
        self._election_waiters: list[Promise[None]] = []
        self._failed_elections = 0
        self.first_contact: trio.Event | None = None
        """Exists from a restart until the node has heard from a leader, and is set then."""
        self._election: QuorumElection | None = None
        self._quorum_check: QuorumCheck | None = None
        queue.on_commit(self._resign_if_removed)

    # -- The ``Member`` protocol

    @property
    def node_id(self) -> int:
        return self._state.node_id

    @property
    def directory_id(self) -> uuid.UUID:
        return self._state.raft.directory_id(self.node_id, self._state.random)

    @property
    def log_end_offset(self) -> int:
        return self._state.pending.end_offset

    @property
    def now_ms(self) -> int:
        return self._state.now_ms

    @property
    def voter_ids(self) -> Sequence[int]:
        return self._state.voter_ids

    @property
    def voters(self) -> Sequence[Voter]:
        return self._state.live_voters()

    @property
    def api_versions(self) -> Mapping[int, tuple[int, int]]:
        return self._state.gates["controller"]

    @property
    def leaderless_s(self) -> float:
        return self._get_leaderless_s(default_s=self._shorten(LEADERLESS_S))

    @property
    def majority_timeout_s(self) -> float:
        from mockcontroller.controller.quorum_check import compute_timeout_s

        return compute_timeout_s(self._state)

    def call_later(self, seconds: float, event: Callable[[], None]) -> None:
        self._queue.put_later(seconds, event)

    def review_majority(self) -> None:
        if not self._state.leads:
            return
        if self._quorum_check is not None or not self._state.raft.has_majority(self.voter_ids):
            self._ensure_quorum_check().review()
        self._queue.put(self._pipeline.commit_acknowledged)
        # The commit callbacks evaluate the timers again, such as the session of a combined node's broker.
        self._queue.put(self._queue.notify_commit)

    def step_down(self) -> None:
        raft = self._state.raft
        epoch = raft.epoch

        def forget_leadership() -> None:
            if raft.leader_id == NO_LEADER and raft.epoch == epoch:
                self.follow(NO_LEADER, epoch)

        self._deactivate()
        self._notify_election_waiters()
        self._queue.put_later(self._state.config.fetch_timeout_s, forget_leadership)

    def replicate(self, end_offset: int) -> None:
        self._pipeline.replicate(end_offset)

    def forget_high_watermark(self) -> None:
        self._state.stale_image = Image()
        self.first_contact = trio.Event()

    def pause(self) -> None:
        if self._state.stale_image is None:
            self._state.stale_image = self._state.committed.clone()
        self._queue.pause()

    def resume(self) -> None:
        self._queue.resume()

    def follow(self, leader_id: int, epoch: int) -> None:
        node = self._state
        node.leader_id = leader_id
        node.trusts_leader = True
        node.epoch = epoch
        if node.forwarding_id == NO_LEADER:
            node.forwarding_id = leader_id
        if node.stale_image is not None and self.node_id not in node.raft.pauses:
            if node.leads or self.first_contact is not None:
                self._catch_up()
            else:
                # The requests that arrived during a pause still see the metadata from before it.
                self._queue.put(self._catch_up)
        if leader_id != self.node_id:
            # Callers waiting for this node to lead must check the leader themselves.
            self._notify_election_waiters()

    def schedule_election(self) -> None:
        # Imported only here, because few mocks lose a leader.
        from kafkaproto.kraft.controller_rules.release_changes import PRE_VOTES

        raft = self._state.raft
        former_leader_id = self._state.leader_id
        epoch = raft.epoch
        leader_pause = raft.pauses.get(raft.leader_id)

        def is_still_leaderless() -> bool:
            return raft.leader_id == NO_LEADER and raft.epoch == epoch and not raft.is_handing_over

        def on_fetch_timeout() -> None:
            if is_since(self._state.config.release, PRE_VOTES) and not raft.has_majority(self.voter_ids):
                self._state.trusts_leader = raft.has_responsive_leader
                return
            if leader_pause is not None and raft.pauses.get(raft.leader_id) is leader_pause:
                raft.vacate()
            if is_still_leaderless():
                self.follow(NO_LEADER, epoch)
                self._queue.put_later(self._shorten(ELECTION_S), elect)

        def elect() -> None:
            if is_still_leaderless():
                raft.elect_next(self, former_leader_id)

        self._queue.put_later(self._state.config.fetch_timeout_s, on_fetch_timeout)

    def handle_voter_contact(self, voter_id: int) -> None:
        self._ensure_quorum_check().record_contact(voter_id)
        self._queue.put(self._pipeline.commit_acknowledged)

    def advance(self, high_watermark: int) -> None:
        self._pipeline.follow(high_watermark)

    def start_election(self) -> None:
        node = self._state
        if node.raft.is_handing_over:
            self._notify_election_waiters()
        elif node.raft.remote_voter_ids and self._ensure_election().needed:
            if node.leads:
                node.raft.vacate()
            self._ensure_election().begin()
        elif node.may_lead:
            self._begin_epoch(node.raft.epoch + 1)
        else:
            if node.raft.leader_id == NO_LEADER:
                self._support_another_candidate()
            self._notify_election_waiters()

    def look_for_leader(self) -> None:
        self._ensure_election().let_candidates_win_first()

    async def write(self, decide: Callable[[NodeState], Sequence[PendingBatch]]) -> int:
        return await self._queue.submit(partial(self._write, decide))

    # -- Called by the controller

    def find_leader(self, promise: Promise[None]) -> None:
        """Lead if this node can and no other local node leads. The promise resolves once the leader is known."""
        node = self._state
        # The voters of a static quorum are known without the log.
        if not node.config.dynamic and not node.configured_voters:
            node.configured_voters = build_initial_voters(node)
        is_resuming = node.raft.resuming.pop(self.node_id, None) is not None
        if is_resuming and node.raft.leader_id != NO_LEADER:
            if node.leads:
                self._activate()
                self.review_majority()
            promise.set_result(None)
        elif node.raft.leader is None or node.leads:
            self._stand_for_election(promise)
        else:
            promise.set_result(None)

    def try_to_lead(self, promise: Promise[None]) -> None:
        """Try to lead on request. The promise resolves once this node is active, or is known not to lead yet.

        With the option ``leaderless_ms``, the node only becomes the successor in a handover.
        """
        node = self._state
        raft = node.raft
        leaderless_s = self._get_leaderless_s(default_s=0)
        has_predecessor = raft.is_handing_over or raft.leader_id not in (NO_LEADER, *raft.remote_voter_ids)
        if node.may_lead and not node.leads:
            if leaderless_s and has_predecessor:
                raft.handover.begin(self, leaderless_s, successor_id=self.node_id)
            elif raft.is_handing_over:
                raft.vacate()
        self._stand_for_election(promise)

    def hand_over(self) -> None:
        """Resign on request, so that the next voter leads. Does nothing if this node does not lead."""
        if self._state.raft.leader is self:
            self._state.raft.handover.begin(self, self._get_leaderless_s(default_s=0))

    def commit_failed(self) -> None:
        """Give up leadership, and start a new election.

        A leader that was active does so at once. A leader that could not even commit the start of its epoch waits
        first, so that it does not hold elections in a tight loop.
        """
        was_active = self._state.is_active
        self._deactivate()
        if not self._state.may_lead:
            # This node has lost its majority.
            self._yield_leadership()
            return
        if was_active:
            self.start_election()
            return

        self._failed_elections += 1
        raft = self._state.raft
        epoch = raft.epoch

        def retry_election() -> None:
            if raft.epoch == epoch and raft.leader is self:
                self._lead_again_or_resign()

        exponent = min(self._failed_elections, _MAX_BACKOFF_EXPONENT)
        backoff_s = min(ELECTION_BACKOFF_MAX_S, ELECTION_BACKOFF_S * 2.0**exponent)
        self._queue.put_later(backoff_s, retry_election)

    # -- Internals

    def _catch_up(self) -> None:
        """Let requests see the committed image, unless the leader is gone again, or a broker cannot reach it."""
        node = self._state
        if node.raft.has_responsive_leader and (node.config.is_controller or node.can_reach_leader(self.node_id)):
            self._state.stale_image = None
            if self.first_contact is not None:
                self.first_contact.set()
                self.first_contact = None

    def _shorten(self, seconds: float) -> float:
        """Return a duration in proportion to a fetch timeout that is below the default."""
        name = "controller_quorum_fetch_timeout_ms"
        ratio: float = self._state.config.values[name] / OPTIONS[name].default
        return seconds * min(ratio, 1)

    def _get_leaderless_s(self, *, default_s: float) -> float:
        leaderless_ms: int | None = self._state.config.values["leaderless_ms"]
        return default_s if leaderless_ms is None else leaderless_ms / 1000

    def _stand_for_election(self, promise: Promise[None]) -> None:
        """Try to lead. The promise resolves once this node is active, or is known not to lead."""
        if self._state.is_active:
            promise.set_result(None)
            return
        self._election_waiters.append(promise)
        if not self._state.leads:
            self.start_election()

    def _yield_leadership(self) -> None:
        """Let the next voter lead at once, if this node leads."""
        if self._state.raft.leader is self:
            self._state.raft.elect_next(self, self.node_id)

    def _support_another_candidate(self) -> None:
        """Let another voter lead a quorum that has no leader, since this node cannot."""
        raft = self._state.raft
        if raft.acknowledged_end > self.log_end_offset:
            # The nodes with the longer log have been asking for votes.
            raft.elect_next(self, self.node_id)
        elif raft.has_majority(self.voter_ids):
            self.schedule_election()

    def _lead_again_or_resign(self) -> None:
        if not self._state.may_lead:
            # In a static quorum, another voter may have a majority by its own list.
            self._yield_leadership()
        self.start_election()

    def _begin_epoch(self, epoch: int) -> None:
        """Lead in ``epoch``, and write its first control batch. The node becomes active when that is committed."""
        node = self._state
        node.raft.begin_epoch(node.node_id, epoch)
        if node.raft.remote_voter_ids:
            self._ensure_quorum_check().begin()

        self._pipeline.append([build_epoch_batch(node)])
        self._pipeline.commit(self._activate)

    def _on_elected(self, epoch: int) -> None:
        """Begin the epoch in which remote voters elected this node, unless the result is stale."""
        if self._state.raft.leader is None and self._state.raft.epoch < epoch:
            self._begin_epoch(epoch)

    def _ensure_election(self) -> QuorumElection:
        if self._election is None:
            # Imported only here, because few mocks have remote voters.
            from mockcontroller.controller.quorum_election import QuorumElection

            self._election = QuorumElection(
                self._state, self._queue, lead=self._on_elected, on_round_end=self._notify_election_waiters
            )
        return self._election

    def _ensure_quorum_check(self) -> QuorumCheck:
        if self._quorum_check is None:
            from mockcontroller.controller.quorum_check import QuorumCheck

            self._quorum_check = QuorumCheck(self._state, self._queue, resign=self._lead_again_or_resign)
        return self._quorum_check

    def _write(self, decide: Callable[[NodeState], Sequence[PendingBatch]], promise: Promise[int]) -> None:
        if not self._state.is_active:
            promise.fail(NotLeaderError())
            return
        try:
            base_offset = self._pipeline.append(decide(self._state))
        except Exception as error:
            promise.fail(error)
            return
        self._pipeline.commit(
            committed=lambda: promise.set_result(base_offset),
            lost=lambda: promise.fail(NotLeaderError()),
        )

    def _resign_if_removed(self) -> None:
        node = self._state
        if not node.is_active or self._is_voter():
            return
        epoch = node.epoch

        def resign() -> None:
            if node.epoch == epoch and node.leads:
                logger.info("this node resigns: it is no longer a voter")
                node.raft.handover.begin_after_resignation(self, self._shorten(RESIGNATION_DELAY_S))

        # The requests that wait for this commit get their responses first.
        self._queue.put(resign)

    def _is_voter(self) -> bool:
        node = self._state
        if node.committed.quorum.kraft_version == 0:
            # A static quorum cannot remove a voter.
            return True
        directory_id = self.directory_id
        return any(
            voter.voter_id == node.node_id and voter.directory_id == directory_id
            for voter in node.committed.quorum.recorded_voters
        )

    def _activate(self) -> None:
        """Become the active controller, and write the records that the log still lacks."""
        node = self._state
        node.is_active = True
        self._failed_elections = 0

        if node.pending.in_transaction:
            # The leader that began the transaction is gone, so it must be aborted.
            self._pipeline.append([PendingBatch.data(messages.AbortTransactionRecord(reason="a new leader begins"))])
        if node.pending.features.metadata_version is None:
            self._pipeline.append(build_bootstrap_batches(node))

        has_broker_role = node.node_id in node.raft.broker_state.endpoints
        if node.node_id in node.pending.brokers and not has_broker_role:
            # The broker registration with this node's id may be a stale one, left by a killed mock.
            from mockcontroller.broker_role.registration import build_next_batch

            while batches := build_next_batch(node):
                self._pipeline.append(batches)

        # Topics with replicas wait for the brokers; see `create_replicated_topics`.
        topics = () if node.raft.has_initial_topics else node.config.configs.topics
        self._create_topics((topic for topic in topics if topic.replicas is None), node.epoch)

    def _create_topics(self, remaining: Iterator[InitialTopic], epoch: int) -> None:
        """Write the missing ``--topic`` topics, a limited batch at a time, and then report this node as active."""
        node = self._state
        if node.epoch != epoch or not node.is_active:
            return

        topics = []
        partition_count = 0
        for topic in remaining:
            if node.pending.topics.id_of(topic.name) is None:
                topics.append(topic)
                partition_count += topic.partitions
            if partition_count >= _PARTITIONS_PER_BATCH:
                break

        if topics:
            from mockcontroller.controller.initial_topics import topic_batch

            self._pipeline.append([topic_batch(node, topics)])

        if partition_count < _PARTITIONS_PER_BATCH:
            self._pipeline.commit(self._complete_activation)
        else:
            create_next_batch = partial(self._create_topics, remaining, epoch)
            self._pipeline.commit(lambda: self._queue.put(create_next_batch))

    def _complete_activation(self) -> None:
        self._state.raft.has_initial_topics = True
        self._notify_election_waiters()

    def _notify_election_waiters(self) -> None:
        waiters = self._election_waiters
        self._election_waiters = []
        for promise in waiters:
            promise.set_result(None)

    def _deactivate(self) -> None:
        self._state.is_active = False
        self._pipeline.roll_back()
