"""Replaces the addresses of nodes in the records of a log, for a copy of a cluster that runs at other ports."""

from __future__ import annotations

from collections.abc import Iterable
from copy import deepcopy
from typing import TYPE_CHECKING, Protocol, cast

from kafkaproto.messages import RegisterBrokerRecord, RegisterControllerRecord, VotersRecord

if TYPE_CHECKING:
    from kafkaproto.kraft.metadata.address_redaction import MoveAddress
    from kafkaproto.kraft.metadata.log import Batch, Record

_WITH_ADDRESSES = frozenset({RegisterBrokerRecord.NAME, RegisterControllerRecord.NAME, VotersRecord.NAME})


class _Endpoint(Protocol):
    host: str
    port: int


def relocate_batch(batch: Batch, move: MoveAddress) -> Batch:
    """Return the batch with the addresses that ``move`` gives for each host and port. The batch is not changed."""
    if _WITH_ADDRESSES.isdisjoint([record.message.NAME for record in batch.records]):
        return batch
    return batch._replace(records=tuple(_relocate_record(record, move) for record in batch.records))


def _relocate_record(record: Record, move: MoveAddress) -> Record:
    if record.message.NAME not in _WITH_ADDRESSES:
        return record
    message = deepcopy(record.message)
    endpoints: Iterable[_Endpoint]
    if isinstance(message, VotersRecord):
        endpoints = (endpoint for voter in message.voters for endpoint in voter.endpoints)
    else:
        # An overlay gives a registration another class, so ``isinstance`` would miss it.
        endpoints = cast("RegisterBrokerRecord | RegisterControllerRecord", message).end_points
    for endpoint in endpoints:
        endpoint.host, endpoint.port = move(endpoint.host, endpoint.port)
    return record._replace(message=message)
