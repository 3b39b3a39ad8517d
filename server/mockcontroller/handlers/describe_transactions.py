"""DescribeTransactions, key 65, broker listener."""

from __future__ import annotations

from kafkaproto.common.constants import AclOperation
from kafkaproto.messages import DescribeTransactionsRequest, DescribeTransactionsResponse
from kafkaproto.messages.describe_transactions_response import TransactionState
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.broker_role.coordinator import TRANSACTION, check_key
from mockcontroller.broker_role.replicas import respond_paced
from mockcontroller.decisions.results import DeferredResult, ReadResult
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.registry import reads
from mockcontroller.state.node import NodeState


@reads(ApiKey.DESCRIBE_TRANSACTIONS, listener="broker")
def describe_transactions(node: NodeState, context: RequestContext) -> ReadResult | DeferredResult:
    """Report each transactional id as unknown, since the mock has no transactions."""
    request = context.request.body
    assert isinstance(request, DescribeTransactionsRequest)

    def describe(transactional_id: str) -> TransactionState:
        code = check_key(
            node,
            context,
            transactional_id,
            AclOperation.DESCRIBE,
            key_type=TRANSACTION,
            if_empty=ErrorCode.INVALID_REQUEST,
        )
        if not code:
            code = int(ErrorCode.TRANSACTIONAL_ID_NOT_FOUND)
        return TransactionState(transactional_id=transactional_id, error_code=code)

    results = map(describe, request.transactional_ids)
    return respond_paced(results, lambda states: DescribeTransactionsResponse(transaction_states=states))
