"""The fallback handler for an API that the node advertises but does not implement.

After the usual authorization, it logs a warning and responds with UNSUPPORTED_VERSION (35). The node advertises the
same APIs as its real release, so that clients choose the same versions.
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
    """Return the fallback handler for an API key."""
    return ReadHandler(_reject, operation=USUAL_OPERATIONS.get(key))


def _reject(node: NodeState, context: RequestContext) -> ReadResult:
    request = context.request
    api = node.facts.apis.get(request.api_key)
    name = str(request.api_key) if api is None else api.name
    logger.warning(
        "%s (API key %d, version %d) from %s is not served by this mock",
        name,
        request.api_key,
        request.api_version,
        context.client.peer,
    )
    message = f"this mock controller does not serve {name}"
    return ReadResult(error_response(node.schema_set, request, ErrorCode.UNSUPPORTED_VERSION, message))
