"""Builds and sends UpdateFeatures requests."""

from __future__ import annotations

from kafkaproto.messages import (
    UpdateFeaturesRequest,
    UpdateFeaturesResponse,
)
from kafkaproto.messages.update_features_request import FeatureUpdateKey
from tests.unit.controller.harness import Peer

INVALID_UPDATE_VERSION = 95


def update(*levels: tuple[str, int], upgrade_type: int = 1, dry_run: bool = False) -> UpdateFeaturesRequest:
    return UpdateFeaturesRequest(
        validate_only=dry_run,
        feature_updates=[
            FeatureUpdateKey(feature=name, max_version_level=level, upgrade_type=upgrade_type) for name, level in levels
        ],
    )


async def ask(peer: Peer, request: UpdateFeaturesRequest, version: int = 2) -> UpdateFeaturesResponse:
    return await peer.ask(UpdateFeaturesResponse, request, version)


async def code(peer: Peer, *levels: tuple[str, int], **more: object) -> int:
    return (await ask(peer, update(*levels, **more))).error_code  # type: ignore[arg-type]
