"""AlterClientQuotas, key 49, versions 0–1, both listeners. KIP-546, KIP-612.

Errors of one entity are all INVALID_REQUEST (42):

* The entity is empty, has an empty name or an unknown type, or combines an IP address with another type.
* An operation is duplicated, or names a quota that the entity type lacks.
* A value is not positive, or for an integer quota is fractional or too large. From 4.4 on it must also be finite.
* The entity is duplicated. As in Kafka, the first change is still applied, but only the error is reported.

An operation that changes nothing writes no record. Results and their components are in Kafka's hash order.
"""

from __future__ import annotations

import math
from collections.abc import Iterator, Mapping

from kafkaproto.common.constants import RECORDS_MAX
from kafkaproto.kraft.controller_rules.release_changes import REJECTS_NON_FINITE_QUOTAS
from kafkaproto.kraft.metadata.java_hash import sort_by_hash
from kafkaproto.kraft.metadata.keyed_records import ClientQuotas, build_entity_key
from kafkaproto.kraft.metadata.quota_order import EntityKey, hash_entity, hash_keyword
from kafkaproto.messages import (
    AlterClientQuotasRequest,
    AlterClientQuotasResponse,
    ClientQuotaRecord,
    alter_client_quotas_response,
    client_quota_record,
)
from kafkaproto.messages.alter_client_quotas_request import EntryData, OpData
from kafkaproto.messages.base import Message
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.releases import is_since
from mockcontroller.decisions.broker_records import data_batch
from mockcontroller.decisions.record_limit import TOO_MANY_RECORDS
from mockcontroller.decisions.results import ControllerResult
from mockcontroller.exchange.api_error import ApiError
from mockcontroller.exchange.errors import error_response
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.registry import writes
from mockcontroller.state.node import NodeState

USER = "user"
CLIENT_ID = "client-id"
IP = "ip"

# The largest values of integer quotas.
INT32 = 2**31 - 1
INT64 = 2**63 - 1

_CLIENT_QUOTAS: Mapping[str, int | None] = {
    "producer_byte_rate": INT64,
    "consumer_byte_rate": INT64,
    "request_percentage": None,
    "controller_mutation_rate": None,
}
QUOTAS: Mapping[frozenset[str], Mapping[str, int | None]] = {
    frozenset({USER}): _CLIENT_QUOTAS,
    frozenset({CLIENT_ID}): _CLIENT_QUOTAS,
    frozenset({USER, CLIENT_ID}): _CLIENT_QUOTAS,
    frozenset({IP}): {"connection_creation_rate": INT32},
}
"""The quota keys of each valid combination of entity types.

Each key maps to its maximum if it is an integer quota, and to ``None`` if it may be fractional.
"""
NEARLY = 1e-6
"""How far a value may be above a whole number and still count as an integer. As in Kafka, none below it does."""


@writes(ApiKey.ALTER_CLIENT_QUOTAS, left_out="enforcement: no client is throttled; host names are not resolved")
def alter_client_quotas(node: NodeState, context: RequestContext) -> ControllerResult:
    """Apply the valid quota changes."""
    request = context.request.body
    assert isinstance(request, AlterClientQuotasRequest)

    results: dict[EntityKey, alter_client_quotas_response.EntryData] = {}
    records: list[Message] = []
    for entry in request.entries:
        entity_key = build_entity_key(entry.entity)
        result = _build_result(entry)
        try:
            _validate_entry(entry, entity_key, node.config.release, is_duplicate=entity_key in results)
            records += _build_records(node.pending.quotas, entity_key, entry)
        except ApiError as error:
            result.error_code = int(error.code)
            result.error_message = error.text
        results[entity_key] = result

    if len(records) > RECORDS_MAX:
        return ControllerResult.reject(error_response(node.schema_set, context.request, *TOO_MANY_RECORDS))
    response = AlterClientQuotasResponse(entries=[results[entity] for entity in sort_by_hash(results, hash_entity)])
    if not records or request.validate_only:
        return ControllerResult.nothing_to_write(response)
    return ControllerResult.writes(response, data_batch(node, *records))


def _build_result(entry: EntryData) -> alter_client_quotas_response.EntryData:
    """Build a successful result that repeats the entity of the entry."""
    names = {component.entity_type: component.entity_name for component in entry.entity}
    entity = [
        alter_client_quotas_response.EntityData(entity_type=entity_type, entity_name=names[entity_type])
        for entity_type in sort_by_hash(names, hash_keyword, capacity=len(entry.entity))
    ]
    return alter_client_quotas_response.EntryData(error_message=None, entity=entity)


def _validate_entry(entry: EntryData, entity_key: EntityKey, release: str, *, is_duplicate: bool) -> None:
    """Raise ``ApiError`` if the entity or one of its operations is invalid."""
    if is_duplicate:
        raise ApiError(ErrorCode.INVALID_REQUEST, "duplicate entity in the request")

    entity_types = frozenset(dict(entity_key))
    quotas = QUOTAS.get(entity_types)
    if quotas is None:
        type_names = " and ".join(sorted(entity_types)) or "empty"
        raise ApiError(ErrorCode.INVALID_REQUEST, f"invalid quota entity: {type_names}")
    for _, name in entity_key:
        if name == "":
            raise ApiError(ErrorCode.INVALID_REQUEST, "a name is empty")

    if len(entry.ops) > 1 and len({op.key for op in entry.ops}) < len(entry.ops):
        raise ApiError(ErrorCode.INVALID_REQUEST, "duplicate quota key")
    for op in entry.ops:
        if not op.remove:
            _validate_value(op, quotas, release)


def _validate_value(op: OpData, quotas: Mapping[str, int | None], release: str) -> None:
    """Raise ``ApiError`` unless the operation sets one of ``quotas`` to a valid value."""
    if op.key not in quotas:
        raise ApiError(ErrorCode.INVALID_REQUEST, f"invalid quota key {op.key} for this entity type")
    if op.value <= 0:
        raise ApiError(ErrorCode.INVALID_REQUEST, f"{op.key} must be positive")
    if not math.isfinite(op.value) and is_since(release, REJECTS_NON_FINITE_QUOTAS):
        raise ApiError(ErrorCode.INVALID_REQUEST, f"{op.key} must be finite")

    integer_maximum = quotas[op.key]
    if integer_maximum is None:
        return
    if op.value > integer_maximum:
        raise ApiError(ErrorCode.INVALID_REQUEST, f"{op.key} must be at most {integer_maximum}")
    if op.value % 1 > NEARLY:
        raise ApiError(ErrorCode.INVALID_REQUEST, f"{op.key} must be an integer")


def _build_records(quotas: ClientQuotas, entity_key: EntityKey, entry: EntryData) -> Iterator[ClientQuotaRecord]:
    """Yield a record for each operation that changes a quota."""
    for op in entry.ops:
        target_value = None if op.remove else op.value
        if quotas.find_value(entity_key, op.key) == target_value:
            continue
        entity = [
            client_quota_record.EntityData(entity_type=component.entity_type, entity_name=component.entity_name)
            for component in entry.entity
        ]
        yield ClientQuotaRecord(entity=entity, key=op.key, value=0.0 if op.remove else op.value, remove=op.remove)
