"""The node as handlers see it: its config, its images and its role in the quorum."""

from __future__ import annotations

import logging
import uuid
from collections.abc import Callable, Mapping
from functools import cached_property
from random import Random
from typing import TYPE_CHECKING, Protocol, TypeVar

from kafkaproto.kraft.metadata.address_redaction import LEFT_OUT_HOST
from kafkaproto.kraft.metadata.brokers import BrokerRegistration, own_incarnation
from kafkaproto.kraft.metadata.image import Image
from kafkaproto.protocol.releases import ReleaseFacts, is_since
from mockcontroller.options.listener_config import ListenerConfig, ListenerKind
from mockcontroller.options.node import NodeConfig
from mockcontroller.state.broker_sessions import FENCED_BROKERS_HAVE_SESSIONS, BrokerSessions
from mockcontroller.state.raft import NO_LEADER, Raft

if TYPE_CHECKING:
    from kafkaproto.kraft.metadata.acls import AclPattern
    from kafkaproto.kraft.metadata.quorum import Voter
    from kafkaproto.messages import ApiVersionsResponse
    from kafkaproto.messages.base import Message
    from kafkaproto.protocol.error_codes import ErrorCode
    from kafkaproto.sets import SchemaSet
    from mockcontroller.exchange.requests import RequestContext
    from mockcontroller.security import Authorizer

M = TypeVar("M", bound="Message")

authorizer_logger = logging.getLogger("mockcontroller.authorizer")
"""The logger that gets one INFO line for each denied operation."""


class ApiVersionsProbe(Protocol):
    """Sends ApiVersions to an address, and returns the response, or ``None`` if none arrives within ``seconds``."""

    async def __call__(self, host: str, port: int, seconds: float, /) -> ApiVersionsResponse | None: ...


class RequestSender(Protocol):
    """Sends a request to an address, and returns the response, or ``None`` if none arrives within ``seconds``."""

    async def __call__(
        self, host: str, port: int, seconds: float, request: Message, response_type: type[M], /
    ) -> M | None: ...


class NodeState:
    """The state of one node. Handlers read it, and only the controller's task changes it."""

    def __init__(
        self,
        *,
        config: NodeConfig,
        cluster_id: str,
        incarnation_id: uuid.UUID,
        clock: Callable[[], float],
        random: Random,
        authorizer: Authorizer | None,
        is_connected: Callable[[int], bool] | None,
        raft: Raft,
        dial: ApiVersionsProbe | None,
        ask: RequestSender | None = None,
    ) -> None:
        self.config = config
        self.cluster_id = cluster_id
        self.incarnation_id = incarnation_id
        self.clock = clock
        """Returns the time in seconds since the Unix epoch."""
        self.random = random
        self.authorizer = authorizer
        """Checks permissions. Without an authorizer, everything is allowed."""
        self.is_connected = is_connected
        """Returns whether the node with a given id appears to be alive. It is ``None`` if that cannot be known."""
        self.raft = raft
        """The quorum that this node is a member of."""
        self.dial = dial
        """Probes a node that is to become a voter."""
        self.ask = ask
        """Sends requests to remote voters."""
        self.voter_change_epoch = -1
        """The epoch in which a voter change is waiting for the new voter to respond, or -1 if none is waiting."""
        self.data_plane_missed = False
        """Whether a client has sent a request that needs a real broker."""
        self.listeners: tuple[ListenerConfig, ...] = ()
        self.controller_protocol = "PLAINTEXT"
        """The security protocol of the quorum's controller listener, which a node without that listener reports too."""
        self.registered_by: dict[int, str] = {}
        """For each controller id, the client that last registered it at this node, as log messages name that client."""
        self.committed = Image()
        """The image at the high watermark."""
        self.pending = Image()
        """The image at the log end offset."""
        self.stale_image: Image | None = None
        """What requests see in place of `committed` after a restart or a pause, until the node hears from a leader."""
        self.is_active = False
        """Whether this node is the active controller: it leads, and has committed the start of its epoch."""
        self.leader_id = NO_LEADER
        self.trusts_leader = True
        """False once the fetch timeout has passed without a response from ``leader_id``."""
        self.forwarding_id = NO_LEADER
        """The controller to which the node's broker forwards requests: the first leader since an attempt failed."""
        self.epoch = 0
        """The latest leader epoch that this node knows."""
        self.configured_voters: tuple[Voter, ...] = ()
        """The voters of a static quorum."""

    @property
    def facts(self) -> ReleaseFacts:
        """The APIs, features and error codes of this node's release."""
        return self.config.facts

    @cached_property
    def sessions(self) -> BrokerSessions:
        """The broker sessions, which handlers update."""
        timeout_s = self.config.values["broker_session_timeout_ms"] / 1000
        includes_fenced = is_since(self.config.release, FENCED_BROKERS_HAVE_SESSIONS)
        return BrokerSessions(
            timeout_s, never_over=self._is_running_locally, is_absent=self._is_absent, includes_fenced=includes_fenced
        )

    def _is_running_locally(self, broker: BrokerRegistration) -> bool:
        """Return whether the broker is the broker role of a running local node."""
        return broker.broker_id in self.raft.broker_state.endpoints and self.is_own(broker)

    def _is_absent(self, broker: BrokerRegistration) -> bool:
        """Return whether the broker is not expected to send heartbeats, and so is not fenced for sending none.

        That applies to brokers copied from another cluster, and to all external ones while background changes are off.
        """
        if self.is_own(broker):
            return False
        return broker.is_copied or not self.raft.background_changes

    def is_own(self, broker: BrokerRegistration) -> bool:
        """Return whether a mock registered this broker for one of its own nodes."""
        return broker.incarnation_id == own_incarnation(broker.broker_id)

    @cached_property
    def schema_set(self) -> SchemaSet:
        """The messages that the node reads and writes."""
        # This imports the codec, which nothing needs before the first connection.
        from kafkaproto.sets import SchemaSet

        return SchemaSet.bundled(*self.config.overlays)

    @cached_property
    def gates(self) -> Mapping[ListenerKind, Mapping[int, tuple[int, int]]]:
        """The supported version range of each API key, by kind of listener."""
        return self.config.list_api_versions()

    @property
    def node_id(self) -> int:
        """This node's id."""
        return self.config.node_id

    @property
    def leads(self) -> bool:
        """Whether this node leads. As in Kafka, ``leader_id`` still names a resigned leader until the next epoch."""
        return self.raft.leader_id == self.node_id and not self.raft.has_resigned

    @property
    def is_activating(self) -> bool:
        """Whether this node leads, and becomes active with the commit of its epoch's first batch."""
        return self.leads and not self.is_active

    @property
    def is_resigning(self) -> bool:
        """Whether this node has resigned in Raft, while its controller still validates requests as the active one."""
        return self.raft.leader_id == self.node_id and self.raft.has_resigned

    @property
    def may_lead(self) -> bool:
        """Whether this node is a voter, and a majority of the voters would elect it."""
        return self.raft.would_elect(self.node_id, self.voter_ids)

    @property
    def now_ms(self) -> int:
        """The current time in ms since the Unix epoch."""
        return int(self.clock() * 1000)

    def permits(
        self, context: RequestContext, operation: int, resource: AclPattern | None = None, *, quietly: bool = False
    ) -> bool:
        """Return whether the request's sender may perform the operation on a resource, by default on the cluster.

        The committed ACLs decide. A denial is logged, unless ``quietly`` is set.
        """
        if self.authorizer is None:
            return True
        # Imported only here, because most nodes have no authorizer.
        from kafkaproto.common.constants import AclOperation
        from kafkaproto.kraft.controller_rules.authorizer import Requester, format_pattern
        from kafkaproto.kraft.metadata.acls import CLUSTER

        if resource is None:
            resource = CLUSTER
        client = context.client
        requester = Requester(client.principal, client.host)
        decision = self.authorizer(self.committed.acls, requester, operation, resource)
        if not decision.allowed and not quietly:
            authorizer_logger.info(
                "%s from %s is denied %s on %s for %s: %s",
                client.principal,
                client.host or "?",
                AclOperation(operation).name,
                format_pattern(resource),
                context.api_name,
                decision.reason,
            )
        return decision.allowed

    def not_controller(self) -> tuple[ErrorCode, str]:
        """Return the error code and message for a write to an inactive node."""
        from kafkaproto.protocol.error_codes import ErrorCode

        if self.leader_id in (NO_LEADER, self.node_id):
            return ErrorCode.NOT_CONTROLLER, "no controller is active right now"
        return ErrorCode.NOT_CONTROLLER, f"the active controller appears to be node {self.leader_id}"

    def address_of(self, node_id: int, listener: str, host: str, port: int) -> tuple[str, int]:
        """Return the address to advertise for a node that has this host and port in the log.

        An address that was copied from another cluster has the placeholder host `LEFT_OUT_HOST`. Until such a node
        registers, its address in this quorum is used, or else that of the leader, this node or another controller.
        """
        if host != LEFT_OUT_HOST:
            return host, port

        registration = self.committed.registrations.get(node_id)
        endpoint = None if registration is None else registration.endpoint(listener)
        if endpoint is not None and endpoint.host != LEFT_OUT_HOST:
            return endpoint.host, endpoint.port

        addresses = self.raft.addresses
        candidate_ids = (node_id, self.leader_id, self.node_id, *addresses)
        return next(addresses[candidate_id] for candidate_id in candidate_ids if candidate_id in addresses)

    @property
    def leader_address(self) -> tuple[str, int] | None:
        """The leader's host and port, or ``None`` if they are unknown."""
        if self.leader_id in self.raft.addresses:
            return self.raft.addresses[self.leader_id]

        leader = next((voter for voter in self.live_voters() if voter.voter_id == self.leader_id), None)
        if leader is None:
            return None
        for listener_name, host, port in self.endpoints_of(leader):
            if listener_name == self.config.listener_name:
                return host, port
        return None

    def endpoints_of(self, voter: Voter) -> list[tuple[str, str, int]]:
        """Return the listener name, host and port of each advertised endpoint of a voter."""
        return [(name, *self.address_of(voter.voter_id, name, host, port)) for name, host, port in voter.endpoints]

    def can_reach_leader(self, node_id: int) -> bool:
        """Return whether a local node has the leader's address. In a static quorum, only its own list has that."""
        member = self.raft.members.get(node_id)
        return self.pending.quorum.kraft_version > 0 or member is None or self.raft.leader_id in member.voter_ids

    def live_voters(self) -> tuple[Voter, ...]:
        """Return the voter set that Raft currently uses.

        At kraft.version 0 it is the configured set. At 1 it is that of the latest VotersRecord in the log, committed or
        not. So a voter counts as soon as its addition is written, and no longer once its removal is written.
        """
        quorum = self.pending.quorum
        return quorum.recorded_voters if quorum.kraft_version > 0 else self.configured_voters

    @property
    def voter_ids(self) -> tuple[int, ...]:
        """The ids of the current voters. Before the log begins, they are the ids of the initial voters."""
        return tuple(voter.voter_id for voter in self.live_voters()) or self.config.voters
