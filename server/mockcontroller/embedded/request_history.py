"""The request history of a mock."""

from __future__ import annotations

from collections.abc import Callable, Collection
from dataclasses import replace
from typing import TYPE_CHECKING, cast

from kafkaproto.errors import KafkaProtoError
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.frames import Request, with_length
from mockcontroller.embedded.retained_records import RetainedRecords
from mockcontroller.embedded.searches import RequestSearch
from mockcontroller.exchange.received import Completion, ReceivedRequest
from mockcontroller.exchange.requests import POLLING_APIS, Client, Reply, RequestContext
from mockcontroller.faults.routes import is_broker_client_id

if TYPE_CHECKING:
    from kafkaproto.messages import BrokerHeartbeatRequest, EnvelopeRequest
    from kafkaproto.messages.base import Message
    from mockcontroller.state.node import NodeState

_REPLICATION_APIS = (ApiKey.FETCH, ApiKey.FETCH_SNAPSHOT)


class ReceivedRequests(list[ReceivedRequest]):
    """The requests that a node or a whole cluster received, in order of arrival.

    A forwarded request follows the Envelope that carried it, unless the history has it from a proxy already.
    """

    with_polling = False
    """Whether the routine fetches and heartbeats of other nodes are recorded too."""
    with_completions = False
    """Whether requests get a `Completion`. Only one history of a cluster may have this set."""

    limit = 0
    """The most requests that are kept, or 0 for all."""
    evicted = 0
    """The number of requests dropped because of the limit, which is also the offset of the oldest remaining one."""
    records_since = 0
    """The metadata log's end offset when the history was last cleared."""
    proxied_ids: Collection[int] = ()
    """The brokers whose proxies report to this history."""
    proxy_observer: Callable[[RequestContext], Callable[[Reply | None], None]] | None = None
    """With completions, this gets each request at a proxy, and returns the function that gets its response."""
    _retained_records: RetainedRecords | None = None

    def record(self, context: RequestContext, node: NodeState) -> None:
        """Record a request that the node has just received."""
        request = context.request
        completion = self._attach_completion(context)
        if self.with_polling or not _is_polling(request.body, node):
            self._add(request, context.client, node.node_id, completion)
        # A request that a proxied broker forwards has already been recorded at that broker's proxy.
        if request.api_key == ApiKey.ENVELOPE and not is_broker_client_id(request.client_id, self.proxied_ids):
            forwarded = _read_forwarded(context, node)
            if forwarded is not None:
                self._add(forwarded.request, forwarded.client, node.node_id, completion)

    def record_proxied(self, context: RequestContext, broker_id: int) -> None:
        """Record a request that a proxy has just received. At a broker, a Fetch is a consumer's, and is kept."""
        completion = self._attach_completion(context)
        is_polling = context.client.kind == "controller" and context.request.api_key in _REPLICATION_APIS
        if self.with_polling or not is_polling:
            self._add(context.request, context.client, broker_id, completion)

    def _attach_completion(self, context: RequestContext) -> Completion | None:
        """Make the request's response finish a new `Completion`, if this history keeps completions."""
        if not self.with_completions:
            return None
        completion = Completion()
        context.on_response = completion.finish
        context.on_fault = completion.record_fault
        if context.client.proxied and self.proxy_observer is not None:
            observe_response = self.proxy_observer(context)

            def finish(reply: Reply | None) -> None:
                completion.finish(reply)
                observe_response(reply)

            context.on_response = finish
        return completion

    def _add(self, request: Request, client: Client, node_id: int, completion: Completion | None) -> None:
        """Append a request, and evict the oldest ones beyond the limit."""
        if request.api_key == ApiKey.PRODUCE:
            self._retained_records = self._retained_records or RetainedRecords()
            request = replace(request, body=self._retained_records.retain(request.body))
        self.append(ReceivedRequest.of(request, client, node_id, completion))
        if 0 < self.limit < len(self):
            self.evicted += len(self) - self.limit
            del self[: -self.limit]

    def first(self, api_key: int) -> ReceivedRequest | None:
        """Return the first request of that API, if there is one."""
        return RequestSearch(self, api_key).find()

    def reset(self, end_offset: int) -> None:
        """Clear the history at that log end offset."""
        self.clear()
        self.evicted = 0
        self._retained_records = None
        self.records_since = end_offset


def _read_forwarded(context: RequestContext, node: NodeState) -> RequestContext | None:
    """Return the request inside an Envelope, or ``None`` if it cannot be decoded.

    If the node rejects the Envelope, its principal is not trusted, and the request is attributed to the sender.
    """
    # Imported lazily, since most mocks get no Envelope.
    from mockcontroller.handlers.envelope import find_forwarded

    forwarded = find_forwarded(node, context)
    if forwarded is not None:
        return forwarded.context
    envelope = cast("EnvelopeRequest", context.request.body)
    frame = with_length(envelope.request_data)
    try:
        return RequestContext(node.schema_set.decode_request(frame), context.client)
    except KafkaProtoError:
        return None


def _is_polling(body: Message, node: NodeState) -> bool:
    """Return whether the request is a fetch, or a heartbeat that changes nothing."""
    if body.NAME != "BrokerHeartbeatRequest":
        return body.schema().api_key in POLLING_APIS
    heartbeat = cast("BrokerHeartbeatRequest", body)
    broker = node.pending.brokers.get(heartbeat.broker_id)
    wants_change = heartbeat.want_fence or heartbeat.want_shut_down
    return broker is not None and not broker.fenced and not wants_change
