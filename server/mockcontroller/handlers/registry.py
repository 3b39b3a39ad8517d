"""The registry of request handlers, and a guide to writing a handler.

Each module in this package handles one API, and is named after its ``ApiKey`` in lower case. The API's first request
imports it, and a decorator registers the handler. This is ``unregister_broker.py``, shortened::

    @writes(ApiKey.UNREGISTER_BROKER, operation=AclOperation.ALTER)
    def unregister_broker(node: NodeState, context: RequestContext) -> ControllerResult:
        request = context.request.body
        assert isinstance(request, UnregisterBrokerRequest)
        broker = node.pending.brokers.get(request.broker_id)
        if broker is None:
            return ControllerResult.reject(UnregisterBrokerResponse(error_code=ErrorCode.BROKER_ID_NOT_REGISTERED))
        record = UnregisterBrokerRecord(broker_id=broker.broker_id, broker_epoch=broker.epoch)
        return ControllerResult.writes(UnregisterBrokerResponse(), data_batch(node, record))

A handler never blocks, and changes neither log nor images; the controller applies its result. To wait, or to do long
work, it returns a ``DeferredResult``. There are three decorators:

* ``reads`` runs on every node, uses ``node.committed`` and returns a ``ReadResult``.
* ``writes`` runs only on the active controller; other nodes respond with NOT_CONTROLLER (41). It uses ``node.pending``,
  which includes uncommitted records, and returns a ``ControllerResult``.
* ``decides_itself`` is a write handler with its own response on inactive nodes, so it checks ``node.is_active`` itself.
  It may also return a ``ForwardedRequest``.

Each decorator takes the API key, and optionally:

* ``operation``: the permission required on CLUSTER, by default from ``USUAL_OPERATIONS``. A client that lacks it gets
  CLUSTER_AUTHORIZATION_FAILED (31). For other resources, the handler calls ``node.permits``.
* ``refuses_at_once``: a check of the request body. If it returns a reason, that is logged and the connection is closed
  without a response, as Kafka does for values that it rejects while parsing.
* ``left_out``: the behaviour of a real controller that the mock omits for this API, for ``docs/reference/requests.md``.
* ``listener``: ``"controller"`` (the default) or ``"broker"``. Forwarded APIs need no broker handler.

If a request can multiply its response, its handler counts the results with ``exchange/response_limit.py``.

``data_plane`` rejects the APIs that need records, group members or transactions. ``unserved`` handles the rest.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from functools import cache
from importlib import import_module
from importlib.util import find_spec
from typing import Any, Generic, NamedTuple, TypeVar

from kafkaproto.common.constants import AclOperation
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.releases import RELEASES, release_facts
from mockcontroller.broker_role.forwarding import FORWARDED, forward_to_leader
from mockcontroller.decisions.results import ControllerResult, DeferredResult, ForwardedRequest, ReadResult
from mockcontroller.exchange.requests import RequestCheck, RequestContext
from mockcontroller.options.listener_config import ListenerKind
from mockcontroller.state.node import NodeState

F = TypeVar("F", bound=Callable[[NodeState, RequestContext], Any])


USUAL_OPERATIONS: Mapping[int, AclOperation] = {
    ApiKey.FETCH: AclOperation.CLUSTER_ACTION,
    ApiKey.ELECT_LEADERS: AclOperation.ALTER,
    ApiKey.ALTER_PARTITION_REASSIGNMENTS: AclOperation.ALTER,
    ApiKey.LIST_PARTITION_REASSIGNMENTS: AclOperation.DESCRIBE,
    ApiKey.ALTER_CLIENT_QUOTAS: AclOperation.ALTER_CONFIGS,
    ApiKey.ALTER_USER_SCRAM_CREDENTIALS: AclOperation.ALTER,
    ApiKey.VOTE: AclOperation.CLUSTER_ACTION,
    ApiKey.BEGIN_QUORUM_EPOCH: AclOperation.CLUSTER_ACTION,
    ApiKey.END_QUORUM_EPOCH: AclOperation.CLUSTER_ACTION,
    ApiKey.ALTER_PARTITION: AclOperation.CLUSTER_ACTION,
    ApiKey.ENVELOPE: AclOperation.CLUSTER_ACTION,
    ApiKey.FETCH_SNAPSHOT: AclOperation.CLUSTER_ACTION,
    ApiKey.ASSIGN_REPLICAS_TO_DIRS: AclOperation.CLUSTER_ACTION,
}
"""The permission on CLUSTER that real controllers check first, by API.

It applies unless the handler names an operation, so that no API is left open by omission.
"""


class Handler(NamedTuple, Generic[F]):
    """A handler function with its decorator's arguments."""

    function: F
    operation: AclOperation | None = None
    refuses_at_once: RequestCheck | None = None
    left_out: str = ""

    @classmethod
    def decorator(
        cls,
        key: ApiKey,
        *,
        operation: AclOperation | None = None,
        refuses_at_once: RequestCheck | None = None,
        left_out: str = "",
        listener: ListenerKind = "controller",
    ) -> Callable[[F], F]:
        """Return a decorator that registers a function as a handler of this class.

        The module docstring describes the arguments.
        """
        default_operation = USUAL_OPERATIONS.get(key) if listener == "controller" else None
        if operation is not None and default_operation is not None:
            raise ValueError(f"{key.name} ({key}): USUAL_OPERATIONS already defines the operation")

        def register(function: F) -> F:
            handler = cls(function, operation or default_operation, refuses_at_once, left_out)
            _add_handler(key, listener, handler)
            return function

        return register


class ReadHandler(Handler[Callable[[NodeState, RequestContext], ReadResult | DeferredResult]]):
    """A handler that runs on every node, and only reads."""


class WriteHandler(Handler[Callable[[NodeState, RequestContext], ControllerResult | DeferredResult]]):
    """A handler that runs only on the active controller."""


class SelfDecidingHandler(
    Handler[Callable[[NodeState, RequestContext], ControllerResult | DeferredResult | ForwardedRequest]]
):
    """A write handler that runs on every node, and itself checks whether the node is the active controller."""


reads = ReadHandler.decorator
writes = WriteHandler.decorator
decides_itself = SelfDecidingHandler.decorator

HANDLERS: dict[ListenerKind, dict[int, Handler[Any]]] = {"controller": {}, "broker": {}}
"""The handlers registered so far, by kind of listener and API key. ``handler_of`` imports their modules on demand."""

_APIS = {int(api): api for api in ApiKey}


def handler_of(key: int, listener: ListenerKind = "controller") -> Handler[Any] | None:
    """Return the handler of an API on a kind of listener, or ``None`` if there is no handler."""
    _import_module_of(key)
    if listener == "broker":
        import_module(f"{__package__}.data_plane")
    return HANDLERS[listener].get(key)


@cache
def _import_module_of(key: int) -> None:
    """Import the module that registers the handlers of an API, if such a module exists."""
    api = _APIS.get(key)
    if api is None:
        # No release has this key, but a proposal may define it.
        return
    module_name = f"{__package__}.{api.name.lower()}"
    # Check first, so that a failing import is an error instead of an unserved API.
    if find_spec(module_name) is not None:
        import_module(module_name)


def _add_handler(key: ApiKey, listener: ListenerKind, handler: Handler[Any]) -> None:
    """Register a handler. The controller handler of a forwarded API also gets a default handler on broker listeners."""
    # The newest release comes first: it has nearly every API, so the facts of older releases are rarely loaded.
    api_facts = (release_facts(release).apis.get(key) for release in reversed(RELEASES))
    if not any(api is not None and listener in api.listeners for api in api_facts):
        raise ValueError(
            f"{key.name} ({key}) can't have a handler for {listener} listeners: no release serves it there"
        )

    handlers = HANDLERS[listener]
    if key in handlers and handlers[key].function is not forward_to_leader:
        raise ValueError(f"{key.name} ({key}) has a handler for {listener} listeners already")
    handlers[key] = handler

    if listener == "controller" and key in FORWARDED:
        # The broker applies the controller's check, so that an unparsable request closes the connection on both.
        forwarding = SelfDecidingHandler(forward_to_leader, refuses_at_once=handler.refuses_at_once)
        HANDLERS["broker"].setdefault(key, forwarding)
