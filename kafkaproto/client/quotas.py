"""Calls that describe and alter client quotas (KIP-546). The entity types are ``user``, ``client-id`` and ``ip``."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from functools import partial

from kafkaproto.client.router import RequestRouter
from kafkaproto.messages import (
    AlterClientQuotasRequest,
    AlterClientQuotasResponse,
    DescribeClientQuotasRequest,
    DescribeClientQuotasResponse,
)
from kafkaproto.messages.alter_client_quotas_request import EntityData, EntryData, OpData
from kafkaproto.messages.describe_client_quotas_request import ComponentData

# The match types of DescribeClientQuotas.
_MATCH_NAME = 0
_MATCH_DEFAULT = 1
_MATCH_ANY = 2


@dataclass(frozen=True, slots=True)
class ClientQuota:
    """The quotas of one entity. ``entity`` maps entity types to names, where ``None`` is the default entity."""

    entity: Mapping[str, str | None]
    values: Mapping[str, float]


async def describe_client_quotas(
    router: RequestRouter, entity: Mapping[str, str | None], *, any_name: str | Collection[str] = ()
) -> Sequence[ClientQuota]:
    """Return the quotas of the entities that match."""
    if isinstance(any_name, str):
        any_name = [any_name]

    components = []
    for entity_type, name in entity.items():
        match_type = _MATCH_DEFAULT if name is None else _MATCH_NAME
        components.append(ComponentData(entity_type=entity_type, match_type=match_type, match=name))
    components.extend(
        ComponentData(entity_type=entity_type, match_type=_MATCH_ANY, match=None) for entity_type in any_name
    )
    request = DescribeClientQuotasRequest(components=components, strict=True)
    response = await router.read(request, DescribeClientQuotasResponse)

    quotas = []
    for entry in response.entries or ():
        names = {part.entity_type: part.entity_name for part in entry.entity}
        values = {quota.key: quota.value for quota in entry.values}
        quotas.append(ClientQuota(entity=names, values=values))
    return quotas


async def alter_client_quotas(
    router: RequestRouter, entity: Mapping[str, str | None], values: Mapping[str, float | None]
) -> None:
    """Set quotas of an entity such as ``{"user": "alice"}``."""
    entry = EntryData(
        entity=[EntityData(entity_type=entity_type, entity_name=name) for entity_type, name in entity.items()],
        ops=[OpData(key=key, value=float(value or 0), remove=value is None) for key, value in values.items()],
    )
    request = AlterClientQuotasRequest(entries=[entry])
    send = partial(router.send, request, AlterClientQuotasResponse, results_field="entries")
    await router.call_with_retries(send, writes="AlterClientQuotas")
