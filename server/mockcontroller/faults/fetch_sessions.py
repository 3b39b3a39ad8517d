"""Keeps the clients of a real broker out of fetch sessions while a fault needs the partitions of their Fetch requests.

In a session, requests and responses omit the partitions that have not changed, so the fault could neither select nor
fail them. The proxy then acts like a broker whose session cache is full, which every client must cope with.

If a client already has a session, its next Fetch gets FETCH_SESSION_ID_NOT_FOUND, and no fault counts that request. The
client then sends a full Fetch.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from copy import copy
from dataclasses import replace
from typing import TYPE_CHECKING, Any

from kafkaproto.messages import FetchResponse
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.exchange.fetch_sessions import NO_SESSION_EPOCH, is_incremental, opens_session
from mockcontroller.exchange.requests import Reply
from mockcontroller.faults.error_placement import is_item_error
from mockcontroller.faults.routes import Route

if TYPE_CHECKING:
    from mockcontroller.exchange.received import ReceivedRequest
    from mockcontroller.exchange.requests import RequestContext
    from mockcontroller.faults.fault import Fault


def must_be_sessionless(request: ReceivedRequest, faults: Iterable[Fault]) -> bool:
    """Return whether this is a Fetch at a proxy whose partitions a fault needs, now or at a later request."""
    return request.api_key == ApiKey.FETCH and any(
        _needs_partitions(fault) and Route.PROXIED.admits(fault) and fault.matches_header(request)
        for fault in faults
        if not fault.is_exhausted
    )


def _needs_partitions(fault: Fault) -> bool:
    """Return whether the fault selects, fails or edits partitions of a Fetch.

    All other faults work in a session. After an error of the whole request or a lost response, the client starts a new
    session, as it must with any broker.
    """
    if fault["error"] is not None and is_item_error(ApiKey.FETCH, ErrorCode[fault["error"]]):
        return True
    return fault["item"] is not None or _has_field(fault["where"], "topics") or _has_field(fault["edit"], "responses")


def _has_field(pattern: object, name: str) -> bool:
    return isinstance(pattern, Mapping) and name in pattern


def deny_session(context: RequestContext) -> RequestContext | Reply:
    """Return the Fetch as a request that opens no session, or the response that ends the session that it continues."""
    request = context.request
    if is_incremental(request.body):
        # As after an eviction, the client then sends a full Fetch.
        return Reply(FetchResponse(error_code=int(ErrorCode.FETCH_SESSION_ID_NOT_FOUND)), request.api_version)
    if not opens_session(request.body):
        return context
    # The id stays, so that the broker still closes the session that the client wants to replace.
    body: Any = copy(request.body)
    body.session_epoch = NO_SESSION_EPOCH
    return replace(context, request=replace(request, body=body))
