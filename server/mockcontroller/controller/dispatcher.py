"""Dispatches a request: authorizes it, calls its handler and writes the resulting records.

It runs in the controller's task, or in another one while that is idle (see ``event_queue``).

The module is imported at the first request, to keep handlers and error codes out of start-up.
"""

from __future__ import annotations

import logging
from collections.abc import Callable
from copy import copy
from functools import partial
from typing import TYPE_CHECKING, Any

from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.controller.forwarding import is_not_leader_response, send_to_leader
from mockcontroller.controller.promise import Promise
from mockcontroller.decisions.results import (
    ControllerResult,
    DeferredResult,
    ForwardedRequest,
    HandlerResult,
    ReadResult,
)
from mockcontroller.exchange.errors import error_response
from mockcontroller.exchange.requests import Reply, RequestContext
from mockcontroller.handlers.registry import HANDLERS, WriteHandler, handler_of
from mockcontroller.handlers.unserved import unserved
from mockcontroller.state.raft import NotLeaderError

if TYPE_CHECKING:
    from kafkaproto.messages.base import Message
    from mockcontroller.controller.commits import CommitPipeline
    from mockcontroller.controller.event_queue import EventQueue
    from mockcontroller.state.node import NodeState

logger = logging.getLogger("mockcontroller.controller")


class _Inner(Promise[Reply]):
    """Resolves the outer promise with the wrapped response."""

    __slots__ = ("_outer", "outer_of")

    def __init__(self, outer: Promise[Reply], outer_of: Callable[[Reply], Reply]) -> None:
        super().__init__()
        self._outer = outer
        self.outer_of = outer_of

    def set_result(self, value: Reply) -> None:
        self._outer.set_result(self.outer_of(value))


class RequestDispatcher:
    def __init__(self, state: NodeState, task: EventQueue, pipeline: CommitPipeline) -> None:
        self._state = state
        self._task = task
        self._pipeline = pipeline

    def answer_to(self, context: RequestContext, promise: Promise[Reply]) -> None:
        """Resolve the promise with the response once it may be sent."""
        response = self.answer(context, promise)
        if isinstance(response, Reply):
            promise.set_result(response)

    def answer(self, context: RequestContext, promise: Promise[Reply] | None = None) -> Reply | Promise[Reply]:
        """The response, or a promise of it if it must wait. Never raises.

        If the caller already has a ``promise``, that one is used.
        """
        state = self._state if context.stale_image is None else self._build_state(context)
        try:
            key, kind = context.request.header.request_api_key, context.client.kind
            handler = HANDLERS[kind].get(key) or handler_of(key, kind) or unserved(key)
            if (
                state.authorizer is not None
                and handler.operation is not None
                and not state.permits(context, handler.operation)
            ):
                return self._error(
                    context,
                    ErrorCode.CLUSTER_AUTHORIZATION_FAILED,
                    "the principal lacks permission for this cluster operation",
                )
            needs_leader = isinstance(handler, WriteHandler)
            if needs_leader and not state.is_active:
                return self._not_controller(context)
            result = handler.function(state, context)
            if isinstance(result, ControllerResult):
                return self._write(result, context, promise)
            return self._complete(result, context, promise, needs_leader)
        except Exception as error:
            return self._crashed(context, error)

    def _build_state(self, context: RequestContext) -> NodeState:
        """The node as this request sees it."""
        if context.stale_image is None:
            return self._state
        state = copy(self._state)
        state.committed = context.stale_image
        return state

    def _complete(
        self, result: HandlerResult, context: RequestContext, promise: Promise[Reply] | None, needs_leader: bool
    ) -> Reply | Promise[Reply]:
        if isinstance(result, ReadResult):
            if result.beside is not None:
                self._task.start_soon(partial(self._ask_beside, result.beside))
            return Reply(result.body, context.request.api_version if result.version is None else result.version)
        if isinstance(result, DeferredResult):
            return self._wait(result, context, promise, needs_leader)
        if isinstance(result, ForwardedRequest):
            return self._forward(result, context, promise or Promise())
        return self._write(result, context, promise)

    def _crashed(self, context: RequestContext, error: Exception) -> Reply:
        logger.error("API key %d from %s failed", context.request.api_key, context.client.peer, exc_info=error)
        return self._error(context, ErrorCode.UNKNOWN_SERVER_ERROR, "internal error in the mock; see its log")

    def _forward(
        self, found: ForwardedRequest, context: RequestContext, promise: Promise[Reply]
    ) -> Reply | Promise[Reply]:
        version = context.request.api_version
        if found.to_leader:
            return self._ask_leader(found, promise)
        inner = _Inner(
            promise,
            lambda inner_reply: Reply(
                found.wrap(inner_reply.body, inner_reply.version), version, forwarded=(found.context, inner_reply)
            ),
        )
        response = self.answer(found.context, inner)
        if isinstance(response, Reply):
            return inner.outer_of(response)
        return promise

    async def _ask_beside(self, context: RequestContext) -> None:
        reply = await send_to_leader(self._state, context)
        if reply.outcome != "NONE":
            logger.info("%s for %s: %s", context.api_name, context.client.peer, reply.outcome)

    def _ask_leader(self, found: ForwardedRequest, promise: Promise[Reply]) -> Reply | Promise[Reply]:
        def finished(reply: Reply) -> Reply:
            return Reply(found.wrap(reply.body, reply.version), reply.version, reply.records)

        response = self.answer(found.context) if self._state.is_active else None
        if isinstance(response, Promise) and response.settled:
            response = response.result
        if isinstance(response, Reply) and not is_not_leader_response(response):
            return finished(response)

        async def wait() -> None:
            try:
                if isinstance(response, Promise):
                    reply = await self._task.wait(response)
                    if not is_not_leader_response(reply):
                        promise.set_result(finished(reply))
                        return
                promise.set_result(finished(await send_to_leader(self._state, found.context)))
            except Exception as error:
                promise.set_result(self._crashed(found.context, error))

        self._task.start_soon(wait)
        return promise

    def _wait(
        self, later: DeferredResult, context: RequestContext, promise: Promise[Reply] | None, needs_leader: bool
    ) -> Promise[Reply]:
        epoch = self._state.epoch
        if later.changes_voters:
            self._state.voter_change_epoch = epoch
        kept = promise or Promise[Reply]()
        found = Promise[Any]()

        async def step() -> None:
            try:
                found.set_result(await later.step())
            except Exception as error:
                found.fail(error)
            self._task.put(decide)

        def decide() -> None:
            if later.changes_voters and self._state.voter_change_epoch == epoch:
                self._state.voter_change_epoch = -1
            response: Reply | Promise[Reply]
            try:
                if needs_leader and not self._state.is_active:
                    response = self._not_controller(context)
                else:
                    response = self._complete(
                        later.then(self._build_state(context), found.result), context, kept, needs_leader
                    )
            except NotLeaderError:
                response = self._not_controller(context)
            except Exception as error:
                response = self._crashed(context, error)
            if isinstance(response, Reply):
                kept.set_result(response)

        self._task.start_soon(step)
        return kept

    def _write(
        self, outcome: ControllerResult, context: RequestContext, promise: Promise[Reply] | None
    ) -> Reply | Promise[Reply]:
        body, batches = outcome.body, outcome.batches
        reply = Reply(body, context.request.header.request_api_version)
        if batches:
            self._pipeline.append(batches)
            reply.records = tuple(record.message for draft in batches for record in draft.records)
        # Only the active node has commits to wait for.
        if outcome.waits and self._state.is_active:
            promise = promise or Promise()
            self._pipeline.commit(
                partial(promise.set_result, reply), partial(self._lost, outcome.lost, context, promise)
            )
            return promise
        if batches:
            self._pipeline.commit()
        return reply

    def _lost(self, body: Message | None, context: RequestContext, promise: Promise[Reply]) -> None:
        promise.set_result(self._not_controller(context) if body is None else Reply(body, context.request.api_version))

    def _not_controller(self, context: RequestContext) -> Reply:
        return self._error(context, *self._state.not_controller())

    def _error(self, context: RequestContext, code: ErrorCode, text: str) -> Reply:
        body = error_response(self._state.schema_set, context.request, code, text)
        return Reply(body, context.request.api_version)
