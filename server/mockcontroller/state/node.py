"""The node as handlers see it: its config, its images and its role in the quorum."""

from __future__ import annotations

import logging
import uuid
from collections.abc import Callable, Mapping
from functools import cached_property
from random import Random
from typing import TYPE_CHECKING, Protocol, TypeVar

from kafkaproto.protocol.releases import ReleaseFacts
from mockcontroller.metadata.address_redaction import LEFT_OUT_HOST
from mockcontroller.metadata.brokers import BrokerRegistration, own_incarnation
from mockcontroller.metadata.image import Image
from mockcontroller.options.listener_config import ListenerConfig, ListenerKind
from mockcontroller.options.node import NodeConfig
from mockcontroller.state.broker_sessions import BrokerSessions
from mockcontroller.state.raft import NO_LEADER, Raft

if TYPE_CHECKING:
    from kafkaproto.messages import ApiVersionsResponse
    from kafkaproto.messages.base import Message
    from kafkaproto.protocol.error_codes import ErrorCode
    from kafkaproto.sets import SchemaSet
    from mockcontroller.exchange.requests import RequestContext
    from mockcontroller.metadata.acls import AclPattern
    from mockcontroller.metadata.quorum import Voter
    from mockcontroller.security import Authorizer

M = TypeVar("M", bound="Message")


authorizer_logger = logging.getLogger("mockcontroller.authorizer")
"""One INFO line for each denial."""


class ApiVersionsProbe(Protocol):
    """Sends ApiVersions to that address. Returns ``None`` without a response within ``seconds``."""

    async def __call__(self, host: str, port: int, seconds: float, /) -> ApiVersionsResponse | None: ...


class RequestSender(Protocol):
    """Sends a request to that address. Returns ``None`` without a response within ``seconds``."""

    async def __call__(
        self, host: str, port: int, seconds: float, request: Message, answer: type[M], /
    ) -> M | None: ...


class NodeState:
    """State of one node. Only the controller's task changes it; handlers read it.

    * ``authorizer`` checks permissions. Without one everything is allowed.
    * ``committed`` is the image at the high watermark, and ``pending`` the one at the log end.
    * ``clock`` gives seconds since 1970.
    * ``is_connected`` reports whether a node appears to be alive, if that can be known.
    * ``raft`` is the quorum that the node is a member of.
    * ``dial`` reaches a node that is to become a voter. ``voter_change_epoch`` is the epoch in which one is waited for.
    * ``ask`` reaches voters that run elsewhere.
    * ``data_plane_missed``: whether a client has needed a real broker.
    * ``sessions`` are the broker sessions, which handlers update.
    * ``registered_by`` has, for each controller, the client that last registered it here, as logs name that client.
    """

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
        self.random = random
        self.authorizer = authorizer
        self.is_connected = is_connected
        self.raft = raft
        self.dial = dial
        self.ask = ask
        self.voter_change_epoch = -1
        self.data_plane_missed = False
        self.listeners: tuple[ListenerConfig, ...] = ()
        self.registered_by: dict[int, str] = {}
        self.committed = Image()
        self.pending = Image()
        self.is_active = False
        self.leader_id = NO_LEADER
        self.epoch = 0
        self.configured_voters: tuple[Voter, ...] = ()

    @property
    def facts(self) -> ReleaseFacts:
        """The APIs, features and error codes of this node's release."""
        return self.config.facts

    @cached_property
    def sessions(self) -> BrokerSessions:
        """The broker sessions."""
        return BrokerSessions(
            self.config.values["broker_session_timeout_ms"] / 1000,
            lambda broker: broker.broker_id in self.raft.broker_state.endpoints and self.is_own(broker),
            lambda broker: not self.is_own(broker) and (broker.is_copied or not self.raft.background_changes),
        )

    def is_own(self, broker: BrokerRegistration) -> bool:
        """Whether a mock registered this broker for one of its own nodes."""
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
        return self.config.node_id

    @property
    def leads(self) -> bool:
        """Whether this node leads. As in Kafka, ``leader_id`` still names a resigned leader until the next epoch."""
        return self.raft.leader_id == self.node_id

    @property
    def may_lead(self) -> bool:
        """Whether it is a voter, and a majority of the voters would acknowledge what it writes."""
        is_voter = self.node_id in self.voter_ids and self.raft.acknowledges(self.node_id)
        return is_voter and self.raft.has_majority(self.voter_ids)

    @property
    def now_ms(self) -> int:
        """The clock in ms since 1970."""
        return int(self.clock() * 1000)

    def permits(
        self, context: RequestContext, operation: int, resource: AclPattern | None = None, *, quietly: bool = False
    ) -> bool:
        """Whether the sender of the request may do the operation on that resource, or on the cluster if none is given.

        The committed ACLs decide. A denial is logged, unless ``quietly`` is set.
        """
        if self.authorizer is None:
            return True
        # Imported only here, because most nodes have no authorizer.
        from kafkaproto.constants import AclOperation
        from mockcontroller.metadata.acls import CLUSTER
        from mockcontroller.security.authorizer import Requester, format_pattern

        resource = CLUSTER if resource is None else resource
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
        """The error code and message for a write to an inactive node."""
        from kafkaproto.protocol.error_codes import ErrorCode

        if self.leader_id in (NO_LEADER, self.node_id):
            return ErrorCode.NOT_CONTROLLER, "no controller is active right now"
        return ErrorCode.NOT_CONTROLLER, f"the active controller appears to be node {self.leader_id}"

    def address_of(self, node_id: int, listener: str, host: str, port: int) -> tuple[str, int]:
        """The address to advertise for a node that has this host and port in the log.

        Copied addresses are redacted. Until such a node registers, the leader's address or this node's is used.
        """
        if host != LEFT_OUT_HOST:
            return host, port
        registration = self.committed.registrations.get(node_id)
        registered = None if registration is None else registration.endpoint(listener)
        if registered is not None and registered.host != LEFT_OUT_HOST:
            return registered.host, registered.port
        ours = self.raft.addresses
        return next(ours[candidate] for candidate in (node_id, self.leader_id, self.node_id) if candidate in ours)

    @property
    def leader_address(self) -> tuple[str, int] | None:
        """The leader's address, if known."""
        listener = self.config.listener_name
        if self.leader_id in self.raft.addresses:
            return self.raft.addresses[self.leader_id]
        leader = next((voter for voter in self.live_voters() if voter.voter_id == self.leader_id), None)
        found = (
            []
            if leader is None
            else [endpoint[1:] for endpoint in self.endpoints_of(leader) if endpoint[0] == listener]
        )
        return found[0] if found else None

    def endpoints_of(self, voter: Voter) -> list[tuple[str, str, int]]:
        """The listener, host and port of each advertised endpoint of a voter."""
        return [(name, *self.address_of(voter.voter_id, name, host, port)) for name, host, port in voter.endpoints]

    def live_voters(self) -> tuple[Voter, ...]:
        """The voters that raft acts on.

        At kraft.version 0 they are the configured ones. At 1 they are those of the latest VotersRecord in the log,
        committed or not. So a voter counts as soon as its addition is written, and no longer once its removal is
        written.
        """
        quorum = self.pending.quorum
        return quorum.recorded_voters if quorum.kraft_version > 0 else self.configured_voters

    @property
    def voter_ids(self) -> tuple[int, ...]:
        """The ids of these; before the log begins those that it will begin with."""
        return tuple(voter.voter_id for voter in self.live_voters()) or self.config.voters
