"""Tells when a real broker that is starting can serve clients."""

from __future__ import annotations

from collections.abc import Collection
from typing import TYPE_CHECKING

from mockcontroller.node.real_brokers.probe import has_applied

if TYPE_CHECKING:
    from kafkaproto.kraft.metadata.brokers import BrokerRegistration
    from mockcontroller.node.real_brokers.config import RealBrokerConfig
    from mockcontroller.node.real_brokers.host import BrokerHost


class BrokerReadiness:
    """Follows one start of a broker, and must be created before it. The brokers ``joining_ids`` start together."""

    def __init__(
        self, cluster: BrokerHost, config: RealBrokerConfig, node_id: int, joining_ids: Collection[int]
    ) -> None:
        self._cluster = cluster
        self._config = config
        self._node_id = node_id
        self._joining_ids = joining_ids
        self._start_offset = cluster.raft.high_watermark
        self._ready_offset: int | None = None

    def find_registration(self) -> BrokerRegistration | None:
        """Return the registration of the new process, once that is unfenced."""
        registration = self._cluster.state.committed.brokers.get(self._node_id)
        # A killed process stays unfenced until its session expires. An epoch is the offset of the registration.
        if registration is None or registration.fenced or registration.epoch < self._start_offset:
            return None
        return registration

    async def has_caught_up(self) -> bool:
        """Return whether the broker has applied metadata with all joining brokers, and without the simulated ones."""
        cluster = self._cluster
        image = cluster.state.committed
        registration = self.find_registration()
        unfenced_ids = {broker.broker_id for broker in image.brokers.values() if not broker.fenced}
        all_have_joined = unfenced_ids.issuperset(self._joining_ids)
        mock_brokers_have_left = unfenced_ids.isdisjoint(cluster.listeners)
        if registration is None or not (all_have_joined and mock_brokers_have_left):
            return False
        if self._ready_offset is None:
            self._ready_offset = image.end_offset - 1

        # The broker's last heartbeat may already report that offset. If not, the broker is asked directly.
        leader = cluster.nodes.get(cluster.active_id)
        if leader is not None:
            session = leader.controller.state.sessions.get_or_start(registration, cluster.raft.epoch)
            if session is not None and session.metadata_offset >= self._ready_offset:
                return True
        return await has_applied(self._config.client_properties, registration, self._ready_offset, image.topics)
