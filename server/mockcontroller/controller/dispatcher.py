"""Dispatches a request: authorizes it, calls its handler and writes the resulting records.

It runs in the controller's task, or in another task while the controller's is idle (see ``event_queue``).

An exception in a handler becomes UNKNOWN_SERVER_ERROR, as in Kafka, but the timeout of a constraint's pattern becomes
INVALID_CONFIG. If even that response cannot be built, the exception goes to the request's connection, and never to the
controller's task. So does `ResponseTooLargeError`, which closes that connection.

The module is imported at the first request, to keep handlers and error codes out of start-up.
"""

from __future__ import annotations

import logging
from collections.abc import Callable
from copy import copy
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING

from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.broker_role.forwarding import is_not_leader_response
from mockcontroller.controller.forwarding import InterceptedRequest, send_to_leader
from mockcontroller.controller.promise import Promise
from mockcontroller.decisions.results import (
    ControllerResult,
    DeferredResult,
    ForwardedRequest,
    HandlerResult,
    ReadResult,
    TimeLimit,
)
from mockcontroller.exchange.errors import error_response
from mockcontroller.exchange.requests import FaultyResponse, Reply, RequestContext
from mockcontroller.exchange.response_limit import ResponseTooLargeError
from mockcontroller.handlers.registry import HANDLERS, WriteHandler, handler_of
from mockcontroller.handlers.unserved import unserved
from mockcontroller.state.raft import NotLeaderError

if TYPE_CHECKING:
    from kafkaproto.messages.base import Message
    from mockcontroller.controller.commits import CommitPipeline
    from mockcontroller.controller.event_queue import EventQueue
    from mockcontroller.state.node import NodeState

logger = logging.getLogger("mockcontroller.controller")

_NO_VOTER_CHANGE = -1
"""The value of ``NodeState.voter_change_epoch`` while no voter change is in progress."""


class _WrappingPromise(Promise[Reply]):
    """The promise of a forwarded request's response. It wraps that response and resolves the outer promise."""

    __slots__ = ("_outer", "_wrap")

    def __init__(self, outer: Promise[Reply], wrap: Callable[[Reply], Reply]) -> None:
        super().__init__()
        self._outer = outer
        self._wrap = wrap

    def set_result(self, value: Reply) -> None:
        self.run_guarded(lambda: self._outer.set_result(self._wrap(value)))

    def fail(self, error: Exception) -> None:
        self._outer.fail(error)


class RequestDispatcher:
    """Routes each request to its handler, and turns the handler's result into a response."""

    def __init__(self, state: NodeState, queue: EventQueue, pipeline: CommitPipeline) -> None:
        self._state = state
        self._queue = queue
        self._pipeline = pipeline

    def answer_to(self, context: RequestContext, promise: Promise[Reply]) -> None:
        """Handle a request, and resolve the promise with the response once it may be sent."""

        def respond() -> None:
            response = self.answer(context, promise)
            if isinstance(response, Reply):
                promise.set_result(response)

        promise.run_guarded(respond)

    def answer(self, context: RequestContext, promise: Promise[Reply] | None = None) -> Reply | Promise[Reply]:
        """Handle a request, and return its response, or a promise if the response must wait.

        If the caller passes a ``promise``, no new promise is created.
        """
        if type(context) is InterceptedRequest:
            return self._run_interception(context, promise or Promise())

        # The common case avoids the call, because this runs for every request.
        state = self._state
        if context.stale_image is not None or state.stale_image is not None:
            state = self._build_state(context)
        try:
            api_key = context.request.header.request_api_key
            listener_kind = context.client.kind
            handler = HANDLERS[listener_kind].get(api_key)
            if handler is None:
                # A handler is registered only once ``handler_of`` has imported its module.
                handler = handler_of(api_key, listener_kind) or unserved(api_key)

            # ``operation`` is the permission on the cluster that the API requires, if any.
            if (
                state.authorizer is not None
                and handler.operation is not None
                and not state.permits(context, handler.operation)
            ):
                return self._build_error_reply(
                    context,
                    ErrorCode.CLUSTER_AUTHORIZATION_FAILED,
                    "the principal lacks permission for this cluster operation",
                )

            needs_leader = isinstance(handler, WriteHandler)
            if needs_leader and not state.is_active and not state.is_resigning:
                return self._build_not_controller_reply(context)

            result = handler.function(state, context)
            # A shortcut for writes, which ``_apply_result`` would reach only after its other checks.
            if isinstance(result, ControllerResult):
                return self._write(result, context, promise)
            return self._apply_result(result, context, promise, needs_leader)
        except Exception as error:
            return self._report_exception(context, error)

    def _run_interception(self, request: InterceptedRequest, promise: Promise[Reply]) -> Promise[Reply]:
        """Let the faults handle a forwarded request, in a task that ends with this node."""

        async def handle() -> None:
            try:
                promise.set_result(await request.handle())
            except Exception as error:
                promise.fail(error)

        self._queue.start_soon(handle)
        return promise

    def _build_state(self, context: RequestContext) -> NodeState:
        """Return the node's state as this request sees it, with the stale image of the request or of the node."""
        stale_image = self._state.stale_image if context.stale_image is None else context.stale_image
        if stale_image is None:
            return self._state
        state = copy(self._state)
        state.committed = stale_image
        return state

    def _apply_result(
        self, result: HandlerResult, context: RequestContext, promise: Promise[Reply] | None, needs_leader: bool
    ) -> Reply | Promise[Reply]:
        """Carry out a handler's result, and return the response or a promise of it."""
        if isinstance(result, ReadResult):
            if result.beside is not None:
                # The handler also has a request for the active controller, which the response does not wait for.
                self._queue.start_soon(partial(self._send_in_background, result.beside))
            version = context.request.api_version if result.version is None else result.version
            return Reply(result.body, version)
        if isinstance(result, DeferredResult):
            return self._defer(result, context, promise, needs_leader)
        if isinstance(result, ForwardedRequest):
            return self._forward(result, context, promise or Promise())
        return self._write(result, context, promise)

    def _report_exception(self, context: RequestContext, error: Exception) -> Reply:
        """Log an exception that has ended a request, and return the error response. Raises it if none is due."""
        if isinstance(error, ResponseTooLargeError):
            raise error
        # Imported only here, since most nodes never load a config rule.
        from kafkaproto.config.validators import PatternTimeoutError

        if isinstance(error, PatternTimeoutError):
            logger.warning("API key %d from %s failed: %s", context.request.api_key, context.client.peer, error)
            return self._build_error_reply(context, ErrorCode.INVALID_CONFIG, str(error))
        logger.error("API key %d from %s failed", context.request.api_key, context.client.peer, exc_info=error)
        return self._build_error_reply(
            context, ErrorCode.UNKNOWN_SERVER_ERROR, "internal error in the mock; see its log"
        )

    def _forward(
        self, forwarded: ForwardedRequest, context: RequestContext, promise: Promise[Reply]
    ) -> Reply | Promise[Reply]:
        """Handle the inner request, here or on the active controller, and wrap its response."""
        if forwarded.to_leader:
            return self._forward_to_leader(forwarded, promise)

        outer_version = context.request.api_version

        def wrap(inner_reply: Reply) -> Reply:
            try:
                body = forwarded.wrap(inner_reply.body, inner_reply.version)
            except Exception as error:
                # The connection carries the requests of all the broker's clients, so only the inner request fails.
                inner_reply = self._report_exception(forwarded.context, error)
                body = forwarded.wrap(inner_reply.body, inner_reply.version)
            return Reply(body, outer_version, forwarded=(forwarded.context, inner_reply))

        response = self.answer(forwarded.context, _WrappingPromise(promise, wrap))
        if isinstance(response, Reply):
            return wrap(response)
        return promise

    async def _send_in_background(self, context: RequestContext) -> None:
        """Send a request to the active controller. No client waits for the response, so an error is only logged."""
        try:
            reply = await send_to_leader(self._state, context, is_internal=True)
        except Exception:
            logger.exception("%s for %s failed", context.api_name, context.client.peer)
            return
        if reply.outcome != "NONE":
            logger.info("%s for %s: %s", context.api_name, context.client.peer, reply.outcome)

    def _forward_to_leader(self, forwarded: ForwardedRequest, promise: Promise[Reply]) -> Reply | Promise[Reply]:
        """Handle the request here if this node is active, and otherwise send it to the active controller."""

        def wrap(reply: Reply) -> Reply:
            if not isinstance(reply, FaultyResponse):
                return Reply(forwarded.wrap(reply.body, reply.version), reply.version, reply.records)
            # If the connection closes, there is no response to wrap.
            return reply if reply.reason else replace(reply, body=forwarded.wrap(reply.body, reply.version))

        # A real combined node sends an Envelope to itself too, so a fault can hit that.
        node = self._state
        is_intercepted = node.raft.broker_state.intercept_forwarding is not None
        is_local = node.is_active and node.forwarding_id == node.node_id and not is_intercepted
        local_response = self.answer(forwarded.context) if is_local else None
        if isinstance(local_response, Promise) and local_response.settled:
            local_response = local_response.result
        if isinstance(local_response, Reply) and not is_not_leader_response(local_response.body):
            return wrap(local_response)

        def respond_to_crash(error: Exception) -> None:
            promise.set_result(self._report_exception(forwarded.context, error))

        async def wait_for_response() -> None:
            """Wait for the local write, if any, and send the request to the leader unless that settles it."""
            local_write = partial(self._queue.wait, local_response) if isinstance(local_response, Promise) else None
            try:
                reply = await send_to_leader(self._state, forwarded.context, first_attempt=local_write)
                promise.set_result(wrap(reply))
            except Exception as error:
                promise.run_guarded(partial(respond_to_crash, error))

        self._queue.start_soon(wait_for_response)
        return promise

    def _defer(
        self, deferred: DeferredResult, context: RequestContext, promise: Promise[Reply] | None, needs_leader: bool
    ) -> Promise[Reply]:
        """Run the deferred step in the background, and then finish the request in the controller's task."""
        epoch = self._state.epoch
        if deferred.changes_voters:
            self._state.voter_change_epoch = epoch
        reply_promise = promise or Promise[Reply]()
        step_promise = Promise[object]()

        async def run_step() -> None:
            try:
                step_promise.set_result(await deferred.step())
            except Exception as error:
                step_promise.fail(error)
            self._queue.put(partial(reply_promise.run_guarded, finish_request))

        def finish_request() -> None:
            # ``voter_change_epoch`` is left alone if a voter change of a later epoch has replaced it.
            if deferred.changes_voters and self._state.voter_change_epoch == epoch:
                self._state.voter_change_epoch = _NO_VOTER_CHANGE

            response: Reply | Promise[Reply]
            try:
                # The node may have lost its leadership while the step ran.
                if needs_leader and not self._state.is_active:
                    response = self._build_not_controller_reply(context)
                else:
                    result = deferred.then(self._build_state(context), step_promise.result)
                    response = self._apply_result(result, context, reply_promise, needs_leader)
            except NotLeaderError:
                response = self._build_not_controller_reply(context)
            except Exception as error:
                response = self._report_exception(context, error)

            if isinstance(response, Reply):
                reply_promise.set_result(response)

        self._queue.start_soon(run_step)
        return reply_promise

    def _write(
        self, result: ControllerResult, context: RequestContext, promise: Promise[Reply] | None
    ) -> Reply | Promise[Reply]:
        """Append the result's batches, and return the response, or a promise of it if it waits for the commit."""
        batches = result.batches
        reply = Reply(result.body, context.request.header.request_api_version)
        if batches:
            if self._state.raft.has_resigned:
                return self._build_not_controller_reply(context)
            self._pipeline.append(batches)
            messages = []
            for batch in batches:
                for record in batch.records:
                    messages.append(record.message)
            reply.records = tuple(messages)

        # Only the active node has commits to wait for.
        if result.waits and self._state.is_active:
            promise = promise or Promise()
            on_committed = partial(promise.set_result, reply)
            on_lost = partial(self._respond_after_lost_leadership, result.lost, context, promise)
            self._pipeline.commit(on_committed, partial(promise.run_guarded, on_lost))
            if result.time_limit is not None and not promise.settled:
                self._limit_wait(result.time_limit, context, promise)
            return promise

        if batches:
            self._pipeline.commit()
        return reply

    def _limit_wait(self, limit: TimeLimit, context: RequestContext, promise: Promise[Reply]) -> None:
        """Resolve the promise after the time limit, if the log still waits for a majority. The records stay in it."""
        raft = self._state.raft
        end_offset = raft.log.end_offset

        def expire() -> None:
            # A commit that a test holds is that test's to decide.
            if raft.acknowledged_end >= end_offset:
                promise.set_result(Reply(limit.body, context.request.api_version))

        self._queue.put_later(limit.seconds, expire)

    def _respond_after_lost_leadership(
        self, body: Message | None, context: RequestContext, promise: Promise[Reply]
    ) -> None:
        """Resolve the promise with the body that the handler chose for this case, or with NOT_CONTROLLER."""
        if body is None:
            promise.set_result(self._build_not_controller_reply(context))
        else:
            promise.set_result(Reply(body, context.request.api_version))

    def _build_not_controller_reply(self, context: RequestContext) -> Reply:
        code, message = self._state.not_controller()
        return self._build_error_reply(context, code, message)

    def _build_error_reply(self, context: RequestContext, code: ErrorCode, message: str) -> Reply:
        body = error_response(self._state.schema_set, context.request, code, message)
        return Reply(body, context.request.api_version)
