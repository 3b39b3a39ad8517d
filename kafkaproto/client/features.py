"""The calls about features (KIP-584): which levels a node supports, which are finalized in the cluster, and changes of
these.

    async with FeaturesAdmin(bootstrap_controllers="127.0.0.1:9093") as admin:
        results = await admin.update_features([FeatureUpdate("metadata.version", 33)], validate_only=True)

Calls are routed and tried again as those of `AdminClient`.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

import trio

from kafkaproto.client.cluster import ClusterAdmin, check
from kafkaproto.client.connection import Connection
from kafkaproto.client.errors import AdminError, UnsupportedByServerError
from kafkaproto.client.views import NodeApiVersions
from kafkaproto.constants import UpgradeType
from kafkaproto.messages import UpdateFeaturesRequest, UpdateFeaturesResponse
from kafkaproto.messages.update_features_request import FeatureUpdateKey

API = "UpdateFeatures"
UPGRADE_TYPE_FIRST_VERSION = 1
"""In a request below this version there is no way to ask for a dry run, or to say whether a downgrade is allowed."""


@dataclass(frozen=True, slots=True)
class FeatureUpdate:
    """The level that a feature is to have. Level 0 removes the feature."""

    feature: str
    level: int
    upgrade_type: UpgradeType = UpgradeType.UPGRADE


class FeaturesAdmin(ClusterAdmin):
    """An admin client that also has the calls about features."""

    async def describe_features(self, node_id: int | None = None) -> NodeApiVersions:
        """What one node says of features. Without ``node_id`` this is the active controller, or any broker.

        Raises ``NotReadyError`` if no node of that id is listed.
        """

        async def attempt(deadline: float) -> Connection:
            if node_id is None:
                return await self._for_writing(deadline)
            return await self._listed(node_id, deadline)

        connection = await self._call(attempt)
        # Asked again, since features may have changed after the connection was made.
        return await connection.handshake(trio.current_time() + self._config.request_timeout_ms / 1000)

    async def update_features(
        self, updates: Sequence[FeatureUpdate], *, validate_only: bool = False
    ) -> Mapping[str, AdminError | None]:
        """Finalize these levels: all of them or none. Returns the error of each feature, or ``None`` for success.

        Raises ``AdminError`` if the request is refused as a whole. CLUSTER_AUTHORIZATION_FAILED is one such error.
        INVALID_UPDATE_VERSION is another; its text names the first feature that can't be changed, and the node that is
        the reason. Raises ``UnsupportedByServerError`` for servers before 3.3.
        """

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
            answer = await connection.request(request, UpdateFeaturesResponse, deadline)
            check(API, answer.error_code, answer.error_message, connection)
            found: dict[str, AdminError | None] = {update.feature: None for update in updates}
            # Only servers before 4.0 may change some features and refuse others.
            for result in answer.results:
                if result.error_code:
                    found[result.feature] = AdminError(API, result.error_code, result.error_message, connection.address)
            return found

        return await self._call(attempt)
