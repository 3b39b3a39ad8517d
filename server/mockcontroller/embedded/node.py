"""Handles for one embedded node: its requests, registrations and commits."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import TYPE_CHECKING

from mockcontroller.embedded.broker_control import _AsyncBrokerControl, _SyncBrokerControl
from mockcontroller.embedded.handle import _Handle

if TYPE_CHECKING:
    from pathlib import Path

    from kafkaproto.kraft.metadata.image import Image
    from kafkaproto.messages import RegisterControllerRecord
    from kafkaproto.messages.base import Message
    from kafkaproto.protocol.addresses import Address
    from mockcontroller.embedded.portal import Portal
    from mockcontroller.embedded.request_history import ReceivedRequests
    from mockcontroller.node.base_cluster import BaseCluster
    from mockcontroller.state.committer import HeldCommitter


def bootstrap_server_of(addresses: Iterable[Address]) -> str:
    """Format addresses as ``bootstrap.servers``. Raises LookupError if there are none."""
    bootstrap_servers = ",".join(map(str, addresses))
    if not bootstrap_servers:
        raise LookupError('the mock has no broker listener; start it with broker_listen="127.0.0.1:0" or a broker role')
    return bootstrap_servers


def list_registrations(image: Image) -> Mapping[int, RegisterControllerRecord]:
    """Return the records of an image's controller registrations."""
    return {node_id: registration.record() for node_id, registration in image.registrations.items()}


def list_records(cluster: BaseCluster, image: Image) -> list[Message]:
    """Return the records of the cluster's log that an image has."""
    batches = [batch for batch in cluster.list_batches(0) if batch.end_offset <= image.end_offset]
    return [record.message for batch in batches for record in batch.records]


class MockNode(_Handle):
    """A running mock controller. The code that started it may call its methods at any time."""

    def __init__(self, cluster: BaseCluster, node_id: int, received: ReceivedRequests, in_its_run: Portal) -> None:
        """Create the handle of a running node. ``in_its_run`` calls a function in the node's trio run."""
        super().__init__(cluster, in_its_run, node_id if cluster.plan.several else None)
        self._store = cluster.plan.store
        self._config = cluster.plan.get_node(node_id)
        self._node = None if self.real_nodes else self.cluster.nodes[node_id]
        self._first_address = cluster.addresses(kind=None)[node_id]
        self._received = received

    def __repr__(self) -> str:
        return f"<{type(self).__name__} {self.node_id} of cluster {self.cluster_id} at {self._first_address}>"

    @property
    def _address(self) -> Address:
        if "controller" not in self.roles:
            raise LookupError(
                f"node {self.node_id} has only the broker role, so it has no controller listener; use bootstrap_server"
            )
        return self._first_address

    @property
    def roles(self) -> frozenset[str]:
        """The node's ``process.roles``: ``controller``, ``broker`` or both."""
        return self._config.roles

    @property
    def bootstrap(self) -> str:
        """The controller listener's address, such as ``127.0.0.1:40123``, for ``--bootstrap-controller``.

        Raises LookupError for a node without the controller role, as `host` and `port` do.
        """
        return str(self._address)

    @property
    def bootstrap_server(self) -> str:
        """The brokers' addresses, for ``--bootstrap-server`` and ``bootstrap.servers``.

        These are the ``real_brokers``, or else the node's own broker listener. Raises LookupError without either.
        """
        addresses = self._cluster.list_bootstrap_servers(self.node_id)
        if not addresses and self._config.values["roles"] is not None and "broker" not in self.roles:
            raise LookupError(f"node {self.node_id} has only the controller role, so it has no broker listener")
        return bootstrap_server_of(addresses)

    @property
    def host(self) -> str:
        """The host of `bootstrap`, an IPv6 address without brackets."""
        return self._address.host

    @property
    def port(self) -> int:
        """The TCP port of `bootstrap`."""
        return self._address.port

    @property
    def cluster_id(self) -> str:
        """The id of the cluster: 22 characters of URL-safe base64, unless an option gave another text."""
        return self._cluster.cluster_id

    @property
    def node_id(self) -> int:
        """The id of the simulated node."""
        return self._config.node_id

    @property
    def received(self) -> ReceivedRequests:
        """The live list of the requests since the start or the last `clear`, in order of arrival.

        The fetches and heartbeats of real nodes are omitted unless ``received.with_polling`` is set.
        """
        return self._received

    @property
    def registrations(self) -> Mapping[int, RegisterControllerRecord]:
        """The records of the committed controller registrations, by id in ascending order."""
        return self._portal(lambda: list_registrations(self._find_image()))

    @property
    def records(self) -> list[Message]:
        """Every committed record of the metadata log, in order. Control records are among them."""
        return self._portal(lambda: list_records(self._cluster, self._find_image()))

    def _find_image(self) -> Image:
        """Return the node's committed metadata. A real node's is not visible, so that of its quorum stands for it."""
        if self._node is None:
            return self._cluster.committed
        # A restart replaces the node.
        self._node = self.cluster.nodes.get(self.node_id, self._node)
        return self._node.controller.state.committed

    def clear(self) -> None:
        """Forget the requests received. The cluster's state stays. For a fresh state, start a new mock."""
        self._received.reset(self._cluster.high_watermark)

    def hold_commits(self) -> None:
        """Stop committing. Writes then wait, and so do their responses."""
        self._portal(self._committer.hold)

    def release_commits(self) -> None:
        """Commit the waiting writes, and stop holding later ones."""
        self._portal(self._committer.release)

    def fail_commits(self) -> None:
        """Fail the waiting commit, or the next one if none is waiting.

        Uncommitted writes are rolled back and get NOT_CONTROLLER (41). Later ones commit at once.
        """
        self._portal(self._committer.fail)

    @property
    def _committer(self) -> HeldCommitter:
        return self._portal(lambda: self._cluster.committer_of(self.node_id))

    def snapshot(self) -> Path | None:
        """Write a snapshot of the committed state into the ``data_dir``, and return its path.

        Returns ``None`` without a ``data_dir``, or if nothing was committed since the last snapshot.
        """
        store = self._store
        return None if store is None else self._portal(store.snapshot)


class MockController(MockNode, _SyncBrokerControl):
    """A mock controller in a thread of its own."""


class AsyncMockController(MockNode, _AsyncBrokerControl):
    """A mock controller in the trio run that uses it."""
