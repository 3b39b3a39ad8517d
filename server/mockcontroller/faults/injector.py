"""Finds the fault that a request triggers, and applies it.

A request is recorded in ``received`` before any fault applies, and the log names the fault.
"""

from __future__ import annotations

import logging
from collections.abc import Awaitable, Collection, Iterator
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING

from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.exchange.received import ReceivedRequest
from mockcontroller.exchange.requests import Reply, RequestContext
from mockcontroller.faults.actions import FaultActions, Quorum, Responder
from mockcontroller.faults.envelopes import apply_inside_envelope
from mockcontroller.faults.error_responses import can_deliver_error
from mockcontroller.faults.failures import attribute_failure
from mockcontroller.faults.fetch_sessions import deny_session, must_be_sessionless
from mockcontroller.faults.registry import Layer
from mockcontroller.faults.routes import Route, is_broker_client_id
from mockcontroller.faults.stale_reads import DelayedReplica, HidingResponder
from mockcontroller.handlers.envelope import find_forwarded
from mockcontroller.options.api_names import is_forwarded

if TYPE_CHECKING:
    from kafkaproto.kraft.metadata.image import Image
    from mockcontroller.controller.controller import Controller
    from mockcontroller.faults.fault import Fault
    from mockcontroller.faults.registry import FaultRegistry

logger = logging.getLogger("mockcontroller.faults")


class FaultInjector:
    """Wraps the controller of one node, or a real broker behind its proxy.

    ``envelope_reader`` handles the requests inside Envelopes, to which no ``--overlay`` applies. Without it, faults see
    only the Envelope. ``proxied_ids`` are the brokers of ``--proxy-brokers``.
    """

    def __init__(
        self,
        controller: Responder,
        faults: FaultRegistry,
        quorum: Quorum,
        envelope_reader: Controller | None = None,
        proxied_ids: Collection[int] = (),
    ) -> None:
        self._controller = controller
        self._faults = faults
        self._quorum = quorum
        self._envelope_reader = envelope_reader
        self._proxied_ids = proxied_ids

    def answer(self, context: RequestContext) -> Reply | Awaitable[Reply]:
        """Pass the request to the controller, unless it triggers a fault."""
        request = ReceivedRequest.of(context.request, context.client, self._controller.node_id)
        if context.client.proxied and must_be_sessionless(request, self._faults.values()):
            sessionless = deny_session(context)
            if isinstance(sessionless, Reply):
                return sessionless
            context = sessionless
        context = self._apply_lag(request, context)
        responder = self._hide_write(request, context)

        # A fault may match the request itself or, in an Envelope, the request that it carries.
        reader = self._envelope_reader
        forwarded = None if reader is None else find_forwarded(reader.state, context)
        route = self._find_route(context)
        layers = [build_layer(self._controller, context, route)]
        if reader is not None and forwarded is not None:
            # Only a request that a proxied broker forwards has already passed a proxy, where faults apply too.
            inner_route = Route.FORWARDED if route is Route.INTERNAL else Route.DIRECT
            layers.append(build_layer(reader, forwarded.context, inner_route))

        trigger = self._faults.find_trigger(layers)
        if trigger is None:
            return responder.answer(context)
        fault, matched_request = trigger
        record_hit(fault, matched_request, context)
        if reader is None or forwarded is None or matched_request is layers[0].request:
            return FaultActions(responder, self._quorum).apply(fault, context)
        return apply_inside_envelope(FaultActions(reader, self._quorum), fault, forwarded, context.request.api_version)

    def _apply_lag(self, request: ReceivedRequest, context: RequestContext) -> RequestContext:
        """Return the context with the oldest metadata that a fault gives this request, or unchanged if none does."""
        images = dict(self._iter_stale_images(request))
        if not images:
            return context
        fault = min(images, key=lambda fault: images[fault].end_offset)
        is_behind = images[fault].end_offset < self._quorum.state.committed.end_offset
        if is_behind and not is_forwarded(request.api):
            fault.stale_count += 1
            context.report_fault(fault)
            logger.info("%s: %s v%d gets a stale response: %s", request.peer, request.api, request.api_version, fault)
        return replace(context, stale_image=images[fault])

    def _iter_stale_images(self, request: ReceivedRequest) -> Iterator[tuple[Fault, Image]]:
        lag = self._faults.find_due_fault(request, lag=True)
        if lag is not None:
            if lag.image is None:
                with attribute_failure(lag):
                    lag.image = self._quorum.state.committed.clone()
            yield lag, lag.image
            lag.hit()
        if request.listener != "broker":
            return
        for fault in self._faults.values():
            if fault.replica is not None and fault["node"] in (None, request.node_id):
                image = fault.replica.find_image()
                if image is not None:
                    yield fault, image

    def _hide_write(self, request: ReceivedRequest, context: RequestContext) -> Responder:
        """Return the responder for this request, which hides its change from the brokers that must lag."""
        responder = self._controller
        for fault in self._faults.list_due_stale_reads(request):
            if fault.replica is None:
                fault.replica = DelayedReplica(self._quorum, fault["stale_read"])
            responder = HidingResponder(responder, fault, partial(record_hit, fault, request, context))
        return responder

    def _find_route(self, context: RequestContext) -> Route:
        if context.client.proxied:
            return Route.PROXIED
        if is_broker_client_id(context.request.client_id, self._proxied_ids):
            return Route.INTERNAL
        return Route.DIRECT


def build_layer(responder: Responder, context: RequestContext, route: Route) -> Layer:
    """Describe a request for the faults. An error skips a request whose response has no place for it."""

    def can_apply(fault: Fault) -> bool:
        if fault["error"] is None:
            return True
        can_deliver = can_deliver_error(responder.schema_set, context.request, ErrorCode[fault["error"]])
        if not can_deliver and fault.warning is None:
            fault.warning = f"one {context.api_name} request named no item that can carry {fault['error']}"
        return can_deliver

    return Layer(ReceivedRequest.of(context.request, context.client, responder.node_id), route, can_apply)


def record_hit(fault: Fault, request: ReceivedRequest, context: RequestContext) -> None:
    """Count and log that the request has triggered the fault. ``context`` is the request's own, or its Envelope's."""
    context.report_fault(fault)
    fault.hit()
    logger.info("%s: %s v%d triggers a fault: %s", request.peer, request.api, request.api_version, fault)
