"""DescribeClientQuotas, key 48, versions 0–1, broker listener. KIP-546, KIP-612.

A filter has components, each for one type of entity: a name, the default, or any of both. A strict filter finds only
quotas of entities that have no other types. Errors:

1. CLUSTER_AUTHORIZATION_FAILED (31) without DESCRIBE_CONFIGS on CLUSTER.
2. INVALID_REQUEST (42) for an empty or duplicate type, an ip with a user or client, or an invalid match.
3. UNSUPPORTED_VERSION (35) for a type of entities that doesn't exist.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import cast

from kafkaproto.constants import AclOperation
from kafkaproto.messages import ClientQuotaRecord, DescribeClientQuotasRequest, DescribeClientQuotasResponse
from kafkaproto.messages.describe_client_quotas_request import ComponentData
from kafkaproto.messages.describe_client_quotas_response import EntityData, EntryData, ValueData
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.decisions.results import ReadResult
from mockcontroller.exchange.api_error import ApiError
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.registry import reads
from mockcontroller.state.node import NodeState

EXACT, DEFAULT, ANY = range(3)
_IP, _TYPES = "ip", ("user", "client-id", "ip")

Entity = Mapping[str, str | None]
"""Names by type. ``None`` stands for the default."""


@reads(ApiKey.DESCRIBE_CLIENT_QUOTAS, operation=AclOperation.DESCRIBE_CONFIGS, listener="broker")
def describe_client_quotas(node: NodeState, context: RequestContext) -> ReadResult:
    """The quotas that match."""
    request = context.request.body
    assert isinstance(request, DescribeClientQuotasRequest)
    try:
        _check(request.components)
    except ApiError as error:
        code, text = error.rejection
        return ReadResult(DescribeClientQuotasResponse(error_code=int(code), error_message=text, entries=None))
    found: dict[frozenset[tuple[str, str | None]], EntryData] = {}
    for quota in node.committed.quotas.values():
        record = cast("ClientQuotaRecord", quota)
        entity = {part.entity_type: part.entity_name for part in record.entity}
        if _matches(entity, request.components, strict=request.strict):
            parts = [EntityData(entity_type=kind, entity_name=name) for kind, name in entity.items()]
            entry = found.setdefault(frozenset(entity.items()), EntryData(entity=parts))
            entry.values.append(ValueData(key=record.key, value=record.value))
    return ReadResult(DescribeClientQuotasResponse(entries=list(found.values())))


def _matches(entity: Entity, components: Sequence[ComponentData], *, strict: bool) -> bool:
    if strict and len(entity) != len(components):
        return False
    return all(
        component.entity_type in entity
        and (
            component.match_type == ANY
            or entity[component.entity_type] == (component.match if component.match_type == EXACT else None)
        )
        for component in components
    )


def _check(components: Sequence[ComponentData]) -> None:
    kinds: set[str] = set()
    for component in components:
        if not component.entity_type:
            raise ApiError(ErrorCode.INVALID_REQUEST, "an entity type is empty")
        if component.entity_type in kinds:
            raise ApiError(ErrorCode.INVALID_REQUEST, f"duplicate entity type {component.entity_type}")
        if component.entity_type not in _TYPES:
            raise ApiError(ErrorCode.UNSUPPORTED_VERSION, f"unknown entity type {component.entity_type}")
        if component.match_type not in (EXACT, DEFAULT, ANY):
            raise ApiError(ErrorCode.INVALID_REQUEST, f"unknown match type {component.match_type}")
        if (component.match is None) == (component.match_type == EXACT):
            raise ApiError(
                ErrorCode.INVALID_REQUEST,
                "an exact match requires an entity name, and other match types must not have one",
            )
        kinds.add(component.entity_type)
    if _IP in kinds and len(kinds) > 1:
        raise ApiError(ErrorCode.INVALID_REQUEST, "an ip filter cannot be combined with a user or client-id filter")
