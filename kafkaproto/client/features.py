"""Calls that describe and update feature levels (KIP-584).

    async with FeaturesAdmin(bootstrap_controllers="127.0.0.1:9093") as admin:
        results = await admin.update_features([FeatureUpdate("metadata.version", 33)], validate_only=True)

Calls are routed and retried as those of `AdminClient`.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import cast

from kafkaproto.client.arguments import diagnose_arguments, is_keyed_by_names, require_type
from kafkaproto.client.cluster import ClusterAdmin
from kafkaproto.client.connection import check
from kafkaproto.client.errors import AdminError, UnsupportedByServerError
from kafkaproto.client.views import NodeApiVersions
from kafkaproto.constants import UpgradeType
from kafkaproto.messages import UpdateFeaturesRequest, UpdateFeaturesResponse
from kafkaproto.messages.update_features_request import FeatureUpdateKey
from kafkaproto.protocol.releases import KRAFT_VERSION

API = "UpdateFeatures"
UPGRADE_TYPE_FIRST_VERSION = 1
"""Earlier versions have neither a dry run nor upgrade types."""


@dataclass(frozen=True, slots=True)
class FeatureUpdate:
    """The level that a feature is to have. Level 0 removes the feature."""

    feature: str
    level: int
    upgrade_type: UpgradeType = UpgradeType.UPGRADE


class FeaturesAdmin(ClusterAdmin):
    """An admin client that also has the calls about features."""

    @diagnose_arguments
    async def describe_features(self, node_id: int | None = None) -> NodeApiVersions:
        """One node's view of the features. Without ``node_id`` this is the active controller, or any broker.

        Raises ``NotReadyError`` if no node of that id is listed.
        """

        async def attempt(deadline: float) -> NodeApiVersions:
            connection = await (self._for_writing(deadline) if node_id is None else self._listed(node_id, deadline))
            # Levels may have changed since the connection's handshake.
            return await connection.handshake(deadline)

        return await self._call(attempt)

    @diagnose_arguments
    async def has_dynamic_quorum(self) -> bool:
        """Whether kraft.version 1 is in effect. Kafka 3.9 and 4.0 accept that level and stay static."""

        async def attempt(deadline: float) -> bool:
            quorum = await self._read_quorum(deadline)
            return quorum.is_dynamic

        return await self._call(attempt)

    @diagnose_arguments
    async def update_features(
        self, updates: Sequence[FeatureUpdate] | Mapping[str, int], *, validate_only: bool = False
    ) -> Mapping[str, AdminError | None]:
        """Finalize these levels. Returns the error of each feature, or ``None`` if the controller accepted it.

        A mapping from features to levels is an upgrade.

        Kafka raises kraft.version irreversibly even when it rejects another feature of the request, so such a request
        is validated first. `has_dynamic_quorum` shows whether kraft.version took effect.

        Raises ``AdminError`` if the whole request is rejected; INVALID_UPDATE_VERSION names the first blocked feature
        and the blocking node. Raises ``UnsupportedByServerError`` for servers before 3.3.
        """
        if is_keyed_by_names(updates):
            require_type("updates", updates, Mapping[str, int])
            updates = [FeatureUpdate(feature, level) for feature, level in updates.items()]
        # A retry can't read a generator again.
        updates = list(cast("Sequence[FeatureUpdate]", updates))
        if not validate_only and len(updates) > 1 and any(u.feature == KRAFT_VERSION and u.level for u in updates):
            await self.update_features(updates, validate_only=True)

        async def attempt(deadline: float) -> Mapping[str, AdminError | None]:
            connection = await self._for_writing(deadline)
            if connection.version_of(UpdateFeaturesRequest) < UPGRADE_TYPE_FIRST_VERSION:
                raise UnsupportedByServerError(connection.address, API, "it can't tell an upgrade from a downgrade")
            request = UpdateFeaturesRequest(
                timeout_ms=self._config.request_timeout_ms,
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
            found: dict[str, AdminError | None] = {update.feature: None for update in updates}
            # Only servers before 4.0 may change some features and reject others.
            for result in response.results:
                if result.error_code:
                    found[result.feature] = AdminError(API, result.error_code, result.error_message, connection.address)
            return found

        return await self._call(attempt, writes=None if validate_only else API)
