"""Applies the actions of a triggered fault to its request, in the order of the parameter table."""

from __future__ import annotations

import logging
from collections.abc import Awaitable, Mapping
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Protocol

import trio

from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.broker_role.leader_hints import has_leader_hint
from mockcontroller.exchange.error_messages import fit_error_messages
from mockcontroller.exchange.requests import NoResponse, Reply, RequestContext
from mockcontroller.faults.commit_faults import CommitFault
from mockcontroller.faults.error_placement import needs_broker_response
from mockcontroller.faults.error_responses import InjectedErrorBuilder, carries_error
from mockcontroller.faults.failures import attribute_failure
from mockcontroller.faults.item_errors import ItemErrors
from mockcontroller.faults.response_edits import edit_response
from mockcontroller.faults.response_faults import apply_response_fault

if TYPE_CHECKING:
    from kafkaproto.kraft.metadata.image import Image
    from kafkaproto.sets import SchemaSet
    from mockcontroller.faults.fault import Fault
    from mockcontroller.state.committer import HeldCommitter
    from mockcontroller.state.node import NodeState

logger = logging.getLogger("mockcontroller.faults")

_DEFAULT_ERROR_MESSAGE = "error injected by the mock"
_MAX_ERROR_MESSAGE_LENGTH = 1000
"""Bounds the text of an edit's exception, which must fit into a protocol string."""
_RESPONSE_ALTERATIONS = ("edit", "corrupt", "truncate")
_EVERY_ITEM: Mapping[str, object] = {}
"""The pattern without fields, which every item matches."""


class Quorum(Protocol):
    """The interface by which a fault changes the leader."""

    @property
    def active_id(self) -> int: ...
    @property
    def committed(self) -> Image: ...
    @property
    def state(self) -> NodeState: ...
    async def elect(self, node_id: int) -> None: ...
    async def resign(self) -> int: ...
    async def kill(self, node_id: int) -> int: ...
    def committer_of(self, node_id: int) -> HeldCommitter: ...


class Responder(Protocol):
    """The interface by which a fault reaches a node's controller, or a real broker."""

    @property
    def node_id(self) -> int: ...
    @property
    def schema_set(self) -> SchemaSet: ...
    def answer(self, context: RequestContext) -> Reply | Awaitable[Reply]: ...


class FaultActions:
    """Applies faults to the requests that one responder handles."""

    def __init__(self, controller: Responder, quorum: Quorum) -> None:
        self._controller = controller
        self._quorum = quorum

    async def apply(self, fault: Fault, context: RequestContext) -> Reply:
        """Return the response to a request that has triggered the fault."""
        with attribute_failure(fault):
            reply = await self._run_actions(fault, context)
            if _sets_response_fields(fault):
                # The listener that encodes the response could not attribute a failure to the fault.
                self._controller.schema_set.encode(reply.body, reply.version)
            return reply

    async def _run_actions(self, fault: Fault, context: RequestContext) -> Reply:
        if fault["delay"]:
            with trio.move_on_after(fault["delay"]):
                await fault.removed.wait()
        if fault["hold"]:
            await fault.wait_until_released()
        await self._change_leader(fault)
        if fault["error"] is not None:
            reply = await self._inject_error(fault, context)
        elif fault["drop"] == "before":
            # This is the error by which clients know that they were cut off. It is only for the log.
            reply = self._reject(context, ErrorCode.NETWORK_EXCEPTION)
        elif fault["commit"] is not None:
            reply = await self._interfere_with_commit(fault, context)
        else:
            reply = await self._respond(context)
        fault.on_response()
        return self._alter_response(fault, context, reply)

    def _alter_response(self, fault: Fault, context: RequestContext, reply: Reply) -> Reply:
        """Apply the actions that change the response or its delivery."""
        alterations = [action for action in _RESPONSE_ALTERATIONS if fault[action] is not None]
        if alterations and isinstance(reply, NoResponse):
            reason = f"{alterations[0]} needs a response, and a Produce request with acks=0 has none"
            logger.error("%s: %s", fault, reason)
            fault.fail(reason)
        elif fault["edit"] is not None:
            reply = self._edit(fault, context, reply)
        return apply_response_fault(reply, fault)

    async def _inject_error(self, fault: Fault, context: RequestContext) -> Reply:
        code = ErrorCode[fault["error"]]
        message = fault.parameters.get("message", _DEFAULT_ERROR_MESSAGE)
        if context.request.api_key == ApiKey.API_VERSIONS and code == ErrorCode.UNSUPPORTED_VERSION:
            # KIP-511 requires version 0 and the supported range, which the handler knows.
            return await self._respond(replace(context, unsupported_version=True))
        reply = await self._respond_with_error(fault, context, code, message)
        if not carries_error(reply.body, code):
            _report_missing_error(fault, context)
        request = context.request
        if context.client.kind == "broker" and has_leader_hint(request.api_key, request.api_version, code):
            # Imported late, since few faults need the broker's view of the metadata.
            from mockcontroller.faults.current_leaders import add_current_leaders

            add_current_leaders(reply.body, code, context, self._quorum, self._controller.node_id)
        return reply

    async def _respond_with_error(self, fault: Fault, context: RequestContext, code: ErrorCode, message: str) -> Reply:
        """Fail the items that the fault selects, or else the whole request."""
        request = context.request
        needs_broker = needs_broker_response(request.api_key, code)
        pattern = fault["item"]
        if pattern is None and needs_broker:
            pattern = _EVERY_ITEM
        if pattern is not None:
            schema_set = self._controller.schema_set
            errors = ItemErrors(schema_set, request, pattern, code, message, fault.find_topic)
            if errors.results:
                reply = await self._respond(replace(context, request=errors.remainder))
                return replace(reply, body=errors.merge(reply.body))
        if needs_broker:
            # The request names nothing that could fail, and the client would ignore this error at the top level.
            return await self._respond(context)
        return self._reject(context, code, message)

    def _edit(self, fault: Fault, context: RequestContext, reply: Reply) -> Reply:
        """Return the edited response, or UNKNOWN_SERVER_ERROR if the edit raises an exception."""
        try:
            body = edit_response(
                self._controller.schema_set, reply.body, reply.version, fault["edit"], fault.find_topic
            )
        except Exception as error:
            message = f"the fault's edit failed: {type(error).__name__}: {error}"
            logger.exception("%s: %s", fault, message)
            fault.fail(f"{type(error).__name__}: {error}")
            return self._reject(context, ErrorCode.UNKNOWN_SERVER_ERROR, message[:_MAX_ERROR_MESSAGE_LENGTH])
        # A function may only observe, and a repeated fault need not match every response.
        if fault.hits == 1 and not callable(fault["edit"]):
            encode = self._controller.schema_set.encode
            if encode(body, reply.version) == encode(reply.body, reply.version):
                logger.warning("the edit of the fault %s changed nothing in its first response", fault)
                fault.warning = "its edit changed nothing in its first response"
        return replace(reply, body=body)

    async def _respond(self, context: RequestContext) -> Reply:
        response = self._controller.answer(context)
        reply = response if isinstance(response, Reply) else await response
        if not context.client.proxied:
            # A fault encodes the response before the listener does, and must not be blamed for a handler's message.
            fit_error_messages(reply.body)
        return reply

    async def _interfere_with_commit(self, fault: Fault, context: RequestContext) -> Reply:
        raft = self._quorum.state.raft
        committing_id = self._controller.node_id
        if context.client.kind == "broker" and raft.leader is not None:
            # A broker forwards its writes to the leader.
            committing_id = self._quorum.active_id
        committer = self._quorum.committer_of(committing_id)
        return await CommitFault(fault, raft, committer).apply(partial(self._respond, context))

    async def _change_leader(self, fault: Fault) -> None:
        """Apply ``elect`` and ``kill``. Each is a node id, or ``True`` if the fault names no node."""
        node_to_elect = fault["elect"]
        node_to_kill = fault["kill"]
        try:
            if node_to_elect is True:
                await self._quorum.resign()
            elif node_to_elect is not None:
                await self._quorum.elect(node_to_elect)
            if node_to_kill is True:
                await self._quorum.kill(self._quorum.active_id)
            elif node_to_kill is not None:
                await self._quorum.kill(node_to_kill)
        except ValueError as error:
            logger.warning("the fault %s changed nothing: %s", fault, error)
            fault.warning = fault.warning or f"at hit {fault.hits}: {error}"

    def _reject(self, context: RequestContext, code: ErrorCode, message: str = _DEFAULT_ERROR_MESSAGE) -> Reply:
        request = context.request
        builder = InjectedErrorBuilder(self._controller.schema_set, request, code, message)
        # Every client can read version 0, which KIP-511 prescribes for a request of an unsupported version.
        version = 0 if context.unsupported_version else request.api_version
        return Reply(builder.build(), version)


def _sets_response_fields(fault: Fault) -> bool:
    """Whether the fault builds or changes a response body, other than by an edit, which checks its own result."""
    return fault["error"] is not None or fault["throttle_time_ms"] is not None or fault["drop"] == "before"


def _report_missing_error(fault: Fault, context: RequestContext) -> None:
    reason = (
        f"the {context.api_name} v{context.request.api_version} request names no item that can carry {fault['error']}, "
        "so the client did not get the error; select another request with item or where"
    )
    logger.error("%s: %s", fault, reason)
    fault.fail(reason)
