"""A request that arrived, as tests see it."""

from __future__ import annotations

import time
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

from mockcontroller.exchange.requests import FaultyResponse

if TYPE_CHECKING:
    from kafkaproto.messages.base import Message
    from kafkaproto.protocol.frames import Request
    from mockcontroller.exchange.requests import Client, Reply
    from mockcontroller.options.listener_config import ListenerKind


class Completion:
    """When a request arrived, and how it ended. The response itself is not kept.

    ``time`` is in seconds since 1970, and ``duration`` in seconds, or ``None`` while the request is pending.
    ``outcome`` is that of `Reply`, or ``None`` without a complete response.
    """

    __slots__ = ("_started", "duration", "outcome", "time")

    def __init__(self) -> None:
        self.time, self._started = time.time(), time.perf_counter()
        self.duration: float | None = None
        self.outcome: str | None = None

    def finish(self, reply: Reply | None) -> None:
        """Record the response. A successful Envelope has the outcome of the request inside it."""
        self.duration = time.perf_counter() - self._started
        if reply is not None and not (isinstance(reply, FaultyResponse) and reply.reason):
            self.outcome = reply.outcome
            if reply.forwarded is not None and self.outcome == "NONE":
                self.outcome = reply.forwarded[1].outcome


@dataclass(frozen=True, slots=True)
class ReceivedRequest:
    """A received request, whether or not it got a response.

    ``body`` is the typed message. ``client_id`` is None where the client sent null. ``peer`` is the client's address,
    as ``127.0.0.1:40123``: equal for the requests of one connection. ``node_id`` is the receiving node, at its
    ``listener`` for controllers or for brokers.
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

    @classmethod
    def of(
        cls, request: Request, client: Client, node_id: int, completion: Completion | None = None
    ) -> ReceivedRequest:
        """That request, which the client sent to that node."""
        key, version, client_id = request.api_key, request.api_version, request.client_id
        return cls(
            key, version, client_id, request.body, client.peer, client.principal, node_id, client.kind, completion
        )

    @property
    def api(self) -> str:
        """Kafka's name of the API, such as ``DescribeCluster``."""
        return self.body.NAME.removesuffix("Request")

    @property
    def json(self) -> dict[str, Any]:
        """The body in Kafka's JSON form; empty for a version that no release has, since it can't be read."""
        from kafkaproto import to_json

        return to_json(self.body, self.api_version) if self.api_version in self.body.schema().valid_versions else {}
