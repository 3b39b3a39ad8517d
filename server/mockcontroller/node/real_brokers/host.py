"""The interface by which real brokers use the mock cluster that runs them."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Protocol

from mockcontroller.faults.actions import Quorum

if TYPE_CHECKING:
    import trio

    from kafkaproto.protocol.addresses import Address
    from mockcontroller.exchange.requests import RequestContext
    from mockcontroller.faults.registry import FaultRegistry
    from mockcontroller.node.node import Node
    from mockcontroller.node.notifier import Notifier
    from mockcontroller.node.plan import Plan
    from mockcontroller.node.real_brokers.runner import BrokerRunner
    from mockcontroller.options.listener_config import ListenerConfig
    from mockcontroller.state.raft import Raft


class BrokerHost(Quorum, Protocol):
    """The members of ``Cluster`` that its real brokers need. That class describes them."""

    plan: Plan
    raft: Raft
    listeners: dict[int, tuple[ListenerConfig, ...]]

    @property
    def cluster_id(self) -> str: ...
    @property
    def nodes(self) -> Mapping[int, Node]: ...
    @property
    def real_brokers(self) -> Mapping[int, BrokerRunner]: ...
    @property
    def nursery(self) -> trio.Nursery: ...
    @property
    def changes(self) -> Notifier: ...
    @property
    def faults(self) -> FaultRegistry: ...
    def addresses(self) -> dict[int, Address]: ...
    def report_request(self, node_id: int, context: RequestContext) -> None: ...
