"""Reads the finalized features of a controller, as a client does."""

from __future__ import annotations

from tests.support.mocks.controller_harness import Peer


async def get_finalized_levels(peer: Peer) -> dict[str, int]:
    """Return the finalized feature levels that ApiVersions reports."""
    response = await peer.api_versions()
    return {feature.name: feature.max_version_level for feature in response.finalized_features}


async def get_finalized_epoch(peer: Peer) -> int:
    response = await peer.api_versions()
    return response.finalized_features_epoch
