"""Connects the fault registry of a cluster to its nodes."""

from __future__ import annotations

import logging
from collections import ChainMap
from functools import cached_property
from typing import TYPE_CHECKING, Any

from kafkaproto.common.uuids import uuid_from_text
from mockcontroller.faults.fault import Fault
from mockcontroller.faults.registry import FaultRegistry

if TYPE_CHECKING:
    from mockcontroller.faults.forwarding import ForwardingInjector
    from mockcontroller.node.base_cluster import BaseCluster
    from mockcontroller.node.cluster import Cluster

logger = logging.getLogger("mockcontroller.faults")


class ClusterFaults:
    """Keeps and validates the faults of one cluster."""

    def __init__(self, cluster: BaseCluster) -> None:
        self._cluster = cluster
        real_brokers = cluster.plan.real_brokers
        real_broker_ids = () if real_brokers is None else real_brokers.node_ids
        # This view follows the nodes that are added and deleted.
        node_ids = ChainMap[int, Any](dict.fromkeys(real_broker_ids), cluster.listeners)
        self.registry = FaultRegistry(
            node_ids, changed=self.route_requests, hit=cluster.changes.notify, prepare=self._prepare
        )

    def restore_initial_faults(self) -> None:
        """Replace the active faults with those of ``--fault``."""
        self.registry.clear()
        for parameters in self._cluster.plan.faults:
            self.registry.add(Fault(parameters))

    def route_requests(self) -> None:
        """React to a change of the faults. A proxy looks them up at each request, and needs nothing."""

    def take_failed(self) -> list[str]:
        """Describe the required faults that failed since the last call, each with the reason."""
        return [f"{fault} ({fault.failure})" for fault in self.registry.take_failed()]

    def take_untriggered(self) -> list[str]:
        """Remove the required faults that never triggered, and describe each with its warning, if it has one."""
        descriptions = []
        for fault in self.registry.take_unmet():
            if fault.warning is None:
                descriptions.append(str(fault))
            else:
                descriptions.append(f"{fault} ({fault.warning})")
        return descriptions

    def _prepare(self, fault: Fault) -> None:
        """Validate a new fault against the cluster, and give it access to the metadata that it needs."""
        cluster = self._cluster
        cluster.plan.check_fault(fault.parameters)
        fault.warning = cluster.plan.describe_fault_reach().find_warning(fault.parameters)
        if fault.warning is not None:
            logger.warning("the fault %s may not reach its requests: %s", fault, fault.warning)
        fault.find_topic = lambda topic_id: cluster.committed.topics.get(uuid_from_text(topic_id))


class MockFaults(ClusterFaults):
    """Routes the requests of mock nodes through an injector while there are any faults."""

    _cluster: Cluster

    def route_requests(self) -> None:
        """Route each node's requests through an injector if there are faults, and directly to its handler if not."""
        cluster = self._cluster
        hits_forwarding = self.registry.hits_forwarding
        cluster.raft.broker_state.intercept_forwarding = self._forwarding_injector.answer if hits_forwarding else None
        for node in cluster.nodes.values():
            if not self.registry:
                node.server.set_request_handler(node.handler.answer)
                continue
            # Imported late, so that a cluster without active faults never loads the injector.
            from mockcontroller.faults.injector import FaultInjector

            injector = FaultInjector(
                node.handler,
                self.registry,
                cluster,
                envelope_reader=node.controller,
                proxied_ids=cluster.plan.proxied_ids,
            )
            node.server.set_request_handler(injector.answer)

    @cached_property
    def _forwarding_injector(self) -> ForwardingInjector:
        from mockcontroller.faults.forwarding import ForwardingInjector

        return ForwardingInjector(self.registry, self._cluster)

    def _prepare(self, fault: Fault) -> None:
        super()._prepare(fault)
        cluster = self._cluster
        # Before the nodes run there is no metadata to freeze. The fault then takes it at its first request.
        if fault["lag"] and cluster.raft.members:
            fault.image = cluster.state.committed.clone()
