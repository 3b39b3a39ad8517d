"""One node's part in its quorum: elections, the first records of a log, and resignation.

An election needs a majority of the voters. The elected node is *active* only once the first batch of its epoch is
committed. A leader whose commit failed leads again at once, in a new epoch. If it never gets to commit, it waits before
each election, longer each time.

A leader that was removed from the voters resigns a moment after that is committed. Tools that remove a controller and
then unregister it still find it active (kafka-behaviour, §6).
"""

from __future__ import annotations

import logging
from collections.abc import Awaitable, Callable, Iterator, Sequence
from functools import partial
from typing import TYPE_CHECKING

from kafkaproto import messages
from kafkaproto.messages.base import Message
from kafkaproto.protocol.releases import registered_features
from kafkaproto.uuids import random_uuid
from mockcontroller.controller.commits import CommitPipeline
from mockcontroller.controller.event_queue import EventQueue
from mockcontroller.controller.promise import Promise
from mockcontroller.metadata import bootstrap
from mockcontroller.metadata.log import PendingBatch
from mockcontroller.metadata.quorum import Voter
from mockcontroller.metadata.registrations import Endpoint
from mockcontroller.options.configs import InitialTopic
from mockcontroller.state.node import NodeState
from mockcontroller.state.raft import NO_LEADER, UNKNOWN_ADDRESS, NotLeaderError

if TYPE_CHECKING:
    from mockcontroller.controller.quorum_check import QuorumCheck
    from mockcontroller.controller.quorum_election import QuorumElection
    from mockcontroller.exchange.requests import Reply, RequestContext

ELECTION_BACKOFF_S = 0.05
ELECTION_BACKOFF_MAX_S = 1.0
"""The default of controller.quorum.election.backoff.max.ms."""

ELECTION_S = 0.2
"""How long an election takes after a leader died. Real nodes took 0.1 to 0.9 s (kafka-behaviour, §8)."""

RESIGNATION_DELAY_S = 0.5
"""How long a leader stays active after the commit that removed it from the voters. Real leaders resign after some
milliseconds, and the next request mostly still finds them active. Here it always does.
"""

logger = logging.getLogger("mockcontroller.controller")


_PARTITIONS_PER_BATCH = 1000


class Leadership:
    """This node as its quorum sees it, a ``raft.Member``. Only ``write`` waits; everything else is done at once."""

    def __init__(
        self,
        state: NodeState,
        task: EventQueue,
        pipeline: CommitPipeline,
        answer: Callable[[RequestContext], Reply | Awaitable[Reply]],
    ) -> None:
        self.answer = answer
        self._state = state
        self._task = task
        self._pipeline = pipeline
        self._waiting: list[Promise[None]] = []
        self._failed_elections = 0
        self._resigning = False
        self._campaign: QuorumElection | None = None
        self._quorum_check: QuorumCheck | None = None
        task.on_commit(self._resign_if_removed)

    # -- The ``raft.Member`` protocol

    @property
    def node_id(self) -> int:
        return self._state.node_id

    @property
    def voter_ids(self) -> Sequence[int]:
        return self._state.voter_ids

    @property
    def voters(self) -> Sequence[Voter]:
        return self._state.live_voters()

    def lost_broker(self) -> None:
        # Timers are re-evaluated by the commit callbacks.
        self._task.put(self._task.committed)

    def step_down(self) -> None:
        self._lose()
        self._keep_promises()

    def follow(self, leader_id: int, epoch: int) -> None:
        self._state.leader_id, self._state.epoch = leader_id, epoch
        if leader_id != self.node_id:
            # Callers waiting for this node to lead must check the leader themselves.
            self._keep_promises()

    def miss_leader(self) -> None:
        node, raft = self._state, self._state.raft
        former, epoch = node.leader_id, raft.epoch

        def nobody_leads() -> bool:
            return (raft.leader_id, raft.epoch) == (NO_LEADER, epoch)

        def notice() -> None:
            if nobody_leads():
                self.follow(NO_LEADER, epoch)
                self._task.later(ELECTION_S, elect)

        def elect() -> None:
            if nobody_leads():
                raft.elect_next(self, former)

        self._task.later(node.config.fetch_timeout_s, notice)

    def heard_of(self, voter_id: int) -> None:
        self._ensure_quorum_check().heard_of(voter_id)
        self._task.put(self._pipeline.count_acknowledged)

    def advance(self, high_watermark: int) -> None:
        self._pipeline.follow(high_watermark)

    def start_election(self) -> None:
        node = self._state
        if node.raft.real and self._ensure_campaign().needed:
            if node.leads:
                node.raft.vacate()
            self._ensure_campaign().begin()
        elif not node.may_lead:
            if node.raft.leader_id == NO_LEADER and node.raft.has_majority(node.voter_ids):
                # One of the voters that were never started can lead.
                self.miss_leader()
            self._keep_promises()
        else:
            self._begin_epoch(node.raft.epoch + 1)

    def _begin_epoch(self, epoch: int) -> None:
        node = self._state
        node.raft.begin_epoch(node.node_id, epoch)
        if node.raft.real:
            self._ensure_quorum_check().begin()
        if node.raft.log.end_offset == 0:
            voters = self._first_voters()
            draft = bootstrap.first_control_batch(node.node_id, voters, dynamic=node.config.dynamic)
        else:
            records: list[Message] = [bootstrap.leader_change(node.node_id, node.live_voters())]
            voters = self._voters_where_they_are()
            if voters != node.pending.quorum.recorded_voters:
                records.append(bootstrap.voters_record(voters))
            draft = PendingBatch.control_batch(*records)
        self._pipeline.append([draft])
        self._pipeline.commit(self._activate)

    def _elected(self, epoch: int) -> None:
        """Remote voters elected this node. The result is stale if that epoch or a later one already has a leader."""
        if self._state.raft.leader is None and self._state.raft.epoch < epoch:
            self._begin_epoch(epoch)

    def look_for_leader(self) -> None:
        self._ensure_campaign().let_candidates_win_first()

    async def write(self, decide: Callable[[NodeState], Sequence[PendingBatch]]) -> int:
        return await self._task.ask(partial(self._write, decide))

    # -- Called by the controller

    def find_leader(self, promise: Promise[None]) -> None:
        """Lead if this node can and no local node does. The promise resolves once the leader is known."""
        node = self._state
        # The voters of a static quorum are known without the log.
        if not node.config.dynamic and not node.configured_voters:
            node.configured_voters = self._first_voters()
        if node.raft.leader is None or node.leads:
            self.want(promise)
        else:
            promise.set_result(None)

    def want(self, promise: Promise[None]) -> None:
        """Try to lead. The promise resolves once this node is active, or is known not to lead."""
        if self._state.is_active:
            promise.set_result(None)
            return
        self._waiting.append(promise)
        if not self._state.leads:
            self.start_election()

    def hand_over(self) -> None:
        """Give up leadership, where the node has it; the next voter leads."""
        if self._state.leads:
            self._state.raft.elect_next(self, self.node_id)

    def commit_failed(self) -> None:
        """Give up leadership, and start a new election.

        A leader that was active does so at once. One that could not even commit the start of its epoch waits first, so
        that it doesn't hold elections without a pause.
        """
        was_active, raft = self._state.is_active, self._state.raft
        self._lose()
        if not self._state.may_lead:
            # It was removed from the voters, and about to resign.
            self.hand_over()
            return
        if was_active:
            self.start_election()
            return
        self._failed_elections += 1
        epoch = raft.epoch

        def again() -> None:
            if raft.epoch == epoch:
                self.start_election()

        delay = min(ELECTION_BACKOFF_MAX_S, ELECTION_BACKOFF_S * 2.0 ** min(self._failed_elections, 16))
        self._task.later(delay, again)

    # -- Internals

    def _ensure_campaign(self) -> QuorumElection:
        if self._campaign is None:
            # Imported only here, because few mocks have voters that really run elsewhere.
            from mockcontroller.controller.quorum_election import QuorumElection

            self._campaign = QuorumElection(self._state, self._task, lead=self._elected, told=self._keep_promises)
        return self._campaign

    def _ensure_quorum_check(self) -> QuorumCheck:
        if self._quorum_check is None:
            from mockcontroller.controller.quorum_check import QuorumCheck

            self._quorum_check = QuorumCheck(self._state, self._task, resign=self.start_election)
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
        self._pipeline.commit(lambda: promise.set_result(base_offset), lambda: promise.fail(NotLeaderError()))

    def _resign_if_removed(self) -> None:
        if self._resigning or not self._state.is_active or self._is_voter():
            return
        self._resigning = True
        epoch = self._state.epoch
        logger.info("this node resigns: it is no longer a voter")

        def resign() -> None:
            self._resigning = False
            if self._state.epoch == epoch:
                self.hand_over()

        self._task.later(RESIGNATION_DELAY_S, resign)

    def _is_voter(self) -> bool:
        node = self._state
        if node.committed.quorum.kraft_version == 0:
            return True
        own = (node.node_id, node.raft.directory_id(node.node_id, node.random))
        return any((voter.voter_id, voter.directory_id) == own for voter in node.committed.quorum.recorded_voters)

    def _first_voters(self) -> tuple[Voter, ...]:
        config, raft = self._state.config, self._state.raft
        addresses = {
            registration.node_id: (registration.host, registration.port) for registration in config.registrations
        } | raft.addresses

        def voter(voter_id: int) -> Voter:
            endpoint = (config.listener_name, *addresses.get(voter_id, UNKNOWN_ADDRESS))
            if not config.dynamic:
                return Voter(voter_id, endpoints=(endpoint,))
            return Voter(voter_id, raft.directory_id(voter_id, self._state.random), endpoints=(endpoint,))

        return tuple(voter(voter_id) for voter_id in config.voters)

    def _activate(self) -> None:
        node = self._state
        node.is_active = True
        self._failed_elections = 0
        if node.pending.in_transaction:
            # The leader that began the transaction is gone, so it must be aborted.
            self._pipeline.append([PendingBatch.data(messages.AbortTransactionRecord(reason="a new leader begins"))])
        if node.pending.features.metadata_version is None:
            self._pipeline.append(self._first_boot())
        if node.node_id in node.pending.brokers and node.node_id not in node.raft.broker_state.endpoints:
            # It may be the stale registration of a killed mock.
            from mockcontroller.broker_role.registration import build_next_batch

            while drafts := build_next_batch(node):
                self._pipeline.append(drafts)
        # Topics with replicas wait for the brokers; see `create_replicated_topics`.
        self._create_topics((topic for topic in node.config.configs.topics if topic.replicas is None), node.epoch)

    def _create_topics(self, remaining: Iterator[InitialTopic], epoch: int) -> None:
        """Write the missing ``--topic`` topics, a limited batch at a time, and then report this node as active."""
        node, topics, partitions = self._state, [], 0
        if node.epoch != epoch or not node.is_active:
            return
        while partitions < _PARTITIONS_PER_BATCH and (topic := next(remaining, None)):
            if node.pending.topics.id_of(topic.name) is None:
                topics.append(topic)
                partitions += topic.partitions
        if topics:
            from mockcontroller.controller.initial_topics import topic_batch

            self._pipeline.append([topic_batch(node, topics)])
        if partitions < _PARTITIONS_PER_BATCH:
            self._pipeline.commit(self._keep_promises)
        else:
            self._pipeline.commit(lambda: self._task.put(partial(self._create_topics, remaining, epoch)))

    def _voters_where_they_are(self) -> tuple[Voter, ...]:
        """The voters of the log, with the addresses of those that run here now.

        A restart may have moved them, and a copied log has none. Brokers find the leader by the addresses in the log.
        """
        node = self._state
        name = node.config.listener_name

        def there(voter: Voter) -> Voter:
            if voter.voter_id not in node.raft.members or voter.voter_id not in node.raft.addresses:
                return voter
            own = (name, *node.raft.addresses[voter.voter_id])
            return voter._replace(endpoints=(own, *(endpoint for endpoint in voter.endpoints if endpoint[0] != name)))

        return tuple(map(there, node.pending.quorum.recorded_voters))

    def _first_boot(self) -> list[PendingBatch]:
        """The bootstrap transaction, and the registrations of controllers that were there before this node started.

        Both are written in the same epoch, so that offsets are those of a fresh log.
        """
        node, config = self._state, self._state.config
        drafts = [bootstrap.bootstrap_batch(node.facts, config.metadata_version, config.configs.min_insync_replicas)]
        records = [
            bootstrap.registration_record(
                registration.node_id,
                random_uuid(node.random),
                registered_features(registration.release),
                [Endpoint(config.listener_name, registration.host, registration.port)],
            )
            for registration in config.registrations
        ]
        return [*drafts, PendingBatch.data(*records)] if records else drafts

    def _keep_promises(self) -> None:
        waiting, self._waiting = self._waiting, []
        for promise in waiting:
            promise.set_result(None)

    def _lose(self) -> None:
        self._state.is_active = False
        self._pipeline.roll_back()
