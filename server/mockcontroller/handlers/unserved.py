"""The fallback for an advertised API without a handler: authorization, a warning and UNSUPPORTED_VERSION (35).

The node advertises what its real release does, so that clients choose the same versions.
"""

from __future__ import annotations

import logging

from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.decisions.results import ReadResult
from mockcontroller.exchange.errors import error_response
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.registry import USUAL_OPERATIONS, ReadHandler
from mockcontroller.state.node import NodeState

logger = logging.getLogger("mockcontroller.handlers")


def unserved(key: int) -> ReadHandler:
    """The fallback handler for that API."""
    return ReadHandler(_reject, USUAL_OPERATIONS.get(key))


def _reject(node: NodeState, context: RequestContext) -> ReadResult:
    request = context.request
    name = node.facts.apis[request.api_key].name if request.api_key in node.facts.apis else str(request.api_key)
    logger.warning(
        "%s (API key %d, version %d) from %s is not served by this mock",
        name,
        request.api_key,
        request.api_version,
        context.client.peer,
    )
    text = f"this mock controller does not serve {name}"
    return ReadResult(error_response(node.schema_set, request, ErrorCode.UNSUPPORTED_VERSION, text))
