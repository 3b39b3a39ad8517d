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
"""The transaction states that a filter may name."""


@reads(ApiKey.LIST_TRANSACTIONS, listener="broker", left_out="validation of the id pattern")
def list_transactions(node: NodeState, context: RequestContext) -> ReadResult:
    """Return no transactions, since the mock has none, and report the unknown states in the filter."""
    request = context.request.body
    assert isinstance(request, ListTransactionsRequest)
    unknown_states = [state for state in dict.fromkeys(request.state_filters) if state not in _STATES]
    return ReadResult(ListTransactionsResponse(unknown_state_filters=unknown_states))
