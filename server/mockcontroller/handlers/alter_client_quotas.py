"""AlterClientQuotas, key 49, versions 0–1, both listeners. KIP-546, KIP-612.

Errors of one entity are all INVALID_REQUEST (42):

* The entity is empty, has an empty name or an unknown type, or is an address together with anything else.
* An operation is duplicated, or names a quota that the entity type lacks.
* A value is not positive, or for an integer quota is fractional or too large.
* The entity is duplicated. As in Kafka, the first change is still applied, but only the error is reported.

An operation that changes nothing writes no record.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterator, Mapping

from kafkaproto.messages import AlterClientQuotasRequest, AlterClientQuotasResponse, ClientQuotaRecord
from kafkaproto.messages import alter_client_quotas_response as response
from kafkaproto.messages import client_quota_record as record
from kafkaproto.messages.alter_client_quotas_request import EntityData, EntryData, OpData
from kafkaproto.messages.base import Message
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.decisions.broker_records import data_batch
from mockcontroller.decisions.record_limit import RECORDS_MAX, TOO_MANY_RECORDS
from mockcontroller.decisions.results import ControllerResult
from mockcontroller.exchange.api_error import ApiError
from mockcontroller.exchange.errors import error_response
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.registry import writes
from mockcontroller.state.node import NodeState

USER, CLIENT_ID, IP = "user", "client-id", "ip"
INT32, INT64 = 2**31 - 1, 2**63 - 1
_OF_CLIENTS: Mapping[str, int | None] = {
    "producer_byte_rate": INT64,
    "consumer_byte_rate": INT64,
    "request_percentage": None,
    "controller_mutation_rate": None,
}
QUOTAS: Mapping[frozenset[str], Mapping[str, int | None]] = {
    frozenset({USER}): _OF_CLIENTS,
    frozenset({CLIENT_ID}): _OF_CLIENTS,
    frozenset({USER, CLIENT_ID}): _OF_CLIENTS,
    frozenset({IP}): {"connection_creation_rate": INT32},
}
"""By the types that an entity is made of: its quotas, and for whole numbers the highest one."""
NEARLY = 1e-6


@writes(ApiKey.ALTER_CLIENT_QUOTAS, left_out="enforcement: no client is throttled; host names are not resolved")
def alter_client_quotas(node: NodeState, context: RequestContext) -> ControllerResult:
    """Apply the valid quota changes."""
    request = context.request.body
    assert isinstance(request, AlterClientQuotasRequest)
    results: dict[Hashable, response.EntryData] = {}
    records: list[Message] = []
    for entry in request.entries:
        identity = frozenset((component.entity_type, component.entity_name) for component in entry.entity)
        result = response.EntryData(
            error_message=None,
            entity=[
                response.EntityData(entity_type=component.entity_type, entity_name=component.entity_name)
                for component in entry.entity
            ],
        )
        try:
            _check(entry, again=identity in results)
            records += _records(node, entry)
        except ApiError as error:
            result.error_code = int(error.code)
            result.error_message = error.text
        results[identity] = result
    if len(records) > RECORDS_MAX:
        return ControllerResult.reject(error_response(node.schema_set, context.request, *TOO_MANY_RECORDS))
    answer = AlterClientQuotasResponse(entries=list(results.values()))
    if not records or request.validate_only:
        return ControllerResult.nothing_to_write(answer)
    return ControllerResult.writes(answer, data_batch(node, *records))


def _check(entry: EntryData, *, again: bool) -> None:
    types = frozenset(component.entity_type for component in entry.entity)
    known = QUOTAS.get(types)
    fault = ""
    if again:
        fault = "duplicate entity in the request"
    elif known is None:
        fault = f"invalid quota entity: {' and '.join(sorted(types)) or 'empty'}"
    elif any(component.entity_name == "" for component in entry.entity):
        fault = "a name is empty"
    elif len({op.key for op in entry.ops}) < len(entry.ops):
        fault = "duplicate quota key"
    else:
        fault = next(_wrong(entry.ops, known), "")
    if fault:
        raise ApiError(ErrorCode.INVALID_REQUEST, fault)


def _wrong(ops: list[OpData], known: Mapping[str, int | None]) -> Iterator[str]:
    for op in ops:
        if op.remove:
            continue
        if op.key not in known:
            yield f"invalid quota key {op.key} for this entity type"
        elif op.value <= 0:
            yield f"{op.key} must be positive"
        elif (highest := known[op.key]) is not None:
            if op.value > highest:
                yield f"{op.key} must be at most {highest}"
            if abs(round(op.value) - op.value) > NEARLY:
                yield f"{op.key} must be an integer"


def _records(node: NodeState, entry: EntryData) -> Iterator[ClientQuotaRecord]:
    for op in entry.ops:
        made = ClientQuotaRecord(
            entity=[_entity(part) for part in entry.entity],
            key=op.key,
            value=0.0 if op.remove else op.value,
            remove=op.remove,
        )
        before = node.pending.quotas.get(node.pending.quotas.key(made))
        if before != (None if op.remove else made):
            yield made


def _entity(part: EntityData) -> record.EntityData:
    return record.EntityData(entity_type=part.entity_type, entity_name=part.entity_name)
