"""The state of a cluster's simulated brokers that is not in the metadata log."""

from __future__ import annotations

import uuid
from collections.abc import Awaitable, Callable, Container
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from kafkaproto.kraft.metadata.registrations import Endpoint
    from kafkaproto.protocol.releases import ReleaseFacts
    from mockcontroller.exchange.requests import Reply, RequestContext
    from mockcontroller.state.member import Member
    from mockcontroller.state.node import NodeState

CommittedOffset = tuple[int, int, str]
"""An offset that a group committed, its leader epoch, and its metadata."""

GroupOffsets = dict[uuid.UUID, dict[int, CommittedOffset]]
"""The committed offsets of one group, by topic id and partition."""

VOLUME_BYTES = 2**40
"""The size of each simulated volume."""


class LogDirectory(NamedTuple):
    """The only log directory of a simulated broker. By default, its id is the broker's incarnation id."""

    directory_id: uuid.UUID | None = None
    free_bytes: int = VOLUME_BYTES


class BrokerState:
    """The broker roles of the local nodes, and the group offsets that they share. All nodes have the same object."""

    def __init__(self) -> None:
        self.endpoints: dict[int, tuple[Endpoint, ...]] = {}
        """The advertised endpoints of each running node that has the broker role."""
        self.broker_only_ids: set[int] = set()
        """The nodes that last started without the controller role."""
        self.stopping_ids: set[int] = set()
        """The brokers in a controlled shutdown, which are not unfenced again."""
        self.racks: dict[int, str | None] = {}
        """The ``broker.rack`` of each broker."""
        self.releases: dict[int, ReleaseFacts] = {}
        """The release of each broker. A broker without an entry has the leader's release."""
        self.start_offsets: dict[int, int] = {}
        """The end of the log at each broker's last start. A registration with a lower epoch is an earlier process's."""
        self.directories: dict[int, LogDirectory] = {}
        """The log directories that differ from the default."""
        self.lagging: set[int] = set()
        """The brokers whose replicas do not catch up, so that they join no ISR."""
        self.is_replaced = False
        """Whether real brokers have taken over for good, so that no node stands in while all of them are down."""
        self.group_offsets: dict[str, GroupOffsets] = {}
        """The committed offsets by group id."""
        self.on_missing_internal_topic: Callable[[int, str], None] = lambda key_type, key: None
        """Called when a client looks for a coordinator whose topic does not exist."""
        self.intercept_forwarding: Callable[[NodeState, Member, RequestContext], Awaitable[Reply]] | None = None
        """While a fault can hit forwarded requests, this handles each attempt of a broker at a local leader."""

    def get_directory(self, node_id: int) -> LogDirectory:
        """Return a broker's log directory."""
        return self.directories.get(node_id, LogDirectory())

    def add(
        self, node_id: int, endpoints: tuple[Endpoint, ...], *, rack: str | None, release: ReleaseFacts, offset: int
    ) -> None:
        """Record a node that starts with the broker role while the log ends at this offset."""
        self.start_offsets[node_id] = offset
        self.endpoints[node_id] = endpoints
        self.racks[node_id] = rack
        self.releases[node_id] = release

    def fork(self, topic_ids: Container[uuid.UUID], down_ids: Container[int]) -> BrokerState:
        """Return the state for a forked cluster, which has these topics, and in which these nodes do not run."""
        forked = BrokerState()
        forked.endpoints = {node_id: each for node_id, each in self.endpoints.items() if node_id not in down_ids}
        forked.broker_only_ids = set(self.broker_only_ids)
        forked.racks = dict(self.racks)
        forked.releases = dict(self.releases)
        forked.start_offsets = dict(self.start_offsets)
        forked.directories = dict(self.directories)
        for group_id, offsets_by_topic in self.group_offsets.items():
            forked.group_offsets[group_id] = {
                topic_id: offsets.copy() for topic_id, offsets in offsets_by_topic.items() if topic_id in topic_ids
            }
        return forked
