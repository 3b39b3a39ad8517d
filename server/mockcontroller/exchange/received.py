"""A request that arrived, as tests see it."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from kafkaproto.messages.base import Message
    from kafkaproto.protocol.frames import Request
    from mockcontroller.exchange.requests import Client
    from mockcontroller.options.listener_config import ListenerKind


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

    @classmethod
    def of(cls, request: Request, client: Client, node_id: int) -> ReceivedRequest:
        """That request, which the client sent to that node."""
        key, version, client_id = request.api_key, request.api_version, request.client_id
        return cls(key, version, client_id, request.body, client.peer, client.principal, node_id, client.kind)

    @property
    def api(self) -> str:
        """Kafka's name of the API, such as ``DescribeCluster``."""
        return self.body.NAME.removesuffix("Request")

    @property
    def json(self) -> dict[str, Any]:
        """The body in Kafka's JSON form; empty for a version that no release has, since it can't be read."""
        from kafkaproto import to_json

        return to_json(self.body, self.api_version) if self.api_version in self.body.schema().valid_versions else {}
