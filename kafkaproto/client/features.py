"""Calls that describe and update feature levels (KIP-584).

    async with FeaturesAdmin(bootstrap_controllers="127.0.0.1:9093") as admin:
        results = await admin.update_features([FeatureUpdate("metadata.version", 33)], validate_only=True)

Calls are routed and retried like all calls of `AdminClient`.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from kafkaproto.client.arguments import check_arguments
from kafkaproto.client.cluster import ClusterAdmin
from kafkaproto.client.connection import check
from kafkaproto.client.errors import AdminError, UnsupportedByServerError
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


class FeaturesAdmin(ClusterAdmin):
    """Adds the feature calls to the admin client."""

    @check_arguments
    async def describe_features(self, node_id: int | None = None) -> NodeApiVersions:
        """Return one node's view of the features.

        Without ``node_id``, the active controller or any broker is asked. Raises ``NotReadyError`` if no node of that
        id is listed.
        """

        async def attempt(deadline: float) -> NodeApiVersions:
            if node_id is None:
                connection = await self._connect_for_writing(deadline)
            else:
                connection = await self._connect_to_listed(node_id, deadline)
            # Levels may have changed since the connection's handshake.
            return await connection.handshake(deadline)

        return await self._call_with_retries(attempt)

    async def has_dynamic_quorum(self) -> bool:
        """Return whether kraft.version 1 is in effect.

        The finalized level does not show this, since Kafka 3.9 and 4.0 accept level 1 and keep a static quorum.
        """

        async def attempt(deadline: float) -> bool:
            quorum = await self._read_quorum(deadline)
            return quorum.is_dynamic

        return await self._call_with_retries(attempt)

    @check_arguments
    async def update_features(
        self, updates: Sequence[FeatureUpdate] | Mapping[str, int], *, validate_only: bool = False
    ) -> Mapping[str, AdminError | None]:
        """Finalize feature levels, and return the error of each feature.

        The error is ``None`` if the controller accepted the level. A mapping from features to levels is an upgrade.

        Kafka raises kraft.version irreversibly even when it rejects another feature of the request, so such a request
        is validated first. `has_dynamic_quorum` shows whether kraft.version took effect.

        Raises ``AdminError`` if the whole request is rejected; INVALID_UPDATE_VERSION names the first blocked feature
        and the blocking node. Raises ``UnsupportedByServerError`` for servers before 3.3.
        """
        if isinstance(updates, Mapping):
            updates = [FeatureUpdate(feature, level) for feature, level in updates.items()]

        if not validate_only and len(updates) > 1 and _enables_kraft_version(updates):
            await self.update_features(updates, validate_only=True)

        async def attempt(deadline: float) -> Mapping[str, AdminError | None]:
            connection = await self._connect_for_writing(deadline)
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

            errors: dict[str, AdminError | None] = {update.feature: None for update in updates}
            # Only servers before 4.0 may change some features and reject others.
            for result in response.results:
                if result.error_code:
                    errors[result.feature] = AdminError(
                        API, result.error_code, result.error_message, connection.address
                    )
            return errors

        written_api = None if validate_only else API
        return await self._call_with_retries(attempt, writes=written_api)


def _enables_kraft_version(updates: Sequence[FeatureUpdate]) -> bool:
    return any(update.feature == KRAFT_VERSION and update.level for update in updates)
