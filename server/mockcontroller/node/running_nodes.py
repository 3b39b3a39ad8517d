"""The nodes of a cluster that have a task, and the committers that outlive their restarts."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from functools import partial
from typing import TYPE_CHECKING

from mockcontroller.node.node import Node, Security, endpoint_of

if TYPE_CHECKING:
    from mockcontroller.exchange.requests import RequestContext
    from mockcontroller.listener.server import OpenListener
    from mockcontroller.node.plan import Plan
    from mockcontroller.options.node import NodeConfig
    from mockcontroller.state.committer import Committer, HeldCommitter
    from mockcontroller.state.raft import Raft


class RunningNodes:
    """Builds the nodes of one cluster, and keeps them until their tasks have ended.

    ``on_request`` receives the node's id and each request. ``on_hold`` is called when a commit is held.
    """

    def __init__(
        self, plan: Plan, *, on_request: Callable[[int, RequestContext], None] | None, on_hold: Callable[[], None]
    ) -> None:
        self._plan = plan
        self._on_request = on_request
        self._on_hold = on_hold
        self._nodes: dict[int, Node] = {}
        self._committers: dict[int, HeldCommitter] = {}
        self._start_count = 0
        self._fallback: Node | None = None
        """What `latest` was when the last node ended."""

    @property
    def by_id(self) -> Mapping[int, Node]:
        """A copy of the running nodes by id, in the order of their starts."""
        return dict(self._nodes)

    @property
    def latest(self) -> Node:
        """The last started node among those with the most committed records. If none runs, it has ended."""
        nodes = [*reversed(self._nodes.values())]
        if self._fallback is not None:
            nodes.append(self._fallback)
        assert nodes, "start the cluster first"
        # After a reset, the fallback belongs to the former quorum.
        raft = nodes[0].controller.state.raft
        current_nodes = (node for node in nodes if node.controller.state.raft is raft)
        return max(current_nodes, key=lambda node: node.controller.state.committed.end_offset)

    def get_committer(self, node_id: int) -> HeldCommitter:
        """Return the committer that can hold or fail a node's commits.

        It is created on first use, since commits are cheaper without one.
        """
        if node_id not in self._committers:
            from mockcontroller.state.committer import HeldCommitter

            committer = HeldCommitter(holding=False, on_hold=self._on_hold)
            self._committers[node_id] = committer
            if node_id in self._nodes:
                self._nodes[node_id].controller.commit_by(self._add_disk_flush(committer) or committer)
        return self._committers[node_id]

    def is_held(self, node_id: int) -> bool:
        """Return whether a commit of this node waits for its release."""
        return node_id in self._committers and self._committers[node_id].has_held_commit

    def add(self, config: NodeConfig, listeners: Sequence[OpenListener], security: Security, raft: Raft) -> Node:
        """Build a node that is about to start as a member of ``raft``."""
        if config.cluster_id is None and self._start_count:
            # The first node has drawn the cluster id.
            config = config._replace(cluster_id=self.latest.cluster_id)
        self._start_count += 1

        endpoints = tuple(endpoint_of(listener.config) for listener in listeners if listener.config.kind == "broker")
        if endpoints and config.node_id not in raft.resuming:
            rack = config.values["broker_rack"]
            offset = raft.log.end_offset
            raft.broker_state.add(config.node_id, endpoints, rack=rack, release=config.facts, offset=offset)

        node = self._nodes[config.node_id] = self._build_node(config, security, raft)
        return node

    def remove(self, node_id: int) -> None:
        """Forget a node whose task has ended."""
        self._fallback = self.latest
        del self._nodes[node_id]

    def rewind_seed(self) -> None:
        """Give the next nodes of a seeded cluster the random values that the first nodes had."""
        if self._plan.seed is not None:
            self._start_count = 0

    def _build_node(self, config: NodeConfig, security: Security, raft: Raft) -> Node:
        seed = None
        if self._plan.seed is not None:
            # Each start has its own random values, which are the same in each run with this seed.
            seed = f"{self._plan.id_seed}/{self._start_count}"
        on_request = None
        if self._on_request is not None:
            on_request = partial(self._on_request, config.node_id)
        return Node(
            config,
            limits=self._plan.limits,
            seed=seed,
            committer=self._add_disk_flush(self._committers.get(config.node_id)),
            on_request=on_request,
            raft=raft,
            security=security,
        )

    def _add_disk_flush(self, committer: Committer | None) -> Committer | None:
        """Wrap a committer so that records commit only after they are flushed, if the log is on disk."""
        if self._plan.store is None:
            return committer
        return self._plan.store.committer(committer)
