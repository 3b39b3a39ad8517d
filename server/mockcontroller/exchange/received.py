"""The entries of the request history, which tests inspect."""

from __future__ import annotations

import time
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

from kafkaproto.messages import RequestHeader
from mockcontroller.exchange.requests import FaultyResponse

if TYPE_CHECKING:
    from kafkaproto.messages.base import Message
    from kafkaproto.protocol.frames import Request
    from mockcontroller.exchange.requests import Client, Reply
    from mockcontroller.options.listener_config import ListenerKind


class Completion:
    """Records when a request arrived and how it ended. The response itself is not kept.

    * ``time`` is the time of arrival, in seconds since 1970.
    * ``duration`` is in seconds, or ``None`` while the request is pending.
    * ``outcome`` is `Reply.outcome`, or ``None`` if no complete response was sent.
    * ``fault`` is the text of the fault that has hit the request, if one has.
    """

    __slots__ = ("_started", "duration", "fault", "outcome", "time")

    def __init__(self) -> None:
        self.time = time.time()
        self._started = time.perf_counter()
        self.duration: float | None = None
        self.outcome: str | None = None
        self.fault: str | None = None

    def record_fault(self, text: str) -> None:
        """Record that a fault has hit the request."""
        self.fault = text

    def finish(self, reply: Reply | None) -> None:
        """Record the end of the request. ``reply`` is ``None`` if the connection ended without a response."""
        self.duration = time.perf_counter() - self._started
        if reply is None:
            return
        if isinstance(reply, FaultyResponse) and reply.reason:
            # A response that closes the connection does not count as complete.
            return

        self.outcome = reply.outcome
        if reply.forwarded is not None and self.outcome == "NONE":
            # A successful Envelope has the outcome of the request inside it.
            _, inner_reply = reply.forwarded
            self.outcome = inner_reply.outcome


@dataclass(frozen=True, slots=True)
class ReceivedRequest:
    """A received request, whether or not it got a response.

    * ``body`` is the typed message, and ``header`` has each field that the definition of RequestHeader has.
    * ``client_id`` is ``None`` if the client sent null.
    * ``peer`` is the client's address, such as ``127.0.0.1:40123``. It is equal for all requests of a connection.
    * ``node_id`` is the receiving node, and ``listener`` the kind of listener at which the request arrived.
    """

    api_key: int
    api_version: int
    client_id: str | None
    body: Message
    peer: str
    principal: str
    node_id: int
    listener: ListenerKind = "controller"
    completion: Completion | None = field(default=None, compare=False, repr=False)
    header: RequestHeader = field(default_factory=RequestHeader, compare=False, repr=False)

    @classmethod
    def of(
        cls, request: Request, client: Client, node_id: int, completion: Completion | None = None
    ) -> ReceivedRequest:
        """Create the history entry for a request that ``client`` sent to node ``node_id``."""
        return cls(
            request.api_key,
            request.api_version,
            request.client_id,
            request.body,
            client.peer,
            client.principal,
            node_id,
            client.kind,
            completion,
            request.header,
        )

    @property
    def api(self) -> str:
        """Kafka's name of the API, such as ``DescribeCluster``."""
        return self.body.NAME.removesuffix("Request")

    @property
    def json(self) -> dict[str, Any]:
        """The body in Kafka's JSON form. It is empty for a version that no release has, which cannot be decoded."""
        from kafkaproto import to_json

        if self.api_version not in self.body.schema().valid_versions:
            return {}
        return to_json(self.body, self.api_version)
