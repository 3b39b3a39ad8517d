"""Calls that describe and alter client quotas (KIP-546). The entity types are ``user``, ``client-id`` and ``ip``."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from functools import partial

from kafkaproto.client.arguments import diagnose_arguments
from kafkaproto.client.cluster import ClusterAdmin
from kafkaproto.messages import (
    AlterClientQuotasRequest,
    AlterClientQuotasResponse,
    DescribeClientQuotasRequest,
    DescribeClientQuotasResponse,
)
from kafkaproto.messages.alter_client_quotas_request import EntityData, EntryData, OpData
from kafkaproto.messages.describe_client_quotas_request import ComponentData

_MATCH_NAME, _MATCH_DEFAULT, _MATCH_ANY = 0, 1, 2


@dataclass(frozen=True, slots=True)
class ClientQuota:
    """The quotas of one entity. ``entity`` maps entity types to names; ``None`` is the default entity."""

    entity: Mapping[str, str | None]
    values: Mapping[str, float]


class QuotasAdmin(ClusterAdmin):
    """An admin client that also has the calls about quotas."""

    @diagnose_arguments
    async def describe_client_quotas(
        self, entity: Mapping[str, str | None], *, any_name: str | Collection[str] = ()
    ) -> Sequence[ClientQuota]:
        """The quotas of ``entity``, combined with every name of the types in ``any_name``. Needs bootstrap servers."""
        # An empty string is an empty collection.
        if isinstance(any_name, str) and any_name:
            any_name = [any_name]
        components = [
            ComponentData(entity_type=kind, match_type=_MATCH_DEFAULT if name is None else _MATCH_NAME, match=name)
            for kind, name in entity.items()
        ] + [ComponentData(entity_type=kind, match_type=_MATCH_ANY, match=None) for kind in any_name]
        request = DescribeClientQuotasRequest(components=components, strict=True)
        return [
            ClientQuota(
                {part.entity_type: part.entity_name for part in entry.entity},
                {quota.key: quota.value for quota in entry.values},
            )
            for entry in (await self.request(request, DescribeClientQuotasResponse)).entries or ()
        ]

    @diagnose_arguments
    async def alter_client_quotas(self, entity: Mapping[str, str | None], values: Mapping[str, float | None]) -> None:
        """Set quotas of an entity such as ``{"user": "alice"}``. The value ``None`` removes a quota."""
        entry = EntryData(
            entity=[EntityData(entity_type=kind, entity_name=name) for kind, name in entity.items()],
            ops=[OpData(key=key, value=float(value or 0), remove=value is None) for key, value in values.items()],
        )
        request = AlterClientQuotasRequest(entries=[entry])
        send = partial(self._send, request, AlterClientQuotasResponse, results="entries")
        await self._call(send, writes="AlterClientQuotas")
