"""Puts the response that a fault gave a forwarded request into the Envelope's response.

The connection belongs to the broker, and carries the requests of all its clients.

So other forwarded requests wait behind a ``delay`` or ``hold``. If the broker cannot read a corrupt or truncated
response, its client gets UNKNOWN_SERVER_ERROR. A fault that matches the Envelope itself, such as one without selectors,
applies to the Envelope instead.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from kafkaproto.messages import EnvelopeResponse
from kafkaproto.protocol.frames import LENGTH_BYTES, with_length
from mockcontroller.decisions.results import ForwardedRequest
from mockcontroller.exchange.requests import FaultyResponse, Reply
from mockcontroller.faults.failures import attribute_failure

if TYPE_CHECKING:
    from mockcontroller.faults.actions import FaultActions
    from mockcontroller.faults.fault import Fault


async def apply_inside_envelope(
    actions: FaultActions, fault: Fault, forwarded: ForwardedRequest, version: int
) -> Reply:
    """Apply the fault to the forwarded request, and return the response to its Envelope, which has that version."""
    inner = await actions.apply(fault, forwarded.context)
    with attribute_failure(fault):
        return _wrap_response(forwarded, inner, version)


def _wrap_response(forwarded: ForwardedRequest, inner: Reply, version: int) -> Reply:
    """Return the Envelope response that carries ``inner``.

    A ``drop`` closes the broker's connection. That connection is never muted: the broker throttles the client itself.
    """
    envelope = forwarded.wrap(inner.body, inner.version)
    assert isinstance(envelope, EnvelopeResponse)
    exchange = (forwarded.context, inner)
    if not isinstance(inner, FaultyResponse):
        return Reply(envelope, version, forwarded=exchange)
    closes_connection = bool(inner.reason)
    if closes_connection:
        return FaultyResponse(envelope, version, forwarded=exchange, spoil=inner.spoil, reason=inner.reason)
    # The fault selected the client's response, so the Envelope around it stays readable.
    if envelope.response_data is not None:
        altered_frame = inner.spoil(with_length(envelope.response_data))
        envelope.response_data = altered_frame[LENGTH_BYTES:]
    return Reply(envelope, version, forwarded=exchange)
