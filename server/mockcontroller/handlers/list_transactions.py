"""ListTransactions, key 66, broker listener."""

from __future__ import annotations

from kafkaproto.messages import ListTransactionsRequest, ListTransactionsResponse
from kafkaproto.protocol.api_keys import ApiKey
from mockcontroller.decisions.results import ReadResult
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.registry import reads
from mockcontroller.state.node import NodeState

_STATES = (
    "Empty",
    "Ongoing",
    "PrepareCommit",
    "PrepareAbort",
    "CompleteCommit",
    "CompleteAbort",
    "Dead",
    "PrepareEpochFence",
)


@reads(ApiKey.LIST_TRANSACTIONS, listener="broker", left_out="validation of the id pattern")
def list_transactions(node: NodeState, context: RequestContext) -> ReadResult:
    """There are no transactions."""
    request = context.request.body
    assert isinstance(request, ListTransactionsRequest)
    unknown = [state for state in dict.fromkeys(request.state_filters) if state not in _STATES]
    return ReadResult(ListTransactionsResponse(unknown_state_filters=unknown))
