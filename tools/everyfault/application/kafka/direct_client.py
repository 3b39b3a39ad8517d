"""Sends the runner's own requests directly to the real brokers, bypassing their proxies."""

from __future__ import annotations

from collections.abc import Callable, Collection
from typing import TYPE_CHECKING, TypeVar

import trio

from kafkaproto.messages.base import Message
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.error_fields import errors_of
from kafkaproto.protocol.releases import release_of
from mockcontroller.exchange.error_summary import summarize_errors
from mockcontroller.node.errors import ClusterStateError
from mockcontroller.node.node_life import NodeStatus
from mockcontroller.node.peer_client import send_request
from mockcontroller.node.real_brokers.probe import find_address, has_applied

if TYPE_CHECKING:
    from kafkaproto.kraft.metadata.image import Image
    from kafkaproto.kraft.metadata.topics import Topic
    from mockcontroller.node.cluster import Cluster

M = TypeVar("M", bound=Message)

TIMEOUT_S = 60.0
POLL_S = 0.02
_RETRIABLE_CODES = frozenset(code for code in ErrorCode if code.retriable)


class DirectClient:
    """The runner's Kafka client, which connects to the inter-broker listeners and so bypasses the proxies.

    A method raises TimeoutError if it takes longer than `TIMEOUT_S`, and `ClusterStateError` if a broker is down or
    returns an error that is not retriable.
    """

    def __init__(self, cluster: Cluster) -> None:
        assert cluster.plan.real_brokers is not None
        self.cluster = cluster
        self.broker_release = release_of(cluster.plan.real_brokers.version)
        self._settings = cluster.plan.real_brokers.client_properties

    @property
    def image(self) -> Image:
        """The controller's committed metadata."""
        return self.cluster.state.committed

    def get_topic(self, name: str) -> Topic:
        """Return the topic with this name, or raise `ClusterStateError` if it does not exist."""
        topic = self.image.topics.find(name)
        if topic is None:
            raise ClusterStateError(f"the application has deleted the topic {name}")
        return topic

    def find_topics(self, names: Collection[str]) -> list[Topic]:
        """Return the existing topics among these names. The application may have deleted some."""
        topics = map(self.image.topics.find, sorted(names))
        return [topic for topic in topics if topic is not None]

    def find_leader(self, name: str, index: int) -> int:
        """Return the current leader of a partition."""
        return self.get_topic(name).partitions[index].leader

    async def request(
        self,
        broker: int | Callable[[], int],
        request: Message,
        response_class: type[M],
        accept: Collection[int] = (),
        *,
        version: int | None = None,
    ) -> M:
        """Send a request, and retry until the response has no error codes other than those in ``accept``.

        ``broker`` is a broker id, or a function that returns the id before each try. The default ``version`` is the
        highest common one. Raises `ClusterStateError` for an error that is not retriable.
        """
        api = request.NAME.removesuffix("Request")
        outcome = "no response"
        with trio.move_on_after(TIMEOUT_S):
            while True:
                broker_id = broker if isinstance(broker, int) else broker()
                response = await self._send(broker_id, request, response_class, version)
                if response is not None:
                    codes = set(errors_of(response)) - {ErrorCode.NONE, *accept}
                    if not codes:
                        return response
                    outcome = summarize_errors(response)
                    if not codes <= _RETRIABLE_CODES:
                        raise ClusterStateError(f"a broker rejected every-fault's own {api} request with {outcome}")
                await trio.sleep(POLL_S)
        raise TimeoutError(f"every-fault's own {api} request still gets {outcome} after {TIMEOUT_S:g} s")

    def check_brokers(self) -> None:
        """Raise `ClusterStateError` if a broker is down, since no wait would bring it back."""
        for runner in self.cluster.real_brokers.values():
            if runner.status is NodeStatus.DOWN:
                raise ClusterStateError(runner.process.describe_failure("has exited; from its log"))

    async def wait_for_metadata(self) -> None:
        """Return once every broker has applied the committed metadata, and serves the partitions that it leads."""
        offset = self.image.end_offset - 1
        for broker_id in self.cluster.real_brokers:
            deadline = trio.current_time() + TIMEOUT_S
            while not await has_applied(self._settings, self.image.brokers[broker_id], offset, self.image.topics):
                if trio.current_time() > deadline:
                    raise TimeoutError(f"broker {broker_id} has not applied the metadata after {TIMEOUT_S:g} s")
                await trio.sleep(POLL_S)

    async def _send(self, broker_id: int, request: Message, response_class: type[M], version: int | None) -> M | None:
        self.check_brokers()
        registration = self.image.brokers.get(broker_id)
        if registration is None:
            return None
        host, port = find_address(registration)
        return await send_request(self._settings, host, port, TIMEOUT_S, request, response_class, version=version)
