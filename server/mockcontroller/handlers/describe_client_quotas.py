"""DescribeClientQuotas, key 48, versions 0–1, broker listener. KIP-546, KIP-612.

Each component of the filter names an entity type, and matches an exact name, the default entity, or both kinds. A
strict filter matches only entities that have no other types. Errors:

1. CLUSTER_AUTHORIZATION_FAILED (31) without DESCRIBE_CONFIGS on CLUSTER.
2. INVALID_REQUEST (42) for an empty or duplicate type, ``ip`` together with another type, or an invalid match.
3. UNSUPPORTED_VERSION (35) for an unknown entity type.

Entries, components and values are in Kafka's hash order.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from kafkaproto.common.constants import AclOperation
from kafkaproto.kraft.controller_rules.release_changes import INDEXES_QUOTAS
from kafkaproto.kraft.metadata.java_hash import choose_copy_capacity, count_buckets, sort_by_hash
from kafkaproto.kraft.metadata.keyed_records import ClientQuotas
from kafkaproto.kraft.metadata.quota_order import EntityKey, EntityLabel, hash_entity, hash_keyword
from kafkaproto.messages import ClientQuotaRecord, DescribeClientQuotasRequest, DescribeClientQuotasResponse
from kafkaproto.messages.describe_client_quotas_request import ComponentData
from kafkaproto.messages.describe_client_quotas_response import EntityData, EntryData, ValueData
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.releases import is_since
from mockcontroller.decisions.results import ReadResult
from mockcontroller.exchange.api_error import ApiError
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.registry import reads
from mockcontroller.state.node import NodeState

# The match types of a filter component.
EXACT = 0
DEFAULT = 1
ANY = 2

_IP = "ip"
_ENTITY_TYPES = ("user", "client-id", _IP)

Entity = Mapping[str, str | None]
"""Maps each entity type to a name, or to ``None`` for the default entity."""


@reads(ApiKey.DESCRIBE_CLIENT_QUOTAS, operation=AclOperation.DESCRIBE_CONFIGS, listener="broker")
def describe_client_quotas(node: NodeState, context: RequestContext) -> ReadResult:
    """Return the quotas of the entities that match the filter."""
    request = context.request.body
    assert isinstance(request, DescribeClientQuotasRequest)
    try:
        _validate_filter(request.components)
    except ApiError as error:
        code, message = error.rejection
        return ReadResult(DescribeClientQuotasResponse(error_code=int(code), error_message=message, entries=None))

    def matches(entity: EntityKey) -> bool:
        return _matches_filter(dict(entity), request.components, strict=request.strict)

    quotas = node.committed.quotas
    entities = quotas.order.list_entities(matches, labels=map(_build_label, request.components))
    if request.components and is_since(node.config.release, INDEXES_QUOTAS):
        entities = _sort_as_index(entities, quotas, request.components)
    entries = [_build_entry(quotas, entity) for entity in entities]
    return ReadResult(DescribeClientQuotasResponse(entries=entries))


def _build_label(component: ComponentData) -> EntityLabel:
    """Return the label of the entities that a valid component matches."""
    if component.match_type == ANY:
        return component.entity_type
    return component.entity_type, component.match


def _sort_as_index(
    entities: list[EntityKey], quotas: ClientQuotas, components: Sequence[ComponentData]
) -> list[EntityKey]:
    """Return the entities in the order of Kafka's copy of its index for one component.

    Kafka prefers a component that names an entity. Both maps are sized for all entities that this component matches.
    """
    named = [component for component in components if component.match_type != ANY]
    first, *_ = sort_by_hash(named or components, lambda component: hash_keyword(component.entity_type))
    index_size = len(quotas.order.find_entities(_build_label(first)))
    index = sort_by_hash(entities, hash_entity, count_buckets(index_size))
    return sort_by_hash(index, hash_entity, count_buckets(index_size, choose_copy_capacity(index_size)))


def _build_entry(quotas: ClientQuotas, entity: EntityKey) -> EntryData:
    names = dict(entity)
    entry = EntryData()
    for entity_type in sort_by_hash(names, hash_keyword):
        entry.entity.append(EntityData(entity_type=entity_type, entity_name=names[entity_type]))
    for key in quotas.order.list_keys(entity):
        record = quotas[entity, key]
        assert isinstance(record, ClientQuotaRecord)
        entry.values.append(ValueData(key=key, value=record.value))
    return entry


def _matches_filter(entity: Entity, components: Sequence[ComponentData], *, strict: bool) -> bool:
    if strict and len(entity) != len(components):
        return False
    for component in components:
        if component.entity_type not in entity:
            return False
        name = entity[component.entity_type]
        if component.match_type == EXACT and name != component.match:
            return False
        if component.match_type == DEFAULT and name is not None:
            return False
    return True


def _validate_filter(components: Sequence[ComponentData]) -> None:
    """Raise ``ApiError`` if a component is invalid, or if the components cannot be combined."""
    seen_types: set[str] = set()
    for component in components:
        if not component.entity_type:
            raise ApiError(ErrorCode.INVALID_REQUEST, "an entity type is empty")
        if component.entity_type in seen_types:
            raise ApiError(ErrorCode.INVALID_REQUEST, f"duplicate entity type {component.entity_type}")
        if component.entity_type not in _ENTITY_TYPES:
            raise ApiError(ErrorCode.UNSUPPORTED_VERSION, f"unknown entity type {component.entity_type}")
        if component.match_type not in (EXACT, DEFAULT, ANY):
            raise ApiError(ErrorCode.INVALID_REQUEST, f"unknown match type {component.match_type}")

        has_name = component.match is not None
        needs_name = component.match_type == EXACT
        if has_name != needs_name:
            raise ApiError(
                ErrorCode.INVALID_REQUEST,
                "an exact match requires an entity name, and other match types must not have one",
            )
        seen_types.add(component.entity_type)

    if _IP in seen_types and len(seen_types) > 1:
        raise ApiError(ErrorCode.INVALID_REQUEST, "an ip filter cannot be combined with a user or client-id filter")
