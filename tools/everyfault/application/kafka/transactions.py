"""Finds and aborts the open transactions of an application."""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING, NamedTuple

from kafkaproto.messages import (
    DescribeTransactionsRequest,
    DescribeTransactionsResponse,
    InitProducerIdRequest,
    InitProducerIdResponse,
)
from kafkaproto.protocol.error_codes import ErrorCode

if TYPE_CHECKING:
    from everyfault.application.kafka.direct_client import DirectClient

_UNKNOWN_ID = [ErrorCode.TRANSACTIONAL_ID_NOT_FOUND]
_FENCING_TIMEOUT_MS = 1
"""The transaction timeout of a producer that only fences another one. No broker's maximum is lower."""


class Transaction(NamedTuple):
    """Identifies one transaction. The next one with the same transactional id has another epoch or start time."""

    transactional_id: str
    producer_epoch: int
    start_time_ms: int


async def find_open_transactions(client: DirectClient, transactional_ids: Iterable[str]) -> set[Transaction]:
    """Return the transactions with these transactional ids that are neither committed nor aborted yet."""
    transactions = set()
    for transactional_id in transactional_ids:
        coordinator_id = await client.cluster.leadership.find_coordinator(transactional_id=transactional_id)
        request = DescribeTransactionsRequest(transactional_ids=[transactional_id])
        response = await client.request(coordinator_id, request, DescribeTransactionsResponse, _UNKNOWN_ID)
        (state,) = response.transaction_states
        if state.transaction_state == "Ongoing":
            transactions.add(Transaction(transactional_id, state.producer_epoch, state.transaction_start_time_ms))
    return transactions


async def fence_producer(client: DirectClient, transactional_id: str) -> None:
    """Abort the open transaction of a transactional id by fencing its producer, as the transaction's timeout would."""
    coordinator_id = await client.cluster.leadership.find_coordinator(transactional_id=transactional_id)
    request = InitProducerIdRequest(transactional_id=transactional_id, transaction_timeout_ms=_FENCING_TIMEOUT_MS)
    await client.request(coordinator_id, request, InitProducerIdResponse, _UNKNOWN_ID)
