"""The controller of a node: one task that owns the log and handles requests from a queue.

It keeps two images. The *pending* image includes uncommitted records, and write handlers decide on it. The *committed*
image ends at the high watermark, and read handlers use it.

The response to a write is sent once its records, and those its decision was based on, are committed. Other requests are
handled meanwhile; each connection keeps its own requests in order.

If a commit fails or leadership is lost, waiting requests get NOT_CONTROLLER (41). Their records are dropped, unless
they lacked only a majority. After a failed commit the controller leads again at once, in a new epoch.

Controllers form a quorum by sharing a ``Raft``. A follower rejects writes.

A node that starts has no metadata until there is a leader. Like a real node, it then rejects DescribeCluster with
UNSUPPORTED_VERSION (35) and writes with NOT_CONTROLLER (41).

A real leader writes a NoOpRecord every 500 ms. The mock does not, since an idle mock's log would grow forever, so its
offsets are lower than a real node's.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Generator, Mapping
from functools import partial
from random import Random
from typing import TYPE_CHECKING

import trio

from kafkaproto.common import uuids
from kafkaproto.kraft.metadata.log import InMemoryLog, PendingBatch
from mockcontroller.controller.broker_fencing import BrokerFencing
from mockcontroller.controller.commits import CommitPipeline
from mockcontroller.controller.event_queue import EventQueue
from mockcontroller.controller.leadership import Leadership
from mockcontroller.controller.partition_elections import create_periodic_elections
from mockcontroller.controller.promise import Promise
from mockcontroller.controller.self_registration import SelfRegistration
from mockcontroller.options.node import AUTO_JOIN, NodeConfig
from mockcontroller.state.node import ApiVersionsProbe, NodeState, RequestSender
from mockcontroller.state.raft import NO_LEADER, Raft

if TYPE_CHECKING:
    from kafkaproto.kraft.metadata.registrations import Endpoint
    from kafkaproto.protocol.scram import ScramKeys
    from kafkaproto.sets import SchemaSet
    from mockcontroller.controller.combined_nodes import CombinedNodes
    from mockcontroller.controller.dispatcher import RequestDispatcher
    from mockcontroller.exchange.requests import Reply, RequestCheck, RequestContext
    from mockcontroller.options.listener_config import ListenerKind
    from mockcontroller.security import Authorizer
    from mockcontroller.state.committer import Committer


class _PendingReply:
    """An awaitable for a response that is not ready yet.

    Unlike a coroutine, it causes no warning if its connection is closed before it is awaited.
    """

    __slots__ = ("_wait",)

    def __init__(self, wait: Callable[[], Awaitable[Reply]]) -> None:
        self._wait = wait

    def __await__(self) -> Generator[object, None, Reply]:
        return self._wait().__await__()


class Controller:
    """Owns a node's metadata log and images, and handles its requests.

    Call `run` once; any number of tasks may then submit requests to `answer`.

    * ``clock`` returns the seconds since 1970.
    * ``random`` generates the cluster id (if the config has none), the incarnation id and directory ids, in this order.
    * ``committer`` decides when records are committed. By default they are committed at once.
    * ``authorizer`` overrides the authorizer of the config.
    * ``is_connected`` reports whether a node appears to be alive.
    * ``dial`` probes prospective voters, and ``ask`` sends requests to remote voters.
    * ``raft`` is the quorum to join. By default the node gets a quorum of its own.
    """

    def __init__(
        self,
        config: NodeConfig,
        *,
        clock: Callable[[], float],
        random: Random,
        committer: Committer | None = None,
        authorizer: Authorizer | None = None,
        is_connected: Callable[[int], bool] | None = None,
        dial: ApiVersionsProbe | None = None,
        ask: RequestSender | None = None,
        raft: Raft | None = None,
    ) -> None:
        cluster_id = config.cluster_id or uuids.uuid_to_text(uuids.random_uuid(random))
        incarnation_id = uuids.random_uuid(random)
        if raft is not None:
            incarnation_id = raft.resuming.get(config.node_id, incarnation_id)
        if authorizer is None:
            authorizer = _create_authorizer(config)
        self._state = NodeState(
            config=config,
            cluster_id=cluster_id,
            incarnation_id=incarnation_id,
            clock=clock,
            random=random,
            authorizer=authorizer,
            is_connected=is_connected,
            dial=dial,
            ask=ask,
            raft=raft or Raft(),
        )
        image = self._state.raft.newest_image or self._state.raft.image
        if image is not None:
            self._state.committed = image.clone()
            self._state.pending = image.clone()

        self._queue = EventQueue()
        self._pipeline = CommitPipeline(self._state, self._queue)
        self._initial_committer = committer

        # These components register commit callbacks, which run in the order of creation.
        self._leadership = Leadership(self._state, self._queue, self._pipeline, self.answer)
        self._registration = SelfRegistration(self._state, self._queue, self._leadership)
        fencing = BrokerFencing(self._state, self._queue)
        elections = create_periodic_elections(self._state, self._queue)
        self._timers = [fencing.watch, *(election.watch for election in elections)]
        self._combined_nodes: CombinedNodes | None = None
        self._queue.on_commit(self._watch_brokers)
        self._watch_brokers()
        if config.values[AUTO_JOIN]:
            from mockcontroller.controller.auto_join import AutoJoin

            AutoJoin(self._state, self._queue)
        self._dispatcher: RequestDispatcher | None = None

    @property
    def config(self) -> NodeConfig:
        return self._state.config

    @property
    def schema_set(self) -> SchemaSet:
        """The messages that this node reads and writes."""
        return self._state.schema_set

    @property
    def gates(self) -> Mapping[ListenerKind, Mapping[int, tuple[int, int]]]:
        """The lowest and highest supported version by API key, for each kind of listener."""
        return self._state.gates

    def explain_missing_version(self, listener: ListenerKind, api_key: int, version: int) -> str | None:
        """Return why an API version is not served although the real release serves it, or else ``None``."""
        from mockcontroller.options.api_versions import explain_missing_version

        return explain_missing_version(self._state.facts, listener, api_key, version)

    def check_of(self, api_key: int, listener: ListenerKind = "controller") -> RequestCheck | None:
        """Return the handler's check that can reject a request before it is dispatched, or ``None``."""
        from mockcontroller.handlers.registry import handler_of

        handler = handler_of(api_key, listener)
        return None if handler is None else handler.refuses_at_once

    def scram_keys(self, user: str, mechanism: int) -> ScramKeys | None:
        """Return the user's committed SCRAM credential for the mechanism, or ``None``."""
        from kafkaproto.protocol.scram import ScramKeys

        record = self._state.committed.credentials.get((user, mechanism))
        if record is None:
            return None
        return ScramKeys(*(getattr(record, name) for name in ScramKeys._fields))

    @property
    def cluster_id(self) -> str:
        return self._state.cluster_id

    @property
    def node_id(self) -> int:
        return self._state.node_id

    @property
    def state(self) -> NodeState:
        """The images, leadership and everything else that handlers see. Read-only."""
        return self._state

    @property
    def log(self) -> InMemoryLog:
        """The metadata log. Read-only."""
        return self._pipeline.log

    async def run(self, *, task_status: trio.TaskStatus[None] = trio.TASK_STATUS_IGNORED) -> None:
        """Handle requests until cancelled. ``nursery.start(run)`` returns once requests are accepted.

        Callers that are still waiting at the end get ``trio.ClosedResourceError``.
        """

        def begin() -> None:
            if self._initial_committer is not None:
                self.commit_by(self._initial_committer)
            for timer in self._timers:
                self._queue.start_soon(timer.run)
            broker_only_ids = self._state.raft.broker_state.broker_only_ids
            if self.config.is_controller:
                broker_only_ids.discard(self.node_id)
            else:
                broker_only_ids.add(self.node_id)
            self._state.raft.join(self._leadership)
            task_status.started()

        try:
            await self._queue.run(begin)
        finally:
            self._state.raft.leave(self._leadership)

    def answer(self, context: RequestContext) -> Reply | Awaitable[Reply]:
        """Handle one request without blocking.

        Returns the response, or an awaitable for it, which must be awaited at once and raises
        ``trio.ClosedResourceError`` if ``run`` ends first. A caller with many requests must yield between them.
        """
        dispatcher = self._dispatcher or self._create_dispatcher()
        first_contact = self._leadership.first_contact
        if first_contact is not None and context.client.kind == "broker":
            # A real broker serves no client until it has caught up with the metadata log.
            return _PendingReply(partial(self._answer_after, first_contact, context))
        if not self._queue.idle:
            handle_request = partial(dispatcher.answer_to, context)
            return _PendingReply(partial(self._queue.submit, handle_request))

        # The controller's task is idle, so its work may run here: see ``event_queue``.
        response = dispatcher.answer(context)
        if not isinstance(response, Promise):
            return response
        if response.settled:
            return response.result
        return _PendingReply(partial(self._queue.wait, response))

    async def register_self(self, *endpoints: Endpoint) -> None:
        """Commit the node's own registration, with its advertised controller endpoints.

        Other nodes of the quorum use the first endpoint.

        The first node of a quorum starts the log. Below metadata.version 15 there is no registration. Without a leader
        this returns at once, and the node registers when a leader is elected.
        """
        await self._registration.register(endpoints)

    async def find_leader(self) -> None:
        """Look for the leader, as a node without the controller role does in place of `register_self`."""
        await self._queue.submit(self._leadership.find_leader)

    def commit_by(self, committer: Committer) -> None:
        """Use this committer from now on. Until a committer is set, records are committed at once."""
        if self._queue.is_running:
            self._pipeline.set_committer(committer, self._leadership.commit_failed)
        else:
            # The committer needs a task, which only `run` can start.
            self._initial_committer = committer

    async def register_brokers(self, hang_up: Callable[[], None] = lambda: None) -> None:
        """Return once the nodes of ``BrokerState.endpoints`` are registered as brokers, unless a real broker serves.

        Without a leader this returns at once. ``hang_up`` is called whenever this node stops being a broker.
        """
        if self._combined_nodes is not None:
            self._combined_nodes.hang_up = hang_up
            await self._combined_nodes.settle()

    async def append(self, *drafts: PendingBatch) -> int:
        """Write batches outside any request, and return the base offset of the first after the commit.

        Raises ``NotLeaderError`` if the node is not active, or stops being active before the commit.
        """
        return await self._leadership.write(lambda _: drafts)

    async def lead(self) -> None:
        """Lead in a new epoch. May be called only after ``register_self``.

        This also returns if another node was elected first or this node cannot lead, so check the leader afterwards.
        """
        await self._queue.submit(self._leadership.try_to_lead)

    def resign(self, leader_id: int = NO_LEADER) -> None:
        """Begin a new epoch with another leader or none, and stay a follower until ``lead``.

        ``leader_id`` is the node that leads instead. Requests that are submitted after this call see the new leader.
        """
        self._queue.put(partial(self._state.raft.begin_epoch, leader_id))

    def hand_over(self) -> None:
        """Resign, so that the next voter leads. Does nothing if this node does not lead."""
        self._leadership.hand_over()

    def _watch_brokers(self) -> None:
        """Begin to keep the local brokers registered once there is one, which may start long after this node."""
        if self._combined_nodes is None and self._state.raft.broker_state.endpoints:
            # Imported only here, because most mocks have no broker role.
            from mockcontroller.controller.combined_nodes import CombinedNodes

            # The callbacks that this registers during a commit are called for that commit too.
            self._combined_nodes = CombinedNodes(self._state, self._queue)

    async def _answer_after(self, event: trio.Event, context: RequestContext) -> Reply:
        await event.wait()
        response = self.answer(context)
        return await response if isinstance(response, Awaitable) else response

    def _create_dispatcher(self) -> RequestDispatcher:
        # Imported at the first request, to keep handlers and error codes out of start-up.
        from mockcontroller.controller.dispatcher import RequestDispatcher

        self._dispatcher = RequestDispatcher(self._state, self._queue, self._pipeline)
        return self._dispatcher


def _create_authorizer(config: NodeConfig) -> Authorizer | None:
    if config.authorizer is None:
        return None
    from mockcontroller.security import authorizer_of

    return authorizer_of(config)
