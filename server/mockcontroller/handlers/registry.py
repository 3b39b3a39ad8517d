"""How to write a handler, and the registry that finds the one for a request.

One module of this folder answers one api, and says all that is particular to it.  Its name is that of the api in
``ApiKey``, in lower case; its tests are in ``tests/unit/handlers``.  Nothing else has to be told: the first request of
an api imports the module of that name, and in there a decorator registers the function that answers.  This is
``unregister_broker.py``, shortened::

    @writes(ApiKey.UNREGISTER_BROKER, operation=AclOperation.ALTER)
    def unregister_broker(node: NodeState, context: RequestContext) -> Outcome:
        request = context.request.body
        assert isinstance(request, UnregisterBrokerRequest)
        broker = node.pending.brokers.get(request.broker_id)
        if broker is None:
            return Outcome.refuses(UnregisterBrokerResponse(error_code=ErrorCode.BROKER_ID_NOT_REGISTERED))
        record = UnregisterBrokerRecord(broker_id=broker.broker_id, broker_epoch=broker.epoch)
        return Outcome.writes(UnregisterBrokerResponse(), data_batch(node, record))

A handler looks at the node and the request, and returns what is to be done.  It never waits, and it changes neither the
log nor the images: the controller does what the handler returned.  There are three decorators:

* ``reads`` is for a handler that only looks.  It runs on every node and looks at ``node.committed``, the state up to
  the last commit.  It returns an ``ReadResult``, which holds the body of the response.
* ``writes`` is for a handler that changes the cluster.  It runs on the active controller alone; every other node
  answers NOT_CONTROLLER (41) by itself.  It looks at ``node.pending``, which also has what is written but not yet
  committed.  It returns an ``ControllerResult``, which holds the body of the response and the records to write:
  ``Outcome.writes`` is answered once the records are committed. ``Outcome.nothing_to_write`` is for what is so already,
  and is answered once what it was decided on is committed. ``Outcome.refuses`` writes nothing and is answered at once.
* ``decides_itself`` is for a handler that changes the cluster, and has an answer of its own for nodes that are not
  active.  On any node it checks ``node.is_active`` or ``node.leader_id``, and returns an ``ControllerResult``.  If
  another node has to be asked first, it returns a ``DeferredResult``, which decides after waiting.
  For a request inside another one it returns a ``ForwardedRequest``.

Each decorator takes the api key, and four more things where they are needed:

* ``operation`` is what the client must be allowed to do to the cluster.  A client without that right gets
  CLUSTER_AUTHORIZATION_FAILED (31), and the handler does not run.  Where it is left out, ``USUAL_OPERATIONS`` says it,
  if the api is there.  A handler that needs rights on topics or other
  resources asks ``node.permits`` itself.
* ``refuses_at_once`` is a function that gets the body of each request before it is handled.  If it returns a reason,
  the connection is closed without an answer, and the reason is logged.  Kafka does this with some values that it
  refuses while it reads a request.
* ``left_out`` names what a real controller does for this api and the mock doesn't, for ``docs/requests.md``.
* ``listener`` is the kind of listener that the handler is for: ``"controller"``, which is the default, or ``"broker"``.
  A module may register one handler for each.  What brokers forward needs none for them: see ``decisions/forwarding``.

What needs messages, groups or transactions is refused by one module, ``data_plane``.  Any other api without a module is
answered by ``unserved``.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from functools import cache
from importlib import import_module
from importlib.util import find_spec
from typing import Any, Generic, NamedTuple, TypeVar

from kafkaproto.constants import AclOperation
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.releases import RELEASES, release_facts
from mockcontroller.broker_role.forwarding import FORWARDED, forward_to_leader
from mockcontroller.decisions.results import ControllerResult, DeferredResult, ForwardedRequest, ReadResult
from mockcontroller.exchange.requests import RequestCheck, RequestContext
from mockcontroller.options.listeners import ListenerKind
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
"""What real controllers ask for first, on CLUSTER, by api.

It counts for an api without a handler, and for a handler that names no operation: so none is open to everybody because
somebody forgot it.
"""


class Handler(NamedTuple, Generic[F]):
    """A function that answers requests, and what its decorator was told."""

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
        """Registers a function as such a handler."""
        usual = USUAL_OPERATIONS.get(key) if listener == "controller" else None
        if operation is not None and usual is not None:
            raise ValueError(f"{key.name} ({key}): USUAL_OPERATIONS already defines the operation")

        def register(function: F) -> F:
            _add(key, listener, cls(function, operation or usual, refuses_at_once, left_out))
            return function

        return register


class ReadHandler(Handler[Callable[[NodeState, RequestContext], ReadResult | DeferredResult]]):
    """Runs on every node."""


class WriteHandler(Handler[Callable[[NodeState, RequestContext], ControllerResult | DeferredResult]]):
    """Runs on the active controller alone."""


class SelfDecidingHandler(
    Handler[Callable[[NodeState, RequestContext], ControllerResult | DeferredResult | ForwardedRequest]]
):
    """Runs on every node, and writes on the active controller."""


reads = ReadHandler.decorator
writes = WriteHandler.decorator
decides_itself = SelfDecidingHandler.decorator

HANDLERS: dict[ListenerKind, dict[int, Handler[Any]]] = {"controller": {}, "broker": {}}
"""By kind of listener and api key, those whose modules were imported; ``handler_of`` imports the one that is wanted."""


def handler_of(key: int, listener: ListenerKind = "controller") -> Handler[Any] | None:
    """Who answers that api on that kind of listener; ``None`` where nobody does."""
    _import_module_of(key)
    if listener == "broker":
        import_module(f"{__package__}.data_plane")
    return HANDLERS[listener].get(key)


_APIS = {int(api): api for api in ApiKey}


@cache
def _import_module_of(key: int) -> None:
    api = _APIS.get(key)
    if api is None:
        # No release has it, but a proposal may.
        return
    name = f"{__package__}.{api.name.lower()}"
    # Looked for first, so that a module which fails to import is an error, and not an api that nobody answers.
    if find_spec(name) is not None:
        import_module(name)


def _add(key: ApiKey, listener: ListenerKind, handler: Handler[Any]) -> None:
    # The newest release first: it has nearly every api, and the facts of the others are then not read.
    listed = (release_facts(release).apis.get(key) for release in reversed(RELEASES))
    if not any(api is not None and listener in api.listeners for api in listed):
        raise ValueError(
            f"{key.name} ({key}) can't have a handler for {listener} listeners: no release serves it there"
        )
    known = HANDLERS[listener]
    if key in known and known[key].function is not forward_to_leader:
        raise ValueError(f"{key.name} ({key}) has a handler for {listener} listeners already")
    known[key] = handler
    if listener == "controller" and key in FORWARDED:
        # Both read the request in the same way, so that either closes the connection where it can't.
        forwarding = SelfDecidingHandler(forward_to_leader, refuses_at_once=handler.refuses_at_once)
        HANDLERS["broker"].setdefault(key, forwarding)
