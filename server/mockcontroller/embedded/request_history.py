"""The request history of a mock."""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING

from kafkaproto.errors import KafkaProtoError
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.frames import with_length
from mockcontroller.exchange.received import Completion, ReceivedRequest
from mockcontroller.exchange.requests import POLLING_APIS

if TYPE_CHECKING:
    from kafkaproto.messages.base import Message
    from mockcontroller.exchange.requests import RequestContext
    from mockcontroller.state.node import NodeState


class ReceivedRequests(list[ReceivedRequest]):
    """The requests that one node received, or all. It leaves out the polling of nodes unless ``with_polling`` is set.

    A forwarded request follows the Envelope that carried it.
    """

    with_polling = False
    with_completions = False
    """Whether requests get a `Completion`. Only one history of a cluster may have this set."""

    limit = 0
    """The most requests that are kept, or 0 for all."""
    evicted = 0
    """How many were dropped because of the limit, which is also the offset of the oldest one."""
    records_since = 0
    """The offset of the first record since the history was cleared."""

    def note(self, context: RequestContext, node: NodeState) -> None:
        """Add a request that the node gets now."""
        request, client = context.request, context.client
        completion = None
        if self.with_completions:
            completion = Completion()
            context.on_response = completion.finish
        if self.with_polling or not _is_polling(request.body, node):
            self.append(ReceivedRequest.of(request, client, node.node_id, completion))
        if request.api_key == ApiKey.ENVELOPE:
            # The inner request may be malformed, which the response reports.
            with suppress(KafkaProtoError):
                inner = node.schema_set.decode_request(with_length(request.body.request_data))  # type: ignore[attr-defined]
                self.append(ReceivedRequest.of(inner, client, node.node_id, completion))
        if 0 < self.limit < len(self):
            self.evicted += len(self) - self.limit
            del self[: -self.limit]

    def first(self, api_key: int) -> ReceivedRequest | None:
        """The first request of that API, if there is one."""
        return next((request for request in list(self) if request.api_key == api_key), None)

    def forget(self, end_offset: int) -> None:
        """Clear the history at that log end offset."""
        self.clear()
        self.evicted = 0
        self.records_since = end_offset


def _is_polling(body: Message, node: NodeState) -> bool:
    """Whether it is a fetch, or a heartbeat that changes nothing."""
    if body.NAME != "BrokerHeartbeatRequest":
        return body.schema().api_key in POLLING_APIS
    broker = node.pending.brokers.get(body.broker_id)  # type: ignore[attr-defined]
    wants_change = body.want_fence or body.want_shut_down  # type: ignore[attr-defined]
    return broker is not None and not broker.fenced and not wants_change
