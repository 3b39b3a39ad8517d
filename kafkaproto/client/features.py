"""Calls that describe and update feature levels (KIP-584)."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from kafkaproto.client.connection import check
from kafkaproto.client.errors import AdminError, UnsupportedByServerError
from kafkaproto.client.router import RequestRouter
from kafkaproto.client.views import NodeApiVersions
from kafkaproto.common.constants import UpgradeType
from kafkaproto.messages import UpdateFeaturesRequest, UpdateFeaturesResponse
from kafkaproto.messages.update_features_request import FeatureUpdateKey
from kafkaproto.protocol.releases import KRAFT_VERSION

API = "UpdateFeatures"
UPGRADE_TYPE_FIRST_VERSION = 1
"""Earlier versions have neither a dry run nor upgrade types."""


@dataclass(frozen=True, slots=True)
class FeatureUpdate:
    """A request to finalize a feature at a level. Level 0 removes the feature."""

    feature: str
    level: int
    upgrade_type: UpgradeType = UpgradeType.UPGRADE


async def describe_features(router: RequestRouter, node_id: int | None = None) -> NodeApiVersions:
    """Return one node's view of the features."""

    async def attempt(deadline: float) -> NodeApiVersions:
        if node_id is None:
            connection = await router.connect_for_writing(deadline)
        else:
            connection = await router.connect_to_listed(node_id, deadline)
        # Levels may have changed since the connection's handshake.
        return await connection.handshake(deadline)

    return await router.call_with_retries(attempt)


async def has_dynamic_quorum(router: RequestRouter) -> bool:
    """Return whether kraft.version 1 is in effect."""

    async def attempt(deadline: float) -> bool:
        quorum = await router.read_quorum(deadline)
        return quorum.is_dynamic

    return await router.call_with_retries(attempt)


async def update_features(
    router: RequestRouter, updates: Sequence[FeatureUpdate] | Mapping[str, int], *, validate_only: bool = False
) -> Mapping[str, AdminError | None]:
    """Finalize feature levels, and return the error of each feature."""
    if isinstance(updates, Mapping):
        updates = [FeatureUpdate(feature, level) for feature, level in updates.items()]

    if not validate_only and len(updates) > 1 and _enables_kraft_version(updates):
        await update_features(router, updates, validate_only=True)

    async def attempt(deadline: float) -> Mapping[str, AdminError | None]:
        connection = await router.connect_for_writing(deadline)
        if connection.version_of(UpdateFeaturesRequest) < UPGRADE_TYPE_FIRST_VERSION:
            raise UnsupportedByServerError(connection.address, API, "it can't tell an upgrade from a downgrade")

        request = UpdateFeaturesRequest(
            timeout_ms=router.config.request_timeout_ms,
            feature_updates=[
                FeatureUpdateKey(
                    feature=update.feature, max_version_level=update.level, upgrade_type=update.upgrade_type
                )
                for update in updates
            ],
            validate_only=validate_only,
        )
        response = await connection.request(request, UpdateFeaturesResponse, deadline)
        check(API, response.error_code, response.error_message, connection)

        errors: dict[str, AdminError | None] = {update.feature: None for update in updates}
        # Only servers before 4.0 may change some features and reject others.
        for result in response.results:
            if result.error_code:
                errors[result.feature] = AdminError(API, result.error_code, result.error_message, connection.address)
        return errors

    written_api = None if validate_only else API
    return await router.call_with_retries(attempt, writes=written_api)


def _enables_kraft_version(updates: Sequence[FeatureUpdate]) -> bool:
    return any(update.feature == KRAFT_VERSION and update.level for update in updates)
