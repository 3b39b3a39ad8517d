"""Builds and sends UpdateFeatures requests."""

from __future__ import annotations

from kafkaproto.common.constants import UpgradeType
from kafkaproto.messages import UpdateFeaturesRequest, UpdateFeaturesResponse
from kafkaproto.messages.update_features_request import FeatureUpdateKey
from tests.support.mocks.controller_harness import Peer


def build_feature_update(
    *levels: tuple[str, int], upgrade_type: int = UpgradeType.UPGRADE, dry_run: bool = False
) -> UpdateFeaturesRequest:
    """Build an UpdateFeatures request that sets each named feature to its level."""
    updates = [
        FeatureUpdateKey(feature=name, max_version_level=level, upgrade_type=upgrade_type) for name, level in levels
    ]
    return UpdateFeaturesRequest(validate_only=dry_run, feature_updates=updates)


async def send_feature_update(peer: Peer, request: UpdateFeaturesRequest, version: int = 2) -> UpdateFeaturesResponse:
    """Send an UpdateFeatures request, and return the response."""
    return await peer.send(UpdateFeaturesResponse, request, version)


async def update_features(peer: Peer, *levels: tuple[str, int], **options: object) -> int:
    """Set each named feature to its level, and return the top-level error code."""
    response = await send_feature_update(peer, build_feature_update(*levels, **options))
    return response.error_code
